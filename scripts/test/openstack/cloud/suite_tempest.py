"""Tempest with Cinder's plugin: once with the project in the endpoint, and after a failover without it."""
import argparse
import configparser
import json
import os
from typing import Any

import nodes
import services
from lab import HERE, Lab, expect, python, say

INTEROP = {line for line in (HERE / "interop.txt").read_text().splitlines() if not line.startswith("#")}


class Lists(configparser.ConfigParser):
    def optionxform(self, optionstr: str) -> str:
        return optionstr


def unsupported() -> dict[str, str]:
    """Returns the tests that must fail, each with a text of its refusal."""
    lists = Lists(allow_no_value=True)
    lists.read_string((HERE / "unsupported.txt").read_text())
    return {test: refusal for refusal in lists.sections() for test in lists[refusal]}


def surprise(problem: str, refusal: str | None) -> str:
    """Says what is wrong with the outcome of a test, if anything."""
    if refusal is None or problem.startswith("skipped"):
        return problem
    if not problem:
        return "it passes: remove it from unsupported.txt"
    return "" if refusal in problem else f"it was not refused with {refusal!r}: {problem}"


def one_pass(lab: Lab, log: str, pattern: str, interop_only: bool) -> int:
    """Returns the number of tests that went wrong."""
    refusals, wrong = unsupported(), set()
    problems: dict[str, str] = {}
    among = "|".join(test + "$" for test in INTEROP) if interop_only else ""
    tempest = lab.spawn(log, *python("run_tempest.py", pattern, among), piped=True,
                        env={"TEMPEST_CONFIG_DIR": str(lab.dir), "OS_LOG_CAPTURE": "1", "OS_TEST_TIMEOUT": "600"})
    for line in tempest.stdout or ():
        tests = json.loads(line)
        problems |= tests
        for test, problem in tests.items():
            if text := surprise(problem, refusals.get(test)):
                wrong.add(test)
                say(f"FAIL {test}: {text:.600}")
        if wrong.isdisjoint(tests):
            say(f"ok   {next(iter(tests)).rpartition('.')[0]} ({len(tests)})")
    expect(tempest.wait() == 0, f"Tempest broke off:\n{lab.log(log)[-2000:]}")
    expect(problems, "no test has such a name")
    missing = (INTEROP if interop_only else INTEROP | set(refusals)) - set(problems)
    expect(pattern or not missing, f"these listed tests did not run: {sorted(missing)}")
    passed = {test for test, problem in problems.items() if not problem} - wrong
    say(f"{len(passed)} passed, {len(problems) - len(passed) - len(wrong)} refused as unsupported.txt says, {len(wrong)} failed or skipped;"
        f" Interop: {len(passed & INTEROP)} of {len(INTEROP)}")
    return len(wrong)


def run(lab: Lab, options: argparse.Namespace) -> None:
    expect(INTEROP.isdisjoint(unsupported()), "unsupported.txt names an Interop test")
    backends: list[nodes.Backend] = [nodes.Files(lab, "gold"), nodes.Files(lab, "silver")]
    admin = services.start(lab, backends, computes=1, barbican=True, retains=True)
    pools: Any = lab.wait("a pool", lambda: admin.get("cinder", "/scheduler-stats/get_pools?detail=true")["pools"])
    pool = pools[0]["capabilities"]
    lab.values.update(image=admin.image(os.urandom(1 << 16)), flavor=services.FLAVOR, backends=",".join(b.name for b in backends),
                      protocol=pool["storage_protocol"], vendor=pool["vendor_name"])

    say("Tempest at /v3/PROJECT")
    lab.render("tempest.conf", catalog_type="volumev3")
    wrong = one_pass(lab, "tempest", options.run.pattern, interop_only=False)
    for backend in backends:
        nodes.fail_over(admin, backend)
    say("Tempest at /v3, after the failover" + (": only the Interop tests" if options.short else ""))
    lab.render("tempest.conf", catalog_type="block-storage")
    wrong += one_pass(lab, "tempest-after-failover", options.run.pattern, interop_only=options.short)
    expect(not wrong, f"{wrong} tests went wrong")
