"""The routes below /v1/own. This is the only module that speaks HTTP, and it knows nothing of the command line.

The types are those of api/client/own.go. Their texts include names that users have chosen, so a screen must escape them.
"""
import re
import time
import uuid
from collections.abc import Callable, Sequence
from http import HTTPStatus
from typing import Any, Literal, NotRequired, TypedDict
from urllib.parse import quote, urlsplit

from keystoneauth1 import exceptions
from keystoneauth1.session import Session

# Timeouts of one attempt, in seconds. A node may wait 90 s for Nova before it answers a change.
READ_TIMEOUT = 20
CHANGE_TIMEOUT = 100
RETRY_PAUSE = 1

# A load balancer sends these statuses too, while it has no node.
TEMPORARY_STATUSES = (HTTPStatus.TOO_MANY_REQUESTS, HTTPStatus.BAD_GATEWAY, HTTPStatus.SERVICE_UNAVAILABLE, HTTPStatus.GATEWAY_TIMEOUT)


class Cause(TypedDict):
    code: str
    message: str
    remedy: str


class Disk(TypedDict):
    id: str
    name: str
    size: int  # GiB
    verdict: str
    data_at: NotRequired[str]
    drilled_at: NotRequired[str]


class Instance(TypedDict):
    id: str
    name: str
    verdict: str
    data_at: NotRequired[str]  # the other site has every write before this time
    causes: list[Cause]
    disks: list[Disk]


class Copy(TypedDict):
    kind: str
    id: str
    name: str
    at: NotRequired[str]
    disks: str
    sites: str
    state: str
    end: str
    note: str
    command: str
    actions: list[str]


class Task(TypedDict):
    id: str
    state: Literal["running", "done", "failed"]
    message: str


class Error(Exception):
    """A request has failed. The text is for the owner."""


class NotFound(Error):
    """The caller's project lacks the instance, the point or the task."""


class Unavailable(Error):
    """No node has answered, or the request may succeed later. A change may have taken effect."""


def api_url(endpoint: str) -> str:
    """Returns the URL of /v1 for a block storage endpoint, which may have a prefix, a version and a project."""
    url = urlsplit(endpoint)
    prefix = re.sub(r"/v3(/[^/]+)?$", "", url.path.rstrip("/"))
    return url._replace(path=prefix + "/v1").geturl()


class Node:
    """The nodes behind a block storage endpoint.

    A subject is the whole ID of an instance, a deleted instance or a volume. A request is repeated for `patience`
    seconds while the nodes are unavailable, and `on_outage` is told of its first failure.
    """

    def __init__(self, session: Session, endpoint: str, patience: float = 0, on_outage: Callable[[Unavailable], None] | None = None) -> None:
        self._session = session
        self._endpoint = endpoint
        self._patience = patience
        self._on_outage = on_outage

    def instance(self, subject: str) -> Instance:
        return self._ask("GET", ["instances", subject], HTTPStatus.OK, "verdict")

    def copies(self, subject: str) -> list[Copy]:
        return self._ask("GET", ["instances", subject, "copies"], HTTPStatus.OK, "copies")["copies"]

    def task(self, subject: str, task: str) -> Task:
        return self._ask("GET", ["instances", subject, "tasks", task], HTTPStatus.OK, "state")

    def save(self, subject: str, name: str, *, allow_partial: bool = False) -> list[Task]:
        return self._begin(subject, "points", name=name, allow_partial=allow_partial)

    def restore(self, subject: str, point: str, *, allow_gap: bool = False, allow_partial: bool = False) -> list[Task]:
        return self._begin(subject, "restore", point=point, allow_gap=allow_gap, allow_partial=allow_partial)

    def copy(self, subject: str, point: str, disks: Sequence[str] = (), *, allow_gap: bool = False) -> list[Task]:
        """Creates a volume from each disk of a point, or from the named ones. Each task has the ID of its volume."""
        return self._begin(subject, "copies", point=point, disks=list(disks), allow_gap=allow_gap)

    def discard(self, subject: str, point: str) -> None:
        self._ask("POST", ["instances", subject, "discard"], HTTPStatus.NO_CONTENT, body={"point": point})

    def deleted_volumes(self) -> list[Copy]:
        return self._ask("GET", ["deleted-volumes"], HTTPStatus.OK, "copies")["copies"]

    def undelete(self, volume: str) -> None:
        self._ask("POST", ["deleted-volumes", volume, "restore"], HTTPStatus.NO_CONTENT)

    def _begin(self, subject: str, action: str, **body: object) -> list[Task]:
        return self._ask("POST", ["instances", subject, action], HTTPStatus.ACCEPTED, "tasks", body)["tasks"]

    def _ask(self, method: str, path: list[str], status: HTTPStatus, field: str | None = None, body: object = None) -> Any:
        """Returns the answer to a request. A node's answer has this status and this field."""
        url = "/".join([api_url(self._endpoint), "own", *(quote(segment, safe="") for segment in path)])
        headers = {"Accept": "application/json"}
        if method != "GET":
            headers["Idempotency-Key"] = str(uuid.uuid4())  # all attempts share it, so that they have one effect

        deadline = None
        while True:
            try:
                return self._read(self._send(method, url, headers, body), status, field)
            except Unavailable as outage:
                is_first = deadline is None
                if deadline is None:
                    deadline = time.monotonic() + self._patience
                if time.monotonic() >= deadline:
                    raise
                if is_first and self._on_outage:
                    self._on_outage(outage)
            time.sleep(RETRY_PAUSE)

    def _send(self, method: str, url: str, headers: dict[str, str], body: object) -> Any:
        timeout = READ_TIMEOUT if method == "GET" else CHANGE_TIMEOUT
        try:
            # The session adds its token to the headers that it gets.
            return self._session.request(url, method, headers=dict(headers), json=body, timeout=timeout, raise_exc=False)
        except (exceptions.ConnectFailure, exceptions.ConnectTimeout, exceptions.UnknownConnectionError) as error:
            raise Unavailable(f"the block storage service at {self._endpoint} is unreachable") from error

    def _read(self, response: Any, status: HTTPStatus, field: str | None) -> Any:
        try:
            answer = response.json()
        except ValueError:
            answer = None
        if not isinstance(answer, dict):
            answer = {}
        if response.status_code == status and (field is None or field in answer):
            return answer

        cause = response.headers.get("X-Lockstep-Error-Cause")
        detail = answer.get("detail") if cause else None
        service = f"the block storage service at {self._endpoint}"
        failure = detail or f"{service} answers with HTTP {response.status_code}"
        if response.status_code in TEMPORARY_STATUSES:
            raise Unavailable(failure)
        if cause == "unknown_route":
            raise Error(f"{service} is an older Lockstep, and this command needs 0.8.0; ask an operator")
        if detail and response.status_code == HTTPStatus.NOT_FOUND:
            raise NotFound(detail)
        if detail or response.status_code == HTTPStatus.UNAUTHORIZED or response.status_code >= HTTPStatus.INTERNAL_SERVER_ERROR:
            raise Error(failure)
        raise Error(f"{service} is not Lockstep, or a proxy does not forward {api_url(self._endpoint)} (HTTP {response.status_code}); "
                    "check your region, or ask an operator")
