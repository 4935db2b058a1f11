"""Nova's pool at both sites, as an administrator of Ceph sees and changes it."""
import hashlib
import json
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import datetime, timedelta
from typing import Any

from lab import expect
from nodes import TARGET
from stack_cloud import Cloud
from stack_hosts import HOME, NOVA_POOL
from stack_instance import RECORD_OFFSET, RECORD_SIZE
from tools import type_from_manual


class NovaPool:
    def __init__(self, cloud: Cloud) -> None:
        self.cloud = cloud
        self.ceph = cloud.ceph

    def rbd(self, site: str, *arguments: str) -> str:
        return self.ceph.run(site, "rbd", *arguments)

    def prepare(self) -> None:
        """Sets up the mirroring and the trash, as the manual says."""
        self.type_at_both_sites("rbd mirror pool enable")
        self.type_at(HOME, "rbd mirror pool peer bootstrap create")
        self.type_at(TARGET, "rbd mirror pool peer bootstrap import")
        self.type_at_both_sites("rbd config pool set")
        self.type_at_both_sites("rbd trash purge schedule")

    def type_at_both_sites(self, beginning: str) -> None:
        for site in HOME, TARGET:
            self.type_at(site, beginning)

    def type_at(self, site: str, beginning: str) -> None:
        """Runs the manual's commands, which stand in a numbered list."""
        type_from_manual(self.cloud.lab, "nova-disks.md", "   " + beginning, f"export CEPH_CONF={self.ceph.conf(site)}")

    def set_direction(self, site: str, direction: str) -> None:
        """With tx-only, the site receives nothing, as if the link were cut."""
        peer, = json.loads(self.rbd(site, "mirror", "pool", "info", NOVA_POOL, "--format", "json"))["peers"]
        self.rbd(site, "mirror", "pool", "peer", "set", NOVA_POOL, peer["uuid"], "direction", direction)

    def receives(self, site: str) -> bool:
        """Reports whether a mirror daemon works on the pool at a site. With tx-only, the pool's status omits a daemon that still does."""
        return bool(self.ceph.run(site, "rados", "--pool", NOVA_POOL, "listwatchers", "rbd_mirror_leader").strip())

    @contextmanager
    def image(self, site: str, name: str) -> Iterator[Any]:
        with self.ceph.clusters[site].open_ioctx(NOVA_POOL) as pool, self.ceph.rbd.Image(pool, name, read_only=True) as image:
            yield image

    def ids(self, site: str, server: str) -> dict[str, str]:
        """Returns Ceph's own id of each image of a server, which changes if the image is replaced."""
        found = {}
        for name in self.ceph.nova_disks(site, server):
            with self.image(site, name) as image:
                found[name] = image.id()
        return found

    def words(self, site: str, name: str) -> list[str]:
        """Returns the record that the guest keeps on a disk."""
        with self.image(site, name) as image:
            record: bytes = image.read(RECORD_OFFSET, RECORD_SIZE)
        return record.rstrip(b"\0").decode().split()

    def digest(self, site: str, name: str) -> str:
        """Returns a checksum of a whole image, which must be small."""
        with self.image(site, name) as image:
            return hashlib.sha256(image.read(0, image.size())).hexdigest()

    def is_mirrored(self, site: str, name: str) -> bool:
        with self.image(site, name) as image:
            return bool(image.mirror_image_get_info()["state"] == self.ceph.rbd.RBD_MIRROR_IMAGE_ENABLED)

    def is_clone(self, site: str, name: str) -> bool:
        with self.image(site, name) as image:
            return bool(image.overlap())

    def trash(self, site: str) -> list[str]:
        with self.ceph.clusters[site].open_ioctx(NOVA_POOL) as pool:
            return [entry["name"] for entry in self.ceph.rbd.RBD().trash_list(pool)]

    def purge_trash(self, site: str) -> bool:
        """Purges as the schedule would once all images have expired, and reports whether the trash is empty."""
        with self.ceph.clusters[site].open_ioctx(NOVA_POOL) as pool, suppress(self.ceph.rbd.Error):
            self.ceph.rbd.RBD().trash_purge(pool, datetime.now() + timedelta(days=2))
        return not self.trash(site)

    def expect_only_replicas(self, site: str, server: str) -> None:
        """Expects that a site has no image on which Nova could start a server."""
        for name in self.ceph.nova_disks(site, server):
            with self.image(site, name) as image:
                info = image.mirror_image_get_info()
            expect(info["state"] == self.ceph.rbd.RBD_MIRROR_IMAGE_ENABLED and not info["primary"], f"{site} has the old disk {name}")
