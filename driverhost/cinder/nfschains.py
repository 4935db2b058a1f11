"""Snapshots of attached volumes that are chains of qcow2 files, as those of Cinder's NFS driver.

Only Nova can move a running server to another file. Cinder's driver asks it, waits, and then
notes the new chain, so a crash in between loses what the server writes. Here the order differs:

- A new file becomes the volume's active one before Nova is asked. That is right whether or not the
  server moves, because an empty file shows the data below it.
- A merged file is deleted only when the headers on the share show that the chain no longer has it.
- A note beside the volume names the snapshot that Nova may be working on. The chain gets no other
  change until that is settled, or the server has left.

No call waits for Nova. It asks the agent to repeat it, so a repeat after a crash is the usual path.
"""
import os
import time
from collections.abc import Callable
from typing import Any, NoReturn

from cinder import compute
from oslo_config import cfg

import records
from lockstep_driver import Failed, allowed, pb
from lockstep_driver.saves import saves

PATIENCE = {"creating": 600, "deleting": 7200}  # seconds for Nova's report, as in Cinder
REPORT_FIRST = 30  # seconds for which a deletion looks only at that report
DETACH = "detach the volume, and try again"

Note = dict[str, Any]


def refuse(why: str) -> NoReturn:
    raise Failed(f"a snapshot of this attached volume needs Nova's help, but {why}", pb.CODE_UNSUPPORTED)


def unassisted(*_: Any, **__: Any) -> NoReturn:
    refuse(f"Lockstep cannot make that safe for this driver or this call: {DETACH}")


def guard_nova() -> None:
    """Let no driver ask Nova for a snapshot by itself. Call it before the driver loads."""
    client = compute.API

    def guarded() -> Any:
        nova = client()
        nova.create_volume_snapshot = nova.delete_volume_snapshot = unassisted
        return nova
    compute.API = guarded


def of(driver: Any, snapshot: Callable[[Any], Any]) -> "Chains | None":
    """Return the chains of a driver that takes snapshots as NfsDriver does."""
    origins = [kind.__module__ for kind in type(driver).__mro__ if "create_snapshot" in vars(kind) and kind.__module__.startswith("cinder.")]
    if origins[:1] == ["cinder.volume.drivers.nfs"]:
        return Chains(driver, snapshot)
    if hasattr(type(driver), "_create_snapshot_online"):  # it would leave a file behind; some instances raise for an unknown name
        driver._create_snapshot_online = driver._delete_snapshot_online = unassisted
    return None


