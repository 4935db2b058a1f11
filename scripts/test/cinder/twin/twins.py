"""Sends each request to both servers, and notes how they differ."""
import json
import random
import re
from collections.abc import Callable, Iterable

from actions import ACTIONS, Action, get
from differences import Difference
from sides import Answer, Cinder, Facts, Lockstep, Side, World
from states import BEFORE_WAITS, CALLERS, FILLED, MARKS, READS, WAITS, WALK, usual_caller

STEPS = 40  # of a walk


def access_mode(answer: Answer) -> str | None:
    found = re.search(r'"access_mode": "(\w+)"', json.dumps(answer.body))
    return found[1] if found else None


def types_in(value: object, at: str = "") -> Facts:
    """Return the type of each field of an answer, by its path."""
    inner = value.items() if isinstance(value, dict) else [("*", one) for one in value] if isinstance(value, list) else []
    return {at: type(value).__name__.replace("float", "int")} | {path: name for key, one in inner for path, name in types_in(one, f"{at}.{key}").items()}


def listed_in(side: Side, answer: Answer) -> str:
    """Return the names of the records of an answer in their order, and their count if it has one."""
    names = [side.world.names.get(id, "?") for id in re.findall(r'"id": "([-\w]{36})"', json.dumps(answer.body))]
    return ",".join(names + [str(count) for key, count in answer.body.items() if key == "count"])


class Twins:
    def __init__(self, real: Cinder, ours: Lockstep, note: Callable[[Difference], None]) -> None:
        self.real, self.ours, self.note = real, ours, note
        self.requests = 0
        self.way: list[tuple[str, str, Facts]] = []  # each action, its caller, and Lockstep's facts after it
        self.strayed = False  # Lockstep may have left the end of the way
        self.empty = self.saved = real.save()

    def begin(self) -> None:
        self.way, self.saved, self.strayed = [], self.empty, True
        self.undo()

    def keep(self, name: str, who: str) -> None:
        self.way.append((name, who, self.ours.world.facts))
        self.saved, self.strayed = self.real.save(), False

    def undo(self) -> None:
        """Return to the last step that was kept."""
        self.real.restore(self.saved)
        if not self.strayed:
            return
        self.ours.world, self.strayed = World(), False
        for name, who, facts in self.way:
            self.ours.do(ACTIONS[name], who)
            kinds = {key[0] for key in self.ours.world.facts | facts if key[1].isdigit()}
            if self.ours.settle(ACTIONS[name], facts, kinds) != facts:
                raise AssertionError(f"on the way {self.words()}, {name} led first to {facts}, and now to {self.ours.world.facts}")

    def words(self) -> str:
        return " ".join(MARKS[who] + name for name, who, _ in self.way)

    def can(self, name: str) -> bool:
        return all(side.fill(ACTIONS[name]) for side in (self.real, self.ours))

    def step(self, name: str, who: str) -> tuple[bool, bool]:
        """Send an action to both. Return whether they agree, and whether either may have changed."""
        action, writes = ACTIONS[name], self.real.writes()
        real_before, ours_before = self.real.world.facts, self.ours.world.facts
        mine = self.ours.do(action, who)  # first, so that its driver works while Cinder does
        theirs = self.real.do(action, who)
        wrote = writes != self.real.writes()
        real = self.real.look() if wrote else real_before
        ours = self.ours.settle(action, real)
        # A fact that differed before is no news. Nor is what Cinder did with a request that only Lockstep has refused.
        only_ours = mine.status >= 400 > theirs.status
        facts = [f"{key}={real.get(key)}/{ours.get(key)}" for key in sorted(real | ours) if real.get(key) != ours.get(key)
                 and (ours.get(key) != ours_before.get(key) or real.get(key) != real_before.get(key) and not only_ours)]
        if max(theirs.status, mine.status) < 300 and access_mode(theirs) not in (None, access_mode(mine)):
            facts.append(f"access_mode={access_mode(theirs)}/{access_mode(mine)}")
        self.strayed = ours != ours_before or mine.status < 300 and action.method != "GET"
        return self.agree(name, who, theirs, mine, facts, ours_before), wrote or self.strayed

    def agree(self, name: str, who: str, theirs: Answer, mine: Answer, facts: list[str], before: Facts) -> bool:
        self.requests += 1
        if theirs.status == mine.status and not facts:
            return True
        given = [f"{key}={value}" for key, value in before.items()]
        self.note(Difference(self.words(), name, who, f"{theirs.status}/{mine.status}", facts, given, theirs.message(), mine.message()))
        return False

    def go(self, way: str) -> None:
        self.begin()
        for word in way.split():
            name = word.lstrip("".join(MARKS.values()))
            who, = (who for who, mark in MARKS.items() if mark + name == word)
            self.step(name, who)
            self.keep(name, who)

    def matrix(self, way: str, names: Iterable[str], everyone: bool) -> None:
        """Try each action after a way, as every caller or as its usual one."""
        self.go(way)
        for name in filter(self.can, names):
            for who in CALLERS if everyone else [usual_caller(name)]:
                if self.step(name, who)[1]:
                    self.undo()

    def walk(self, dice: random.Random) -> None:
        """Take random steps. One that differs is taken back, so the walk goes on from equal states."""
        self.begin()
        for _ in range(STEPS):
            name = dice.choice([name for name in WALK if self.can(name)])
            who = dice.choice([*CALLERS, *[usual_caller(name)] * 12])
            same, changed = self.step(name, who)
            if changed and same:
                self.keep(name, who)
            elif changed:
                self.undo()

    def waits(self, chosen: Callable[[str], object]) -> None:
        """Compare the statuses on the way. A client that polls Lockstep may see only those that the record has in Cinder."""
        self.go(BEFORE_WAITS)
        for name in filter(chosen, WAITS):
            self.real.record_statuses()
            self.ours.world.statuses.clear()
            mine = self.ours.do(ACTIONS[name], "owner")
            self.ours.settle(ACTIONS[name], {}, "vsb")
            theirs = self.real.do(ACTIONS[name], "owner")
            self.real.look()
            unknown = sorted(self.ours.world.statuses - self.real.recorded_statuses())
            self.agree(name, "owner", theirs, mine, [f"{record}.passes=None/{status}" for record, status in unknown], {})
            self.strayed = True
            self.undo()

    def reads(self, chosen: Callable[[str], object]) -> None:
        """Compare which records are listed, and the fields that Cinder has. Lockstep must have no earlier records."""
        self.go(FILLED)
        for version, path in READS:
            for who in ("owner", "admin") if chosen(name := f"3.{version} {path}") else ():
                self.read(name, get(path), who, version)

    def read(self, name: str, action: Action, who: str, version: int) -> None:
        theirs, mine = (side.do(action, who, "owner", version) for side in (self.real, self.ours))
        real, ours = listed_in(self.real, theirs), listed_in(self.ours, mine)
        has = types_in(mine.body)
        facts = [f"listed={real}/{ours}"] if real != ours else [
            f"{at}={kind}/{has.get(at)}" for at, kind in types_in(theirs.body).items()
            if at.rpartition(".")[0] in has and (at not in has or kind not in (has[at], "NoneType"))]
        self.agree(name, who, theirs, mine, facts if theirs.status == mine.status == 200 else [], {})
