"""The pictures of the studio in the documentation: ``python examples/studio_pictures.py VIDEO``.

It needs playwright, and Chromium on the path.
"""

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from playwright.sync_api import sync_playwright

IMAGES = Path(__file__).resolve().parent.parent / "docs" / "images"


def take_pictures(url: str, name: str) -> None:
    """Open a video, leave one person visible, and select another."""
    with sync_playwright() as driver:
        browser = driver.chromium.launch(executable_path=shutil.which("chromium"), args=["--no-sandbox"])
        page = browser.new_page(viewport={"width": 1440, "height": 900}, reduced_motion="reduce")
        page.set_default_timeout(900_000)
        page.goto(url)
        page.get_by_role("link", name=name).click()
        page.get_by_role("button", name="1: hidden").click()
        page.fill("#time", "1")
        page.wait_for_timeout(5000)
        page.screenshot(path=IMAGES / "studio.jpg", quality=82)
        page.get_by_role("button", name="Person 2", exact=True).click()
        page.keyboard.press("2")
        page.wait_for_timeout(3000)
        page.screenshot(path=IMAGES / "studio_correct.jpg", quality=82)


def main(video: Path) -> None:
    """Run a studio for the time of the pictures."""
    with tempfile.TemporaryDirectory() as folder:
        command = [sys.executable, "-m", "motionveil", "studio", str(video), "--no-browser", "--workspace", folder]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as studio:
            try:
                take_pictures(next(iter(studio.stdout or ())).split()[-1], video.name)
            finally:
                studio.terminate()


if __name__ == "__main__":
    main(Path(sys.argv[1]))
