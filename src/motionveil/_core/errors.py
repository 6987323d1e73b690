"""The exceptions and warnings of motionveil."""


class MotionveilError(Exception):
    """Base class of all errors that the user can fix. ``str(error)`` is one sentence with the problem and the fix."""


class InputError(MotionveilError):
    """A source cannot be read."""


class NoFramesError(InputError):
    """The selected part of the source has no frames."""


class TruncatedError(InputError):
    """A source is damaged or truncated, and ``strict=True`` was set."""


class OutputError(MotionveilError):
    """An output cannot be written."""


class OptionError(MotionveilError):
    """An unknown option, an invalid value, or options that conflict."""


class TemplateError(MotionveilError):
    """A template is missing, invalid, or belongs to another feature extractor."""


class WeightsError(MotionveilError):
    """Network weights are missing, damaged, or belong to another network."""


class DependencyError(MotionveilError):
    """An optional package is missing; the message contains the command that installs it."""


class SourceWarning(UserWarning):
    """A source was adapted, or part of it was dropped."""


class TruncationWarning(SourceWarning):
    """A source is damaged or truncated; the readable part is used."""
