#!/usr/bin/python3
"""A complete storage driver with failover, as an example. Its sites are directories:

    options: {sites: {default: /mnt/a/site, site-b: /mnt/b/site}}

A volume is a file in SITE/volumes. Every second, each member copies what has changed to the
other sites. Real storage must also stop servers that have a volume open during a failover.
"""
import contextlib
import fcntl
import json
import os
import pathlib
import shutil
import tempfile
import threading
import time

from lockstep_driver import Driver, Failed, allowed, copy_name, fits, pause, pb, report_progress, run, serve, token

GIB = 1 << 30


def stored(volume):
    """Return the name of a volume's file. One that Cinder has migrated is not named after its id."""
    return volume.name_id or volume.id


class Site:
    """A directory. The name of one folder says what the site is for:

    volumes  it is active
    copies   it receives copies from the active site
    closed   it was active, and may have data that no other site has

    Replication never touches two more folders: "kept" has the volumes that stayed at this site,
    and "older" has outdated copies of those that stayed at another.
    """

    def __init__(self, path):
        self.path = path

    def role(self):
        return next((role for role in ("volumes", "copies", "closed") if os.path.isdir(f"{self.path}/{role}")), "missing")

    def create(self, role):
        with tempfile.TemporaryDirectory(dir=os.path.dirname(self.path)) as new:
            os.mkdir(f"{new}/{role}")
            pathlib.Path(new, "state").write_text(f"{os.urandom(16).hex()} {0:020} {0:020}")
            os.rename(new, self.path)  # in one step, because other members may try the same

    def state(self):
        identity, epoch, claim = pathlib.Path(self.path, "state").read_text().split()
        return identity, (int(epoch), int(claim))

    @contextlib.contextmanager
    def change(self, token, identity=""):
        """Lock the site for a short change. From now on, it refuses lower tokens."""
        with open(self.path + "/state", "r+") as f:
            fcntl.flock(f, fcntl.LOCK_EX)
            known, seen = self.state()
            if identity not in ("", known):
                raise Failed(f"{self.path} has other storage than before", pb.CODE_INVALID_REPLICATION_TARGET)
            if token < seen:
                raise Failed(f"{self.path} has seen token {seen}", pb.CODE_FENCED)
            allowed()  # the wait for the lock may have been long
            if token > seen:
                os.pwrite(f.fileno(), f"{known} {token[0]:020} {token[1]:020}".encode(), 0)
                os.fsync(f.fileno())
            yield

    def move(self, token, before, after, identity=""):
        with self.change(token, identity):
            if self.role() == before:
                os.rename(f"{self.path}/{before}", f"{self.path}/{after}")

    def shift(self, token, volumes, before, after):
        """Move the files of volumes, with their snapshots, to another folder. None stands for all."""
        with contextlib.suppress(FileNotFoundError):
            for name in [name for name in os.listdir(f"{self.path}/{before}") if volumes is None or name.partition(".")[0] in volumes]:
                with self.change(token):
                    os.makedirs(f"{self.path}/{after}", exist_ok=True)
                    os.replace(f"{self.path}/{before}/{name}", f"{self.path}/{after}/{name}")
                report_progress()

    def follow(self, token, name, others, identity=""):
        """Make a closed site receive copies. It keeps the volumes that stayed there."""
        self.move(token, "closed", "closed", identity)
        self.shift(token, {stored(volume) for volume in others if volume.site == name}, "closed", "kept")
        self.move(token, "closed", "copies")

    def copy(self, token, source, target, size=0):
        """Copy a file into this site. It appears only when it is complete."""
        written = os.stat(source).st_mtime_ns
        if time.time_ns() - written < 2e9:  # a later write may have the same time, so the next round must copy again
            written -= 1
        with tempfile.TemporaryDirectory(dir=self.path) as folder:
            part = folder + "/part"
            run("cp", source, part)
            if size:  # new content for a volume, so it has a new time
                os.truncate(part, size)
            else:
                os.utime(part, ns=(written, written))
            run("sync", part)
            with self.change(token):
                os.rename(part, target)

    def mirror(self, token, source, trust_times):
        copies = {f.name: f.stat().st_mtime_ns for f in os.scandir(self.path + "/copies")}
        files = {f.name: f.stat().st_mtime_ns for f in os.scandir(source)}
        for name, written in files.items():
            if not trust_times or copies.get(name) != written:
                self.copy(token, f"{source}/{name}", f"{self.path}/copies/{name}")
                report_progress()  # the timeout of a planned failover begins again
        with self.change(token):
            for name in copies.keys() - files.keys():
                os.unlink(f"{self.path}/copies/{name}")


