"""Deleted volumes are retained on a Cinder driver, through a failover and a rollback to the real Cinder."""
from cloud import Cloud, say
from deployment import wait
from fill import BACKEND_NAME
from users import A, User, everybody

RETAINED_PROJECT = "lockstep-retained"


def run(cloud: Cloud) -> None:
    cloud.start_cinder()
    User(cloud.cinder.url).type("gold", replication_enabled="<is> True", volume_backend_name=BACKEND_NAME)
    for heading in "Plan", "Start the nodes", "Import early", "Cut over":
        cloud.operator.type(heading)
    cloud.deployment.await_serving()
    cloud.operator.line("lockstep volume retention set --scope all")
    purged, restored, exported = (create_and_delete(cloud, name) for name in ("purged", "restored", "exported"))

    assert len(cloud.files(f"*/*/*{purged}*")) == 2, "a retained volume has lost its data or its snapshot"
    cloud.operator.line("lockstep volume deleted purge purged --yes")
    wait("the purge has ended", lambda: cloud.node.call("GET", "/v1/deleted-volumes")["total_count"] == 2)
    assert not cloud.files(f"*/*/*{purged}*"), "the purge has left files"
    say("a purge deletes the volume and its snapshot")

    failover = cloud.node.fail_over("site-b")
    assert failover["phase"] == "done", failover
    cloud.deployment.await_serving()
    cloud.operator.line("lockstep volume undelete restored")
    User(cloud.node.url, A).expect(restored, b"restored", "site-b")
    say("a retained volume fails over, and is restored")

    for heading in "Export", "Start Cinder":
        cloud.operator.type(heading)
    return_to_owner_in_cinder(cloud, exported)


def create_and_delete(cloud: Cloud, name: str) -> str:
    alice = User(cloud.node.url, A)
    volume = alice.volume(name, "gold")
    alice.write(volume, name.encode())
    alice.make("snapshot", volume_id=volume, name=name)
    alice.delete(f"/volumes/{volume}?cascade=true")
    return volume


def return_to_owner_in_cinder(cloud: Cloud, volume: str) -> None:
    admin, alice, _ = everybody(cloud.cinder.url)
    for kind in "volumes", "snapshots":
        names = [row["name"] for row in alice.must("GET", f"/{kind}")]
        assert names == ["restored"], f"the owner has the {kind} {names}"
    shown = admin.must("GET", f"/volumes/{volume}")
    assert (shown["os-vol-tenant-attr:tenant_id"], shown["metadata"]["lockstep_project_id"]) == (RETAINED_PROJECT, A), shown

    transfer = admin.must("POST", "/volume-transfers", {"transfer": {"volume_id": volume}})
    alice.must("POST", f"/volume-transfers/{transfer['id']}/accept", {"accept": {"auth_key": transfer["auth_key"]}})
    alice.expect(volume, b"exported", "site-b")
    say("Cinder has the retained volume, and a transfer returns it to its owner")
