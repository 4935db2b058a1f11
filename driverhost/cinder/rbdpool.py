"""The volumes of one site, for rbddriver.py."""
import calendar
import contextlib
import math
import time
from collections.abc import Callable, Collection

import rados
import rbd

import rbdcls
import rbdparallel
import rbdprobe
import rbdroster
import siterecord
from lockstep_driver import Failed, allowed, pb, report_progress, token
from rbdnames import image_of, is_volume
from rbdrollback import Incomplete, uses_snapshots

AT_TARGET, AT_OLD_SITE = 300, 365 * 24 * 3600  # seconds for which a client is blocklisted, see driverhost/rbd/clients.go
MARK = "lockstep.failover"  # key in an image's metadata: the last failover that has closed the image, or is about to
SENT = "lockstep.sent"  # attribute of its header: the last mark that is on its way, see driverhost/rbd/demote.go
WHOLE = "lockstep.whole"  # key in the metadata of every replicated volume, see driverhost/rbd/mirror.go
REWRITING = "rewriting"  # its value while a reimage or a revert replaces the data
INCOMING = "incoming-"  # begins the name of a new volume until it has all data of its image
# The bindings omit these fields of an image's status while only another site's mirror daemon has reported it.
UNREPORTED = {"up": False, "state": rbd.MIRROR_IMAGE_STATUS_STATE_UNKNOWN, "description": "not reported yet"}
UNANSWERED = (rados.TimedOut, rbd.Timeout, rados.ConnectionShutdown, rbd.ConnectionShutdown)  # errors that say nothing about an image
MAY_ANSWER_LATER = (rados.TimedOut, rbd.Timeout, rbdprobe.Unreadable)  # as from an inactive placement group
BLOCKLIST_AT_ONCE = 256  # the monitors put commands that arrive together into one map, once a second


