"""Checks the mirror mode, the peers and the mirror daemon of a pool, like driverhost/rbd/setup.go."""
import time
from typing import Any, NamedTuple

import rbd

import rbdcls
from lockstep_driver import Failed

CHECK_EVERY = 10  # seconds, for a site that has a mirror daemon


class Fault(NamedTuple):
    """The fields of SetupFault."""
    code: str
    backend_id: str
    message: str
    remedy: str

    def stops_replication_to(self, site: str) -> bool:
        return self.backend_id == site and self.code in ("peer", "mirror_daemon", "pool_full")


class Setup:
    """How the mirroring of a site's pool is set up."""

    def __init__(self, site: str, io: Any) -> None:
        self._site = site
        self._pool = io.name
        self._read = time.monotonic()
        self._mode = rbd.RBD().mirror_mode_get(io)
        is_enabled = self._mode != rbd.RBD_MIRROR_MODE_DISABLED
        self.mirror_uuid: str = rbd.RBD().mirror_uuid_get(io) if is_enabled else ""
        self._peers = list(rbd.RBD().mirror_peer_list(io))
        self._has_daemon = is_enabled and bool(rbdcls.daemons_watching(io, "rbd_mirror_leader"))

    def is_recent(self) -> bool:
        return self._has_daemon and time.monotonic() - self._read < CHECK_EVERY

    def faults(self, source: str, other: "Setup | None") -> list[Fault]:
        """Return what keeps this site from replicating a source. other is the set-up there, if the source is reachable."""
        faults = []
        if self._mode != rbd.RBD_MIRROR_MODE_IMAGE:
            faults.append(Fault("pool_mode", self._site, *_wrong_mode(self._pool, self._mode)))

        receives = self._has_peer(other.mirror_uuid if other else "", excluded=rbd.RBD_MIRROR_PEER_DIRECTION_TX)
        other_sends = not other or other._has_peer(self.mirror_uuid, excluded=rbd.RBD_MIRROR_PEER_DIRECTION_RX)
        if not receives or (self._has_daemon and not other_sends):
            faults.append(Fault("peer", self._site, f"pool {self._pool} has no mirroring peer that sends from site {source} to site {self._site}",
                                "run rbd mirror pool peer bootstrap create, and import its token at the other site with --direction rx-tx"))
        elif other and not self._has_daemon:  # a daemon does not join the pool while its peer is lost
            faults.append(Fault("mirror_daemon", self._site, f"no rbd-mirror daemon replicates into pool {self._pool}",
                                f"start or restart rbd-mirror at site {self._site}, and check that it reaches site {source}"))
        return faults

    def _has_peer(self, mirror_uuid: str, excluded: int) -> bool:
        """Look for a peer in any but the excluded direction. A peer has no UUID until its daemon has connected."""
        candidates = [peer for peer in self._peers if not mirror_uuid or peer["mirror_uuid"] in ("", mirror_uuid)]
        return any(peer["direction"] != excluded for peer in candidates)


def require_image_mode(io: Any) -> None:
    """Refuse a pool in which the driver cannot choose what is mirrored."""
    mode = rbd.RBD().mirror_mode_get(io)
    if mode != rbd.RBD_MIRROR_MODE_IMAGE:
        message, remedy = _wrong_mode(io.name, mode)
        raise Failed(f"{message}: {remedy}")


def _wrong_mode(pool: str, mode: int) -> tuple[str, str]:
    name = {rbd.RBD_MIRROR_MODE_DISABLED: "disabled", rbd.RBD_MIRROR_MODE_POOL: "pool"}.get(mode, mode)
    return (f'pool {pool} has the mirror mode "{name}", but replicated volumes need the mode "image"',
            f"run rbd mirror pool enable {pool} image; mirrored images stay mirrored")
