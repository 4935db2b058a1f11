"""Collects what a volume API says about all its records, and compares Lockstep's answers with Cinder's."""
import re
from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple

VERSION = "3.70"  # the newest microversion of the oldest Cinder that can move
ABSENT = "<absent>"

Get = Callable[[str | None, str], tuple[int, Any]]  # as a member of a project, or with None as an administrator
Answers = dict[str, Any]  # by caller and path

OWNED = {"volumes": "volumes", "snapshots": "snapshots", "attachments": "attachments", "groups": "groups",
         "group_snapshots": "group_snapshots", "volume-transfers": "transfers", "backups": "backups"}
SHARED = {"types": "volume_types", "group_types": "group_types", "qos-specs": "qos_specs"}
BELOW = {"types": ["", "/os-volume-type-access"], "qos-specs": ["", "/associations"], "groups": ["?list_volume=true"]}

# Cinder reads these without ORDER BY, so their order is an accident of its database.
UNORDERED = re.compile(r"(\.volumes?(\[[^]]*\])?\.attachments|\.groups?(\[[^]]*\])?\.(volumes|volume_types)"
                       r"|\.volume_type_access|\.qos_associations|\.default_types)$")


class Known(NamedTuple):
    """A difference that docs/from-cinder.md names."""

    where: str
    holds: Callable[[Any, Any, Any], bool]  # for Cinder's value, Lockstep's, and Lockstep's record of the volume concerned
    reason: str


KNOWN = [
    Known(r"/attachments/detail\S* .*\.connection_info$", lambda _, ours, __: ours == {},
          "a list leaves out connections, which may hold passwords; each attachment shows its own"),
    Known(r"\.replication_status$", lambda theirs, ours, _: theirs in (None, "disabled") and ours == "not-capable",
          "Lockstep derives it, and has one word for a volume without a replica"),
    Known(r"\.volumes?(\[[^]]*\])?\.replication_status$", lambda theirs, ours, _: (theirs, ours) == ("enabled", "failed-over"),
          "Lockstep derives it from the site, also for a volume that was made after the failover"),
    Known(r"\.connection_info$", lambda theirs, ours, _: theirs is None and ours == {},
          "Lockstep has one form for an attachment without a connection"),
    Known(r"\.connection_info$", lambda _, ours, volume: ours == {} and volume["status"] == "error",
          "a volume that a failover has left behind has no connection; Cinder shows the one to the old site"),
    Known(r"\.availability_zone$", lambda _, ours, volume: ours == "nova" and volume.get("os-vol-host-attr:host", ABSENT) is None,
          "a zone belongs to a backend, and this volume has never reached one"),
]


def collect(get: Get, owners: Iterable[str]) -> Answers:
    """Ask for every list and every record in it, as an administrator and as a member of each project."""
    answers: Answers = {}

    def ask(project: str | None, path: str) -> Any:
        status, body = get(project, path)
        assert status in (200, 403, 404), f"GET {path}: {status} {body}"
        answers[f"{project or 'admin'} {path}"] = body if status == 200 else status
        return body if status == 200 else {}

    for project in None, *owners:
        everybody, private = ("", "") if project else ("?all_tenants=1", "?is_public=None")
        lists = {kind: ask(project, f"/{kind}/detail{everybody}")[key] for kind, key in OWNED.items()}
        lists |= {kind: ask(project, f"/{kind}{private if 'types' in kind else ''}").get(key, []) for kind, key in SHARED.items()}
        for kind, rows in lists.items():
            for row in rows:
                for below in BELOW.get(kind, [""]):
                    ask(project, f"/{kind}/{row['id']}{below}")
        if project:
            ask(None, f"/os-quota-sets/{project}?usage=true")
            for path in "/limits", "/types/default", "/volumes/summary":
                ask(project, path)
    ask(None, "/default-types")
    ask(None, "/os-quota-class-sets/default")
    return answers


def idle_since_failover(concerned: Callable[[Any], bool]) -> Known:
    return Known(r"\.volumes?(\[[^]]*\])?\.updated_at$", lambda theirs, ours, volume: concerned(volume) and theirs < ours,
                 "Lockstep shows the time of the last failover, without storing it in each volume")


def differences(cinder: Answers, lockstep: Answers, known: Iterable[Known] = KNOWN) -> list[str]:
    """Return each field that differs, except for the known ones."""
    volumes = {row["id"]: row for row in lockstep["admin /volumes/detail?all_tenants=1"]["volumes"]}

    def compare(where: str, theirs: Any, ours: Any, volume: Any) -> Iterator[str]:
        if any(re.search(one.where, where) and one.holds(theirs, ours, volume) for one in known):
            return
        if where.endswith(".href"):  # the two have their own addresses, and Lockstep always names the project
            theirs, ours = (re.sub(r"^https?://[^/]+|/[0-9a-f]{32}(?=/)", "", link) for link in (theirs, ours))
        if isinstance(theirs, dict) and isinstance(ours, dict):
            volume = volumes.get(str(ours.get("volume_id", ours.get("id"))), volume)
            for key in theirs | ours:
                yield from compare(f"{where}.{key}", theirs.get(key, ABSENT), ours.get(key, ABSENT), volume)
        elif isinstance(theirs, list) and isinstance(ours, list):
            if UNORDERED.search(where):
                theirs, ours = sorted(theirs, key=identity), sorted(ours, key=identity)
            order = [[identity(row) for row in rows] for rows in (theirs, ours)]
            if order[0] != order[1]:
                yield f"{where}: Cinder lists {order[0]}, Lockstep {order[1]}"
                return
            for name, their, our in zip(order[0], theirs, ours):
                yield from compare(f"{where}[{name}]", their, our, volume)
        elif theirs != ours or type(theirs) is not type(ours):
            yield f"{where}: Cinder has {theirs!r}, Lockstep {ours!r}"

    return [found for asked in cinder | lockstep for found in compare(asked + " ", cinder.get(asked, ABSENT), lockstep.get(asked, ABSENT), {})]


def identity(row: Any) -> str:
    if not isinstance(row, dict):
        return str(row)
    return next((str(row[key]) for key in ("attachment_id", "id", "project_id") if key in row), "")
