"""The photographs onto which signs are drawn. What they show by themselves must not count as background."""

import re
from pathlib import Path

from ..encoder.data import IGNORE, Photo, load_empty, split_names, split_paths

Quad = tuple[tuple[int, int], tuple[int, int], tuple[int, int], tuple[int, int]]

MOUNTS: dict[str, tuple[Quad, ...]] = {
    "imagenet/n02930766_cab": (
        ((222, 47), (256, 47), (256, 62), (222, 62)),
        ((21, 157), (50, 158), (50, 176), (21, 175)),
    ),
    "imagenet/n03459775_grille": (((97, 178), (122, 181), (122, 194), (97, 191)),),
    "imagenet/n03594945_jeep": (((102, 199), (151, 199), (151, 219), (102, 219)),),
    "imagenet/n03670208_limousine": (((343, 186), (361, 181), (361, 197), (343, 203)),),
    "imagenet/n03769881_minibus": (((255, 191), (328, 186), (328, 209), (255, 215)),),
    "imagenet/n03770679_minivan": (((327, 216), (365, 208), (365, 222), (327, 231)),),
    "imagenet/n04461696_tow_truck": (((306, 196), (338, 194), (338, 209), (306, 211)),),
    "imagenet_hard/n02701002_ambulance": (((98, 175), (122, 176), (122, 189), (98, 188)),),
    "imagenet_hard/n03100240_convertible": (((37, 222), (72, 226), (72, 242), (37, 238)),),
    "imagenet_hard/n03777568_Model_T": (((75, 312), (135, 309), (136, 341), (76, 344)),),
    "imagenet_hard/n03930630_pickup": (((51, 188), (124, 195), (123, 224), (51, 217)),),
    "imagenet_hard/n03977966_police_van": (((168, 234), (205, 234), (205, 249), (168, 249)),),
    "imagenet_hard/n04146614_school_bus": (((46, 212), (72, 213), (72, 225), (46, 225)),),
    "imagenet_hard/n04285008_sports_car": (((333, 202), (374, 198), (374, 212), (333, 217)),),
    "imagenet_hard/n04467665_trailer_truck": (((130, 301), (168, 301), (168, 317), (130, 317)),),
}
"""By photograph: the corners of each plate (x, y), from the top left one clockwise."""

LETTERED: dict[str, tuple[tuple[int, int, int, int], ...]] = {
    "imagenet/n02930766_cab": ((225, 100, 312, 130), (0, 30, 32, 46)),
    "imagenet/n03594945_jeep": ((80, 20, 384, 145), (90, 155, 170, 172)),
    "imagenet/n03769881_minibus": ((230, 10, 290, 70),),
    "imagenet_hard/n02701002_ambulance": ((95, 60, 310, 120),),
    "imagenet_hard/n03777568_Model_T": ((245, 0, 288, 100),),
    "imagenet_hard/n03977966_police_van": ((145, 155, 240, 178),),
    "imagenet_hard/n04146614_school_bus": ((98, 85, 155, 118), (220, 152, 345, 180)),
    "imagenet_hard/n04285008_sports_car": ((150, 50, 300, 78),),
    "imagenet_hard/n04467665_trailer_truck": ((95, 80, 203, 122),),
}
"""Where else these vehicles bear text: left, top, right and bottom."""

_WITH_TEXT = re.compile(
    r"_(accordion|airliner|analog_clock|bak|barber|barometer|beer_|binder|book|car_mirror|car_wheel|carton|cash_machine|"
    r"cassette|chocolate_sauce|cinema|cocktail_shaker|coffee_mug|comic|computer_key|Crock|dial_tel|digital_|disk_brake|"
    r"electric_loco|envelope|espresso_maker|face_powder|fire_engine|freight|gasmask|hand-held|hard_disc|iPod|joystick|"
    r"lens_cap|lighter|liner|lipstick|lotion|mail|manhole|microwave|modem|moving_van|notebook|obelisk|odometer|oil_filter|"
    r"packet|padlock|passenger_car|pencil_box|perfume|planetarium|plastic_bag|pop_bottle|power_drill|printer|projectile|"
    r"punching|racer|red_wine|reel|reflex|remote|rotisserie|rubber_eraser|rugby|rule|safe|scale|scoreboard|screen|shoe_shop|"
    r"slide_rule|slot|space_|steel_drum|stopwatch|stove|street_sign|sunscreen|tape_player|television|tobacco|toyshop|"
    r"typewriter|wall_clock|warplane|washer|water_|whiskey|wine_bottle|wing)"
)
"""Names of photographs without people that are left out, because they are full of text."""
_OFFICE = 4
"""One in so many photographs of people in an office: they are much alike."""


def load_photos(root: Path) -> list[Photo]:
    """Photographs of the training splits that show little text, people among them."""
    paths = [path for path in split_paths(root, "empty")["train"] if path.parent.name != "flags"]
    paths += [path for path in split_paths(root, "wild")["train"] if path.parent.name == "imagenet_people"]
    paths += [
        root / "parts_indoor" / "images" / f"{name}.jpg" for name in split_names(root, "indoor")["train"][::_OFFICE]
    ]
    photos = [load_empty(path) for path in paths if not _WITH_TEXT.search(path.name)]
    for photo in photos:
        for left, top, right, bottom in LETTERED.get(photo.name, ()):
            photo.labels[top:bottom, left:right] = IGNORE
    return photos
