"""The page in a real browser."""

from pathlib import Path
from typing import Any

import pytest

from .conftest import Start

pytestmark = pytest.mark.browser


@pytest.mark.parametrize("width", [1440, 390])
def test_correcting_a_film(width: int, film: Path, start: Start, browser: Any) -> None:
    axe = pytest.importorskip("axe_playwright_python.sync_playwright").Axe()
    studio, errors = start(), list[Exception]()
    page = browser.new_context(viewport={"width": width, "height": 900}, reduced_motion="reduce").new_page()
    page.set_default_timeout(120_000)
    page.on("pageerror", lambda error: errors.append(error))

    def press(name: str) -> None:
        page.get_by_role("button", name=name, exact=True).click()

    def check() -> None:
        assert axe.run(page).response["violations"] == []
        assert page.evaluate("document.documentElement.scrollWidth") <= width

    page.goto(f"{studio.origin}/?token={studio.token}")
    check()
    page.set_input_files("#upload", film)
    press("Person 1")
    page.fill("#time", "1")
    check()
    press("Delete")
    page.get_by_role("button", name="Person 1", exact=True).wait_for(state="detached")
    press("Hide a missed person")
    stage = page.locator("#stage").bounding_box()
    page.locator("#stage").click(position={"x": stage["width"] / 3, "y": stage["height"] / 2})
    page.get_by_role("button", name="Select Person 3").wait_for()
    assert page.input_value("#time") == "1", "the page stays at the moment"
    page.reload()
    page.get_by_role("button", name="Person 3", exact=True).wait_for()
    press("Create video")
    with page.expect_download() as download:
        page.get_by_role("link", name="Download").click()
    assert download.value.suggested_filename == "film_veiled.mp4"
    check()
    page.context.close()
    assert errors == []
