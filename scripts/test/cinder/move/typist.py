"""Types the commands of docs/from-cinder.md, so that the manual cannot drift from the product."""
import re
import subprocess
from collections.abc import Callable
from pathlib import Path

MANUAL = Path(__file__).resolve().parents[4] / "docs/from-cinder.md"
PATIENCE = 600  # seconds for one command
ASKS = re.compile(r"lockstep (import finish|export cancel|export .*--sql)")


def commands(heading: str, manual: Path = MANUAL) -> list[str]:
    """Return the indented lines between a heading and the next, also those in a numbered list."""
    section = re.search(rf"^#+ {re.escape(heading)}\n(.*?)(?=^#|\Z)", manual.read_text(), re.MULTILINE | re.DOTALL)
    lines = re.findall(r"^(?: {4}| {7})(\S.*)", section[1], re.MULTILINE) if section else []
    assert lines, f"{manual} has no commands under {heading!r}"
    return lines


class Typist:
    """An operator who consents to everything."""

    def __init__(self, cwd: Path, env: dict[str, str], replace: dict[str, str], instead: Callable[[str], None]) -> None:
        """replace adapts texts such as paths. instead gets the lines that would reach this machine's own services."""
        self.cwd, self.env, self.replace, self.instead = cwd, env, replace, instead

    def type(self, heading: str) -> str:
        return "".join(self.line(line) for line in commands(heading))

    def line(self, line: str, succeeds: bool = True) -> str:
        """Run one command, and return all that it has printed."""
        if line.startswith(("systemctl ", "mariadb ")):
            self.instead(line)
            return ""
        if ASKS.match(line):
            line += " --yes"
        for old, new in self.replace.items():
            line = line.replace(old, new)
        done = subprocess.run(["bash", "-o", "pipefail", "-c", line], cwd=self.cwd, env=self.env, timeout=PATIENCE, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        assert (done.returncode == 0) == succeeds, f"$ {line}\n{done.stdout}exit code {done.returncode}"
        return done.stdout
