"""Makes Cinder's calls for images. The agent's staged file stands in for Glance."""
import inspect
import logging
import os
from collections.abc import Callable, Iterator
from typing import IO, Any

import programs
import turns
from lockstep_driver import Failed, allowed, pb

log = logging.getLogger("driver")

BLOCK = 4 << 20
GIB = 1 << 30


class Staged:
    """Cinder's image service, with the one raw image of a request."""

    def __init__(self, request: Any) -> None:
        self._request = request
        self.temp_images = self  # where Cinder looks before it downloads a copy
        self.uploaded = False

    def get(self, *_: Any) -> str:
        if not self._request.path:
            raise Failed("the driver needs the data of the image", pb.CODE_UNSUPPORTED)
        return self._request.path

    def show(self, *_: Any) -> dict[str, Any]:
        image, path = self._request.image, self._request.path
        size = os.path.getsize(path) if path else image.size
        return {"id": image.id, "name": image.id, "status": "active", "disk_format": "raw", "container_format": "bare", "size": size, "virtual_size": size,
                "checksum": None if path else image.checksum, "visibility": "private", "owner": None, "min_disk": 0, "properties": {}}

    def get_location(self, *_: Any) -> tuple[str | None, list[dict[str, Any]]]:
        urls = self._request.locations
        return next(iter(urls), None), [{"url": url, "metadata": {}} for url in urls]

    def download(self, context: Any, image_id: str, data: IO[bytes] | None = None) -> Iterator[bytes] | None:
        if data is None:
            return self._content()
        with turns.aside():
            for block in self._content():
                data.write(block)
        return None

    def _content(self) -> Iterator[bytes]:
        with open(self.get(), "rb") as file:
            yield from blocks(file)

    def update(self, context: Any, image_id: str, image_meta: dict[str, Any], data: IO[bytes] | None = None, **_: Any) -> None:
        if data is None or image_meta.get("disk_format", "raw") != "raw":
            return
        with turns.aside(), open(self.get(), "r+b") as file:
            for block in blocks(data):
                if block == bytes(len(block)):
                    file.seek(len(block), os.SEEK_CUR)
                else:
                    file.write(block)
        self.uploaded = True


def blocks(file: IO[bytes]) -> Iterator[bytes]:
    while block := file.read(BLOCK):
        allowed()
        yield block


def write(driver: Any, context: Any, volume: Any, request: Any) -> None:
    """Copy the file to a volume. Cinder writes nothing after an image's end, so one that replaces data gets the volume's size."""
    size = os.path.getsize(request.path)
    dense = request.replace and "disable_sparse" in inspect.signature(driver.copy_image_to_volume).parameters
    try:
        if request.replace:
            os.truncate(request.path, max(size, volume.size * GIB))
        with programs.ending_with_call():
            driver.copy_image_to_volume(context, volume, Staged(request), request.image.id, **({"disable_sparse": True} if dense else {}))
    finally:
        os.truncate(request.path, size)


def create(driver: Any, context: Any, volume: Any, request: Any) -> dict[str, Any]:
    """Create a volume with the file, and return what the driver reports."""
    reported = driver.create_volume(volume) or {}
    volume.update({**reported, "status": "downloading"})
    volume.obj_reset_changes([*reported, "status"])
    try:
        write(driver, context, volume, request)
    except Exception:
        allowed()
        try:
            driver.delete_volume(volume)  # a failed call reports nothing, so no later one could name the volume
        except Exception as error:
            log.warning("incomplete volume %s not deleted: %s", volume.id, error)
        raise
    return {**reported, **volume.obj_get_changes()}


def clone(driver: Any, context: Any, volume: Any, request: Any) -> dict[str, Any] | None:
    """Create a volume from a location, and return what the driver reports."""
    service = Staged(request)
    with programs.ending_with_call():
        reported, cloned = driver.clone_image(context, volume, service.get_location(), service.show(), service)
    if not cloned:
        raise Failed("the driver can use no location of the image", pb.CODE_UNSUPPORTED)
    return reported


class ImageCalls:
    """The part of CinderDriver that serves the service Images."""

    driver: Any
    context: Any
    volume: Callable[..., Any]
    create: Callable[..., Any]
    _pool_for: Callable[[Any], str]

    def write_image(self, request: Any) -> dict[str, Any]:
        import records  # it needs Cinder, which takes long to load
        if not request.replace:
            return self._create_anew(request, lambda volume: create(self.driver, self.context, volume, request))
        volume = self.volume(request.volume)
        write(self.driver, self.context, volume, request)
        return {"update": records.update(None, volume, request.volume)}

    def clone_image(self, request: Any) -> dict[str, Any]:
        if request.replace or not request.locations:
            raise Failed("Cinder's drivers clone only from a location to a new volume", pb.CODE_UNSUPPORTED)
        return self._create_anew(request, lambda volume: clone(self.driver, self.context, volume, request))

    def _create_anew(self, request: Any, make: Callable[[Any], Any]) -> dict[str, Any]:
        """Create the volume of a request, in place of what an interrupted call has left."""
        message = request.volume
        message.status = message.details.status = "creating"
        return self.create(message, message.size_gib, make, self._pool_for(request), request.call.first)

    def read_image(self, request: Any) -> None:
        service = Staged(request)
        with programs.ending_with_call():
            self.driver.copy_volume_to_image(self.context, self.volume(request.volume), service, service.show())
        if not service.uploaded:
            raise Failed("the driver gives no raw data of the volume: copy them from a server", pb.CODE_UNSUPPORTED)
