#!/usr/bin/python3 -I
"""Runs as root beside a driver, and ends the driver's root processes with it. The agent's user cannot kill them.

It starts in the driver's process group. Its input is a pipe that only the driver has open, and its
output is the service's lock. It takes no arguments, and signals no other group than its own.
"""
import fcntl
import os
import signal
import stat
import sys
import time

PIPE, LOCK = 0, 1
READY = "ready"


def lives(group: int) -> bool:
    """Report whether a group has a thread that has not ended. A zombie may stay for ever in a container."""
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            if os.getpgid(int(pid)) != group:
                continue
            for thread in os.listdir(f"/proc/{pid}/task"):
                with open(f"/proc/{pid}/task/{thread}/stat", "rb") as file:
                    if file.read().rpartition(b")")[2].split()[0] not in (b"Z", b"X"):
                        return True
        except (OSError, IndexError):  # it has just ended
            continue
    return False


def main() -> None:
    group = os.getpgrp()
    if not stat.S_ISFIFO(os.fstat(PIPE).st_mode) or not stat.S_ISREG(os.fstat(LOCK).st_mode) or group == os.getpid():
        sys.exit("rootreaper.py must be started by a driver, and sudo must neither log its input and output nor give it a terminal")
    for name in signal.SIGTERM, signal.SIGHUP, signal.SIGINT:
        signal.signal(name, signal.SIG_IGN)
    # The kernel sends the signal with the rights of this process, even while that cannot run.
    fcntl.fcntl(PIPE, fcntl.F_SETOWN, -group)
    fcntl.fcntl(PIPE, fcntl.F_SETSIG, int(signal.SIGKILL))
    fcntl.fcntl(PIPE, fcntl.F_SETFL, fcntl.fcntl(PIPE, fcntl.F_GETFL) | os.O_ASYNC)
    os.setpgid(0, 0)
    try:
        os.write(2, f"{READY}\n".encode())
        os.read(PIPE, 1)
    finally:
        while lives(group):  # the lock stays taken meanwhile, so the agent reports a process that is stuck
            try:
                os.killpg(group, signal.SIGKILL)
            except ProcessLookupError:
                break
            time.sleep(0.02)
        os._exit(0)


if __name__ == "__main__":
    main()
