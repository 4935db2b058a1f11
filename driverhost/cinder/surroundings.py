"""What a Cinder driver expects around it: configuration, locks, a database and a message bus.

Lockstep has the first two. A driver that reaches for the others gets an error that names
the call.
"""
import contextlib
import http.client
import importlib.metadata
import inspect
import os
import re
import subprocess
import tempfile

from cinder import coordination, db, exception, rpc
from cinder.common import config as global_options  # noqa: F401 - it registers them
from cinder.db import api as database
from cinder.volume import configuration, group_types, manager, qos_specs, volume_types
from oslo_config import cfg
from oslo_db.sqlalchemy import engines
from oslo_log import log

import initiators
import programs
import records
import recordtables
from lockstep_driver import Failed, allowed, lock, pb


def configure(backend, options, directory=None):
    """Return the configuration of a backend, as if its options were in cinder.conf.

    The option "sections" has options of other sections, such as DEFAULT.
    """
    log.register_options(cfg.CONF)
    cfg.CONF.register_opt(NOTHING)
    own = {key: value for key, value in options.items() if key != "sections"}
    directory = directory or tempfile.mkdtemp()  # the agent's unit allows no writes where Cinder has its files
    os.makedirs(directory, exist_ok=True)
    open(f"{directory}/ssh_known_hosts", "a").close()
    files = directory.replace("$", r"\$")
    sections = {"DEFAULT": {"enabled_backends": backend, "ssh_hosts_key_file": f"{files}/ssh_known_hosts"}, "oslo_concurrency": {"lock_path": files}, backend: own}
    sections["DEFAULT"]["image_conversion_dir"] = f"{files}/conversion"
    for name, more in options.get("sections", {}).items():
        sections.setdefault(name, {}).update(more)
    with tempfile.NamedTemporaryFile("w", suffix=".conf") as f:  # readable by this user only
        for name, values in sections.items():
            print(f"[{name}]", *lines(values), sep="\n", file=f, flush=True)
        cfg.CONF([], project="cinder", default_config_files=[f.name], default_config_dirs=[])
    return configuration.Configuration(manager.volume_backend_opts, config_group=backend)


def blames_options(error: BaseException, used: bool) -> bool:
    """Report whether an error of a driver's set-up means that its options are wrong.

    Some drivers raise InvalidInput for an array that does not answer. So that counts only while the backend has no volumes to lose.
    """
    wrong = (cfg.Error, ImportError, exception.InvalidConfigurationValue, *(() if used else (exception.Invalid,)))
    return isinstance(error, wrong) or isinstance(error.__cause__, wrong)


def with_secrets(options):
    """Return the options, with the secrets of each target among the target's own.

    The configuration names them SITE.OPTION, because it takes secrets from files only as options of the backend.
    Those of another section are sections.NAME.OPTION, and the lines of an option in SEVERAL are OPTION.1, OPTION.2.
    """
    devices = [dict(device) for device in options.get("replication_device", [])]
    sections = {name: dict(values) for name, values in options.get("sections", {}).items()}
    own: dict = {}
    places = {"": own, **{f"{device['backend_id']}.": device for device in devices}, **{f"sections.{name}.": values for name, values in sections.items()}}
    for key, value in options.items():
        prefix = max((prefix for prefix in places if key.startswith(prefix)), key=len)
        places[prefix][key[len(prefix):]] = value
    for values in own, *sections.values():
        gather(values)
    return {**own, **{key: value for key, value in (("replication_device", devices), ("sections", sections)) if value}}


# The options of which every line counts, as in cmd/internal/cinder/cinderconf/options.go.
SEVERAL = ("replication_device", "netapp_replication_aggregate_map", "excluded_domain_ip", "vmware_cluster_name", "vmware_storage_profile",
           "u4p_failover_target")


def gather(options: dict) -> None:
    """Replace the numbered lines of each option in SEVERAL by their list."""
    for name in SEVERAL:
        found: list = []
        while f"{name}.{len(found) + 1}" in options:
            found.append(options.pop(f"{name}.{len(found) + 1}"))
        if found:
            options[name] = found


def lines(options):
    """Return the lines of a section. An option with a list of objects has a line for each."""
    for key, value in options.items():
        several = isinstance(value, list) and (key in SEVERAL or value and isinstance(value[0], dict))
        for one in value if several else [value]:
            yield f"{key} = {folded(key, text(key, one))}"


# A reference to this option keeps an empty line, or the space at an end of a line, from the parser.
NOTHING = cfg.StrOpt("lockstep_nothing", default="")


def folded(name: str, value: str) -> str:
    """Return a value in the form from which oslo.config reads it back, except for line ends at its end."""
    first, *rest = value.rstrip("\r\n").replace("\r\n", "\n").split("\n")
    if any("\r" in line for line in (first, *rest)):
        raise Failed(f"the option {name} has a carriage return inside a line, which Cinder cannot read")
    if first != first.strip() or first.startswith(("'", '"')):
        first = f'"{first}"'
    edge = f"${{{NOTHING.name}}}"
    return "\n ".join([first, *(("" if line[:1].strip() else edge) + line + (edge if line[-1:].isspace() else "") for line in rest)])


# The names of options in which $ is a character, as in cmd/internal/cinder/cinderconf/secret.go.
# Another name here would change what a released configuration means.
SECRET = re.compile(r"(?i)pass|pwd|secret|token|private|credential|(^|_)key$")