class Directories(Driver):
    name, version, protocol = "directories", "2", "file"
    inventory = ["find"]

    def capabilities(self):
        return super().capabilities() + ["images", "revert", "inherit", "name_id"]

    @classmethod
    def read_site(cls, options, backend_id):
        site = Site(options["sites"][backend_id])
        if not os.path.exists(site.path) and os.path.isdir(os.path.dirname(site.path)):
            return {}  # not set up yet
        (identity, (epoch, claim)), role = site.state(), site.role()
        volumes = sum("snapshot" not in name for name in os.listdir(f"{site.path}/{role}"))
        return {"identity": identity, "token": {"epoch": epoch, "claim": claim}, "in_use": role == "volumes", "volumes": volumes}

    def __init__(self, request, options):
        self.all = {name: Site(path) for name, path in options["sites"].items()}
        self.use(request.active_backend_id, token(request))
        for name, site in self.all.items():
            if name not in request.identities and not os.path.exists(site.path):
                with contextlib.suppress(OSError):  # the driver must open even if the site is lost
                    site.create("volumes" if name == "default" else "copies")
        threading.Thread(target=self.replicate, daemon=True).start()

    def use(self, active, token):
        self.active, self.token = active, token
        self.copies = {name: {"backend_id": name, "error": "not copied yet"} for name in self.all if name != active}

    def replicate(self):
        while True:
            source, token, now = self.path(""), self.token, time.time_ns()
            for name, target in self.copies.items():
                try:
                    self.all[name].mirror(token, source, trust_times=True)
                    target.update(healthy=True, last_sync=now, error="")
                except (OSError, Failed) as error:
                    target.update(healthy=False, error=str(error))
            time.sleep(1)

    def targets(self):
        return [{**target, "lag": time.time_ns() - target["last_sync"] if "last_sync" in target else -1} for target in self.copies.values()]

    def stats(self, request):
        disk = shutil.disk_usage(self.path(""))
        return {"at": time.time_ns(), "total_capacity_gib": disk.total / GIB, "free_capacity_gib": disk.free / GIB, "thin": True}

    def path(self, name):
        return f"{self.all[self.active].path}/volumes/{name}"

    def create_volume(self, request):  # the agent may repeat every call
        with self.all[self.active].change(token(request)), open(self.path(stored(request.volume)), "ab") as f:
            f.truncate(max(f.tell(), getattr(request, "new_size_gib", request.volume.size_gib) * GIB))
        return {"update": {"provider_location": f.name}}

    extend_volume = create_volume

    def snapshot_path(self, snapshot, site):
        earlier = f"{self.all[site].path}/volumes/snapshot-{snapshot.id}"  # version 1 left out the volume
        return earlier if os.path.exists(earlier) else f"{self.all[site].path}/volumes/{stored(snapshot.volume)}.snapshot-{snapshot.id}"

    def create_snapshot(self, request):
        path = self.snapshot_path(request.snapshot, self.active)
        if not os.path.exists(path):
            self.all[self.active].copy(token(request), self.path(stored(request.snapshot.volume)), path)

    def fill(self, request, volume, source):
        self.all[self.active].copy(token(request), source, self.path(stored(volume)), volume.size_gib * GIB)
        return {"update": {"provider_location": self.path(stored(volume))}}

    def write_image(self, request):
        return self.fill(request, request.volume, request.path)

    def read_image(self, request):
        run("cp", self.path(stored(request.volume)), request.path)

    def revert_volume(self, request):
        return self.fill(request, request.snapshot.volume, self.snapshot_path(request.snapshot, self.active))

    def delete_volume(self, request):
        with self.all[self.active].change(token(request)), contextlib.suppress(FileNotFoundError):
            os.unlink(self.path(stored(request.volume)))

    def delete_snapshot(self, request):
        with self.all[self.active].change(token(request)), contextlib.suppress(FileNotFoundError):
            os.unlink(self.snapshot_path(request.snapshot, self.active))

    def demote(self, request):
        old, new = self.all[getattr(request, "from")], self.all[request.target]
        if new.role() == "volumes":
            return  # an earlier attempt has completed the failover
        if new.role() != "copies":
            raise Failed(f"site {request.target} is away or needs a resync", pb.CODE_NOT_BEGUN)
        new.move(token(request), "copies", "copies")  # the new token stops the replication of all members
        old.move(token(request), "volumes", "closed")
        new.mirror(token(request), old.path + "/closed", trust_times=False)

    def failover(self, request):
        old, new = self.all[getattr(request, "from")], self.all[request.target]
        if request.planned and old.role() == "volumes":
            raise Failed("the active site still accepts writes", pb.CODE_UNABLE_TO_FAIL_OVER)
        if new.role() == "missing":
            raise Failed(f"{new.path} is away", pb.CODE_TARGET_UNREACHABLE)
        new.move(token(request), "copies", "copies", request.identity)  # as in demote
        old_site = pb.OLD_SITE_UNREACHABLE if old.role() == "missing" else pb.OLD_SITE_FENCED
        if old_site == pb.OLD_SITE_FENCED:
            old.move(token(request), "volumes", "closed")
        new.move(token(request), new.role(), "volumes")
        new.shift(token(request), {stored(volume) for volume in request.others if volume.site != request.target}, "volumes", "older")
        new.shift(token(request), None, "kept", "volumes")
        if request.planned and old_site == pb.OLD_SITE_FENCED:
            old.follow(token(request), getattr(request, "from"), request.others)  # the new site has all else
        paths = {volume.id: f"{new.path}/volumes/{stored(volume)}" for volume in request.volumes}
        for volume in request.volumes:  # its last extension may not have arrived
            with contextlib.suppress(FileNotFoundError):
                if os.path.getsize(paths[volume.id]) < volume.size_gib * GIB:
                    os.truncate(paths[volume.id], volume.size_gib * GIB)
        return {"old_site": old_site, "volumes": [
            {"volume_id": volume, "update": {"provider_location": path}} if os.access(path, os.W_OK) else
            {"volume_id": volume, "failed": True, "error": f"{path} cannot be written"} for volume, path in paths.items()]}

    def failover_completed(self, request):
        site = self.all[request.active_backend_id]
        with site.change(token(request), request.identity):
            os.listdir(site.path + "/volumes")  # fails if the site is not open
        self.use(request.active_backend_id, token(request))

    def close_site(self, request):
        self.all[request.backend_id].move(token(request), "volumes", "closed", request.identity)

    def resync_site(self, request):
        self.all[request.backend_id].follow(token(request), request.backend_id, request.others, request.identity)
        problem = self.copies[request.backend_id]["error"]
        return {"left": len(request.volumes) if problem else 0, "note": problem}

    def begin_drill(self, request):
        os.makedirs(self.all[request.target].path + "/drills", exist_ok=True)
        until = time.time_ns() + request.within
        return {"copies": [self.drill(request, volume, until) for volume in request.volumes]}

    def drill(self, request, volume, until):
        """Compare the first 16 MiB. Real storage compares with a snapshot, because a server may write there all the time."""
        site, began = self.all[request.target].path, time.time_ns()
        replica, copy = f"{site}/copies/{stored(volume)}", f"{site}/drills/{copy_name(request, volume)}"
        found = {"age": -1, "problem": f"site {request.target} has no replica of it"}
        while True:
            with contextlib.suppress(FileNotFoundError):
                disk = shutil.disk_usage(site)
                fits(request, os.stat(replica).st_blocks * 512 / GIB, disk.free / GIB, disk.total / GIB)
                run("cp", replica, copy)
                with open(copy, "r+b") as has, open(self.path(stored(volume)), "rb") as source:
                    start = has.read(16 << 20)
                    os.pwrite(has.fileno(), start[:512], 0)
                    found = {"follows": True, "location": copy, "writable": True, "compared": len(start), "equal": start == source.read(len(start))}
                found.update(age=time.time_ns() - began, problem="" if found["equal"] else "its replica differs from it")
            if not found["problem"] or time.time_ns() > until:
                return found
            pause(0.2)

    def connect_drill(self, request):
        paths = [f"{self.all[request.target].path}/drills/{copy_name(request, volume)}" for volume in request.volumes]
        for path in paths:
            os.stat(path)
        return {"connections": [json.dumps({"driver_volume_type": "local", "data": {"device_path": path}}).encode() for path in paths]}

    def end_drill(self, request):
        self.all[request.target].state()  # fails if the site is away
        with self.all[self.active].change(token(request)):
            for site in self.all.values():
                with contextlib.suppress(FileNotFoundError):
                    shutil.rmtree(site.path + "/drills")

    def inherit(self, request):  # every file is replicated, so there is nothing to add
        os.stat(self.path(""))  # no file is missing because its site is away
        files = [(volume, self.path(stored(volume))) for volume in request.volumes]
        files += [(snapshot, self.snapshot_path(snapshot, self.active)) for snapshot in request.snapshots]
        return {"flaws": [{"id": record.id, "kind": "size" if os.path.isfile(path) else "missing", "problem": f"{path} is no file of {record.size_gib} GiB"}
                          for record, path in files if not os.path.isfile(path) or os.path.getsize(path) != record.size_gib * GIB]}

    def find(self, request):
        unreached = [name for name, site in self.all.items() if site.role() == "missing"]
        places = [(request.active_backend_id, "volumes")] + [(name, folder) for folder in ("kept", "closed", "volumes") for name in self.all]
        return {"unreached": unreached, "volumes": [self.find_volume(volume, places) for volume in request.volumes], "snapshots": [
            {"id": snapshot.id, "absent": not os.path.exists(self.snapshot_path(snapshot, snapshot.volume.site))}
            for snapshot in request.snapshots if snapshot.volume.site not in unreached]}

    def find_volume(self, volume, places):
        for name, folder in places:
            with contextlib.suppress(FileNotFoundError):
                size = os.path.getsize(f"{self.all[name].path}/{folder}/{stored(volume)}")
                return {"id": volume.id, "site": name, "closed": folder != "volumes", "size_gib": size // GIB,
                        "update": {"provider_location": f"{self.all[name].path}/volumes/{stored(volume)}"}}
        return {"id": volume.id}


if __name__ == "__main__":
    serve(Directories)
