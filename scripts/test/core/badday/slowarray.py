"""A Cinder driver whose sites have the layout of the file driver's: volumes, replicas, and a file that holds promotions."""
import logging
import os
import pathlib
import time
from typing import Any

from cinder import exception

import testdriver

log = logging.getLogger(__name__)


class SlowArray(testdriver.TestDriver):
    """Like its base, it looks at the array in use when it starts."""

    def directory(self, site: str) -> pathlib.Path:
        """Return the directory of a site."""
        if not os.path.isdir(self.sites[site]):
            raise exception.VolumeBackendAPIException(data=f"the array of site {site} does not answer")
        return pathlib.Path(self.sites[site]).parent

    def share(self, name: str) -> None:
        for site in self.sites.keys() - {self.site}:
            os.link(self.path(name), self.directory(site) / "replicas" / name)

    def failover(self, context: Any, volumes: list[Any], secondary_id: str = "default", groups: Any = None) -> Any:
        """Promote one volume after the other. The hold comes after the first, so that a fault finds the work half done."""
        site = self.directory(secondary_id)
        hold = site / "hold-promotions"
        for volume in volumes:
            if (replica := site / "replicas" / volume.name).exists():
                replica.rename(site / "volumes" / volume.name)
            if hold.exists():
                log.warning("promotion waiting until a file is removed: %s", hold)
            while hold.exists():
                time.sleep(0.1)
        return super().failover(context, volumes, secondary_id, groups)
