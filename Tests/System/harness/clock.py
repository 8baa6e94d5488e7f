"""The time of a round, and the threads that end with it."""
import threading
import time
import traceback
from collections.abc import Callable

# A delay of more seconds could make a check time out.
STALL = 0.4


class Clock:
    def __init__(self) -> None:
        self.zero = time.monotonic()
        self.has_started = False
        self.ended = threading.Event()
        self.errors: list[str] = []

    def start(self) -> None:
        self.zero = time.monotonic()
        self.has_started = True

    def now(self) -> float:
        """Negative during the set-up."""
        return time.monotonic() - self.zero if self.has_started else -1

    def sleep(self, seconds: float) -> bool:
        """Whether the round goes on."""
        return not self.ended.wait(seconds)

    def spawn(self, work: Callable[[], None]) -> None:
        def guarded() -> None:
            try:
                work()
            except Exception:
                self.errors.append(traceback.format_exc())

        threading.Thread(target=guarded, daemon=True).start()

    def watch(self, stalls: list[tuple[float, float]]) -> None:
        before = self.now()
        while self.sleep(0.1):
            now = self.now()
            if now - before > 0.1 + STALL:
                stalls.append((before, now))
            before = now
