"""What the models share: two sites on loopback, and a record of who asked which site for what."""
import abc
import base64
import contextlib
import dataclasses
import http.server
import pathlib
import random
import socketserver
import ssl
import subprocess
import threading
import traceback
from collections.abc import Iterator
from typing import Any, ClassVar

PRIMARY, SECONDARY = SITES = "default", "site-b"
GIB = 1 << 30
CAPACITY_GIB = {PRIMARY: 1000, SECONDARY: 2000}  # they differ, so that a measurement shows its site
PASSWORD = "password-of-the-model"

Record = dict[str, Any]


@dataclasses.dataclass(frozen=True)
class Call:
    site: str
    member: str  # each member has its own login
    method: str


@dataclasses.dataclass(frozen=True)
class Request:
    site: str
    member: str
    verb: str
    path: str
    body: bytes


@dataclasses.dataclass(frozen=True)
class Copy:
    """A volume at one site."""
    writable: bool
    mapped: bool | None  # None if the array admits servers by a secret, and has no mappings


class Refused(Exception):
    """An error that the array's API has. Drivers provoke some of them on purpose."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(message)
        self.code = code


def other(site: str) -> str:
    return SECONDARY if site == PRIMARY else PRIMARY


class Model(abc.ABC):
    """A pair of arrays. It answers one request at a time."""

    DRIVER: ClassVar[str]  # the class that does the work
    PORT: ClassVar[int] = 0  # any, unless the driver has no option for it
    HTTPS: ClassVar[bool] = True
    SPECS: ClassVar[dict[str, str]] = {}  # what the driver wants in a replicated type

    # The methods by which a test sees what a member does.
    MEASURE: ClassVar[str]
    CREATE: ClassVar[str]
    # The methods that a driver may ask of the site that is not active.
    AT_START: ClassVar[frozenset[str]] = frozenset()
    SET_UP: ClassVar[frozenset[str]] = frozenset()  # replication to it
    TEAR_DOWN: ClassVar[frozenset[str]] = frozenset()

    def __init__(self) -> None:
        self.calls: list[Call] = []
        self.faults: list[str] = []  # requests that the model does not understand; a driver may swallow the error, a test must not
        self.lost: set[str] = set()  # sites that hang up on each request
        self.lock = threading.RLock()
        network = f"127.{random.randrange(1, 255)}.{random.randrange(255)}"  # so that two runs can share a fixed port
        self.address = {PRIMARY: f"{network}.1", SECONDARY: f"{network}.2"}
        self.port: dict[str, int] = {}

    @abc.abstractmethod
    def options(self, member: str) -> Record:
        """Return the backend's options for a member."""

    @abc.abstractmethod
    def answer(self, request: Request) -> tuple[int, bytes]:
        """Note a call, and return the status and body of its answer. Any exception is a fault."""

    @abc.abstractmethod
    def find(self, site: str, volume_id: str) -> Copy | None:
        """Return what a site has of a volume. The caller holds the lock."""

    @abc.abstractmethod
    def replicates(self, volume_id: str) -> bool:
        """Say whether the secondary follows the primary's volume. The caller holds the lock."""

    def copy(self, site: str, volume_id: str) -> Copy | None:
        with self.lock:
            return self.find(site, volume_id)

    def protected(self, volume_id: str) -> bool:
        with self.lock:
            return self.replicates(volume_id)

    def lose(self, site: str) -> None:
        """Take a site away, just after it has replicated all that it has."""
        with self.lock:
            self.lost.add(site)

    def note(self, request: Request, method: str) -> None:
        self.calls.append(Call(request.site, request.member, method))

    @contextlib.contextmanager
    def serving(self, directory: pathlib.Path) -> Iterator[None]:
        """Serve both sites. Their certificate stays in the directory."""
        key, certificate = directory / "array-key.pem", directory / "array.pem"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=array",
                        "-keyout", key, "-out", certificate], check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificate, key)
        with contextlib.ExitStack() as stack:
            for site in SITES:
                server = stack.enter_context(Server(self, site))
                if self.HTTPS:
                    server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
                self.port[site] = server.server_address[1]
                threading.Thread(target=server.serve_forever, daemon=True).start()
                stack.callback(server.shutdown)
            yield


class Server(socketserver.ThreadingTCPServer):
    """Not HTTPServer, which asks the name service about its own address."""
    allow_reuse_address = daemon_threads = True

    def __init__(self, model: Model, site: str) -> None:
        super().__init__((model.address[site], model.PORT), Handler)
        self.model, self.site = model, site


class Handler(http.server.BaseHTTPRequestHandler):
    server: Server

    def handle(self) -> None:
        with contextlib.suppress(OSError):  # tests kill the client
            super().handle()

    def respond(self) -> None:
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length)
        if len(body) < length or self.server.site in self.server.model.lost:
            return
        status, answer = self.decide(body)
        self.send_response(status)
        if status == 401:
            self.send_header("WWW-Authenticate", 'Basic realm="array"')
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = respond

    def decide(self, body: bytes) -> tuple[int, bytes]:
        model, site = self.server.model, self.server.site
        member, _, password = base64.b64decode(self.headers.get("Authorization", "").removeprefix("Basic ")).decode().partition(":")
        if password != PASSWORD:
            return 401, b""
        with model.lock:
            try:
                return model.answer(Request(site, member, self.command, self.path, body))
            except Exception:
                model.faults.append(f"{member} asked {site} for {self.command} {self.path} {body!r}\n{traceback.format_exc(-2)}")
                return 500, b"the model does not understand this request"

    def log_message(self, format: str, *args: Any) -> None:
        pass
