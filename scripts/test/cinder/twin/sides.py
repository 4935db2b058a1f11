"""Asks one of the two servers, and describes its records in words that fit the other one too."""
import copy
import dataclasses
import http.client
import json
import re
import sqlite3
import time
import uuid
from collections.abc import Container
from pathlib import Path
from typing import Any, NamedTuple

from actions import BUSY, KINDS, TYPES, Action
from deployment import PATIENCE
from states import CALLERS

Record = dict[str, Any]
Facts = dict[str, str]  # such as {"v0.status": "available", "owner.gigabytes": "1+0"}, where 0 is reserved
PLACEHOLDER = re.compile(r"\$(\w)")


class Answer(NamedTuple):
    status: int
    body: Record

    def message(self) -> str:
        return "".join(fault["message"] for fault in self.body.values()) if self.status >= 400 else ""


@dataclasses.dataclass
class World:
    """Three projects that no earlier request has used."""
    projects: dict[str, str] = dataclasses.field(default_factory=lambda: {who: uuid.uuid4().hex for who in CALLERS})
    names: dict[str, str] = dataclasses.field(default_factory=dict)  # by id, such as v0 for the first volume
    live: list[str] = dataclasses.field(default_factory=list)  # ids
    told: dict[str, str] = dataclasses.field(default_factory=dict)  # placeholders that only an answer has
    users: set[str] = dataclasses.field(default_factory=set)  # callers who may have records
    facts: Facts = dataclasses.field(default_factory=dict)
    statuses: set[tuple[str, str]] = dataclasses.field(default_factory=set)  # each name and status that a look has found


class Side:
    def __init__(self, url: str) -> None:
        self.link = http.client.HTTPConnection(url.removeprefix("http://"), timeout=PATIENCE)
        self.world = World()
        for name, specs in TYPES.items():
            self.need(Action("POST", "/types", {"volume_type": {"name": name, "extra_specs": specs}}))
        self.need(Action("POST", "/group_types", {"group_type": {"name": "any"}}))

    def call(self, action: Action, who: str = "admin", project: str = "", version: int = 70) -> Answer:
        """Send a request as a caller, by default in the project of that caller."""
        project = self.world.projects[project or who]
        headers = {"X-Auth-Token": f"{who}:{project}", "Content-Type": "application/json", "OpenStack-API-Version": f"volume 3.{version}"}
        self.link.request(action.method, f"/v3/{project}{action.path}", json.dumps(action.body).encode() if action.body else None, headers)
        answer = self.link.getresponse()
        text = answer.read()
        return Answer(answer.status, json.loads(text) if text.startswith(b"{") else {})

    def need(self, action: Action, project: str = "") -> Record:
        answer = self.call(action, project=project)
        if answer.status >= 300:
            raise AssertionError(f"{type(self).__name__} has refused {action}: {answer}")
        return answer.body

    def fill(self, action: Action) -> Action | None:
        """Replace the placeholders of an action. Return None if a record is missing."""
        world = self.world
        values = {"o": world.projects["owner"], "p": world.projects["other"], **world.told}
        for id in world.live:
            kind = world.names[id][0]
            values.setdefault(kind, id)
            values[kind.upper()] = id
        text = json.dumps(action)
        if not values.keys() >= set(PLACEHOLDER.findall(text)):
            return None
        return Action(*json.loads(PLACEHOLDER.sub(lambda found: values[found[1]], text)))

    def do(self, action: Action, who: str, project: str = "", version: int = 70) -> Answer:
        filled = self.fill(action)
        assert filled, f"{type(self).__name__} lacks a record for {action}"
        answer = self.call(filled, who, project, version)
        if answer.status < 300 and action.method == "POST":
            self.world.users.add(who)
        for letter, noun, field in ("x", "transfer", "auth_key"), ("y", "volume_type", "id"):
            if action.method == "POST" and (value := answer.body.get(noun, {}).get(field)):
                self.world.told[letter] = value
        return answer

    def records(self, kind: str) -> list[Record]:
        raise NotImplementedError

    def usage(self, who: str) -> list[tuple[str, int, int]]:
        """Return each resource of a caller's project, with how much is in use and reserved."""
        raise NotImplementedError

    def look(self, kinds: Container[str] = KINDS) -> Facts:
        """Name new records of some kinds, and return the facts."""
        world, found = self.world, []
        for kind in filter(kinds.__contains__, KINDS):
            for one in sorted(self.records(kind), key=self.rank):
                world.names.setdefault(one["id"], kind + str(sum(name[0] == kind for name in world.names.values())))
                found.append(one)
                world.statuses.add((world.names[one["id"]], one.get("status", "")))
        world.live = sorted((one["id"] for one in found), key=lambda id: int(world.names[id][1:]))
        facts = {f"{world.names[one['id']]}.{'project' if ':' in field else field}": self.words(one[field])
                 for one in found for field in KINDS[world.names[one["id"]][0]].fields.split() if one.get(field)}
        world.facts = facts | {f"{who}.{self.words(resource)}": f"{used}+{reserved}"
                               for who in CALLERS for resource, used, reserved in self.usage(who) if used or reserved}
        return world.facts

    def rank(self, record: Record) -> list[str]:
        """Order the records that one request has made, by their sources."""
        return [self.world.names.get(record.get(field) or "", "") for field in ("volume_id", "source_volid", "snapshot_id")]

    def words(self, value: object) -> str:
        text = ",".join(f"{key}:{self.words(one)}" for key, one in sorted(value.items())) if isinstance(value, dict) else str(value)
        for who, project in self.world.projects.items():
            text = text.replace(project, who)
        return self.world.names.get(text, text)

    def listed(self, kind: str, query: str = "", project: str = "") -> list[Record]:
        path = KINDS[kind].path
        return self.need(Action("GET", f"/{path}/detail{query}"), project)[path.removeprefix("volume-")]


