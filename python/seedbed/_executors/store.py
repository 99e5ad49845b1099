"""The blobs of one worker. They stay for later experiments, so large data travels once."""

import shutil
import tempfile
import threading
from collections import OrderedDict
from multiprocessing.util import Finalize
from pathlib import Path

from .messages import Digest

# Beyond these, the blobs that were used longest ago are removed.
_BYTES_MAX = 4 << 30
_BLOBS_MAX = 20_000


class Store:
    """A private folder with a file for each blob."""

    def __init__(self, parent: str | None) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="seedbed-worker-", dir=parent)).resolve()
        # Unlike `atexit`, this also runs in the workers of `multiprocessing`, and not in a forked copy of this process.
        Finalize(self, shutil.rmtree, args=(self.folder,), kwargs={"ignore_errors": True}, exitpriority=0)
        self._lock = threading.Lock()
        self._sizes: OrderedDict[Digest, int] = OrderedDict()
        self._bytes = 0

    def update(self, carried: dict[Digest, bytes], needed: list[Digest]) -> list[Digest]:
        """Keeps the carried blobs, and returns those of the needed ones that it lacks."""
        with self._lock:
            for digest, blob in carried.items():
                if digest not in self._sizes:
                    (self.folder / digest).write_bytes(blob)
                    self._sizes[digest] = len(blob)
                    self._bytes += len(blob)
            present = [digest for digest in needed if digest in self._sizes]
            for digest in present:
                self._sizes.move_to_end(digest)
            while len(self._sizes) > len(present) and (self._bytes > _BYTES_MAX or len(self._sizes) > _BLOBS_MAX):
                digest, size = self._sizes.popitem(last=False)
                (self.folder / digest).unlink(missing_ok=True)
                self._bytes -= size
            return [digest for digest in needed if digest not in self._sizes]
