"""Atomic files and folders: they appear complete or not at all. Until then, only their owner can read them."""

import os
import re
import secrets
import shutil
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Self

from .concurrency import interrupts
from .errors import InputError, OutputError

try:
    import fcntl
except ImportError:  # Windows, where open files cannot be removed by others
    fcntl = None  # type: ignore[assignment]

_PART = ".part-"
_held: dict[Path, int | None] = {}  # temporary files and folders of this process → descriptor of the locked file


def _try_lock(descriptor: int) -> bool | None:
    """Lock an open file or folder for this process. Returns whether it succeeded; None if locks are unsupported."""
    if fcntl is None:
        return None
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    except OSError:  # some network file systems
        return None
    return True


def is_same(descriptor: int, path: Path) -> bool:
    """Whether this path still refers to an open file or folder."""
    try:
        return os.path.samestat(os.fstat(descriptor), path.stat())
    except OSError:
        return False


@contextmanager
def locked(path: Path, *, seconds: float = 30.0) -> Iterator[None]:
    """Hold an exclusive lock between processes, through a lock file beside a path.

    Raises OutputError if another process holds it for longer than `seconds`, or the folder is not writable.
    """
    lock = path.with_name(f".{path.name}.lock")
    try:
        lock.parent.mkdir(parents=True, exist_ok=True)
        descriptor = os.open(lock, os.O_RDWR | os.O_CREAT, 0o600)
    except OSError as error:
        raise OutputError(f"{path} cannot be written ({error.strerror}); choose another path") from error
    try:
        deadline = time.monotonic() + seconds
        while _try_lock(descriptor) is False:
            if time.monotonic() > deadline:
                raise OutputError(f"{path} is being changed by another process; wait for it and try again")
            time.sleep(0.02)
        yield
    finally:
        os.close(descriptor)


def hidden_name(path: Path, kind: str = _PART) -> Path:
    """An unused hidden name beside a path."""
    return path.with_name(f".{path.name}{kind}{secrets.token_hex(4)}")


def hidden_file(path: Path) -> Path:
    """Create an empty file under a hidden name beside a path, readable by its owner only. Raises OSError."""
    return _create(path, folder=False)


def hidden_folder(path: Path) -> Path:
    """Create an empty folder under a hidden name beside a path, readable by its owner only. Raises OSError."""
    return _create(path, folder=True)


def _create(path: Path, *, folder: bool) -> Path:
    is_posix = os.name == "posix"
    while True:
        name = hidden_name(path).absolute()
        _held[name] = None  # registered before it exists, so that an interrupt at any time finds it
        try:
            if not folder:
                descriptor = os.open(name, os.O_RDWR | os.O_CREAT | os.O_EXCL, 0o600)
            else:
                name.mkdir(0o700)
                descriptor = os.open(name, os.O_RDONLY) if is_posix else -1
        except FileExistsError:
            release(name)
            continue
        except BaseException:
            remove(name)
            raise
        if not is_posix:  # open files cannot be renamed there
            if not folder:
                os.close(descriptor)
            return name
        _held[name] = descriptor
        # Another process may have deleted it as a leftover before it was locked.
        if _try_lock(descriptor) is not False and is_same(descriptor, name):
            return name
        remove(name)


def release(path: Path) -> None:
    """Release the lock of a temporary file or folder, without deleting it."""
    descriptor = _held.pop(path, None)
    if descriptor is not None:
        os.close(descriptor)


def remove(path: Path) -> None:
    """Delete a file or a folder with its contents. Errors are ignored."""
    if path.is_dir() and not path.is_symlink():
        shutil.rmtree(path, ignore_errors=True)
    else:
        with suppress(OSError):
            path.unlink(missing_ok=True)
    release(path)


def remove_all_hidden() -> None:
    """Delete all temporary files of this process, before it exits."""
    for path in list(_held):
        remove(path)


