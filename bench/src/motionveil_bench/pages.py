"""Renders pages from the templates in `assets`. HTML pages are self-contained, with inline images."""

from base64 import b64encode
from typing import Any

from jinja2 import Environment, FileSystemLoader, StrictUndefined

from .settings import ASSETS


def render_page(template: str, **shown: Any) -> str:
    """Render a template with these values. HTML templates are autoescaped."""
    environment = Environment(
        loader=FileSystemLoader(ASSETS),
        autoescape=template.endswith(".html.j2"),
        undefined=StrictUndefined,
        trim_blocks=True,
        keep_trailing_newline=True,
    )
    return environment.get_template(template).render(shown)


def embedded(kind: str, data: bytes) -> str:
    """Return a data URL for an image. kind: its MIME type, without `image/`."""
    return f"data:image/{kind};base64,{b64encode(data).decode()}"
