#!/usr/bin/python3
"""Copies Cinder's database into a file for `lockstep import` and `lockstep export`.

Run it where Cinder runs, with Cinder's Python. It needs only SELECT, takes no lock on rows,
and sees one moment of the database, so Cinder may go on working. The file holds secrets, such
as CHAP passwords: only its owner can read it.
"""
import argparse
import base64
import contextlib
import datetime
import hashlib
import json
import os
import signal
import socket
import sqlite3
import sys
import tempfile
import urllib.parse
from typing import IO, Any, Dict, Iterator, List

try:
    import sqlalchemy
    from oslo_config import cfg
except ImportError as missing:
    if "--pipe" in sys.argv:  # lockstep assess has chosen the interpreter
        sys.exit(f"{sys.executable} lacks {missing.name}: pass --python with the Python that runs Cinder, such as /usr/bin/python3")
    sys.exit(f"read-cinder: {sys.executable} lacks {missing.name}: use the Python that runs Cinder, in its container or virtual environment")

VERSION = 2
SCHEMAS = "c92a3e68beed daa98075b90d 89aa6f9639f9 b8660621f1b9 9ab1b092a404 b7b88f50aab5 9c74c1c6971f 385d1313da9a".split()

# These tables come first, so that a row follows those that it names.
PARENTS = "clusters services quality_of_service_specs volume_types group_types groups group_snapshots volumes snapshots volume_attachment".split()
BOOKKEEPING = {"alembic_version", "migrate_version"}

# Options are listed by name, because any other may hold a password.
BACKEND_OPTIONS = ["volume_driver", "volume_backend_name", "image_volume_cache_enabled", "image_upload_use_cinder_backend"]
OPTIONS = """
    enabled_backends service_down_time default_volume_type default_group_type quota_driver quota_volumes quota_snapshots quota_gigabytes
    quota_groups quota_backups quota_backup_gigabytes per_volume_size_limit no_snapshot_gb_quota use_default_quota_class
    backup_driver enable_new_services message_ttl osapi_max_limit resource_query_filters_file public_endpoint use_forwarded_for
    scheduler_default_filters scheduler_default_weighers scheduler_max_attempts scheduler_weight_handler scheduler_json_config_location
    snapshot_same_host cloned_volume_same_az verify_glance_signatures enable_force_upload image_conversion_disable vmdk_allowed_types
    reserved_image_namespaces allow_compression_on_image_upload allowed_direct_url_schemes glance_api_insecure glance_certfile
    monkey_patch osapi_volume_ext_list osapi_volume_extension volume_api_class volume_manager scheduler_driver scheduler_manager
    scheduler_host_manager group_api_class transfer_api_class compute_api_class
""".split()
OTHER_OPTIONS = """
    key_manager.backend oslo_middleware.enable_proxy_headers_parsing cors.allowed_origin audit_middleware_notifications.driver
    profiler.enabled oslo_policy.enforce_new_defaults oslo_messaging_notifications.driver
""".split()
MAX_POLICY = 4 << 20  # bytes of all policy files

PATIENCE = 600  # seconds for each answer of the database


class Refusal(Exception):
    """An error whose text holds no secret, and ends with the next step."""


