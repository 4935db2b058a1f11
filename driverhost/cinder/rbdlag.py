"""Reads from the reports of a site's mirror daemon up to when the site has all data."""
import datetime
import json
from typing import Any


def synced(state: dict[str, Any]) -> float:
    """Return that time for one image, or 0 if it is unknown."""
    try:
        replay = json.loads(state.get("description", "").removeprefix("replaying, "))
    except ValueError:  # the first reports have no figures
        return 0
    if replay.get("entries_behind_primary") == 0:
        return float(state["last_update"].replace(tzinfo=datetime.timezone.utc).timestamp())
    return float(replay.get("local_snapshot_timestamp", 0))


class Progress:
    """Keeps the latest time of each image, since a busy one is rarely level."""

    def __init__(self) -> None:
        self.reached: dict[str, float] = {}

    def last_sync(self, replicas: dict[str, dict[str, Any]], originals: set[str], listed_at: float) -> int:
        """Return the time for all originals, in nanoseconds."""
        self.reached = {name: max(self.reached.get(name, 0), synced(replicas[name])) if name in replicas else 0 for name in originals}
        return int(min([listed_at, *self.reached.values()]) * 1e9)
