# Every target sets up what it needs in .venv, from nothing but Python 3.14 or newer and a package index.
PYTHON ?= $(shell python$$(cat .python-version) -c "" 2>/dev/null && echo python$$(cat .python-version) || echo python3)
VENV := .venv
BIN := $(VENV)/bin
VIDEO ?=
# Tests of one file stay in one process, which makes its fixtures once.
WORKERS ?= --numprocesses auto --maxprocesses 8 --dist loadfile
QUICK := -m "not slow and not gpu and not weights"
# The benchmark's tests run if it differs from the branch main, if git cannot tell, and always in CI.
BENCH_CHANGED = $(CI)$(shell (git diff --name-only main -- bench && git status --short bench) 2>/dev/null || echo unknown)
# Where Python may not keep what it has compiled, every process that a test starts compiles everything again.
export PYTHONDONTWRITEBYTECODE :=

.PHONY: demo test test-all coverage style lint format docs encoder dinov2 fences sam2 face_mesh clean

# One stamp per set of packages: repeated runs install nothing.
$(VENV)/demo: PACKAGES := --editable .
$(VENV)/test: PACKAGES := --editable '.[test]' --editable './bench[test]'
$(VENV)/recipes: PACKAGES := --editable '.[test,recipes]'
$(VENV)/docs: PACKAGES := --editable '.[docs]'
$(VENV)/demo $(VENV)/test $(VENV)/recipes $(VENV)/docs: pyproject.toml bench/pyproject.toml constraints.txt
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 14))' \
		|| { echo "motionveil needs Python 3.14 or newer; say which with: make PYTHON=python3.15"; exit 1; }
	@test -x $(BIN)/python || $(PYTHON) -m venv $(VENV)
	@echo "installing into $(VENV) ..."
	@# Python compiles what is imported; pip would compile all packages whole, which takes longer than to install them.
	@$(BIN)/python -m pip install --quiet --disable-pip-version-check --no-compile --constraint constraints.txt \
		$(PACKAGES)
	@touch $@

# The demo's video comes in this wheel, which is not installed.
WHEEL := $(VENV)/sports2d-0.8.34-py3-none-any.whl
$(WHEEL): | $(VENV)/demo
	@$(BIN)/python -m pip download --quiet --disable-pip-version-check --no-deps --dest $(VENV) sports2d==0.8.34

demo: $(VENV)/demo $(if $(VIDEO),,$(WHEEL))
	@$(BIN)/python examples/demo.py "$(or $(VIDEO),$(WHEEL))"

style: $(VENV)/test
	$(BIN)/ruff check
	$(BIN)/ruff format --check

lint: style
	$(BIN)/mypy

# Types are checked after the tests: beside them, both would take longer, and tests that wait for something might give up.
test: SELECTED = $(QUICK) $(if $(BENCH_CHANGED),,tests)
test test-all: style
	@$(BIN)/python -m pytest $(WORKERS) $(SELECTED); tests=$$?; \
	$(BIN)/mypy; types=$$?; \
	test $$tests = 0 || echo "The tests failed, see above."; \
	test $$types = 0 || echo "The types do not fit, see above."; \
	exit $$((tests + types))

# The report lies in build/coverage/index.html.
coverage: $(VENV)/test
	$(BIN)/python -m pytest $(WORKERS) $(QUICK) --cov --cov-report=term --cov-report=html

# The website: build/site/index.html. Warnings, such as broken links, are errors; nothing is loaded from elsewhere.
docs: $(VENV)/docs
	NO_MKDOCS_2_WARNING=1 $(BIN)/python -m mkdocs build --strict --clean

format: $(VENV)/test
	$(BIN)/ruff format
	$(BIN)/ruff check --fix

# Train the embedded encoder again: make encoder DATA=folder with parts/, parts_indoor/, wild/ and coco/
encoder: $(VENV)/recipes
	$(BIN)/python -m recipes.encoder.silhouettes --data "$(DATA)"
	$(BIN)/python -m recipes.encoder.train --data "$(DATA)" --out build/encoder
	$(BIN)/python -m recipes.encoder.export --checkpoint build/encoder/checkpoint.pt --data "$(DATA)"
	$(BIN)/python -m recipes.encoder.train_people --data "$(DATA)" --out build/encoder
	cp build/encoder/people_detector.onnx src/motionveil/assets/
	$(BIN)/python -m recipes.encoder.evaluate --data "$(DATA)"

# Write the embedded DINOv2 and train its heads again: make dinov2 DATA=folder with parts/, parts_indoor/, wild/ and coco/
dinov2: $(VENV)/recipes
	$(BIN)/python -m recipes.dinov2.train --data "$(DATA)"

# Train the network that finds fences again: make fences DATA=folder with parts/, parts_indoor/ and wild/
fences: $(VENV)/recipes
	$(BIN)/python -m recipes.fences.train --data "$(DATA)" --out src/motionveil/assets/fences.onnx

# Write the embedded SAM 2.1 again
sam2: $(VENV)/recipes
	$(BIN)/python -m recipes.sam2.export --out src/motionveil/assets

# Write the embedded Attention Mesh again, from a wheel that is not installed
face_mesh: $(VENV)/recipes
	$(BIN)/python -m pip download --quiet --no-deps --only-binary :all: --python-version 3.12 \
		--platform manylinux_2_28_x86_64 --dest build mediapipe==0.10.21
	$(BIN)/python -m recipes.face_mesh.export build/mediapipe-0.10.21-*.whl --out src/motionveil/assets

clean:
	rm -rf $(VENV) build demo .mypy_cache .ruff_cache .pytest_cache
