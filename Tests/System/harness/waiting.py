"""Waiting for a condition."""
import time
from collections.abc import Callable
from typing import TypeVar

from .client import Refused

Result = TypeVar("Result")


def eventually(condition: Callable[[], Result], seconds: float = 10) -> Result:
    """The first true result. A request that fails or is refused counts as false."""
    begin = time.monotonic()
    while True:
        try:
            if result := condition():
                return result
            failure = repr(result)
        except (OSError, Refused) as error:
            failure = str(error)
        spent = time.monotonic() - begin
        assert spent < seconds, f"not within {seconds} s: {failure}"
        # A long wait asks less often, which leaves the processor to other tests.
        time.sleep(min(0.03 + spent / 10, 0.3))