class Settings:
    """Cinder's configuration, as Cinder's own library reads it."""

    def __init__(self, sources: List[str]) -> None:
        self.sources, self.conf = sources, cfg.ConfigOpts()
        try:
            self.conf(sources, project="cinder", default_config_files=[], default_config_dirs=[])
        except cfg.ConfigFileParseError as error:  # its text quotes the line
            raise Refusal(f"{error.config_file} has a line that Cinder cannot parse: name the files that Cinder runs with") from None
        except UnicodeError:
            raise Refusal("the configuration is not text: name the files that Cinder runs with") from None
        except cfg.Error as error:
            raise Refusal(f"{error}: name Cinder's files with --config-file, as a user who may read them") from None
        self.conf.register_opt(cfg.StrOpt("state_path", default="/var/lib/cinder"))
        self.conf.register_opt(cfg.StrOpt("host", default=socket.gethostname()))

    def value(self, section: str, option: Any) -> Any:
        group = None if section == "DEFAULT" else section
        self.conf.register_opt(option, group=group)
        try:
            return (self.conf[group] if group else self.conf)[option.dest]
        except cfg.NoSuchOptError as error:
            while isinstance(error.__context__, cfg.NoSuchOptError):
                error = error.__context__
            name = error.opt_name  # it follows a $, and may be the tail of a password
        if self.declare(section, name) or self.declare("DEFAULT", name):
            return self.value(section, option)
        raise Refusal(f"[{section}] {option.dest} refers with $ to an option that the files do not set: write out its value")

    def declare(self, section: str, name: str) -> bool:
        """Make a further option known if a section sets it. Only known ones can be referred to."""
        option = cfg.StrOpt(name)
        is_set = Settings(self.sources).value(section, option) is not None  # a copy, since an option cannot be forgotten
        return is_set and self.conf.register_opt(option, group=None if section == "DEFAULT" else section)

    def section(self, section: str, names: List[str]) -> Dict[str, str]:
        found = {name: self.value(section, cfg.StrOpt(name)) for name in names}
        devices = self.value(section, cfg.MultiOpt("replication_device", item_type=cfg.types.Dict()))
        if devices:
            found["replication_device"] = ",".join(device.get("backend_id", "") for device in devices)
        return {name: value for name, value in found.items() if value is not None}

    def public(self) -> Dict[str, Dict[str, str]]:
        found = {"DEFAULT": self.section("DEFAULT", OPTIONS)}
        enabled = {name.strip() for name in found["DEFAULT"].get("enabled_backends", "").split(",")}
        for name in sorted((enabled | {"backend_defaults"}) - {"", "DEFAULT"}):
            found[name] = self.section(name, BACKEND_OPTIONS)
        for section, name in (option.split(".") for option in OTHER_OPTIONS):
            for value in self.section(section, [name]).values():
                found.setdefault(section, {})[name] = value
        return found

    def policy(self) -> List[Dict[str, str]]:
        """Return the files of oslo.policy, in the order in which Cinder reads them."""
        def setting(kind: Any, name: str, default: Any) -> Any:
            return self.value("oslo_policy", kind(name, default=default, deprecated_group="DEFAULT"))
        paths = [self.conf.find_file(setting(cfg.StrOpt, "policy_file", "policy.yaml"))]
        directories: List[str] = [self.conf.find_file(name) for name in setting(cfg.MultiStrOpt, "policy_dirs", ["policy.d"])]
        for directory in filter(None, directories):
            paths += [os.path.join(directory, name) for name in sorted(os.listdir(directory)) if not name.startswith(".")]
        found, room = [], MAX_POLICY
        for path in (path for path in paths if path and os.path.isfile(path)):
            with open(path, "rb") as file:
                content = file.read(room + 1)
            room -= len(content)
            if room < 0:
                raise Refusal(f"{path}: the policy files have over {MAX_POLICY >> 20} MiB: remove what is no policy from policy_dirs")
            found.append({"path": path, "content": base64.b64encode(content).decode()})
        return found

    def url(self) -> Any:
        former = [cfg.DeprecatedOpt("sql_connection", "DEFAULT"), cfg.DeprecatedOpt("sql_connection", "DATABASE"), cfg.DeprecatedOpt("connection", "sql")]
        text = self.value("database", cfg.StrOpt("connection", deprecated_opts=former))
        if not text:
            raise Refusal("[database] connection is not set: add the file that has it with --config-file, or set OS_DATABASE__CONNECTION")
        more = self.value("database", cfg.StrOpt("connection_parameters"))
        if more:
            text += ("&" if "?" in text else "?") + more
        with contextlib.suppress(sqlalchemy.exc.ArgumentError, ValueError):
            url = sqlalchemy.engine.make_url(text)
            if url.database and "@" not in f"{url.host}{url.host and url.database}":  # or errors would show part of the password
                return url
        raise Refusal("[database] connection is not the URL of a database: write mysql+pymysql://USER:PASSWORD@HOST/NAME, with %40 for an @ in the password")


@contextlib.contextmanager
def one_moment(url: Any) -> Iterator[Any]:
    """Yield a connection that cannot write, and that sees no later change."""
    if url.get_backend_name() == "sqlite":
        uri = f"file:{urllib.parse.quote(url.database)}?mode=ro"
        engine = sqlalchemy.create_engine("sqlite://", creator=lambda: sqlite3.connect(uri, uri=True, timeout=60, isolation_level=None))
        begin = ["BEGIN"]
    elif url.get_backend_name() in ("mysql", "mariadb"):
        url = url.set(drivername="mysql+pymysql").difference_update_query(["plugin", "use_unicode"])
        engine = sqlalchemy.create_engine(url, connect_args={"charset": "utf8mb4", "read_timeout": PATIENCE})
        begin = ["SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ", "START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY"]
    else:
        raise Refusal(f"the database is {url.get_backend_name()}: only MariaDB, MySQL and SQLite can be read")
    try:
        with engine.connect() as db, db.begin():
            for statement in begin:
                db.exec_driver_sql(statement)
            yield db
    except sqlalchemy.exc.DBAPIError as error:
        cause = str(error.orig)
        if isinstance(error.orig, sqlite3.Error):
            cause += f": {url.database}"
        elif url.password:
            cause = cause.replace(str(url.password), "***")
        raise Refusal(f"cannot read the database: {cause}: check [database] connection, and that its account may SELECT from all tables") from None


def schema_of(db: Any, tables: List[str]) -> str:
    if "alembic_version" not in tables or "volumes" not in tables:
        raise Refusal("this is not the database of a Cinder since Zed: check [database] connection, or upgrade Cinder")
    schema = ",".join(row[0] for row in db.exec_driver_sql("SELECT version_num FROM alembic_version"))
    if schema not in SCHEMAS:
        raise Refusal(f"unknown schema {schema!r}: upgrade a Cinder that is older than Zed; for a newer one, use the reader of a newer Lockstep")
    return schema


