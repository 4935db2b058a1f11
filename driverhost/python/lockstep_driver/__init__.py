"""Write a Lockstep storage driver in Python.

    class MyDriver(lockstep_driver.Driver):
        def create_volume(self, request): ...

    lockstep_driver.serve(MyDriver)

This module fulfils the part of driver.proto that is the same for every driver: it starts
the service, and ends the process in time when the agent or the lease is gone. It needs
the Debian packages python3-grpcio, python3-protobuf and openssl. docs/drivers.md explains
it with an example.

A driver calls allowed() right before each change of the storage. That raises an error when
the lease has ended or the agent has cancelled the call.
"""
import os
import sys

from . import driver_pb2 as pb
from .drills import copy_name, fits
from .lease import Failed, allowed, carried, passive, pause, report_progress, run, token
from .locks import lock

__all__ = ["Driver", "Failed", "allowed", "carried", "copy_name", "fits", "lock", "passive", "pause", "pb", "report_progress", "run", "serve", "token"]


class Driver:
    """The base class of a driver.

    The methods are the calls of driver.proto, with names such as create_volume. Each gets
    the request, and returns the fields of the response as a dict, or None. It raises an
    error if it fails. Many calls run at the same time, each in a thread of its own.

    A driver has the capabilities whose methods it defines.
    """

    name = version = vendor = protocol = ""  # see About in driver.proto
    concurrency = 0  # how many calls may run at a time; 0: any number
    unqueued = ()  # methods that concurrency does not count, such as a long write_image
    inventory = ()  # capabilities that no method implies: find, discard, ancestry, settle, rescue, owners, testify, delete_by_id
    groups = False  # whether failover and demote honour replication groups

    def __init__(self, request, options):
        """Open the driver. The request is an OpenRequest."""

    @classmethod
    def sites(cls, options):
        """Return the backend ids of all sites. Without the option "sites", there is only one."""
        return list(options.get("sites", ["default"]))

    @classmethod
    def read_site(cls, options, backend_id):
        """Return the fields of Site for one site. It must not change anything."""
        raise NotImplementedError

    @classmethod
    def preview(cls, options, request):
        """Return the flaws that inherit would find, as far as reading can tell. The driver is not open, and must not change anything."""
        raise NotImplementedError

    def targets(self):
        """Return the fields of TargetStats for each replication target. They are part of Stats."""
        return []

    def group_targets(self):
        """Like targets, for each replication group that is at another site. Each entry names its group."""
        return []

    def replica_stats(self) -> list[dict[str, object]]:
        """Return the fields of ReplicaStats for each replicated volume and target. It is called after targets."""
        return []

    def setup_faults(self) -> list[dict[str, object]]:
        """Return the fields of SetupFault for each mistake in the replication setup. It is called after targets."""
        return []

    def freeze_backend(self, request):
        """Most storage does not need to know."""

    def thaw_backend(self, request):
        """Most storage does not need to know."""

    def close(self):
        """End everything that the driver has started."""

    def capabilities(self):
        """Return the names of the driver's capabilities."""
        has = [name for name, calls in CAPABILITIES.items() if all(hasattr(self, call) for call in calls)]
        has += self.inventory
        return has + ["groups"] if self.groups else has


CAPABILITIES = {
    "failover": ["failover"],
    "active_active": ["failover_completed"],
    "demote": ["demote"],
    "copy": ["create_volume_from"],
    "manage": ["manage_volume", "unmanage_volume", "manageable_volumes"],
    "retype": ["retype_volume"],
    "transfer": ["transfer_volume"],
    "connect": ["initialize_connection", "terminate_connection"],
    "reprotect": ["close_site", "resync_site"],
    "drill": ["begin_drill", "connect_drill", "end_drill"],
    "blocks": ["open_blocks", "extents", "changed_extents", "read_blocks", "write_blocks", "zero_blocks", "flush_blocks", "close_blocks"],
    "drafts": ["publish_blocks"],
    "points": ["take_point", "check_point", "inspect_point", "return_to_point", "prune_points", "copy_point"],
}


def serve(driver_class):
    """Serve a driver to the agent that started this process. It does not return."""
    if os.environ.get("LOCKSTEP_DRIVER") != "serve":
        sys.exit("do not run a driver by hand: the agent starts it for the backends in its configuration")
    from . import process  # gRPC takes a while to load
    process.serve(driver_class)
