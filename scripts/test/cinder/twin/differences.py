"""Judges differences by the table in differences.yaml, and shows that table in the reference."""
import collections
import dataclasses
import re
from pathlib import Path
from typing import NamedTuple

import yaml

TABLE = Path(__file__).with_name("differences.yaml")
PAGE = Path(__file__).resolve().parents[4] / "docs/reference/cinder-differences.md"


class Difference(NamedTuple):
    """Each pair of values has Cinder's first, as in 202/400."""
    way: str
    action: str
    who: str
    status: str
    facts: list[str]  # that differ afterwards
    given: list[str]  # Lockstep's facts before
    cinder: str  # the message of a refusal
    lockstep: str

    def __str__(self) -> str:
        said = "".join(f"\n      {name}: {text}" for name, text in (("Cinder", self.cinder), ("Lockstep", self.lockstep)) if text)
        return f"after [{self.way}], {self.action} by {self.who}: {' '.join([self.status, *self.facts])}{said}"


@dataclasses.dataclass(frozen=True, eq=False)
class Case:
    """The head of differences.yaml says what the fields mean."""
    action: str
    status: str
    who: str = ".*"
    given: str = ""
    facts: str = ""
    cinder: str = ""
    lockstep: str = ""
    only: int | None = None

    def covers(self, one: Difference) -> bool:
        return bool(
            re.fullmatch(self.action, one.action) and re.fullmatch(self.status, one.status) and re.fullmatch(self.who, one.who)
            and re.search(self.cinder, one.cinder) and re.search(self.lockstep, one.lockstep)
            and all(any(re.fullmatch(wanted, fact) for fact in one.given) for wanted in self.given.split())
            and all(any(re.fullmatch(allowed, fact) for allowed in self.facts.split()) for fact in one.facts))


def judge(found: list[Difference], release: int, whole: bool) -> bool:
    """Print the differences that no case explains, and after a whole run the cases that explain none. Report success."""
    rows = [row for rows in yaml.safe_load(TABLE.read_text()).values() for row in rows]
    cases = [case for row in rows for fields in row["cases"] if (case := Case(**fields)).only in (None, release)]
    used, unexplained = set(), collections.defaultdict(list)
    for one in found:
        if case_found := next((case for case in cases if case.covers(one)), None):
            used.add(case_found)
        else:
            unexplained[one.action, one.status, *(re.sub(r"\d+\.", ".", fact) for fact in one.facts)].append(one)
    for alike in unexplained.values():
        print(f"{len(alike):4}× {min(alike, key=lambda one: len(one.way))}")
    unused = [case for case in cases if whole and case not in used]
    for case in unused:
        print(f"explains nothing: {case}")
    print(f"Cinder {release}: {len(found)} differences, {sum(map(len, unexplained.values()))} unexplained")
    if unexplained or unused:
        print(f"FAIL: mend Lockstep, or correct {TABLE.name}")
    return not unexplained and not unused


def page() -> str:
    """Return the page of the reference: its own introduction, and then the table."""
    text = PAGE.read_text().partition("\n## ")[0]
    for subject, rows in yaml.safe_load(TABLE.read_text()).items():
        text += f"\n## {subject}\n\n| Cinder | Lockstep |\n|---|---|\n" + "".join(f"| {row['cinder']} | {row['lockstep']} |\n" for row in rows)
    return text
