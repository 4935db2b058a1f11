#!/usr/bin/python3
"""The example driver, which creates volumes under one lock and notes that in a journal."""
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[5] / "driverhost/python"))

import example
from lockstep_driver import lock, pause, serve


class Locking(example.Directories):
    def __init__(self, request, options):
        self.node, self.journal = request.node, pathlib.Path(options["sites"]["default"]).parents[1] / "journal"
        with lock("opening"):
            super().__init__(request, options)

    def note(self, what):
        with open(self.journal, "a") as journal:
            print(self.node, what, file=journal)

    def create_volume(self, request):
        with lock("array"):
            self.note("has the lock")
            pause(3600 if request.volume.name == f"{self.node} hangs" else 0.3)
            self.note("releases it")
            return super().create_volume(request)


serve(Locking)
