"""Sets of moments, in which the judges state when a promise applies."""
import math
from collections.abc import Iterable
from dataclasses import dataclass

TICKS_PER_SECOND = 10


def tick(seconds: float) -> int:
    return max(0, math.floor(seconds * TICKS_PER_SECOND))


@dataclass(frozen=True)
class Spans:
    """One bit for each tick since the start of a round. A negative number goes on for ever."""

    bits: int = 0

    def __and__(self, other: "Spans") -> "Spans":
        return Spans(self.bits & other.bits)

    def __or__(self, other: "Spans") -> "Spans":
        return Spans(self.bits | other.bits)

    def __invert__(self) -> "Spans":
        return Spans(~self.bits)

    def __bool__(self) -> bool:
        return self.bits != 0

    def covers(self, other: "Spans") -> bool:
        return self.bits & other.bits == other.bits

    def lasted(self, seconds: float) -> "Spans":
        """The moments at which this has held without a break for that long."""
        return ~((~self).extended(seconds) | Spans((1 << tick(seconds)) - 1))

    def extended(self, seconds: float) -> "Spans":
        """The moments at which this holds, or did at most that long ago."""
        bits, done, wanted = self.bits, 0, tick(seconds)
        while done < wanted:
            step = min(done + 1, wanted - done)
            bits |= bits << step
            done += step
        return Spans(bits)

    def delayed(self, seconds: float) -> "Spans":
        return Spans(self.bits << tick(seconds))

    def starts(self) -> "Spans":
        return Spans(self.bits & ~(self.bits << 1))

    def since(self, trigger: "Spans") -> "Spans":
        """Of each span, the part from the first trigger within it to its end."""
        first = self.bits & trigger.bits
        # The carry of the addition runs to the end of the span.
        return Spans(((self.bits + first) ^ self.bits) & self.bits | first)


ALWAYS = Spans(-1)
NEVER = Spans(0)


def between(begin: float, end: float) -> Spans:
    """Every tick that the time from `begin` to `end` touches."""
    return onward(begin) & ~Spans(-2 << tick(end))


def onward(begin: float) -> Spans:
    return Spans(-1 << tick(begin))


def union(all_spans: Iterable[Spans]) -> Spans:
    bits = 0
    for spans in all_spans:
        bits |= spans.bits
    return Spans(bits)


def at_least(count: int, all_spans: Iterable[Spans]) -> Spans:
    """The moments at which so many of them hold."""
    reached = [ALWAYS] + [NEVER] * count
    for spans in all_spans:
        reached[1:] = [more | fewer & spans for fewer, more in zip(reached, reached[1:])]
    return reached[count]


def intersection(all_spans: Iterable[Spans]) -> Spans:
    return ~union(~spans for spans in all_spans)
