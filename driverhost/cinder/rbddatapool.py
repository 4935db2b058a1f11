"""Explains that the Ceph user lacks access to a separate data pool, like driverhost/rbd/access.go."""
import contextlib
from collections.abc import Iterator
from typing import Any

import rbd

from lockstep_driver import Failed

OPTION = "rbd_default_data_pool"


@contextlib.contextmanager
def explained(pool: Any) -> Iterator[None]:
    """Name the data pool if Ceph denies the creation of an image."""
    try:
        yield
    except rbd.PermissionError as error:
        name = next(option["value"] for option in rbd.RBD().config_list(pool.io) if option["name"] == OPTION)
        if not name:
            raise
        raise Failed(f"the Ceph user may not use the data pool \"{name}\" ({OPTION}): "
                     f"add 'profile rbd pool={name}' to its osd capabilities at each site: {error}") from error
