"""Runs a call's work in several threads, and reports its progress to the agent."""
from collections.abc import Callable, Iterable
from concurrent import futures
from typing import TypeVar

from lockstep_driver import carried, report_progress

Item = TypeVar("Item")
Result = TypeVar("Result")


def each(items: Iterable[Item], work: Callable[[Item], Result], threads: int = 16) -> list[Result]:
    """Return the results in order. Each counts as progress, unless it is an exception object.

    An exception that work raises cancels the items that have not begun.
    """
    def step(item: Item) -> Result:
        result = work(item)
        if not isinstance(result, Exception):
            report_progress()
        return result

    with futures.ThreadPoolExecutor(threads) as executor:
        return list(executor.map(carried(step), items))
