"""Measures one failover in a real Cinder, and one in Lockstep with the same driver and volumes."""
import time
from collections.abc import Callable

from cloud import Cloud, say
from deployment import CLUSTER, wait
from fill import types
from grow import grow
from users import User

PATIENCE = 600  # seconds


def run(cloud: Cloud, volumes: int) -> None:
    cloud.start_cinder()
    admin = User(cloud.cinder.url)
    types(admin)
    grow(cloud, volumes)
    cloud.start_cinder()
    say(f"Cinder has {volumes} volumes")

    def marked() -> bool:
        with cloud.database() as database:
            return not database.execute("SELECT 1 FROM volumes WHERE replication_status = 'enabled'").fetchone()

    def in_cinder() -> None:
        cloud.cinder.fail_over("site-b")
        wait("Cinder has marked its volumes", marked, PATIENCE)
        admin.until(f"/clusters/{CLUSTER}", replication_status="failed-over")

    def in_lockstep() -> None:
        failover = cloud.node.fail_over("default")
        assert failover["phase"] == "done" and not failover["results"]["failed"], failover

    theirs = seconds(in_cinder)
    for heading in "Plan", "Start the nodes", "Import early", "Cut over":
        cloud.operator.type(heading)
    cloud.deployment.await_serving()
    ours = seconds(in_lockstep)
    print(f"failover of {volumes} volumes: Cinder {theirs:.1f} s, Lockstep {ours:.1f} s, ratio {ours / theirs:.2f}")


def seconds(work: Callable[[], None]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began