def select(db: Any, table: str) -> Any:
    """Return the rows that Cinder has not deleted, as a stream."""
    quote = db.dialect.identifier_preparer.quote_identifier
    query = f"SELECT * FROM {quote(table)}"
    with contextlib.closing(db.exec_driver_sql(query + " LIMIT 0")) as empty:
        columns = list(empty.keys())
    if "deleted" in columns:
        query += " WHERE deleted = 0"
    if table == "volume_types":
        query += "".join(f" OR id IN (SELECT volume_type_id FROM {user} WHERE deleted = 0)" for user in ("volumes", "snapshots"))
    if "id" in columns:
        query += " ORDER BY id"
    return db.exec_driver_sql(query, execution_options={"stream_results": True})


def write(out: IO[bytes], url: Any, settings: Dict[str, Any]) -> Dict[str, int]:
    """Write the dump, and return the number of rows of each table."""
    digest = hashlib.sha256()
    encode = json.JSONEncoder(separators=(",", ":"), default=str).encode

    def line(value: object) -> None:
        data = encode(value).encode("ascii") + b"\n"
        digest.update(data)
        out.write(data)

    counts = {}
    with one_moment(url) as db:
        tables = sqlalchemy.inspect(db).get_table_names()
        line({"format": "lockstep-cinder-dump", "version": VERSION, "schema": schema_of(db, tables),
              "dialect": "sqlite" if db.dialect.name == "sqlite" else "mariadb", "database": url.database,
              "at": datetime.datetime.now(datetime.timezone.utc).isoformat(), **settings})
        for table in PARENTS + sorted(set(tables) - set(PARENTS) - BOOKKEEPING):
            with contextlib.closing(select(db, table)) as rows:
                line({"table": table, "columns": list(rows.keys())})
                counts[table] = 0
                for row in rows:
                    line(tuple(row))
                    counts[table] += 1
    line({"rows": counts, "sha256": digest.hexdigest()})
    return counts


@contextlib.contextmanager
def replacing(path: str) -> Iterator[IO[bytes]]:
    """Yield a file of mode 600 that gets its name only when it is whole."""
    if path == "-" or os.path.islink(path) or os.path.exists(path) and not os.path.isfile(path):
        raise Refusal(f"{path} is not a regular file, and a dump holds secrets: give --output the name of a file")
    with contextlib.suppress(FileNotFoundError), open(path, "rb") as old:
        start = old.read(64)
        if start and b"lockstep-cinder-dump" not in start:
            raise Refusal(f"{path} exists and is not a dump: give --output another name")
    handle, partial = tempfile.mkstemp(dir=os.path.dirname(path) or ".", prefix=".read-cinder-")
    try:
        with open(handle, "wb") as out:
            yield out
            out.flush()
            os.fsync(handle)
        os.replace(partial, path)
    finally:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(partial)


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="read-cinder.py", description=__doc__)
    parser.add_argument("--config-file", metavar="FILE", dest="sources", action="append", type=lambda path: ("--config-file", path),
                        help="as for Cinder; a later one wins (default: /etc/cinder/cinder.conf)")
    parser.add_argument("--config-dir", metavar="DIR", dest="sources", action="append", type=lambda path: ("--config-dir", path),
                        help="as for Cinder (default: each FILE.d that exists)")
    parser.add_argument("--output", metavar="FILE", required=True, help="the dump; an earlier dump is replaced")
    parser.add_argument("--pipe", action="store_true", help=argparse.SUPPRESS)  # lockstep assess reads standard output
    args = parser.parse_args()
    args.sources = args.sources or [("--config-file", "/etc/cinder/cinder.conf")]
    if all(flag == "--config-file" for flag, _ in args.sources):
        args.sources += [("--config-dir", path + ".d") for _, path in args.sources if os.path.isdir(path + ".d")]
    return args


def main() -> None:
    args = arguments()
    for stop in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(stop) != signal.SIG_IGN:
            signal.signal(stop, lambda number, _: sys.exit(128 + number))  # which removes the partial file
    try:
        for flag, path in args.sources:
            if flag == "--config-dir":
                os.listdir(path)  # Cinder's library takes a forbidden directory for an empty one
        settings = Settings([f"{flag}={path}" for flag, path in args.sources])
        with contextlib.nullcontext(sys.stdout.buffer) if args.pipe else replacing(args.output) as out:
            counts = write(out, settings.url(), {"config": settings.public(), "policy": settings.policy()})
    except Refusal as error:
        sys.exit(f"read-cinder: {error}")
    except OSError as error:
        if args.pipe:
            sys.exit(f"read-cinder: {error}: check the path and its permissions")
        sys.exit(f"read-cinder: {error}: {args.output} is unchanged; check the path, its permissions and the free space")
    except Exception as error:  # the text of a library's error may quote a password
        sys.exit(f"read-cinder: {type(error).__name__} in Cinder's libraries: check that `cinder-manage db version` works with the same files")
    if args.pipe:
        return
    print(f"Wrote {args.output}: {counts['volumes']} volumes, {counts['snapshots']} snapshots, {counts['volume_attachment']} attachments. "
          "It holds secrets.")


if __name__ == "__main__":
    main()
