"""The texts and the cells of the screens."""
import re
from collections.abc import Iterable
from datetime import UTC, datetime

from cliff.columns import FormattableColumn

# Control characters, line breaks, changes of direction and surrogates, as in api/text/visible.
STEERING = re.compile(r"[\x00-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ud800-\udfff]")


def visible(text: str) -> str:
    """Returns a text on one line, with an escape for each character that would steer a terminal."""
    return STEERING.sub(lambda match: match[0].encode("unicode_escape").decode(), text)


def cell(value: object) -> object:
    return visible(value) if isinstance(value, str) else value


def clock(timestamp: str | None) -> str:
    """Formats a time as the nodes' messages do. The commands accept that form as a point."""
    return datetime.fromisoformat(timestamp).astimezone(UTC).strftime("%Y-%m-%d %H:%M:%SZ") if timestamp else ""


def span(seconds: int) -> str:
    """Formats a duration with its two largest units, as in 2h 5m."""
    minutes, seconds = divmod(seconds, 60)
    hours, minutes = divmod(minutes, 60)
    days, hours = divmod(hours, 24)
    if days:
        return f"{days}d {hours}h"
    if hours:
        return f"{hours}h {minutes}m"
    return f"{minutes}m {seconds}s" if minutes else f"{seconds}s"


class Age(FormattableColumn):
    """The time since a timestamp, by the local clock. Programs get seconds, or null without a timestamp."""

    def __init__(self, timestamp: str | None) -> None:
        seconds = None
        if timestamp:
            seconds = max(0, int((datetime.now(UTC) - datetime.fromisoformat(timestamp)).total_seconds()))
        super().__init__(seconds)

    def human_readable(self) -> str:
        return "" if self._value is None else span(self._value)

    def __lt__(self, other: "Age") -> bool:
        """Sorts an unknown age as the oldest."""
        return self._value is not None and (other._value is None or self._value < other._value)


class Records(FormattableColumn):
    """A list that tables show as lines of text. Programs get the records."""

    def __init__(self, records: object, lines: Iterable[str]) -> None:
        super().__init__(records)
        self._text = "\n".join(visible(line) for line in lines)

    def human_readable(self) -> str:
        return self._text

    def __lt__(self, other: "Records") -> bool:
        return self._text < other._text