def sweep(folder: Path) -> None:
    """Delete the temporary files that killed processes left in a folder.

    Files in use are recognised by their lock. Where locks are not supported, nothing is deleted.
    """
    abandoned = re.compile(rf"\..*{re.escape(_PART)}[0-9a-f]{{8}}", re.DOTALL)
    paths: list[Path] = []
    with suppress(OSError):
        paths = [path for path in folder.iterdir() if abandoned.fullmatch(path.name) and not path.is_symlink()]
    for path in paths if os.name == "posix" else ():
        with suppress(OSError):
            descriptor = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
            try:
                if os.fstat(descriptor).st_uid == os.geteuid() and _try_lock(descriptor):
                    remove(path)
            finally:
                os.close(descriptor)


@contextmanager
def temporary_path(path: Path, *, folder: bool = False) -> Iterator[Path]:
    """A temporary file or folder beside a path, with a hidden name, to be moved to the path with `move_into_place`.

    Otherwise it is deleted at the end of the block, with the parent folders that were created for it. Temporary files
    of killed processes in the same folder are deleted first. Raises OSError if it cannot be created.
    """
    created = make_folders(path.parent)
    try:
        sweep(path.parent)
        temporary = _create(path, folder=folder)
        try:
            yield temporary
        finally:
            remove(temporary)
    finally:
        remove_empty(created)


def make_folders(path: Path) -> list[Path]:
    """Create a folder and its parents. Returns the created ones, deepest first."""
    missing = [folder for folder in (path, *path.parents) if not folder.exists()]
    path.mkdir(parents=True, exist_ok=True)
    return missing


def remove_empty(folders: list[Path]) -> None:
    """Delete each folder that is empty. Pass the deepest first."""
    for folder in folders:
        with suppress(OSError):
            folder.rmdir()


def move_into_place(temporary: Path, path: Path, *, overwrite: bool, private: bool = False) -> None:
    """Move a complete temporary file or folder to `path`. If that fails, an existing file at `path` is unchanged.

    The content is flushed to disk first, so that a power failure cannot leave an empty file at `path`. private: keep it
    readable by its owner only.

    Raises:
        OutputError: If `path` exists and `overwrite` is false, or if it is a device.
        OSError: If renaming fails.
    """
    check_replaceable(path)
    if not private:
        # The umask can be read only by setting it. The strictest value is safe for files that others create meanwhile.
        mask = os.umask(0o077)
        os.umask(mask)
        with suppress(OSError):  # not every file system supports permissions
            temporary.chmod((0o777 if temporary.is_dir() else 0o666) & ~mask)
    inside = any(folder in _held for folder in path.absolute().parents)  # that folder is flushed and moved as a whole
    if not inside and not temporary.is_dir():
        _flush(temporary)
    elif not inside and hasattr(os, "sync"):
        os.sync()
    if not overwrite and not (path.is_dir() and not any(path.iterdir())):
        _move_to_free_name(temporary, path)
    elif path.is_dir():
        _replace_folder(temporary, path)
    else:
        temporary.replace(path)
    release(temporary)
    if not inside and os.name == "posix":
        with suppress(OSError):
            _flush(path.parent)


def _move_to_free_name(temporary: Path, path: Path) -> None:
    """A hard link fails if the name is taken. Between a check and a rename, another run could finish."""
    try:
        path.hardlink_to(temporary)
    except OSError:  # also for folders, and on file systems without hard links
        if path.exists():
            message = f"{path} was created in the meantime: choose another name or pass `overwrite=True`"
            raise OutputError(message) from None
        temporary.replace(path)
    else:
        temporary.unlink()


def _replace_folder(temporary: Path, path: Path) -> None:
    old = hidden_name(path, ".old-")
    with interrupts.deferred():
        path.rename(old)
        try:
            temporary.rename(path)
        except BaseException:
            old.rename(path)
            raise
        shutil.rmtree(old, ignore_errors=True)


def _flush(path: Path) -> None:
    # Windows flushes only files that are open for writing.
    descriptor = os.open(path, os.O_RDONLY if os.name == "posix" else os.O_RDWR)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def check_replaceable(path: Path, *, overwrite: bool = True) -> None:
    """Raise OutputError for a device, pipe or socket, which renaming would destroy.

    Without `overwrite`, raise it for anything that exists.
    """
    # /dev/stdout may be a link to an ordinary file.
    if path.exists() and not path.is_dir() and (not path.is_file() or path.parent.resolve() == Path("/dev")):
        raise OutputError(f"{path} is a device or pipe; write to a file instead")
    if path.exists() and not overwrite:
        raise OutputError(f"{path} already exists: choose another name or pass `overwrite=True`")


