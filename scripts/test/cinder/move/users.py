"""An administrator and the members of two projects, at the API that Cinder and Lockstep share."""
import contextlib
import http.client
import json
import uuid
from typing import Any

import answers
from deployment import PATIENCE, Refused, wait

A, B = "a" * 32, "b" * 32  # projects


class User:
    def __init__(self, url: str, project: str | None = None) -> None:
        """Without a project, the user is an administrator."""
        self.address, self.project = url.removeprefix("http://"), project or "c" * 32
        self.token = f"{'member' if project else 'admin'}:{self.project}"

    def ask(self, method: str, path: str, body: Any = None) -> tuple[int, Any]:
        headers = {"X-Auth-Token": self.token, "Content-Type": "application/json", "OpenStack-API-Version": "volume " + answers.VERSION}
        prefix = "/v3" if path.startswith("/default-types") else f"/v3/{self.project}"
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=PATIENCE)) as connection:
            connection.request(method, prefix + path, body and json.dumps(body), headers)
            answer = connection.getresponse()
            text = answer.read()
        return answer.status, json.loads(text) if text.startswith(b"{") else {}

    def must(self, method: str, path: str, body: Any = None) -> Any:
        """Return the record or the list in an answer that must be no error."""
        status, answer = self.ask(method, path, body)
        if status >= 400:
            raise Refused(status, f"{method} {path}: {status} {answer}")
        return next((value for key, value in answer.items() if not key.endswith("links")), None)

    def until(self, path: str, **wanted: Any) -> Any:
        def reached() -> Any:
            found = self.must("GET", path)
            if wanted.items() <= found.items():
                return found
            assert "error" not in f"{found['status']} {found.get('migration_status')} {found.get('replication_status')}", found
        return wait(f"{path} has {wanted}", reached)

    def make(self, kind: str, status: str = "available", **fields: Any) -> str:
        made = self.must("POST", f"/{kind}s", {kind: fields})
        return self.until(f"/{kind}s/{made['id']}", status=status)["id"]

    def delete(self, path: str) -> None:
        self.must("DELETE", path)
        wait(f"{path} is gone", lambda: self.ask("GET", path)[0] == 404)

    def volume(self, name: str | None, volume_type: str, **fields: Any) -> str:
        return self.make("volume", name=name, volume_type=volume_type, size=1, **fields)

    def type(self, name: str, public: bool = True, **specs: str) -> str:
        return self.must("POST", "/types", {"volume_type": {"name": name, "os-volume-type-access:is_public": public, "extra_specs": specs}})["id"]

    def find(self, kind: str, name: str) -> str:
        return next(row["id"] for row in self.must("GET", f"/{kind}s") if row["name"] == name)

    def act(self, volume: str, action: str, **fields: Any) -> None:
        self.must("POST", f"/volumes/{volume}/action", {action: fields})

    def reserve(self, volume: str) -> str:
        return self.must("POST", "/attachments", {"attachment": {"volume_uuid": volume, "instance_uuid": str(uuid.uuid4())}})["id"]

    def attach(self, volume: str) -> Any:
        """Do what Nova does, and return the connection."""
        path = f"/attachments/{self.reserve(volume)}"
        connector = {"host": "compute1", "initiator": "iqn.2026-01.org.example:compute1", "multipath": False, "mountpoint": "/dev/vdb"}
        connection = self.must("PUT", path, {"attachment": {"connector": connector}})["connection_info"]
        self.must("POST", path + "/action", {"os-complete": None})
        return connection

    def attachment(self, volume: str) -> str:
        """Return the path of the newest attachment of a volume."""
        return next("/attachments/" + row["id"] for row in self.must("GET", "/attachments") if row["volume_id"] == volume)

    def detach(self, volume: str) -> None:
        self.must("DELETE", self.attachment(volume))

    def write(self, volume: str, data: bytes) -> None:
        with open(self.attach(volume)["device_path"], "r+b") as device:
            device.write(data)
        self.detach(volume)

    def expect(self, volume: str, data: bytes, site: str = "default") -> None:
        """Check what a new server reads from a volume, and where."""
        path = self.attach(volume)["device_path"]
        with open(path, "rb") as device:
            found = device.read(len(data))
        assert found == data and f"/{site}/" in path, f"{path} has {found!r}; wanted {data!r} at {site}"
        self.detach(volume)


def everybody(url: str) -> tuple[User, User, User]:
    return User(url), User(url, A), User(url, B)


def answers_of(url: str) -> answers.Answers:
    return answers.collect(lambda project, path: User(url, project).ask("GET", path), [A, B])
