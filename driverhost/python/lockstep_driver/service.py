"""The gRPC services of a driver's process."""
import contextlib
import errno
import functools
import json
import logging
import os
import re
import threading
import time
import traceback

import grpc

from . import driver_pb2 as pb
from . import lease, locks, logs, opening
from .lease import Failed
from .saves import saves

SITE_TIMEOUT = 1.5  # seconds; the agent wants an answer within 2, even if a site is lost
SLOW_SITE = 15  # seconds, for a site that a failover awaits

log = logging.getLogger("driver")


class _Typed(float):
    """A number whose str() is what the operator typed: the version 2.10 is not 2.1."""

    def __init__(self, text):
        self._text = str(text)

    def __str__(self):
        return self._text


def failure(error):
    """Return an exception as a Failure."""
    codes, retry_after = [], 0
    if isinstance(error, Failed):
        codes, retry_after = error.codes, error.retry_after
    elif isinstance(error, NotImplementedError):
        codes = [pb.CODE_UNSUPPORTED]
    elif isinstance(error, OSError) and error.errno in ERRNO:
        codes = [ERRNO[error.errno]]
    text = str(error) if isinstance(error, (Failed, OSError)) else f"{type(error).__name__}: {error}{place(error)}"
    return pb.Failure(codes=codes, message=utf8(text), retry_after=int(retry_after * 1e9))


def place(error):
    """Return where an unexpected error was raised."""
    frames = [frame for frame in traceback.extract_tb(error.__traceback__) if frame.filename != __file__]
    return f" ({os.path.basename(frames[-1].filename)}:{frames[-1].lineno})" if frames else ""


ERRNO = {
    errno.ENOENT: pb.CODE_NOT_FOUND,
    errno.EEXIST: pb.CODE_EXISTS,
    errno.ENOSPC: pb.CODE_NO_SPACE,
    errno.EDQUOT: pb.CODE_NO_SPACE,
    errno.ENOTSUP: pb.CODE_UNSUPPORTED,
}


def utf8(text):
    """Replace what protobuf rejects. File names, for example, may contain it."""
    return text.encode(errors="replace").decode()