def check_folder(folder: Path) -> None:
    """Raise OutputError early if a folder cannot be created or is not writable."""
    path = folder.resolve()
    existing = next(each for each in (path, *path.parents) if each.exists())
    if not existing.is_dir():
        raise OutputError(f"{existing} is a file; choose a folder")
    if not os.access(existing, os.W_OK | os.X_OK):
        raise OutputError(f"the folder {existing} is not writable; choose another one")


def is_missing(path: Path) -> bool:
    """Whether nothing is at a path. `Path.exists` also says so if its folder may not be searched."""
    try:
        path.stat()
    except PermissionError:
        return False
    except OSError, ValueError:
        return True
    return False


def read_small_text(path: Path) -> str:
    """Read a UTF-8 file of at most 10 MB. Raises InputError if it is not a file, too large, or not text."""
    if not path.is_file():
        raise InputError(
            f"{path} {'does not exist' if is_missing(path) else 'is not a file that can be read'}; give a file"
        )
    try:
        with path.open("rb") as file:
            data = file.read(10_000_001)
        if len(data) > 10_000_000:
            raise InputError(f"{path} is larger than 10 MB; give a file of the expected type")
        return data.decode("utf-8")
    except OSError as error:
        raise InputError(f"{path} cannot be read ({error.strerror}); check its permissions") from error
    except UnicodeDecodeError as error:
        raise InputError(f"{path} is not a text file; give one in UTF-8") from error


class PendingFile:
    """A small file that is written under a hidden name, and appears at `path` with `commit`. Creates parent folders.

    A context manager, which deletes the file if it was not committed. private: keep it readable by its owner only.
    Raises OutputError if the file cannot be written.
    """

    def __init__(self, path: Path, data: bytes, *, overwrite: bool = True, private: bool = False) -> None:
        self.path = path
        self._overwrite, self._private = overwrite, private
        self._temporary: Path | None = None
        with self._output_errors():
            path.parent.mkdir(parents=True, exist_ok=True)
            self._temporary = hidden_file(path)
            try:
                self._temporary.write_bytes(data)
            except OSError:
                self.__exit__()
                raise

    def commit(self) -> None:
        """Move the file to its final name."""
        assert self._temporary is not None
        with self._output_errors():
            move_into_place(self._temporary, self.path, overwrite=self._overwrite, private=self._private)

    @contextmanager
    def _output_errors(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            message = f"{self.path} cannot be written ({error.strerror}); choose another path or free some space"
            raise OutputError(message) from error

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        if self._temporary is not None:
            remove(self._temporary)


def write_file(path: Path, data: bytes, *, private: bool = False) -> None:
    """Write a file atomically, and create its parent folders. private: keep it readable by its owner only.

    Raises OutputError if it cannot be written.
    """
    with PendingFile(path, data, private=private) as pending:
        pending.commit()


class Transaction(ExitStack):
    """Several output files that appear together or not at all; an `ExitStack`."""

    def __init__(self) -> None:
        super().__init__()
        self._outputs: list[tuple[Path, Callable[[], None]]] = []

    def add(self, path: Path, commit: Callable[[], None]) -> None:
        """Add an output. commit: moves it to its final name."""
        self._outputs.append((path, commit))

    def write(self, path: Path, data: bytes, *, overwrite: bool = True, private: bool = False) -> None:
        """Add a small file, see `PendingFile`."""
        self.add(path, self.enter_context(PendingFile(path, data, overwrite=overwrite, private=private)).commit)

    def commit(self) -> None:
        """Commit all outputs, in the order in which they were added.

        If one fails, those before it are deleted again, unless they replaced existing files. Interrupts are deferred.
        """
        new: list[Path] = []
        with interrupts.deferred():
            try:
                for path, commit in self._outputs:
                    existed = path.exists()
                    commit()
                    if not existed:
                        new.append(path)
            except BaseException:
                for path in new:
                    remove(path)
                raise
