"""Keeps the credentials of volumes and initiators out of logs and errors.

The agent hides the secrets of the options. It does not know those that a driver makes up.
"""
import functools
import logging
import threading
from collections.abc import Callable
from typing import Any

from oslo_utils import strutils

from lockstep_driver import Failed

REMEMBERED = 4096  # secrets
SHORTEST = 8  # characters; CHAP demands 12, and shorter words occur in other texts

_secrets: dict[str, None] = {}  # the oldest first
_changing = threading.Lock()


def note(secret: str | None) -> None:
    """Remember a secret. Of provider_auth, such as "CHAP user password", only the last word is one."""
    for word in (secret or "").split()[-1:]:
        with _changing:
            _secrets.pop(word, None)
            if len(word) >= SHORTEST:
                _secrets[word] = None
            if len(_secrets) > REMEMBERED:
                del _secrets[next(iter(_secrets))]


def hide(text: str) -> str:
    with _changing:
        for secret in _secrets:
            text = text.replace(secret, "***")
    return strutils.mask_password(text)


def in_errors(work: Callable[..., Any]) -> Callable[..., Any]:
    """Return a function whose errors show no secret."""
    @functools.wraps(work)
    def call(*args: Any) -> Any:
        try:
            return work(*args)
        except Exception as error:
            if hide(str(error)) == str(error):
                raise
            known = error if isinstance(error, Failed) else Failed(f"{type(error).__name__}: {error}")
            raise Failed(hide(str(known)), *known.codes, retry_after=known.retry_after) from None
    return call


def in_logs() -> None:
    """Hide the secrets in all that is logged from now on."""
    def clean(record: logging.LogRecord) -> bool:
        text = record.getMessage()
        if record.exc_info:
            text += "\n" + logging.Formatter().formatException(record.exc_info)
        record.msg, record.args, record.exc_info = hide(text), None, None
        return True
    for handler in logging.getLogger().handlers:
        handler.addFilter(clean)