class Chains:
    """Takes and deletes the snapshots of one driver."""

    def __init__(self, driver: Any, snapshot: Callable[[Any], Any]) -> None:
        """The function snapshot returns the record for a message."""
        self._driver, self._snapshot = driver, snapshot
        self._since: dict[str, float] = {}  # by snapshot, when this process began to wait
        self._assistable = ""  # the snapshot of the running call, if the agent would pass on Nova's report
        self._delete_online = driver._delete_snapshot_online
        driver._create_snapshot_online, driver._delete_snapshot_online = self._begin_creation, self._begin_deletion

    def create(self, message: Any) -> tuple[Any, Any]:
        """Take a snapshot. Return its record, and what the driver reports."""
        return self._call(self._create, message)

    def delete(self, message: Any) -> None:
        self._call(self._delete, message)

    def _call(self, work: Callable[[Any, str], Any], message: Any) -> tuple[Any, Any]:
        """Work with the present record: the volume may have been attached since the request was made."""
        assist = ""
        try:
            now = saves.commit(snapshot_id=message.id)
            message, assist = now.snapshot if now.HasField("snapshot") else message, now.assist
            self._assistable = message.id if now.assistable else ""
        except Failed as error:
            if pb.CODE_UNSUPPORTED not in error.codes:
                raise
        snapshot, waits = self._snapshot(message), False
        self._since.setdefault(snapshot.id, time.monotonic())
        try:
            return snapshot, work(snapshot, assist)
        except Failed as error:
            waits = error.retry_after > 0
            raise
        finally:
            self._assistable = ""
            if not waits:
                del self._since[snapshot.id]

    def _create(self, snapshot: Any, assist: str) -> Any:
        volume, reported = snapshot.volume, None
        self.settle(volume, snapshot)
        if snapshot.id not in self._files(volume):  # else a repeat would empty a file that may be in use
            reported = self._driver.create_snapshot(snapshot)
        note = self._note(volume)
        if note and reported:  # the call that answers will not have it
            snapshot.update(reported)
            snapshot.save()
        if note and not assist:
            self._ask(snapshot, "create_volume_snapshot", volume.id, {"type": "qcow2", "new_file": note["active"], "snapshot_id": snapshot.id})
        if note and assist != "done":
            self._wait(snapshot, assist)
        self._forget(volume)
        return reported

    def _begin_creation(self, snapshot: Any, backing: str, path: str) -> None:
        """Take the place of the driver's request to Nova. The driver then notes the new chain."""
        self._write_note(snapshot, active=os.path.basename(path))
        self._driver._do_create_snapshot(snapshot, backing, path)
        snapshot.volume.volume_attachment[0].connection_info["format"] = "qcow2"  # Cinder 21 saves only the name

    def _delete(self, snapshot: Any, assist: str) -> None:
        if assist == "awaited" and self._waited(snapshot) < REPORT_FIRST:
            self._wait(snapshot, assist)
        note = self._note(snapshot.volume)
        concerned = note and (note["snapshot"] == snapshot.id or snapshot.id in self._files(snapshot.volume))
        if concerned and self.settle(snapshot.volume, snapshot):
            if assist:
                self._wait(snapshot, assist)
            self._begin_deletion(snapshot.obj_context, snapshot, note["merge"])  # a new plan could see a merge that has just ended
        self._driver.delete_snapshot(snapshot)

    def _begin_deletion(self, context: Any, snapshot: Any, merge: Note) -> None:
        """Let the driver go as far as its request to Nova."""
        def ask(_: Any, __: Any, what: Note) -> None:
            self._ask(snapshot, "delete_volume_snapshot", snapshot.id, what)
            self._wait(snapshot, "")
        self._write_note(snapshot, active=merge["active_file"], merge=merge)
        self._driver._nova_assisted_vol_snap_delete = ask
        self._delete_online(context, snapshot, merge)

    def settle(self, volume: Any, snapshot: Any = None) -> bool:
        """Finish what Nova has done to a chain. Report whether it may still work on this snapshot, and fail if on another one."""
        note = self._note(volume)
        if not note:
            return False
        if "merge" in note and self._finish_merge(volume, note) or note["attachment"] not in [one.id for one in volume.volume_attachment]:
            self._forget(volume)
            return False
        if snapshot and (snapshot.id, snapshot.status) == (note["snapshot"], note["status"]):
            return True
        if snapshot and self._assistable and saves.commit(snapshot_id=note["snapshot"]).assistable and note["snapshot"] != snapshot.id:
            self._wait(snapshot, "")
        step = f"delete that snapshot again, or {DETACH}" if "merge" in note else DETACH
        raise Failed(f"Nova has not confirmed {note['status']} snapshot {note['snapshot']}, so the server's file is uncertain: {step}", pb.CODE_BUSY)

    def _finish_merge(self, volume: Any, note: Note) -> bool:
        """Delete the file that Nova has merged, and report whether it has."""
        merge, directory = note["merge"], self._driver._local_volume_dir(volume)
        merged = merge["base_file"] if merge["active_file"] == merge["snapshot_file"] else merge["snapshot_file"]
        active = os.path.join(directory, self._driver.get_active_image_from_info(volume))
        if merged in [one["filename"] for one in self._driver._get_backing_chain_for_path(volume, active)]:
            return False
        if note["snapshot"] in self._files(volume):
            self._driver._nova_assisted_vol_snap_delete = lambda *_: None
            self._delete_online(volume.obj_context, records.snapshot(pb.Snapshot(id=note["snapshot"]), volume), merge)
        self._driver._delete(os.path.join(directory, merged))
        return True

    def _ask(self, snapshot: Any, request: str, *args: Any) -> None:
        """Call a method of Cinder's client for Nova, which guard_nova has hidden from the driver."""
        saves.commit(snapshot_id=snapshot.id, await_assist=True)
        self._since[snapshot.id] = time.monotonic()
        try:
            getattr(type(self._driver._nova), request)(self._driver._nova, snapshot.obj_context, *args)
        except Exception as error:
            allowed()
            raise Failed(f"the request to Nova for snapshot {snapshot.id} has failed: {error}") from error

    def _waited(self, snapshot: Any) -> float:
        return time.monotonic() - self._since[snapshot.id]

    def _wait(self, snapshot: Any, assist: str) -> NoReturn:
        """Ask for the call again, or fail if waiting cannot help."""
        waited = self._waited(snapshot)
        if assist in ("", "awaited") and waited < PATIENCE[snapshot.status]:
            raise Failed(f"snapshot {snapshot.id} waits for Nova", retry_after=min(0.5 + waited / 4, 10))
        what = {"failed": "reports an error", "done": "reports a merge that the files do not show"}.get(assist, f"has not reported for {waited:.0f} s")
        raise Failed(f"Nova {what} while {snapshot.status} snapshot {snapshot.id}. The volume's data are whole: read the log of nova-compute")

    def _files(self, volume: Any) -> Note:
        """Return the driver's record of a chain: the file of each snapshot."""
        return self._driver._read_info_file(self._driver._local_path_volume_info(volume), empty_if_missing=True)

    def _note_path(self, volume: Any) -> str:
        return self._driver._local_path_volume_info(volume) + ".nova"

    def _note(self, volume: Any) -> Note:
        path = self._note_path(volume) if volume.provider_location else ""
        return self._driver._read_info_file(path) if os.path.exists(path) and os.path.getsize(path) else {}

    def _write_note(self, snapshot: Any, **facts: Any) -> None:
        """Refuse what Nova cannot help with, before anything changes."""
        attachments = snapshot.volume.volume_attachment
        if snapshot.id != self._assistable:
            refuse(f"that works only for single snapshots: {DETACH}")
        if len(attachments) != 1:
            refuse(f"the volume has {len(attachments)} attachments: try again when it has one")
        if not cfg.CONF.nova.auth_type:
            refuse(f"the backend has no credentials for Nova: add the section nova to its option sections, or {DETACH}")
        path, draft = self._note_path(snapshot.volume), {"snapshot": snapshot.id, "status": snapshot.status, "attachment": attachments[0].id, **facts}
        if draft != self._note(snapshot.volume):
            self._driver._write_info_file(path, draft)

    def _forget(self, volume: Any) -> None:
        if os.path.exists(self._note_path(volume)):
            self._driver._delete(self._note_path(volume))
