"""Moves a filled Cinder in and out as the manual says: once as it is, and once after it has failed over."""
from pathlib import Path
from typing import Any

import answers
from cloud import READ, Cloud, say
from deployment import CLUSTER, wait
from fill import fill
from users import A, B, User, answers_of, everybody

DATA = "*/*/*"  # the volumes and snapshots in the storage

KNOWN_ON_RETURN = answers.KNOWN + [
    answers.Known(r"\.(os-vol-host-attr:host|cluster_name|service_uuid|shared_targets)$",
                  lambda theirs, _, volume: bool(theirs) and str(volume["os-vol-host-attr:host"]).startswith("node"),
                  "a volume that Lockstep has made gets a service and a pool of Cinder"),
    answers.idle_since_failover(lambda volume: volume["volume_type"] == "gold" or volume["status"] == "error"),
]
KNOWN_AT_TARGET = answers.Known(r"\.group_snapshots?(\[[^]]*\])?\.status$", lambda theirs, ours, _: (theirs, ours) == ("available", "error"),
                                "a group snapshot is in error while its snapshots are; Cinder marks only those")


def run(cloud: Cloud) -> None:
    cloud.start_cinder()
    transfer = fill(cloud.cinder.url)
    say("Cinder is filled")
    at_primary_site(cloud, transfer)
    after_failover(cloud)


def at_primary_site(cloud: Cloud, transfer: Any) -> None:
    alice = User(cloud.cinder.url, A)
    early = alice.volume("early", "plain")
    import_early(cloud)
    alice.delete(f"/volumes/{early}")
    alice.volume("late", "gold")
    alice.act(alice.find("volume", "clone"), "os-set_bootable", bootable=False)
    cut_over(cloud)
    use_imported(cloud, transfer)
    add_records(cloud.node.url)
    for site in "site-b", "default":
        fail_over(cloud, site)
    change_mind(cloud)
    move_out(cloud)
    alice.expect(alice.find("volume", "meanwhile"), b"meanwhile")
    alice.expect(alice.volume("afterwards", "gold", snapshot_id=alice.find("snapshot", "meanwhile")), b"meanwhile")
    alice.detach(alice.find("volume", "late"))
    say("Cinder goes on with what was made meanwhile")


def after_failover(cloud: Cloud) -> None:
    admin, alice, _ = everybody(cloud.cinder.url)
    volume = alice.find("volume", "restored")
    cloud.cinder.fail_over("site-b")
    admin.until(f"/clusters/{CLUSTER}", replication_status="failed-over")
    wait("Cinder has marked its volumes", lambda: all(row["replication_status"] != "enabled" for row in alice.must("GET", "/volumes/detail")))
    alice.write(volume, b"newer")
    say("Cinder has failed over")
    import_early(cloud)
    cut_over(cloud, KNOWN_AT_TARGET)
    moved = User(cloud.node.url, A)
    moved.expect(volume, b"newer", "site-b")
    fail_over(cloud, "default")
    moved.expect(volume, b"newer")
    moved.expect(moved.find("volume", "orphan"), b"\0")  # Cinder had left it behind, in error
    fail_over(cloud, "site-b")
    move_out(cloud)
    alice.expect(volume, b"newer", "site-b")
    cloud.cinder.fail_over("default")
    admin.until(f"/clusters/{CLUSTER}", replication_status="enabled")
    alice.until(f"/volumes/{volume}", replication_status="enabled")
    say("Cinder goes on at the target, and fails back")


def import_early(cloud: Cloud) -> None:
    before = cloud.files()
    for heading in "Plan", "Start the nodes", "Import early":
        said = cloud.operator.type(heading)
        assert "chap-" not in said, f"{heading} shows a password"
    assert "not checked: the storage" in said and "Cinder can continue" in said, f"the early pass says: {said}"
    cloud.operator.line("lockstep import finish cinder.dump", succeeds=False)  # Cinder still runs
    expect_shut(cloud, "import")
    assert cloud.files() == before, "the import has touched the storage"


def cut_over(cloud: Cloud, *known: answers.Known) -> None:
    theirs, before = answers_of(cloud.cinder.url), cloud.files(DATA)
    cloud.operator.type("Cut over")
    cloud.deployment.await_serving()
    assert cloud.files(DATA) == before, "the finish has changed volumes"
    expect_equal("moved in", theirs, answers_of(cloud.node.url), [*answers.KNOWN, *known])
    for path in cloud.deployment.directory.rglob("*"):
        assert not path.is_file() or b"chap-" not in path.read_bytes(), f"{path} holds a password"


def move_out(cloud: Cloud) -> None:
    ours, before = answers_of(cloud.node.url), cloud.files(DATA)
    cloud.operator.type("Export")
    cloud.operator.type("Start Cinder")
    assert cloud.files(DATA) == before, "the export has changed volumes"
    expect_equal("moved out", answers_of(cloud.cinder.url), ours, KNOWN_ON_RETURN)
    (cloud.dir / "back.sql").unlink()


def expect_equal(step: str, theirs: answers.Answers, ours: answers.Answers, known: list[answers.Known]) -> None:
    found = answers.differences(theirs, ours, known)
    assert not found, "\n".join([f"{step}, but {len(found)} fields differ:", *found])
    say(f"{step}: {len(theirs)} answers are equal")


