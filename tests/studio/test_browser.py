"""What people choose and draw on the page, in a real browser."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import numpy as np
import pytest
from motionveil.pipeline.settings_file import area_from

from ..pipeline.test_obfuscation import write
from ..pipeline.test_shape_following import scene
from .conftest import Start
from .screen import Screen

pytestmark = pytest.mark.browser


def test_choices_are_saved_undone_and_kept(screen: Screen, start: Start, film: Path) -> None:
    screen.enter(start(film), first=True)
    screen.keys("1")
    screen.page.get_by_text("Single parts").click()
    screen.click("Legs")
    screen.saved(lambda now: now["hide"] == ["head", "hand", "arm", "torso"])
    screen.click("Undo")
    screen.saved(lambda now: now["hide"] == ["person"])
    screen.keys("Control+Shift+Z")
    screen.saved(lambda now: now["hide"] == ["head", "hand", "arm", "torso"])
    # One of the groups is the whole choice.
    screen.click("Face")
    screen.saved(lambda now: now["hide"] == ["face"])
    screen.page.reload()
    screen.settled()
    assert screen.page.get_by_role("button", name="Face", exact=True).get_attribute("aria-pressed") == "true"
    assert screen.page.get_by_role("button", name="Whole person").get_attribute("aria-pressed") == "false"


def test_somebody_is_hidden_and_shown_with_one_click(screen: Screen, start: Start, juggler: Path) -> None:
    """In the list, in the frame, and by the keyboard."""
    screen.enter(start(juggler), first=True)
    page = screen.page
    page.wait_for_selector(".people li")
    screen.clicks = 0
    screen.click("Choose people")
    screen.click("Show all but these", "radio")
    screen.saved(lambda now: (now["who"], now["people"]) == ("only", []))
    assert page.get_by_role("button", name="Create video").is_disabled()
    screen.click("Hide person 1", "switch")
    screen.saved(lambda now: now["people"] == [1])
    page.get_by_role("button", name="Create video", exact=True).wait_for()
    assert screen.clicks + 1 <= 4
    screen.point(0.44, 0.42)
    screen.saved(lambda now: now["people"] == [])
    page.get_by_role("switch", name="Hide person 1, in the frame").focus()
    screen.keys("Enter")
    screen.saved(lambda now: now["people"] == [1])
    screen.click("Hide everyone")
    screen.saved(lambda now: now["who"] == "everyone")
    screen.point(0.44, 0.42)  # shows the one who is clicked
    screen.saved(lambda now: (now["who"], now["people"]) == ("except", [1]))
    screen.settled()
    screen.click("Play result")
    page.wait_for_selector(".stage video")
    screen.keys("Escape")
    screen.settled()


def test_somebody_who_was_missed_is_added(
    screen: Screen, start: Start, tmp_path: Path, rng: np.random.Generator
) -> None:
    screen.enter(start(write(tmp_path / "thing.mp4", scene(rng, 25))), first=True)
    screen.click("Hide a missed person")
    screen.point(32 / 160, 56 / 120)
    screen.page.wait_for_selector(".area.chosen")
    (area,) = screen.saved(lambda now: now["areas"])["areas"]
    assert area["way"]
    assert screen.page.get_by_label("Area 1 follows what is under it").is_checked()
    screen.click("Uncover an object")
    screen.point(0.02, 0.02)
    screen.page.wait_for_selector(".toast.bad, li:has-text('Uncovered object')")


def test_a_template_is_clicked_named_and_removed(screen: Screen, start: Start, film: Path) -> None:
    screen.enter(start(film), first=True)
    page = screen.page
    screen.click("Hide similar things")
    screen.point(0.5, 0.5)
    name = page.get_by_label("Name of the template thing")
    name.wait_for()
    screen.settled()
    assert "looks like the template thing" in page.locator(".stage img").first.get_attribute("alt")
    name.fill("grey coat")
    name.press("Enter")
    (template,) = screen.saved(lambda now: [each["name"] for each in now["templates"]] == ["grey_coat"])["templates"]
    page.get_by_label("Hide what looks like grey_coat").check()
    screen.saved(lambda now: now["hide"] == ["person", "grey_coat"])
    assert (template["name"], template["x"], template["y"]) == ("grey_coat", 64, 48)
    # By the keyboard alone: another one, farther to the right.
    page.get_by_role("button", name="Hide similar things").focus()
    screen.keys("Enter")
    page.wait_for_selector(".aim:focus")
    screen.keys("Shift+ArrowRight", "ArrowDown", "Enter")
    _, second = screen.saved(lambda now: len(now["templates"]) == 2)["templates"]
    assert (second["x"], second["y"]) == (70, 49)
    screen.click("Remove the template grey_coat")
    screen.saved(lambda now: "grey_coat" not in now["hide"] and len(now["templates"]) == 1)


def test_shapes_are_drawn_follow_and_are_cut(
    screen: Screen, start: Start, tmp_path: Path, rng: np.random.Generator
) -> None:
    screen.enter(start(write(tmp_path / "thing.mp4", scene(rng, 25))), first=True)
    page = screen.page
    screen.keys("1")
    screen.click("Polygon")
    for x, y in ((20, 40), (44, 40), (44, 72), (20, 72), (20, 40)):
        screen.point(x / 160, y / 120)
    (polygon,) = screen.saved(lambda now: now["areas"])["areas"]
    assert np.allclose(polygon["points"], [[20, 40], [44, 40], [44, 72], [20, 72]], atol=1)
    page.get_by_label("Polygon 1 follows what is under it").click()
    (polygon,) = screen.saved(lambda now: now["areas"][0].get("way"))["areas"]
    assert (polygon["start"], polygon["end"], polygon["doubts"]) == (None, None, [])
    assert abs(polygon["way"][-1][1] - 72) < 4
    # Later it is shown where it is then, and ends there.
    page.get_by_label("Time in the video").fill("0.4")
    left = screen.at(50 / 160, 0)[0]
    screen.until(page.locator("polygon.shape").bounding_box, lambda box: abs(box["x"] - left) < 12)
    screen.keys("]")
    screen.saved(lambda now: now["areas"][0]["end"] == pytest.approx(0.44, abs=0.01))
    # A brush, from here to a time that is typed.
    screen.keys("b")
    screen.drag((100 / 160, 20 / 120), (120 / 160, 30 / 120), (140 / 160, 20 / 120))
    stroke = screen.saved(lambda now: len(now["areas"]) == 2)["areas"][1]
    assert stroke["radius"] >= 2
    assert np.allclose([stroke["points"][0], stroke["points"][-1]], [[100, 20], [140, 20]], atol=1.5)
    screen.click("Starts here")
    end = page.get_by_label("Brush 2: to second")
    end.fill("0.1")
    end.press("Enter")
    screen.sees("The end must come after the start")
    end.fill("0.8")
    end.press("Enter")
    screen.saved(lambda now: (now["areas"][1]["start"], now["areas"][1]["end"]) == (0.4, 0.8))


def test_what_was_lost_is_placed_again_and_earlier_frames_stay(
    screen: Screen, start: Start, tmp_path: Path, rng: np.random.Generator
) -> None:
    frames = scene(rng, 50, speed=2)
    frames[15:30] = np.concatenate([frames[45, :, :80], frames[0, :, 80:]], axis=1)  # for a while it is not there
    screen.enter(start(write(tmp_path / "thing.mp4", frames)), first=True)
    page, time = screen.page, screen.page.get_by_label("Time in the video")

    def area(holds: Any) -> Any:
        return area_from(screen.saved(lambda now: now["areas"] and holds(now["areas"][0]))["areas"][0])

    def is_followed(area: Any) -> bool:
        """Until then, it is lost right after the frame in which it was placed."""
        now = float(time.input_value())
        return any(abs(key - now) < 0.03 for key in area["keys"]) and all(abs(at - now) > 0.03 for at in area["doubts"])

    def moved(by: float) -> Any:
        """Drag it by this many pixels, and wait until it was followed from there."""
        box = page.locator(".area .shape").bounding_box()
        x, y = box["x"] + box["width"] / 2, box["y"] + box["height"] / 2
        page.mouse.move(x, y)
        page.mouse.down()
        page.mouse.move(x + by * page.locator(".stage").bounding_box()["width"] / 160, y, steps=4)
        page.mouse.up()
        return area(is_followed)

    screen.keys("1")
    screen.click("Rectangle")
    screen.drag((20 / 160, 40 / 120), (44 / 160, 72 / 120))
    page.get_by_label("Area 1 follows what is under it").click()
    lost = area(lambda area: area.get("way"))
    (doubt,) = lost.doubts
    assert doubt < 0.7
    screen.sees("Lost at 0:00.")
    time.fill("1.4")
    placed = moved(90 - lost.at(1.4).x)
    times = np.arange(0, 2, 0.04)
    for at in times[times < doubt - 0.01]:
        assert placed.at(at).box() == pytest.approx(lost.at(at).box(), abs=0.2)
    for at in times[times >= 1.4]:
        assert placed.at(at).x == pytest.approx(20 + 50 * at, abs=5)
    for at in times[(times > doubt) & (times < 1.36)]:
        left, _, right, _ = placed.at(at).box()
        assert left < lost.at(at).x + 1
        assert right > 113  # both places
    screen.sees("to 0:01.4")
    # A second time, earlier: what was placed later stays.
    time.fill("0.4")
    again = moved(-6)
    for at in times[(times < 0.39) | (times >= 1.4)]:
        assert again.at(at).box() == pytest.approx(placed.at(at).box(), abs=0.2)
    assert again.at(0.4).x == pytest.approx(placed.at(0.4).x - 6, abs=1.5)
    # Its size, by a corner; and both are taken back one after the other.
    time.fill("1.6")
    page.locator(".corner.se").hover()
    page.mouse.down()
    page.mouse.move(*screen.at(150 / 160, 110 / 120), steps=4)
    page.mouse.up()
    larger = area(is_followed)
    assert larger.at(1.56).box() == pytest.approx(again.at(1.56).box(), abs=0.2)
    assert larger.at(1.64).box()[3] > again.at(1.64).box()[3] + 20
    for former in (again, placed, lost):
        screen.click("Undo")
        area(lambda area, former=former: area_from(area) == former)
    # It may stop following here; until now it does.
    time.fill("0.4")
    page.get_by_label("Area 1 follows what is under it").click()
    still = area(lambda area: area["way"][-1][0] < 0.41)
    assert still.at(0.2).x == pytest.approx(lost.at(0.2).x)
    assert still.at(1.9).x == pytest.approx(lost.at(0.4).x, abs=0.5)
    assert not page.get_by_label("Area 1 follows what is under it").is_checked()


def test_areas_by_the_keyboard_alone(screen: Screen, start: Start, film: Path) -> None:
    screen.enter(start(film), first=True)
    page = screen.page
    screen.keys("1")
    page.get_by_role("button", name="Rectangle").focus()
    screen.keys("Enter")
    page.wait_for_selector(".area.chosen .shape:focus")
    before = screen.saved(lambda now: now["areas"])["areas"][0]["x"]
    screen.keys("ArrowRight")
    screen.saved(lambda now: now["areas"][0]["x"] > before)
    screen.keys("Delete")
    screen.saved(lambda now: now["areas"] == [])
    page.get_by_role("button", name="Brush").focus()
    screen.keys("Enter")
    page.wait_for_selector(".aim:focus")
    screen.keys("Enter", "Shift+ArrowRight", "Enter", "Enter")
    screen.saved(lambda now: now["areas"] and now["areas"][0]["points"] == [[64, 48], [70, 48]])


def test_views_and_zoom_may_change_before_they_are_there(screen: Screen, start: Start, film: Path) -> None:
    screen.enter(start(film), first=True)
    screen.keys(*"4321434")
    screen.settled()
    assert screen.page.locator(".stage img").count() == 2
    screen.keys(*"++1213")
    screen.settled()
    assert screen.page.locator(".stage img").count() == 1
    # An area lies where it was drawn, however closely one looks.
    screen.keys("a")
    screen.drag((0.25, 0.25), (0.75, 0.75))
    (area,) = screen.saved(lambda now: now["areas"])["areas"]
    part = 0.5 / 1.5**2
    assert [area["x"], area["y"]] == pytest.approx([128 * (0.5 - part / 2), 96 * (0.5 - part / 2)], abs=1.5)
    assert [area["width"], area["height"]] == pytest.approx([128 * part, 96 * part], abs=2)


def test_a_text_is_refused_in_words(screen: Screen, start: Start, tmp_path: Path) -> None:
    screen.enter(start())
    for name, text in (("notes.mp4", "no video at all\n" * 50), ("nothing.mp4", "")):
        (tmp_path / name).write_text(text)
        screen.page.set_input_files("input[type=file]", str(tmp_path / name))
        screen.page.wait_for_selector(f".toast.bad:has-text('{'empty' if not text else name}')")
        assert screen.page.locator(".drop").count() == 1


def test_what_was_chosen_survives_a_server_that_is_away(screen: Screen, start: Start, film: Path) -> None:
    screen.enter(start(film), first=True)
    screen.keys("1")
    screen.page.route("**/settings", lambda route: route.abort())
    screen.click("Face")
    screen.sees("The studio does not respond")
    screen.page.unroute("**/settings")
    screen.page.reload()
    screen.saved(lambda now: now["hide"] == ["face"])


def test_two_windows_show_the_same(screen: Screen, start: Start, film: Path) -> None:
    screen.enter(start(film), first=True)
    other = screen.page.context.new_page()
    other.goto(screen.page.url)
    other.get_by_role("button", name="Head", exact=True).click()
    screen.page.wait_for_selector("button[aria-pressed=true]:has-text('Head')")
    screen.click("Face")
    other.wait_for_selector("button[aria-pressed=true]:has-text('Face')")
    screen.saved(lambda now: now["hide"] == ["face"])


@pytest.mark.parametrize("scheme", ["light", "dark"])
def test_there_is_no_fault_for_people_with_disabilities(browser: Any, start: Start, film: Path, scheme: str) -> None:
    """As far as axe-core can tell."""
    axe = pytest.importorskip("axe_playwright_python.sync_playwright", reason="pip install axe-playwright-python").Axe()
    screen = Screen(browser.new_page(color_scheme=scheme, reduced_motion="reduce"))
    page = screen.page
    faults: list[tuple[str, str, str]] = []

    def check(name: str) -> None:
        found = axe.run(page).response["violations"]
        faults.extend((name, each["id"], each["nodes"][0]["html"]) for each in found)

    screen.enter(start(film), first=True)
    page.get_by_text("Single parts").click()
    page.get_by_text("More options").click()
    screen.keys("b")
    check("a tool in hand")
    screen.drag((0.3, 0.3), (0.6, 0.6))
    screen.saved(lambda now: now["areas"])
    screen.click("Whole frame")
    check("choices")
    screen.click("Create video")
    screen.click("Review result")
    page.get_by_text("More files").click()
    check("review")
    page.goto(screen.studio.origin)
    page.wait_for_selector(".card img")
    check("list")
    page.get_by_role("button", name="Delete film.mp4").click()
    check("question")
    page.context.close()
    assert faults == []
    assert screen.wrong == []
