"""Loads Cinder. That takes seconds, so an answer about the sites must not wait for it."""
import os
from typing import Any


def load_cinder(options: dict[str, Any]) -> dict[str, Any]:
    """Make Cinder's modules ready for import, and return those of a backend's options that are Cinder's."""
    os.environ.setdefault("EVENTLET_THREADPOOL_SIZE", "0")  # before it loads: its threads cannot serve several threads of ours
    from cinder import objects
    objects.register_all()  # the other modules of Cinder need it when they load
    import surroundings
    return surroundings.with_secrets({key: value for key, value in options.items() if key not in ("identities", "pool")})
