"""The steps of a move, each with what must hold afterwards."""
import re
from typing import Any

import answers

from lab import PATIENCE, expect, say, until
from mover import CLUSTER, Mover
from nodes import NAMES, TARGET
from story_backups import Chain
from story_whole import Whole
from tenant import Tenant, disk
from write_disk import SPAN
from writers import Writer


def as_stored(answer: Any, made_by_cinder: Any) -> Any:
    """Returns an answer of Lockstep as this Cinder must give it: MariaDB keeps whole seconds, and one service has all volumes."""
    if isinstance(answer, list):
        return [as_stored(item, made_by_cinder) for item in answer]
    if isinstance(answer, dict):
        return {key: made_by_cinder[key] if key in ("service_uuid", "os-vol-host-attr:host") else as_stored(value, made_by_cinder)
                for key, value in answer.items()}
    return re.sub(r"(T\d\d:\d\d:\d\d)\.\d{6}$", r"\1.000000", answer) if isinstance(answer, str) else answer


def by_id(answer: Any) -> Any:
    """Sorts the lists of an answer. With whole seconds, Cinder cannot know which of two records Lockstep has made first."""
    if isinstance(answer, list):
        return sorted(map(by_id, answer), key=answers.identity)
    return {key: by_id(value) for key, value in answer.items()} if isinstance(answer, dict) else answer


