#!/usr/bin/python3
"""Serves a backend that has the options of Cinder's RBDDriver, by starting lockstep-driver-rbd in its place.

The agent sends the options over the driver protocol, so they appear in no process list.
driverhost/rbd/cinderoptions translates them. This program needs neither Cinder nor Ceph's bindings.
"""
import contextlib
import os
import pathlib
import signal
import subprocess
import sys

PROGRAM = "lockstep-driver-rbd"
SUBCOMMAND = "cinder-options"
CHECK_TIMEOUT = 30  # seconds


def places() -> list[pathlib.Path]:
    """Return where the package has the driver, and where a build has it: beside the agent's program.

    cmd/internal/node/agent/wrapper.go looks in the same places.
    """
    found = [pathlib.Path(__file__).resolve().parent.parent / PROGRAM]
    with contextlib.suppress(OSError):
        found.append(pathlib.Path(os.readlink(f"/proc/{os.getppid()}/exe")).with_name(PROGRAM))
    return found


def check(program: pathlib.Path) -> None:
    """Exit unless the driver starts and knows Cinder's options. An earlier release would call them unknown fields."""
    environment: dict[str, str] = {}  # without the agent's variables, an earlier release ends at once
    try:
        ran = subprocess.run([program, SUBCOMMAND, "--check"], env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                             timeout=CHECK_TIMEOUT, check=False)
    except (OSError, subprocess.TimeoutExpired) as error:
        sys.exit(f"{program} does not start: {error}: reinstall the package {PROGRAM}")
    if ran.returncode:
        sys.exit(f"{program} is older than rbddriver.py, or does not start ({ran.stderr.strip()}): "
                 f"upgrade the package {PROGRAM} to Lockstep's version, with Ceph's libraries")


def main() -> None:
    candidates = places()
    program = next((path for path in candidates if path.exists()), None)
    if not program:
        sys.exit(f"rbddriver.py needs {candidates[0]}: install the package {PROGRAM}")
    check(program)

    # The driver keeps this process's id, pipes and lock, by which the agent supervises it. It must
    # not keep the signals that Python ignores.
    for ignored in signal.SIGPIPE, signal.SIGXFSZ:
        signal.signal(ignored, signal.SIG_DFL)
    os.execv(program, [str(program), SUBCOMMAND])


if __name__ == "__main__":
    main()
