"""A driver's process: how it starts, and how it ends with its agent."""
import base64
import faulthandler
import fcntl
import multiprocessing.util
import os
import resource
import signal
import ssl
import subprocess
import threading
from concurrent import futures

import grpc

from . import lease, logs
from .service import Service

LIFELINE, LOCK, TETHER = 0, 3, 4  # file descriptors from the agent, see driver.proto
MAX_MESSAGE = 1 << 30  # bytes; a failover may name a million volumes


def serve(driver_class):
    """Serve a driver until the agent closes it."""
    earlier = [thread for thread in threading.enumerate() if thread is not threading.current_thread()]
    os.umask(0o077)
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))  # a core dump would hold the secrets of the options
    die_with_agent()
    keep_descriptors()
    handshake = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)  # what the driver prints belongs in the log
    logs.begin()
    faulthandler.enable(all_threads=False)
    lease.begin()
    service = Service(driver_class)
    server = grpc.server(ThreadPerCall(), handlers=[service], options=[("grpc.max_receive_message_length", MAX_MESSAGE)])
    secrets, certificate = credentials()
    path = os.path.join(os.environ["PLUGIN_UNIX_SOCKET_DIR"], "driver.sock")
    server.add_secure_port("unix:" + path, secrets)
    server.start()
    lease.wall.count_threads(earlier)
    with handshake:
        print(f"1|1|unix|{path}|grpc|{certificate}", file=handshake)
    service.closed.wait()
    server.stop(grace=1).wait()
    os._exit(0)  # whatever the driver's threads are doing


class ThreadPerCall(futures.ThreadPoolExecutor):
    """Starts a thread for each call, so that Renew and Cancel never wait for others."""

    def submit(self, work, *args, **kwargs):
        future = futures.Future()

        def run():
            try:
                future.set_result(work(*args, **kwargs))
            except BaseException as error:  # the server looks at it
                future.set_exception(error)
        with lease.passive():
            threading.Thread(target=run, daemon=True).start()
        return future


def die_with_agent():
    """Make the kernel kill this process and its group when the agent dies."""
    owner = -os.getpid() if os.getpgrp() == os.getpid() else os.getpid()
    fcntl.fcntl(LIFELINE, fcntl.F_SETOWN, owner)
    fcntl.fcntl(LIFELINE, fcntl.F_SETSIG, int(signal.SIGKILL))
    fcntl.fcntl(LIFELINE, fcntl.F_SETFL, fcntl.fcntl(LIFELINE, fcntl.F_GETFL) | os.O_ASYNC)

    def wait():  # the agent may have died before
        os.read(LIFELINE, 1)
        os.kill(owner, signal.SIGKILL)
    threading.Thread(target=wait, daemon=True).start()


def keep_descriptors():
    """Pass the lock on to every child process, and the tether to none."""
    os.set_inheritable(LOCK, True)
    os.set_inheritable(TETHER, False)
    os.register_at_fork(after_in_child=lambda: os.close(TETHER))
    start, spawn = subprocess.Popen.__init__, multiprocessing.util.spawnv_passfds

    def with_lock(self, *args, pass_fds=(), start_new_session=False, process_group=None, **kwargs):
        if start_new_session or process_group is not None:
            raise ValueError("a process outside the driver's group could outlive the lease")
        if only_restores_sigpipe(kwargs.get("preexec_fn")):
            del kwargs["preexec_fn"]  # it forces a fork(), which hangs beside a server of Debian 13's gRPC
        if kwargs.get("close_fds", True):
            pass_fds = {*pass_fds, LOCK}
        start(self, *args, pass_fds=pass_fds, **kwargs)
    subprocess.Popen.__init__ = with_lock
    multiprocessing.util.spawnv_passfds = lambda path, args, fds: spawn(path, args, {*fds, LOCK})


def only_restores_sigpipe(before):
    """Recognise what oslo.concurrency runs before every program. Popen does the same by itself."""
    setup = getattr(before, "func", before)
    return getattr(setup, "__name__", "") == "_subprocess_setup" and not any(getattr(before, "args", ()))


def credentials():
    """Return what the server needs for TLS with this agent only, and its certificate."""
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout /dev/stdout -days 3650"
    names = ["-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost"]
    made = subprocess.run(command.split() + names, check=True, capture_output=True, text=True).stdout
    begin = made.index("-----BEGIN CERTIFICATE")
    key, certificate = made[:begin].encode(), made[begin:]
    agent = os.environ["PLUGIN_CLIENT_CERT"].encode()
    encoded = base64.b64encode(ssl.PEM_cert_to_DER_cert(certificate)).decode().rstrip("=")
    return grpc.ssl_server_credentials([(key, certificate.encode())], agent, require_client_auth=True), encoded
