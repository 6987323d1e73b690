# The website: make docs. Nothing in it is loaded from elsewhere, so that it can be read offline.
site_name: motionveil
site_description: Hide who is in a video, keep what they do.
docs_dir: docs
site_dir: build/site
use_directory_urls: false

theme:
  name: material
  language: en
  font: false
  icon:
    logo: material/incognito
  favicon: images/favicon.png
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: teal
      accent: deep orange
      toggle:
        icon: material/weather-night
        name: Dark
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: teal
      accent: deep orange
      toggle:
        icon: material/weather-sunny
        name: Light
  features:
    - navigation.tabs
    - navigation.top
    - navigation.footer
    - navigation.indexes
    - toc.follow
    - content.code.copy
    - content.tabs.link
    - search.highlight

extra_css:
  - site/style.css

plugins:
  - search
  - mkdocstrings:
      handlers:
        python:
          paths: [src]
          options:
            show_source: false
            show_root_heading: true
            show_root_full_path: false
            heading_level: 3
            members_order: source
            separate_signature: true
            signature_crossrefs: true
            show_signature_annotations: true
            annotations_path: brief
            filters: ["!^_"]
            merge_init_into_class: true
            docstring_section_style: list

hooks:
  - docs/site/pages.py

markdown_extensions:
  - admonition
  - attr_list
  - def_list
  - footnotes
  - md_in_html
  - tables
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify
        kwds: {case: lower}
  - pymdownx.details
  - pymdownx.highlight
  - pymdownx.inlinehilite
  - pymdownx.superfences
  - pymdownx.tabbed:
      alternate_style: true
  - pymdownx.emoji:
      emoji_index: !!python/name:material.extensions.emoji.twemoji
      emoji_generator: !!python/name:material.extensions.emoji.to_svg

exclude_docs: |
  site/*.py

validation:
  links:
    anchors: warn
    unrecognized_links: warn
    absolute_links: warn
  nav:
    omitted_files: warn

nav:
  - Home: index.md
  - Tutorial: tutorial.md
  - Guides:
      - guides/index.md
      - guides/hiding.md
      - guides/studio.md
      - guides/audit.md
      - guides/tracks.md
      - guides/batches.md
  - Reference:
      - Command line: command_line.md
      - Python: python.md
      - API: reference.md
      - File formats: formats.md
      - Weights: weights.md
      - Model card: model_card.md
  - Method: method.md
  - Limits: limits.md
  - Research:
      - Selective obfuscation: paper.md
      - Learned obfuscators: learned.md
      - Benchmark: benchmark.md
      - Benchmark results: results.md
  - Project:
      - Contributing: contributing.md
      - Changelog: changelog.md
      - Security: security.md
      - Code of conduct: code_of_conduct.md
      - Third-party components: third_party.md