class Pool:
    """A connection to the volumes of one site."""

    def __init__(self, options, backend_id, identity="", patience=5, within=math.inf, timeout=10):
        """Connect within the seconds of patience. Work on images fails after the seconds of within without progress."""
        self.within = within
        devices = {device["backend_id"]: device for device in options.get("replication_device", [])}
        default = {"conf": options.get("rbd_ceph_conf", ""), "user": options.get("rbd_user")}
        site = {"conf": f"/etc/ceph/{backend_id}.conf", "user": default["user"] or "cinder", **devices[backend_id]} if backend_id in devices else default
        limits = {"client_mount_timeout": str(patience), "rados_mon_op_timeout": str(timeout), "rados_osd_op_timeout": str(timeout)}
        name = backend_id if backend_id in devices else options.get("rbd_cluster_name", "ceph")  # Ceph finds the keyring by it
        self.cluster = rados.Rados(rados_id=site["user"], clustername=name, conffile=site["conf"], conf=limits)
        try:
            self.cluster.connect()
            self.io = self.cluster.open_ioctx(options.get("rbd_pool", "rbd"))
            rbd.RBD().mirror_mode_get(self.io)  # the monitors may answer although the data are lost
        except (rados.Error, rbd.Error) as error:
            self.cluster.shutdown()
            raise Failed(f"site {backend_id}: {error}", pb.CODE_TARGET_UNREACHABLE) from error
        self.identity = f"{self.cluster.get_fsid()}/{self.io.get_pool_id()}"
        if identity not in ("", self.identity):
            self.cluster.shutdown()
            raise Failed(f"site {backend_id} has the storage {self.identity}, not {identity}", pb.CODE_INVALID_REPLICATION_TARGET)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.io.close()
        self.cluster.shutdown()

    def admit(self, request, opens=None, anew=False):
        """Refuse a call whose token is lower than one that the site has seen. Every change begins with this."""
        return siterecord.admit(self.io, token(request), opens, anew)

    def take_over(self, request):
        """Admit an attempt of a failover, and cut off the executor of an earlier one from what it has promoted."""
        was, now = self.admit(request), token(request)
        if was["open"] and was["since"]["epoch"] == now[0] and was["token"] != siterecord.fields(now):
            self.cut([name for name, image in self.images().items() if image["primary"]])

    def images(self):
        """Return the state of all mirrored volumes, by the name of their images."""
        states = list(rbd.RBD().mirror_image_status_list(self.io))
        primary = {id: info["primary"] for id, info in rbd.RBD().mirror_image_info_list(self.io)  # the states lack it
                   if info["state"] != rbd.RBD_MIRROR_IMAGE_DISABLING}  # a replica that a resync removes looks primary

        def read_role(image):
            info = image.mirror_image_get_info()
            if info["state"] == rbd.RBD_MIRROR_IMAGE_ENABLED:
                primary[image.id()] = info["primary"]

        # The list skips an image that does not answer. A caller must not take that one for unmirrored, or for demoted.
        skipped = {one["name"]: one["id"] for one in states
                   if one["id"] not in primary and is_volume(one["name"]) and one["info"]["state"] == rbd.RBD_MIRROR_IMAGE_ENABLED}
        unreadable = {name: error for name, error in self.each(skipped, read_role).items() if isinstance(error, (*MAY_ANSWER_LATER, TimeoutError))}
        primary.update({skipped[name]: False for name in unreadable})
        return {one["name"]: {**UNREPORTED, **one, "primary": primary[one["id"]], "unreadable": unreadable.get(one["name"])}
                for one in states if one["id"] in primary and is_volume(one["name"])}

    def each(self, names, work):
        """Work on several images at once. Return the errors by name."""
        def one(name):
            with rbd.Image(self.io, name) as image:
                work(image)
        return self.each_name(names, one)

    def select(self, names: Collection[str], holds: Callable[[rbd.Image], bool]) -> set[str]:
        """Return the images of which something is known to be true."""
        selected = set()

        def look(name: str) -> None:
            with rbd.Image(self.io, name, read_only=True) as image:
                if holds(image):
                    selected.add(name)
        self.each_name(names, look)
        return selected

    def each_name(self, names: Collection[str], work: Callable[[str], None]) -> dict[str, Exception]:
        """Like each, for work that opens the image itself."""
        last_success = time.monotonic()

        def one(name: str) -> Exception | None:
            nonlocal last_success
            allowed()
            if time.monotonic() - last_success > self.within:
                return TimeoutError("the site makes no progress")
            try:
                work(name)
            except (rados.Error, rbd.Error, LookupError) as error:
                return error
            last_success = time.monotonic()
            return None
        return {name: error for name, error in zip(names, rbdparallel.each(names, one)) if error}

    def cut(self, names, seconds=AT_TARGET):
        """Blocklist the other clients of images. The site's own mirror daemon is one: it may keep them read-only."""
        clients, own = set(), self.cluster.get_instance_id()
        spared = {own}
        if seconds == AT_OLD_SITE:  # the mirror daemons only read there, and must fetch the last writes
            spared |= rbdcls.daemons_watching(self.io, "rbd_mirroring")

        def look(image):
            lockers = image.list_lockers() or {"lockers": []}
            clients.update(address for client, _, address in lockers["lockers"] if client != f"client.{own}")
            clients.update(watcher["addr"] for watcher in image.watchers_list() if watcher["id"] not in spared)
        for name, error in self.each(names, look).items():
            fails_alone = seconds == AT_TARGET and isinstance(error, MAY_ANSWER_LATER)
            if not isinstance(error, rbd.ImageNotFound) and not fails_alone:
                raise Failed(f"list the clients of {name}: {error}")

        def blocklist(address: str) -> None:
            allowed()
            self.cluster.blocklist_add(address, seconds)
        rbdparallel.each(clients, blocklist, BLOCKLIST_AT_ONCE)
        self.cluster.wait_for_latest_osdmap()

    def close(self, names, failover=""):
        """Make images reject writes."""
        def demote(image):
            if is_primary(image):
                if failover:
                    mark(self.io, image, failover)
                if uses_snapshots(image):  # or a waiting write succeeds after the last snapshot, see demote in driverhost/rbd/demote.go
                    image.lock_acquire(rbd.RBD_LOCK_MODE_EXCLUSIVE)
                    self.cut([image.get_name()], AT_OLD_SITE)
                image.mirror_image_demote()
        for name, error in self.each(names, demote).items():
            raise Failed(f"close {name}: {error}")
        rbdroster.withdraw(self, names)

    def shut(self, request, failover="", only=None):
        """Make the whole site, or only some images, reject lower tokens and writes, also those of clients that do not answer."""
        self.admit(request, opens=False if only is None else None)
        images = {name: image for name, image in self.images().items() if only is None or name in only}
        unreadable = {name: image["unreadable"] for name, image in images.items() if image["unreadable"]}
        unreadable |= rbdprobe.images(self, [name for name, image in images.items() if image["primary"]])
        names = [name for name, image in images.items() if image["primary"] and name not in unreadable]
        self.cut(names, AT_OLD_SITE)
        self.cluster.conf_set("rbd_blocklist_on_break_lock", "false")  # or a demotion replaces an entry with one that ends after an hour
        self.close(names, failover)
        for name, error in unreadable.items():
            raise Failed(f"close {name}: {error}")
        rbdroster.withdraw(self, rbdroster.read(self) if only is None else only)

    def follow(self, names, resyncs):
        """Have the mirror daemon copy images again that have data of their own. Return the number of those that do not follow yet."""
        images = self.images()
        left = [name for name in names if not follows(images.get(name))]
        for name in left:
            state = images.get(name, {"description": "not copied yet"})
            refused = "split-brain" in state["description"] or "disconnected" in state["description"]
            if refused and calendar.timegm(state["last_update"].timetuple()) > resyncs.get(name, 0):
                resyncs[name] = time.time() + 60  # what the daemon says until then may be old
                self.each([name], lambda image: image.mirror_image_resync())
        return len(left)

    def earlier(self, names):
        """Return the images that were there before the site got its token, and those whose age is unknown."""
        limit, later = time.mktime(self.io.stat(siterecord.OBJECT)[1]), set()

        def look(image):
            if calendar.timegm(image.create_timestamp().utctimetuple()) > limit:
                later.add(image.get_name())
        self.each(names, look)
        return set(names) - later

    def clones(self, name, snapshot=None):
        """Return the clones of an image, or of its snapshot."""
        with contextlib.suppress(rbd.ImageNotFound), rbd.Image(self.io, name, snapshot=snapshot, read_only=True) as image:
            return list(image.list_children2())
        return []

    def remove(self, names):
        """Remove images that do not accept writes, unless a clone still shares their data."""
        names = [name for name in names if not self.clones(name)]

        def clear(image):
            if is_primary(image):
                raise LookupError("it accepts writes now")
            image.mirror_image_disable(True)
            for snapshot in list(image.list_snaps()):
                if image.is_protected_snap(snapshot["name"]):
                    image.unprotect_snap(snapshot["name"])
                image.remove_snap(snapshot["name"])
        failed = self.each(names, clear)
        for name in names:
            if name not in failed:
                rbd.RBD().remove(self.io, name)
                report_progress()

    def is_unpromoted_replica(self, name: str) -> bool:
        """Report whether a failover has left an image read-only. One that was demoted by hand is still in the roster."""
        try:
            with rbd.Image(self.io, name, read_only=True) as image:
                info = image.mirror_image_get_info()
        except rbd.ImageNotFound:
            return False
        return info["state"] == rbd.RBD_MIRROR_IMAGE_ENABLED and not info["primary"] and name not in rbdroster.read(self)

    def seal(self, volume):
        """Set the metadata by which the other site knows that its first copy is complete."""
        with rbd.Image(self.io, image_of(volume)) as image:
            image.metadata_set(WHOLE, "true")
            send(image)
        rbdroster.enrol(self, [image_of(volume)])

    def drop(self, volume, snapshot):
        """Remove a snapshot that no copy needs any more."""
        with contextlib.suppress(rbd.ImageNotFound, rbd.ImageBusy), rbd.Image(self.io, image_of(volume)) as image:
            if image.is_protected_snap(snapshot):
                image.unprotect_snap(snapshot)
            image.remove_snap(snapshot)

    def manageable(self, names):
        """Describe images that could become volumes. Clients may use one that is a volume already."""
        found, own = {}, self.cluster.get_instance_id()

        def look(image):
            name, state = image.get_name(), image.mirror_image_get_info()
            unsafe = ""
            if state["state"] == rbd.RBD_MIRROR_IMAGE_ENABLED and not state["primary"]:
                unsafe = "it is a copy of an image at the other site"
            elif name.startswith(INCOMING):
                unsafe = "it is an incomplete copy of an image"
            elif name.endswith(".deleted"):
                unsafe = "it is a deleted volume that has copies"
            elif not is_volume(name) and any(watcher["id"] != own for watcher in image.watchers_list()):
                unsafe = "a client uses it"
            found[name] = {"size_gib": max(1, -(-image.size() // 2**30)), "unsafe": unsafe}
        self.each(names, look)
        return found


def follows(state):
    """Report whether the mirror daemon copies an image. What it says may be 30 s old."""
    return bool(state) and state["up"] and state["state"] == rbd.MIRROR_IMAGE_STATUS_STATE_REPLAYING


def flatten(image):
    """Copy the data that an image shares with its parent, if it has one."""
    try:
        image.parent_info()
    except rbd.ImageNotFound:
        return
    image.flatten()


def is_primary(image):
    return image.mirror_image_get_info()["primary"]


def mark(io, image, failover):
    """Note a failover in an image that accepts writes. The mirror daemon copies the note in order with the data."""
    if is_primary(image) and rbdcls.attribute(io, image.id(), SENT) != failover:
        image.metadata_set(MARK, failover)
        send(image)
        io.set_xattr(rbdcls.header(image.id()), SENT, failover.encode())


def send(image: rbd.Image) -> None:
    """Replicate the changes of an image now. With snapshot mirroring, they would wait for the schedule."""
    if uses_snapshots(image):
        image.mirror_image_create_snapshot()


def arrived(image, failover):
    """Raise an error unless an image has followed the old site since a failover has begun."""
    if not is_primary(image) and image.metadata_get(MARK) != failover:
        raise LookupError("the last data have not arrived")


def whole(image, repeated=False):
    """Raise an error if the first copy of an image is incomplete, or a later one that will not be repeated."""
    if not is_primary(image) and WHOLE not in dict(image.metadata_list()):
        raise Incomplete(f"its first copy is incomplete: it lacks the metadata {WHOLE}")
    if not is_primary(image) and not repeated and image.metadata_get(WHOLE) == REWRITING:
        raise Incomplete("its copy is incomplete: only a part of a reimage or a revert has arrived")


def prove(image):
    """Take the lock that only a writable image gives. A promotion can succeed without it."""
    image.lock_acquire(rbd.RBD_LOCK_MODE_EXCLUSIVE)
    image.lock_release()