def expect_shut(cloud: Cloud, reason: str) -> None:
    """Users can read, and each change is refused in a way that makes clients try again."""
    admin, alice, _ = everybody(cloud.node.url)
    volume, attached = alice.find("volume", "clone"), alice.find("volume", "boot")
    for user, method, path, body in [
        (alice, "POST", "/volumes", {"volume": {"size": 1}}),
        (alice, "DELETE", f"/volumes/{volume}", None),
        (alice, "POST", f"/volumes/{volume}/action", {"os-initialize_connection": {"connector": {"host": "compute1"}}}),
        (alice, "DELETE", alice.attachment(attached), None),
        (admin, "POST", "/types", {"volume_type": {"name": "refused"}}),
        (admin, "PUT", "/os-services/failover", {"cluster": CLUSTER, "backend_id": "site-b"}),
    ]:
        status, answer = user.ask(method, path, body)
        assert status == 503 and reason in answer["serviceUnavailable"]["message"], f"{method} {path}: {status} {answer}"


def use_imported(cloud: Cloud, transfer: Any) -> None:
    _, alice, bob = everybody(cloud.node.url)
    alice.expect(alice.volume("again", "gold", snapshot_id=alice.find("snapshot", "before")), b"boot")
    boot = alice.find("volume", "boot")
    old = alice.must("GET", alice.attachment(boot))["connection_info"]
    for name in "boot", "shared", "legacy":
        alice.detach(alice.find("volume", name))
    new = alice.attach(boot)
    assert new == {**old, "attachment_id": new["attachment_id"]}, f"Cinder has connected with {old}, Lockstep with {new}"

    migrated = alice.find("volume", "migrated")
    alice.expect(migrated, b"migrated")
    path = Path(alice.attach(migrated)["device_path"])
    alice.detach(migrated)
    alice.delete(f"/volumes/{migrated}")
    assert not path.exists(), f"{path} has outlived its volume"

    accept = f"/volume-transfers/{transfer['id']}/accept"
    assert bob.ask("POST", accept, {"accept": {"auth_key": "0" * 16}})[0] == 400, "a wrong key opens the transfer"
    bob.must("POST", accept, {"accept": {"auth_key": transfer["auth_key"]}})
    cloud.operator.line("lockstep import cinder.dump --replace", succeeds=False)  # it would undo all this
    say("the imported records work")


def add_records(url: str) -> None:
    """Make or change a record of each kind, for the way back."""
    admin, alice, bob = everybody(url)
    volume = alice.volume("meanwhile", "gold", description="it's; -- \\ 日本", metadata={"made": "here"})
    alice.write(volume, b"meanwhile")
    alice.make("snapshot", volume_id=volume, name="meanwhile", description="", metadata={"made": "here"})
    alice.attach(alice.find("volume", "late"))
    clone = alice.find("volume", "clone")
    alice.must("PUT", f"/volumes/{clone}/metadata", {"metadata": {"changed": "yes"}})
    alice.act(clone, "os-extend", new_size=2)
    alice.until(f"/volumes/{clone}", size=2, status="available")
    silver = admin.type("silver", public=False, speed="slow")
    admin.must("POST", f"/types/{silver}/action", {"addProjectAccess": {"project": B}})
    qos = admin.must("POST", "/qos-specs", {"qos_specs": {"name": "silver", "consumer": "both", "read_iops_sec": "9"}})["id"]
    admin.must("GET", f"/qos-specs/{qos}/associate?vol_type_id={silver}")
    admin.must("PUT", f"/default-types/{B}", {"default_type": {"volume_type": silver}})
    admin.must("PUT", f"/os-quota-sets/{A}", {"quota_set": {"snapshots": 12}})
    kind = admin.must("POST", "/group_types", {"group_type": {"name": "web", "group_specs": {"tier": "2"}}})["id"]
    group = bob.make("group", name="web", group_type=kind, volume_types=[silver])
    bob.volume("web", "silver", group_id=group)
    bob.make("group_snapshot", group_id=group, name="web")
    alice.delete(f"/group_snapshots/{alice.find('group_snapshot', 'nightly')}")


def fail_over(cloud: Cloud, site: str) -> None:
    failover = cloud.node.fail_over(site)
    assert failover["phase"] == "done", failover
    cloud.deployment.await_serving()
    alice = User(cloud.node.url, A)
    statuses = {row["replication_status"] for row in alice.must("GET", "/volumes/detail") if row["volume_type"] == "gold"}
    assert statuses == {"enabled" if site == "default" else "failed-over"}, statuses
    alice.expect(alice.find("volume", "clone"), b"boot", site)
    say(f"every replicated volume has followed to {site}")


def change_mind(cloud: Cloud) -> None:
    cloud.operator.line(READ)
    cloud.operator.line("lockstep export cinder.dump --sql unused.sql")
    expect_shut(cloud, "export cancel")
    cloud.operator.line("lockstep export cancel")
    cloud.deployment.await_serving()
    User(cloud.node.url, A).volume("stayed", "plain")
