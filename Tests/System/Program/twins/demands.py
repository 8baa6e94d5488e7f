"""What the nodes must hold of a provider, and from when to when."""
import math
from collections.abc import Callable
from dataclasses import dataclass

from .plan import TTL, Step
from .providers import Provider


def is_recorded(act, record):
    """Whether a node has the provider's last write. Nobody tells a node of a crash."""
    if act is None or act.step is Step.STOP:
        return record is None
    if act.step is Step.CRASH:
        return True
    return record is not None and (record.port, record.life) == (act.port, act.life)


def is_served(act, record):
    """Whether consumers also get a provider that runs."""
    return is_recorded(act, record) and (not (act and act.is_start) or record.takes_traffic)


def is_delivered(act, record):
    """All that is up to `forward`. When a TCP check passes again is up to the nodes."""
    return (is_recorded if act and act.kind == "consul-tcp" else is_served)(act, record)


@dataclass
class Demand:
    """Every reading within the span must have a record of the provider that `holds`."""

    complaint: str
    provider: Provider
    holds: Callable
    begin: float
    end: float = math.inf

    def span(self):
        """A demand without an end lasts until the provider's next step."""
        if self.end < math.inf:
            return self.begin, self.end
        later = (act.begin for act in self.provider.acts if act.begin > self.begin)
        return self.begin, next(later, math.inf)


def of_calm(provider, begin, end, delivery):
    """All nodes have had the provider's last write since `begin`, and no fault until `end`."""
    act = provider.last_act()
    yield Demand("its last write is undone", provider, lambda it: is_recorded(act, it), begin)
    if provider.role.kind == "consul-ttl":
        # A TTL that has survived the fault can still run out before the next report is due.
        begin += delivery
    yield Demand("it loses its traffic without a fault", provider,
                 lambda it: is_delivered(act, it), begin, end)


def of_outage(provider, begin, end, delivered):
    """No node could be reached from `begin` to `end`, and all have the writes since `delivered`."""
    before = provider.last_act(begin)
    acts = [act for act in provider.acts if act.begin > begin]
    if not acts:
        return
    if before and before.is_start and acts[-1].is_start:
        yield Demand("it has restarted in an outage, and is missing", provider,
                     lambda it: it is not None, begin, delivered)
    # A registration keeps the state of its predecessor's TTL check, which may still pass.
    may_inherit = (provider.role.kind == "consul-ttl" and before and before.step is Step.CRASH
                   and begin - before.begin < 3 * TTL)
    if acts[0].step is Step.START_ELSEWHERE and acts[-1].step is Step.CRASH and not may_inherit:
        port = acts[0].port
        yield Demand("it has started and crashed in an outage, and takes traffic", provider,
                     lambda it: not (it and it.port == port and it.takes_traffic), end)