def text(name, value):
    """Return the value of an option. In a secret, $ does not refer to another option."""
    if isinstance(value, dict):
        for key, one in value.items():
            if SECRET.search(key) and isinstance(one, str) and "," in one:
                raise Failed(f"{key} in the option {name} has a comma, at which Cinder would cut it")
        return ",".join(f"{key}:{text(key, one)}" for key, one in value.items())
    if isinstance(value, list):
        return ",".join(text(name, one) for one in value)
    literal = SECRET.search(name) and not name.endswith(("private_key", "cert_key"))  # those are paths
    return str(value).replace("$", r"\$") if literal else str(value)


# The physical and the logical block size for each value of the option disk_geometry. Nova expects text.
BLOCK_SIZES = {"512": ("512", "512"), "512e": ("4096", "512"), "4k": ("4096", "4096")}


def connection_hints(data: dict, connector: dict, options: configuration.Configuration) -> dict:
    """Return what the installed Cinder would add to the data of a connection, and Cinder 21 does not."""
    hints = {}
    if int(importlib.metadata.version("cinder").split(".")[0]) >= 26:
        hints["enforce_multipath"] = connector.get("enforce_multipath", False)
    names, sizes = ("physical_block_size", "logical_block_size"), BLOCK_SIZES.get(options.safe_get("disk_geometry"), ())
    if data.keys().isdisjoint(names):  # a driver that names a size knows better
        hints.update(zip(names, sizes))
    return hints


class Missing:
    """Stands where the database or the message bus would be."""

    def __init__(self, what):
        self.what = what

    def __getattr__(self, name):
        def refuse(*_, **__):
            raise Failed(f"the driver needs {name} of Cinder's {self.what}, which Lockstep does not have", pb.CODE_UNSUPPORTED)
        return refuse


class Database(Missing):
    """Has the few calls of Cinder's database that the current call can answer."""

    driver_initiator_data_get, driver_initiator_data_insert_by_key = staticmethod(initiators.get), staticmethod(initiators.insert)

    def __init__(self):
        super().__init__("database")
        vars(self).update(recordtables.calls())


class Lock:
    """A lock of Cinder's coordination, which excludes the calls of all members of the cluster."""

    def __init__(self, name):
        self.name, self.held = name, contextlib.ExitStack()

    def __call__(self, blocking=True):
        """Even a free lock takes a commit, so a driver that does not want to wait gets a second."""
        return lock(self.name, None if blocking is True else max(blocking, 1))

    def acquire(self, blocking=True):
        """Fail if the lock stays taken. Cinder ignores the result, and would go on without it."""
        self.held.enter_context(self(blocking))
        return True

    def release(self):
        self.held.close()
        return True

    __enter__ = acquire

    def __exit__(self, *_):
        self.release()


def refuse_queries() -> None:
    """Make each query of the database module fail with its own name.

    Cinder after 28 has its queries in that module, and no longer passes them to IMPL.
    """
    for name, function in inspect.getmembers(database, inspect.isfunction):
        takes_context = list(inspect.signature(function).parameters)[:1] == ["context"]
        only_checks_context = name.endswith("_context")
        if takes_context and not only_checks_context:
            setattr(database, name, getattr(Missing("database"), name))


def replace_services():
    """Put Lockstep's side in the place of Cinder's services."""
    if not hasattr(database, "IMPL"):
        refuse_queries()
    database.IMPL = Database()
    engines.create_engine = Missing("database").tables  # for a Cinder without IMPL
    for module in db, database:  # Cinder after 28 calls the second
        module.dispose_engine = lambda: None  # some parts of Cinder drop its connections when they load
    rpc.get_client = rpc.get_notifier = Missing("message bus").connection
    coordination.COORDINATOR.get_lock = Lock
    coordination.COORDINATOR.remove_lock = lambda _: None
    volume_types.get_volume_type, volume_types.get_volume_type_qos_specs = records.given_type, records.given_type_qos
    qos_specs.get_qos_specs, group_types.get_group_type = records.given_qos, records.given_type
    recordtables.replace_methods()
    for name, call in recordtables.calls().items():  # drivers also call the module, which has no IMPL in a newer Cinder
        setattr(db, name, call)
        setattr(database, name, call)


def guard():
    """Ask for the lease before whatever leaves this process, since Cinder's drivers do not."""
    request = http.client.HTTPConnection.putrequest

    def putrequest(self, method, *args, **kwargs):
        if method not in ("GET", "HEAD", "OPTIONS"):
            allowed()
        return request(self, method, *args, **kwargs)
    http.client.HTTPConnection.putrequest, subprocess.Popen.__init__ = putrequest, leased(programs.noted(subprocess.Popen.__init__))
    with contextlib.suppress(ImportError):
        import paramiko
        for name in "exec_command", "invoke_shell", "send":
            setattr(paramiko.Channel, name, leased(getattr(paramiko.Channel, name)))
    with contextlib.suppress(ImportError):
        import rbd
        rbd.RBD, rbd.Image = guarded(rbd.RBD), guarded(rbd.Image)


def leased(real):
    """Return a function that asks for the lease before it calls the real one."""
    def call(*args, **kwargs):
        allowed()
        return real(*args, **kwargs)
    return call


# Beginnings of names that change nothing. Every other method counts as a change.
READS = ("__", "close", "require_", "get_", "list", "is_", "stat", "size", "features", "flags", "parent_", "read", "version", "mirror_image_get",
         "mirror_image_info", "mirror_image_status", "mirror_mode_get")


def guarded(real):
    """Return a class of librbd whose changing methods ask for the lease."""
    changing = [name for name in dir(real) if callable(getattr(real, name)) and not name.startswith(READS)]
    return type(real.__name__, (real,), {name: leased(getattr(real, name)) for name in changing})
