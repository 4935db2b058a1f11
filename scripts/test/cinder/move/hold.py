"""Keeps a filled Cinder running, for a person who wants to try docs/from-cinder.md."""
import shlex
import sqlite3
import sys

from cloud import Cloud
from fill import fill


def run(cloud: Cloud) -> None:
    cloud.start_cinder()
    fill(cloud.cinder.url)
    print(f"Cinder answers at {cloud.cinder.url}/v3 to the token admin:admin.\n"
          f"Type the manual's commands in another shell, after `. {cloud.dir}/env`. Repeat that once the nodes run.")
    for old, new in cloud.operator.replace.items():
        print(f"  for {old}, write {new}")
    print("Type the lines with systemctl and mariadb HERE. Ctrl-D ends everything.", flush=True)
    write_environment(cloud)
    for line in sys.stdin:
        try:
            cloud.instead(line.strip())
            write_environment(cloud)
            print("done", flush=True)
        except (AssertionError, OSError, sqlite3.Error) as error:
            print(error, flush=True)


def write_environment(cloud: Cloud) -> None:
    exports = [f"export {name}={shlex.quote(value)}\n" for name, value in cloud.env.items() if name.startswith("LOCKSTEP")]
    (cloud.dir / "env").write_text(f"cd {shlex.quote(str(cloud.dir))}\nPATH=$PWD/bin:$PATH\n" + "".join(exports))