class Lockstep(Side):
    """It returns to a state by going the way again, in new projects."""

    def records(self, kind: str) -> list[Record]:
        return [one for who in sorted(self.world.users) for one in self.listed(kind, project=who)]

    def usage(self, who: str) -> list[tuple[str, int, int]]:
        if who not in self.world.users:
            return []
        quotas = self.need(Action("GET", f"/os-quota-sets/{self.world.projects[who]}?usage=true"))["quota_set"]
        return [(resource, use["in_use"], use["reserved"]) for resource, use in quotas.items() if resource != "id"]

    def open_filters(self) -> dict[str, list[str]]:
        return {one["resource"]: one["filters"] for one in self.need(Action("GET", "/resource_filters"))["resource_filters"]}

    def settle(self, action: Action, expected: Facts, kinds: Container[str] = KINDS) -> Facts:
        """Return the facts once the driver has done its work. The API has no call that waits for that."""
        before, deadline, pause = self.world.facts, time.monotonic() + PATIENCE, 0.001
        resets = "reset_status" in str(action.body)  # no work is behind such a status
        while True:
            last, facts = self.world.facts, self.look(kinds)
            busy = not resets and any(value in BUSY and before.get(key) != value for key, value in facts.items())
            if not busy and facts in (expected, last):  # a look takes several requests, so one alone may be torn
                return facts
            if time.monotonic() > deadline:
                raise AssertionError(f"Lockstep is still at work after {action}: {facts}")
            if busy:
                time.sleep(pause := min(2 * pause, 0.1))


class Saved(NamedTuple):
    database: sqlite3.Connection
    files: set[Path]
    world: World
    lists: dict[str, tuple[object, list[Record]]]


class Cinder(Side):
    """It returns to a state by a copy of its database, which is much faster than its API."""

    def __init__(self, url: str, database: Path, storage: Path) -> None:
        super().__init__(url)
        self.database, self.storage = sqlite3.connect(database, timeout=PATIENCE), storage
        self.lists: dict[str, tuple[object, list[Record]]] = {}  # by kind: the rows of its tables, and its records

    def records(self, kind: str) -> list[Record]:
        rows = [self.database.execute(f'SELECT * FROM "{table}"').fetchall() for table in KINDS[kind].tables.split()]
        if kind not in self.lists or self.lists[kind][0] != rows:
            self.lists[kind] = rows, self.listed(kind, "?all_tenants=1")
        return self.lists[kind][1]

    def usage(self, who: str) -> list[tuple[str, int, int]]:
        query = "SELECT resource, in_use, reserved FROM quota_usages WHERE project_id = ? AND NOT deleted"
        return self.database.execute(query, [self.world.projects[who]]).fetchall()

    def writes(self) -> int:
        """Return a number that changes whenever Cinder writes to its database."""
        return self.database.execute("PRAGMA data_version").fetchone()[0]

    def record_statuses(self) -> None:
        """Make the database note each status, until the next restore. Cinder answers only when its work is done."""
        self.database.execute("CREATE TABLE twin_statuses (id, status)")
        for table in "volumes", "snapshots", "backups":
            self.database.execute(f"INSERT INTO twin_statuses SELECT id, status FROM {table}")
            for event in "INSERT", "UPDATE":
                self.database.execute(f"CREATE TRIGGER twin_{table}_{event} AFTER {event} ON {table}"
                                      " BEGIN INSERT INTO twin_statuses VALUES (NEW.id, NEW.status); END")
        self.database.commit()

    def recorded_statuses(self) -> set[tuple[str, str]]:
        return {(self.world.names.get(id, "?"), status) for id, status in self.database.execute("SELECT * FROM twin_statuses")}

    def files(self) -> set[Path]:
        return set(self.storage.glob("*/*/*"))

    def save(self) -> Saved:
        self.database.backup(kept := sqlite3.connect(":memory:"))
        return Saved(kept, self.files(), copy.deepcopy(self.world), dict(self.lists))

    def restore(self, saved: Saved) -> None:
        saved.database.backup(self.database)
        for path in self.files() - saved.files:
            path.unlink()
        for path in saved.files:
            path.touch()
        self.world, self.lists = copy.deepcopy(saved.world), dict(saved.lists)
