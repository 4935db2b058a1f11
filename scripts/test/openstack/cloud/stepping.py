"""Runs the steps of a suite, and lets scripts/test/openstack/cloud/held run them in a lab that is held."""
import contextlib
import gc
import importlib
import json
import socket
import sys
import traceback
from collections.abc import Callable
from typing import Any, Protocol

from lab import Lab, expect, say

SOCKET = "held.sock"  # in bin/cloud
FOLDER = "held"  # a link in bin/cloud to the lab's folder
END = "\0"  # precedes the exit code in an answer
RELOADED = "suite_", "stack_", "console", "tools"  # the beginnings of module names


class Story(Protocol):
    def steps(self) -> list[Callable[[], None]]:
        """Returns the steps in their order. Their names are unique."""


class Paused(Exception):
    """The story has reached the step before which it was to stop."""


class Player:
    def __init__(self, story: Story) -> None:
        self.story = story
        self.passed: set[str] = set()

    def steps(self) -> dict[str, Callable[[], None]]:
        return {step.__name__: step for step in self.story.steps()}

    def check(self, *names: str) -> None:
        for name in filter(None, names):
            expect(name in self.steps(), f"there is no step {name}, only {', '.join(self.steps())}")

    def show(self) -> None:
        for name in self.steps():
            print("passed" if name in self.passed else "      ", name)

    def step(self, name: str) -> None:
        self.check(name)
        say(f"step {name}")
        self.steps()[name]()
        self.passed.add(name)

    def resume(self, first: str = "", until: str = "") -> None:
        """Runs the steps from first on, or else those that have not passed."""
        self.check(first, until)
        names = list(self.steps())
        for name in names[names.index(first):] if first else [name for name in names if name not in self.passed]:
            if name == until:
                raise Paused(f"stopped before {name}")
            self.step(name)


def play(lab: Lab, story: Story, until: str) -> None:
    player = Player(story)
    lab.names.update(story=story, player=player, cloud=getattr(story, "cloud", None))
    player.resume(until=until)


def reload_suites() -> None:
    """Reads the suites' files again, and gives the existing objects their new classes."""
    names = {name for name in sys.modules if name.startswith(RELOADED)}
    old = {name: sys.modules.pop(name) for name in names}
    try:
        for name in names:
            importlib.import_module(name)
    except Exception:
        sys.modules.update(old)
        raise

    for each in gc.get_objects():
        kind = type(each)
        if isinstance(kind.__module__, str) and kind.__module__ in names:
            each.__class__ = getattr(sys.modules[kind.__module__], kind.__name__, kind)


def execute(source: str, names: dict[str, Any]) -> int:
    """Returns an exit code."""
    try:
        reload_suites()
        exec(compile(source, "<held>", "exec"), names)
    except Paused as paused:
        say(str(paused))
    except Exception:
        traceback.print_exc(file=sys.stdout)
        return 1
    return 0


def serve(lab: Lab) -> None:
    """Runs the Python of one client after another, until a signal or a client ends the program."""
    path = lab.programs / "cloud" / SOCKET
    path.unlink(missing_ok=True)
    path.with_name(FOLDER).unlink(missing_ok=True)
    path.with_name(FOLDER).symlink_to(lab.dir)
    lab.names["lab"] = lab
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(path))
        listener.listen()
        say(f"The lab is held: see scripts/test/openstack/cloud/held --help. Its credentials are in {lab.dir}/openrc")
        while True:
            client, _ = listener.accept()

            # A client that leaves ends its step at the next output, but not the lab.
            with contextlib.suppress(OSError), client, client.makefile("w") as answer, client.makefile() as request:
                answer.reconfigure(line_buffering=True)
                if line := request.readline():
                    with contextlib.redirect_stdout(answer):
                        print(f"{END}{execute(json.loads(line), lab.names)}")