class Cloud:
    """One server writes to replicated volumes. Another boots from a clone of an image, and writes to a volume that has no replica."""

    def __init__(self, mover: Mover) -> None:
        self.mover, self.ceph, self.site = mover, mover.ceph, "default"
        t = self.tenant = Tenant(mover.lab, self.ceph)
        self.writers: dict[str, Writer] = {}
        self.replicated = [t.volume(volume_type=t.replicated, name=name, metadata={"owner": "Zoë's shop"}) for name in ("orders", "stock")]
        self.root, self.local = t.volume(imageRef=t.image), t.volume()
        self.server, self.other = t.server(*map(disk, self.replicated)), t.server(disk(self.root, 0), disk(self.local))
        self.write(self.server, *self.replicated)
        self.write(self.other, self.local)
        self.take_snapshot()
        self.spare = t.volume(volume_type=t.replicated)  # made by one service, and deleted by the next
        self.backups = Chain(t, self.ceph)
        self.whole = Whole(t)
        say("two servers write to Cinder's volumes")

    def write(self, server: str, *volumes: str) -> None:
        for volume in volumes:
            writer = self.writers[volume] = Writer(self.ceph, self.tenant.disks(server)[volume]["data"])
            expect(writer.site == self.site, f"{server} has {volume} open at {writer.site}, not at {self.site}")
        self.writers_go_on()

    def writers_go_on(self) -> None:
        for writer in self.writers.values():
            writer.goes_on()

    def close(self, *volumes: str) -> None:
        for volume in volumes:
            self.writers.pop(volume).close()

    def migrate(self) -> None:
        """Gives the server new connections, which lead to the site in use."""
        self.tenant.migrate_live(self.server)
        self.tenant.uses(self.server, *self.replicated)
        self.write(self.server, *self.replicated)

    def take_snapshot(self) -> None:
        source = self.replicated[0]
        self.snapshot_begins = self.ceph.read(source, SPAN, self.site).rstrip(b"\0")
        self.snapshot = self.tenant.user.must("cinder", "POST", "/snapshots", {"snapshot": {"volume_id": source, "force": True}})["snapshot"]["id"]
        self.tenant.snapshot_is_ready(self.snapshot)

    def delete(self, path: str) -> None:
        self.tenant.user.must("cinder", "DELETE", path)
        self.tenant.gone("cinder", path)

    def answers(self) -> Any:
        def get(project: str | None, path: str) -> tuple[int, Any]:
            got = (self.tenant.user if project else self.mover.admin).ask("cinder", "GET", path)
            return got.status_code, got.json()
        return answers.collect(get, [self.tenant.user.project])

    def unchanged(self, differences: list[str], images: dict[str, object]) -> None:
        expect(not differences, "the answers differ:\n" + "\n".join(differences))
        now = self.ceph.images(self.site)
        expect(now == images, f"the images were {images}, and are {now}")
        self.tenant.holds(self.root, self.tenant.data)
        self.writers_go_on()
        pause = max(writer.longest_pause() for writer in self.writers.values())
        say(f"ok   answers, images and bytes are the same; {len(self.writers)} writers have paused for at most {pause:.1f} s")

    def move_in(self) -> None:
        t = self.tenant
        for heading in "Plan", "Start the nodes", "Import early":
            self.mover.type(heading)
        early = t.user.ask(NAMES[0], "POST", "/v3/volumes", {"volume": {"size": 1}})
        expect(early.status_code == 503, f"before the cut-over, a node answers {early.status_code} {early.text}")
        self.replace_spare()  # for the second pass
        cinder, images = self.answers(), self.ceph.images(self.site)
        self.mover.type("Cut over")
        self.mover.to_cinder.unlink()
        self.unchanged(answers.differences(cinder, self.answers()), images)
        self.mover.admin.must("lockstep", "PUT", "/v1/retention", {"scope": "none"})  # as in Cinder

    def move_out(self) -> None:
        self.backups.extend(self.site, incremental=True)  # across the failovers
        self.tenant.backup(self.replicated[-1], force=True)  # while its server writes
        self.replace_spare()
        lockstep, images = self.answers(), self.ceph.images(self.site)
        made_by_cinder = self.tenant.show_volume(self.root)
        for heading in "Export", "Start Cinder":
            self.mover.type(heading)
        known = [*answers.KNOWN, answers.idle_since_failover(lambda volume: volume["id"] in self.whole.last)]
        self.unchanged(answers.differences(by_id(self.answers()), by_id(as_stored(lockstep, made_by_cinder)), known), images)
        self.work()

    def replace_spare(self) -> None:
        self.delete(f"/volumes/{self.spare}")
        expect(f"volume-{self.spare}" not in self.ceph.images(self.site), f"the deleted volume {self.spare} has left its image")
        self.spare = self.tenant.volume(volume_type=self.tenant.replicated)

    def work(self) -> None:
        """Uses what the service before has made, and leaves the same for the next one."""
        t, last = self.tenant, self.replicated[-1]
        size = t.show_volume(self.replicated[0])["size"] + 1
        copy = t.volume(snapshot_id=self.snapshot, size=size)
        t.holds(copy, self.snapshot_begins, self.site)
        self.delete(f"/volumes/{copy}")
        self.delete(f"/snapshots/{self.snapshot}")
        self.take_snapshot()

        t.change(self.replicated[0], "os-extend", new_size=size)
        t.learns_size(self.server, size)
        t.volume_is(self.replicated[0], "in-use")

        self.close(*self.replicated)
        t.detach(self.server, last)
        t.attach(self.server, self.spare)
        self.replicated[-1], self.spare = self.spare, last
        self.migrate()
        say("ok   a snapshot is copied and replaced, a volume grows, and Nova detaches, attaches and migrates")
        self.backups.take_over(self.site, self.mover.to_cinder.exists())
        self.whole.take_over(self.site, self.mover.to_cinder.exists())

    def lose(self, site: str, to: str) -> None:
        """Kills a site, fails over, and lets the site return and follow."""
        arrived = {self.writers[volume]: self.writers[volume].reaches(to) for volume in self.replicated}
        idle = self.ceph.read(self.spare, SPAN, site)
        until(f"the detached volume at {to}", lambda: self.ceph.read(self.spare, SPAN, to) == idle)
        until(f"the volume with backups at {to}", lambda: self.ceph.replica(self.backups.volume, SPAN, to).startswith(self.backups.data))
        self.whole.await_replicas(self.ceph, site, to)
        self.ready(to)
        if site == "default":
            self.close(self.local)  # or its next writer waits 30 s for the lock
        self.ceph.control("kill", site)
        for volume in self.replicated:
            self.writers.pop(volume).kill()
        self.mover.lockstep("failover", CLUSTER, to, "--allow-working-site", "--yes", "--wait")
        self.follow(to, arrived)
        self.tenant.holds(self.spare, idle, to)
        self.ceph.control("start", site)
        self.reprotect(site)

    def reprotect(self, site: str) -> None:
        until(f"{site} to be closed", lambda: [old["state"] for old in self.mover.cluster()["old_sites"]] == ["closed"])
        self.mover.lockstep("reprotect", CLUSTER, site, "--yes", "--wait")

    def fail_back(self) -> None:
        """The writers go on until the site shuts them out, and must lose nothing."""
        self.ready("default")
        self.mover.lockstep("failback", CLUSTER, "--allow-attached", "--yes", "--wait")
        writers = [self.writers.pop(volume) for volume in self.replicated]
        for writer in writers:
            writer.kill()
        self.follow("default", {writer: writer.flushed() for writer in writers})
        self.write(self.other, self.local)

    def fail_cinder_over(self) -> None:
        admin = self.mover.admin
        arrived = {self.writers[volume]: self.writers[volume].reaches(TARGET) for volume in self.replicated}
        self.close(*self.replicated)
        self.whole.await_replicas(self.ceph, self.site, TARGET)
        admin.must("cinder", "PUT", "/os-services/failover", {"cluster": CLUSTER, "backend_id": TARGET})
        until("Cinder's failover", lambda: all(self.tenant.show_volume(volume)["replication_status"] != "enabled"
                                               for volume in (*self.replicated, self.spare, self.backups.volume, *self.whole.last)), 2 * PATIENCE)
        until("its service to follow", lambda: admin.get("cinder", "/os-services?binary=cinder-volume")["services"][0]["active_backend_id"])
        admin.must("cinder", "PUT", "/clusters/enable", {"name": CLUSTER})
        self.follow(TARGET, arrived)

    def ready(self, site: str) -> None:
        until(f"{site} to be shown as ready", lambda: any(
            target["backend_id"] == site and target["healthy"] for target in self.mover.cluster()["replication"]), 2 * PATIENCE)

    def follow(self, site: str, blocks: dict[Writer, int]) -> None:
        """Expects that after a failover each replicated volume has so many blocks, and takes more."""
        self.site = site
        for writer, count in blocks.items():
            writer.kept(count, site)
        self.tenant.volume_is(self.spare, "available")
        self.tenant.volume_is(self.local, "in-use" if site == "default" else "error")
        self.whole.opens(site)
        self.migrate()
        say(f"ok   every replicated volume has followed to {site}")