class Service(grpc.GenericRpcHandler):
    """The services of the process: driver.proto, and gRPC's health service."""

    def __init__(self, driver_class):
        self.closed = threading.Event()
        self._class, self._driver, self._opened = driver_class, None, threading.Lock()
        self._known = []  # backend ids of all sites
        self._turns = contextlib.nullcontext  # see Driver.concurrency
        own = {"Open": self._open, "Renew": self._renew, "Cancel": self._cancel, "Close": self._close, "Sites": self._sites,
               "Preview": self._preview, "WantedLocks": locks.wishes.wanted, "GrantLock": locks.wishes.grant, "NextSave": saves.next}
        self._handlers = {"/grpc.health.v1.Health/Check": grpc.unary_unary_rpc_method_handler(lambda *_: b"\x08\x01")}  # SERVING
        for service, method in ((s, m) for s in pb.DESCRIPTOR.services_by_name.values() for m in s.methods):
            request, response = getattr(pb, method.input_type.name), getattr(pb, method.output_type.name)
            self._handlers[f"/{service.full_name}/{method.name}"] = grpc.unary_unary_rpc_method_handler(
                own.get(method.name) or self._forward(method.name, response), request.FromString, response.SerializeToString)

    def service(self, details):
        return self._handlers.get(details.method)

    def _forward(self, call, response):
        """Return a handler that makes a call of the driver."""
        name = re.sub(r"(?<!^)([A-Z])", r"_\1", call).lower()

        def handle(request, context):
            if not self._driver:
                context.abort(grpc.StatusCode.FAILED_PRECONDITION, "the driver is not open")
            method = getattr(self._driver, name, functools.partial(unsupported, name))
            if call == "Stats":
                method = self._measure
            elif call == "ManageableVolumes":
                method = functools.partial(paged, method)
            elif call == "ManageableSnapshots":
                method = functools.partial(paged, method, field="snapshots", entry=pb.ManageableSnapshot)
            elif call == "LostWrites":
                method = functools.partial(paged, method, field="copies", entry=pb.LostCopy)
            return self._call(name, method, request, response, context)
        return handle

    def _call(self, name, method, request, response, context):
        """Make a call that needs a lease."""
        if request.call.id == 0 or request.call.deadline <= 0:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "call: id and deadline must be greater than 0")
        held = lease.wall.extend(request.call.deadline)
        if not held and request.call.long:
            held = lease.wall.since(request.call.deadline)
        if not held:
            context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "the lease has ended")
        with lease.wall.call(request.call.id, held, changes=name != "stats", token=request.call.token, progress_id=request.call.progress_id):
            try:
                if name == "failover" and request.target not in self._known:
                    raise Failed(f"there is no site {request.target}", pb.CODE_INVALID_REPLICATION_TARGET)
                with contextlib.nullcontext() if name in self._class.unqueued else self._turns():
                    return response(**(method(request) or {}))
            except Exception as error:  # whatever it is, the agent must know
                if not isinstance(error, (Failed, OSError)):
                    log.exception("%s failed", name)
                return response(**{"problem" if name == "stats" else "failure": failure(error)})

    def _measure(self, request):
        """Measure the targets even if the active site is lost. The operator needs them then."""
        answer = {}
        try:
            answer["targets"] = self._driver.targets()
            answer["groups"] = self._driver.group_targets()
            answer["replicas"] = self._driver.replica_stats()
            answer["setup_faults"] = self._driver.setup_faults()
            answer.update(self._driver.stats(request))
        except Exception as error:  # whatever it is, the agent must know
            answer["problem"] = failure(error)
        return answer

    def _open(self, request, context):
        if request.kill_after <= 0:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "kill_after must be greater than 0")
        if not self._opened.acquire(blocking=False):
            context.abort(grpc.StatusCode.FAILED_PRECONDITION, "the driver has been opened before")
        logs.set_level(request.log_level)

        def start(request):
            lease.wall.open(request.kill_after)
            options = json.loads(request.options or b"{}", parse_float=_Typed)
            with opening.explained(log):
                driver = self._class(request, options)
            about = {name: getattr(driver, name) for name in ("name", "version", "vendor", "protocol", "concurrency")}
            self._known = self._class.sites(options)
            about["targets"] = [site for site in self._known if site != "default"]
            lease.wall.idles, saves.served = request.may_idle, request.may_save
            answer = {"capabilities": {**dict.fromkeys(driver.capabilities(), True), "idles": request.may_idle}, "about": about}
            if driver.concurrency:
                self._turns = functools.partial(lease.turn, threading.Semaphore(driver.concurrency))
            self._driver = driver
            return answer
        return self._call("open", start, request, pb.OpenResponse, context)

    def _renew(self, request, _):
        lease.wall.extend(request.deadline)
        logs.set_level(request.log_level)
        return pb.Done(progressed=lease.take_progress())

    def _cancel(self, request, _):
        lease.wall.cancel(request.id)
        return pb.Done()

    def _close(self, *_):
        try:
            if self._driver:
                self._driver.close()
            return pb.Done()
        except Exception as error:  # whatever it is, the agent must know
            return pb.Done(failure=failure(error))
        finally:
            self.closed.set()
            locks.wishes.close()
            saves.close()

    def _preview(self, request, _):
        try:
            return pb.InheritResponse(flaws=self._class.preview(json.loads(request.options or b"{}", parse_float=_Typed), request))
        except Exception as error:  # whatever it is, the agent must know
            return pb.InheritResponse(failure=failure(error))

    def _sites(self, request, _):
        """Read all sites at the same time. A lost one must not hide the others."""
        options, answers = json.loads(request.options or b"{}", parse_float=_Typed), {}

        def read(site):
            try:
                with lease.passive():
                    answers[site] = pb.Site(backend_id=site, **self._class.read_site(options, site))
            except Exception as error:  # whatever it is, the agent must know
                answers[site] = pb.Site(backend_id=site, error=failure(error).message)
        try:
            sites = sorted(self._class.sites(options))
        except Exception as error:  # whatever it is, the agent must know
            return pb.SitesResponse(failure=failure(error))
        threads = [threading.Thread(target=read, args=[site], daemon=True) for site in sites]
        began = time.monotonic()
        with lease.passive():
            for thread in threads:
                thread.start()
        for site, thread in zip(sites, threads):
            thread.join(max(0, began + (SLOW_SITE if site in request.awaited else SITE_TIMEOUT) - time.monotonic()))
        return pb.SitesResponse(sites=[answers.get(site, pb.Site(backend_id=site, error="it does not answer")) for site in sites])


def paged(method, request, field="volumes", entry=pb.ManageableVolume):
    """Return the page that the agent has asked for. A driver may return the whole list."""
    found = [entry(**volume) for volume in method(request)[field]]
    found = sorted((volume for volume in found if volume.reference > request.after), key=lambda volume: volume.reference)
    return {field: found[:request.limit]}


def unsupported(name, _):
    raise Failed(f"the driver has no method {name}", pb.CODE_UNSUPPORTED)
