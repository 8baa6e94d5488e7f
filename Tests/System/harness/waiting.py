"""Waiting for a condition."""
import time
from collections.abc import Callable
from typing import TypeVar

from .client import Refused

Result = TypeVar("Result")


def eventually(condition: Callable[[], Result], seconds: float = 10) -> Result:
    """The first true result. A request that fails or is refused counts as false."""
    end = time.monotonic() + seconds
    while True:
        try:
            if result := condition():
                return result
            failure = repr(result)
        except (OSError, Refused) as error:
            failure = str(error)
        assert time.monotonic() < end, f"not within {seconds} s: {failure}"
        time.sleep(0.05)
