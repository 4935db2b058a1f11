"""The steps that open and close a job of blocks on a Cinder driver.

The job's note is JSON, and names each thing before it is made:

  site       where the others are
  clone      id of the temporary volume that stands in for a snapshot or an attached volume
  made       what the driver has reported for it, once it is complete
  connector  of the node to which the volume or its clone is exported
  location   the provider_location of that export, once it is known
"""
import json
import logging
import uuid
from typing import Any

import blockdevices
import programs
from blockdevices import tolerating
from lockstep_driver import Failed, pb

log = logging.getLogger("driver")


class Job:
    """One call for a BlocksJob."""

    def __init__(self, host: Any, request: Any) -> None:
        self._host, self._request = host, request
        site = request.volume.site or host._site
        self._note: dict[str, Any] = json.loads(request.note) if request.note else {"site": site}
        if self._note["site"] != site:  # here, the old site's ids may name other volumes
            log.warning("job %s may have left a temporary volume or an export at another site: %s", request.job, request.note)
            self._note = {"site": site}

    def open(self) -> dict[str, Any]:
        """Take the next step, and return the fields of the response."""
        host, request = self._host, self._request
        host.block_jobs.forget(request.job)
        if (request.freeze or request.HasField("snapshot")) and "made" not in self._note:
            self._advance_clone()
            return self._answer(again=True)
        volume = self._volume()
        if host._chains:
            disk = blockdevices.open_file(host.driver, volume, request.write)
        elif self._note.get("connector") == (ours := self._connector()):
            disk = blockdevices.attach(host, volume, ours, request.write)
            self._note["location"] = volume.provider_location
        else:
            self._end_connection(volume)
            self._note["connector"] = ours
            return self._answer(again=True)
        host.block_jobs.open(request, disk)
        return self._answer(size=disk.size)

    def close(self) -> None:
        host, note = self._host, self._note
        device, volume = host.block_jobs.forget(self._request.job), self._volume()
        if "connector" in note and not self._shared(volume) and note["connector"] == self._connector():
            if device:
                device.detach()
            else:
                blockdevices.detach_leftover(host, volume, note["connector"])
        self._end_connection(volume)
        if "made" in note:
            volume.status = "deleting"
            host.driver.delete_volume(volume)
        elif "clone" in note:
            volume.provider_location = self._request.volume.provider_location if host._chains else None  # the share
            with tolerating(f"incomplete temporary volume {volume.id} not deleted"):
                host.driver.delete_volume(volume)
        host.clone_secrets.pop(volume.id, None)

    def _answer(self, **fields: Any) -> dict[str, Any]:
        return {"note": json.dumps(self._note, sort_keys=True), **fields}

    def _connector(self) -> dict[str, Any]:
        """Return this node's connector as a note has it."""
        return json.loads(json.dumps(blockdevices.connector(self._host)))

    def _advance_clone(self) -> None:
        host, request = self._host, self._request
        if not request.HasField("snapshot"):
            if request.resume:
                raise Failed(f"site {self._note['site']} lacks the frozen copy of job {request.job}", pb.CODE_NOT_FOUND)
            if hasattr(type(host.driver), "_create_snapshot_online"):
                raise Failed("this driver cannot copy an attached volume without Nova: take a snapshot, and back that up", pb.CODE_UNSUPPORTED)
        if "clone" not in self._note:
            self._note["clone"] = str(uuid.uuid4())
            return
        clone = self._clone("creating")
        made = host.create(clone, clone.size_gib, self._copy)["update"]
        if secret := made.pop("provider_auth", ""):
            host.clone_secrets[clone.id] = secret
        self._note["made"] = made

    def _copy(self, clone: Any) -> Any:
        host, request, clone.lockstep_temporary = self._host, self._request, True
        with programs.ending_with_call():
            if request.HasField("snapshot"):
                return host.driver.create_volume_from_snapshot(clone, host.snapshot(request.snapshot))
            return host.driver.create_cloned_volume(clone, host.volume(request.volume))

    def _clone(self, status: str) -> Any:
        """Return the message of the temporary volume."""
        source = self._request.volume
        clone = pb.Volume(id=self._note["clone"], name=f"backup-vol-{source.id}", size_gib=self._request.snapshot.size_gib or source.size_gib,
                          status=status, type=source.type, replicated=source.replicated, pool=self._host._pool_of(source),
                          details={"project_id": source.details.project_id, "user_id": source.details.user_id})
        for name, value in self._note.get("made", {}).items():
            setattr(clone if hasattr(clone, name) else clone.details, name, value)
        if "made" in self._note:  # after a restart, only the source's credentials are left
            clone.details.provider_auth = self._host.clone_secrets.get(clone.id, source.details.provider_auth)
        return clone

    def _volume(self) -> Any:
        """Return the record of what the job attaches."""
        exported = {"provider_location": self._note["location"]} if "location" in self._note else {}
        volume = self._host.volume(self._clone("backing-up") if "clone" in self._note else self._request.volume, **exported)
        volume.lockstep_temporary = "clone" in self._note
        return volume

    def _shared(self, volume: Any) -> bool:
        """Report whether a server may use the job's connection, because it has got the volume on the same machine."""
        ours = self._note["connector"]
        return any(ours.get(key) and ours[key] == (one.connector or {}).get(key)
                   for one in volume.volume_attachment for key in ("host", "initiator", "nqn", "wwpns"))

    def _end_connection(self, volume: Any) -> None:
        if "connector" not in self._note or self._shared(volume):
            return
        with tolerating(f"volume {volume.id} may stay exported to {self._note['connector'].get('host')}"):
            self._host.driver.terminate_connection(volume, self._note["connector"], force=True)
        if not len(volume.volume_attachment):
            self._host._end_export(volume)
