"""run_tempest.py REGEXP...: runs Tempest's tests of the volume API whose names match all patterns.

For each class it prints a JSON object. That has, for each test, why it failed or was skipped, or "" if it passed.
"""
import gc
import importlib
import json
import multiprocessing
import pkgutil
import re
import sys
import time
import unittest
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor, as_completed
from typing import Any

import oslo_log.log

PACKAGES = "tempest.api.volume", "cinder_tempest_plugin.api", "cinder_tempest_plugin.rbac"
WORKERS = 5


def name(test: unittest.TestCase) -> str:
    return test.id().partition("[")[0]


def find() -> Iterator[list[unittest.TestCase]]:
    for package in PACKAGES:
        for module in pkgutil.walk_packages(importlib.import_module(package).__path__, package + "."):
            if ".test_" in module.name:
                suites: Any = unittest.defaultTestLoader.loadTestsFromModule(importlib.import_module(module.name))
                for suite in suites:
                    if tests := [test for test in suite if all(re.search(pattern, name(test)) for pattern in sys.argv[1:])]:
                        yield tests


def run(index: int) -> dict[str, str]:
    names, result = [name(test) for test in classes[index]], unittest.TestResult()
    unittest.TestSuite(classes[index]).run(result)
    problems = dict.fromkeys(names, "")
    for test, text in result.errors + result.failures + [(test, "skipped: " + why) for test, why in result.skipped]:
        print(f"=== {name(test)}\n{text}", file=sys.stderr, flush=True)
        # A class that cannot start fails all its tests. One that cannot clean up fails under a name of its own.
        for failed in names if name(test).startswith("setUpClass") else [name(test)]:
            problems[failed] = exceptions(text)
    return problems


def exceptions(text: str) -> str:
    """Returns the errors of a report, without its requests and stacks."""
    found = re.findall(r"^Traceback .*\n(?: .*\n)+((?:.+\n?){1,3})", text, re.MULTILINE)
    return " ".join(" ".join(found or [text]).split())


# Tempest cannot be configured to poll more than once a second. Its deadlines go by the clock.
sleep = time.sleep
time.sleep = lambda seconds: sleep(seconds / 4)
# oslo.log would give logging the locks of eventlet. Forked workers share its one epoll, and miss their turn.
oslo_log.log._fix_eventlet_logging = lambda: None
gc.set_threshold(50000)
classes = sorted(find(), key=len, reverse=True)
gc.freeze()
with ProcessPoolExecutor(WORKERS, multiprocessing.get_context("fork")) as pool:
    for done in as_completed(pool.submit(run, index) for index in range(len(classes))):
        print(json.dumps(done.result()), flush=True)
