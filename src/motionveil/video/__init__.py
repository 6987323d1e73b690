"""Reading and writing video. The only package that uses FFmpeg."""

from .colour import cover
from .encoding import (
    CODECS,
    COLOUR_IMAGE_SUFFIXES,
    CONTAINERS,
    HEIF_SUFFIXES,
    IMAGE_SUFFIXES,
    VIDEO_SUFFIXES,
    Encoding,
    codec_available,
)
from .files import (
    SourceFile,
    can_reread,
    file_of,
    images_in,
    images_matching,
    is_animation,
    is_image,
    is_numbered,
    is_pattern,
    meaning_of,
    recognise,
    source_name,
)
from .metadata import Contents, StreamContents, Tag, read_contents
from .reading import open_source, probe, read_picture
from .source import Source
from .writer import Segment, Target, VideoWriter, check_target, encode_segment
