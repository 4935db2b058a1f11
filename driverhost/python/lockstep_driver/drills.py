"""What every driver with the capability drill needs. A request is a DrillRequest."""
import errno
from typing import Any


def copy_name(request: Any, volume: Any) -> str:
    """Return the name for the copy of a volume."""
    return f"drill-{request.id}-{volume.id}"


def fits(request: Any, need_gib: float, free_gib: float, total_gib: float) -> None:
    """Raise an error if copies would take the reserve of the target."""
    reserve = request.reserve * total_gib
    if free_gib - need_gib < reserve:
        raise OSError(errno.ENOSPC, f"the copies need {need_gib:.1f} GiB at site {request.target}, which has {free_gib:.1f} GiB free "
                      f"and keeps {reserve:.1f} GiB for replication: add space, or drill only a sample of the volumes")
