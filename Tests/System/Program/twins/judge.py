"""Compares what was recorded with the demands, and each program with its direct twin."""
import itertools
import math

from .consumers import EMPTY
from .demands import is_delivered

# A kill of `forward` may lose the lists of so many seconds.
UNSAVED = 2


def overlaps(call, spans):
    return any(begin <= call.end and call.begin <= end for begin, end in spans)


def broken_demands(demands, readings):
    for demand in demands:
        (begin, end), name = demand.span(), demand.provider.name
        for reading in readings:
            record = reading.records.get(name)
            if begin <= reading.begin and reading.end <= end and not demand.holds(record):
                yield reading.end, f"{name}: {demand.complaint}: {reading.node} has {record}"
                break


def is_right(provider, reading):
    return is_delivered(provider.last_act(reading.begin), reading.records.get(provider.name))


def worse_provider(behind, direct, readings, outages, limit):
    """For longer than `limit`, a node is wrong about a provider and right about its twin."""
    def is_worse(reading):
        # Without a lasting path to a node, a twin is right only by chance.
        if overlaps(reading, outages):
            return False
        acts = [each.last_act(reading.begin) for each in (behind, direct)]
        is_same_step = all(acts) and len({(act.step, act.life) for act in acts}) == 1
        return is_same_step and is_right(direct, reading) and not is_right(behind, reading)

    for worse, run in itertools.groupby(readings, is_worse):
        first, *rest = run
        if worse and rest and (seconds := rest[-1].begin - first.end) > limit:
            yield first.end, (f"{behind.name}: for {seconds:.1f} s, {first.node} is right only "
                              f"about its twin, and has {first.records.get(behind.name)}")


def missed_lists(behind, direct, restarts):
    """While `forward` runs, a plain read always gets a list, and a long poll if its twin does."""
    def is_missed(read):
        return read.port is None and not overlaps(read, restarts)

    for missed, run in itertools.groupby(behind.reads, is_missed):
        reads = list(run)
        begin, end = reads[0].begin, reads[-1].end
        is_twin_served = any(
            each.port is not None and begin <= each.end <= end for each in direct.reads)
        # A fault can hit one long poll and miss the twin's, so only a failed retry counts.
        if missed and (not behind.is_long_poll or len(reads) > 1 and is_twin_served):
            yield begin, f"{behind.kind} gets no list for {end - begin:.1f} s: {reads[0].failure}"


def older_lists(consumer, spread, kills):
    """`spread` says since when all nodes have had each generation. Until then, they can differ."""
    seen, first = 0, None
    for read in consumer.reads:
        if read.port is None:
            continue
        generation = read.port
        if read.port == EMPTY:
            # Empty lists are alike, so this is the first that would be no step back.
            generation = seen + seen % 2
            generation -= 2 * (generation > read.newest)
        is_unsaved = any(first.begin <= kill <= min(first.end + UNSAVED, read.end)
                         for kill in kills if first)
        if generation < seen and read.begin > spread.get(seen, math.inf) and not is_unsaved:
            yield read.end, f"{consumer.kind} gets generation {generation} after {seen}"
        if generation != seen:
            seen, first = generation, read
