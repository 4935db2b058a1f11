"""Compares the notifications of a tour with those of a real Cinder."""
import datetime
import difflib
import json
import re
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import cindernode
from cloud import Cloud
from deployment import BACKEND, Record, wait
from outages import distinct
from tour import FIRST, SECOND, Tour

# Each matches the beginning of "EVENT FIELD". docs/notifications.md lists them for users.
DIFFERENCES = {
    r"\S+ volume_attachment\.0\.(connector|connection_info)": "they may hold secrets",
    r"\S+ (volume_attachment|glance_metadata)\.0\.volume\b": "a copy of the volume's row",
    r"\S+ glance_metadata\.0\.(id|\w+_at)": "columns of Cinder's database",
    r"\S+ replication_status": "as in the API, a volume that is not replicated is not-capable",
    r"backup\S+ (host|service)": "no cinder-backup has it, and the stores of the lab differ",
    r"backup\S+ availability_zone": "a backup has its volume's zone, unless the request names one",
    r"backup.reset_status.end fail_reason": "it says that an administrator has set the status",
    r"volume.transfer.(create|delete).end status": "Cinder tells the status from before the change",
    r"snapshot.revert.\w+ metadata": "Cinder forgets to load them",
    r"volume.attach.start volume_attachment.0.attach_mode": "Cinder has the text 'null'",
}
# Cinder lacks these in a step.
FURTHER = {("delete a group", "volume.delete.end"), ("update a group", "volume.update.start")}


def tour(cloud: Cloud) -> str:
    ours = Tour(cloud.leader())
    cloud.toured, cloud.names = walk(ours, cloud.news), ours.names
    return f"{sum(map(len, cloud.toured.values()))} notifications"


def like_cinder(cloud: Cloud) -> str:
    assert cloud.toured and cloud.outbox().get("audited_until"), "this story needs tour and audit before it"
    wanted, names = ask_cinder(cloud)
    audit = [one for one in distinct(cloud.messages) if ".exists" in one["event_type"] and one["payload"]["tenant_id"] in (FIRST, SECOND)]
    told = cloud.toured | {"audit": audit}
    problems: list[str] = []
    count = 0
    for step, theirs in wanted.items():
        ours = [one for one in told[step] if (step, one["event_type"]) not in FURTHER]
        left, right = [lines(theirs, names), lines(ours, cloud.names)]
        if step == "audit":
            left, right = sorted(left), sorted(right)
        problems += difflib.unified_diff(sum(left, []), sum(right, []), f"Cinder: {step}", "Lockstep", n=0, lineterm="")
        count += len(theirs)
    assert count > 90 and not problems, "\n".join([f"of {count} notifications, some differ:", *problems])
    return f"{count} notifications are alike"


def ask_cinder(cloud: Cloud) -> tuple[dict[str, list[Record]], dict[str, str]]:
    backend = {"volume_driver": "twindriver.TwinDriver", "volume_backend_name": BACKEND, "dir_root": cloud.directory / "storage"}
    real = cindernode.Cinder(cloud.directory, cloud.ports[5], backend, report_interval=0, periodic_interval=0, backup_driver="twindriver.NoBytes")
    with real.config.open("a") as conf:
        conf.write(f"[oslo_messaging_notifications]\ndriver = messagingv2\ntopics = cinder\ntransport_url = {cloud.broker.url}\n"
                   "[oslo_messaging_rabbit]\namqp_durable_queues = true\n")
    real.program = Path(__file__).with_name("tellingcinder.py")
    cloud.stack.callback(real.kill)
    real.start()
    wait("Cinder serves", lambda: real.call("GET", "/v3/scheduler-stats/get_pools")["pools"])
    theirs = Tour(real)
    told = walk(theirs, lambda: cloud.broker.take("cinder"))
    real.kill()
    period = "--start_time=2020-01-01 00:00:00", "--end_time=2100-01-01 00:00:00"
    subprocess.run([sys.executable, real.program, real.config, "audit", *period], check=True, capture_output=True)
    return told | {"audit": cloud.broker.take("cinder")}, theirs.names


def walk(tour: Tour, news: Callable[[], list[Record]]) -> dict[str, list[Record]]:
    told = {}
    news()
    for step in tour.steps():
        tour.settle()
        told[step] = [one for one in news() if not one["event_type"].startswith("capacity.")]
    return told


def lines(messages: list[Record], names: dict[str, str]) -> list[list[str]]:
    """Return a line for each field of each message, in words that fit both servers."""
    described = []
    for message in messages:
        event, payload = message["event_type"], message["payload"]
        datetime.datetime.strptime(message["timestamp"], "%Y-%m-%d %H:%M:%S.%f")
        if event.endswith(".exists") and payload["status"] == "deleted":
            payload = payload | {"metadata": "Cinder has deleted them"}
        head = f"{event} ({names.get(payload.get('snapshot_id') or payload.get('volume_id'), '')})"
        described.append([f"{head} by {message['publisher_id'].partition('.')[0]}, {message['priority']}"] + [
            f"{head} {field} = {plain(field, value, names)}" for field, value in flat(payload)
            if not any(re.match(known, f"{event} {field}") for known in DIFFERENCES)])
    return described


def flat(value: Any, path: str = "") -> Iterator[tuple[str, Any]]:
    if not value or not isinstance(value, dict | list):
        yield path, value
        return
    if path == "metadata":
        value = sorted(value, key=json.dumps)
    for key, one in sorted(value.items()) if isinstance(value, dict) else enumerate(value):
        yield from flat(one, f"{path}.{key}".lstrip("."))


def plain(field: str, value: Any, names: dict[str, str]) -> str:
    if field.startswith("audit_period"):
        return re.sub(r"\d", "0", value)
    if field.endswith(("_at", "_time")):
        assert value is None or datetime.datetime.fromisoformat(value)
        return "a time"
    if field == "host":
        return re.sub(r"^node\d|(?<=#)\w+$", "*", value)
    return names.get(value, repr(value)) if isinstance(value, str) else repr(value)
