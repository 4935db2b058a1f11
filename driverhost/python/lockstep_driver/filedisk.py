"""A raw file or a block device as the disk of a job."""
import errno
import os
from collections.abc import Iterator

from .blocks import Disk, Extent


class FileDisk(Disk):
    def __init__(self, path: str, writable: bool) -> None:
        self._file = open(path, "r+b" if writable else "rb", buffering=0)
        self.size = self._file.seek(0, os.SEEK_END)
        os.posix_fadvise(self._file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)  # another machine may have written since

    def read(self, offset: int, length: int) -> bytes:
        data = os.pread(self._file.fileno(), length, offset)
        if len(data) != length:
            raise OSError(errno.EIO, f"got {len(data)} of {length} bytes at {offset}", self._file.name)
        return data

    def write(self, offset: int, data: bytes) -> None:
        done = 0
        while done < len(data):  # after a short write, the next one says why
            done += os.pwrite(self._file.fileno(), memoryview(data)[done:], offset + done)
        os.fdatasync(self._file.fileno())

    def extents(self, offset: int, length: int) -> Iterator[Extent]:
        end = offset + length
        try:
            while offset < end:
                start = self._file.seek(offset, os.SEEK_DATA)
                offset = self._file.seek(start, os.SEEK_HOLE)
                yield start, offset - start
        except OSError as error:
            if error.errno != errno.ENXIO or os.fstat(self._file.fileno()).st_size < end:  # a device cannot tell
                yield offset, end - offset

    def close(self) -> None:
        self._file.close()
