"""Each judge finds its violation in a made-up history, and lets pass what the promises allow."""
import unittest
from collections.abc import Callable, Iterable

import ads
from cast import (
    CRASHING, KINDS, LEVERS, MACHINES, MUTED, NODES, RACK, SHARED_MACHINES, TARGETS, ZONES,
    Instance, State, ip_of, within)
from history import Beat, Effect, Fault, History, Order, Reading, Reply, Shares, Turn, Write
from judge import judge
from plan import Plan, both_ways, calls
from problems import Sighting, unseen
from promises import Guarantee
from spans import at_least, between

PORT = 20000
# The port that a node lists at a time, if any.
Lists = Callable[[str, float], int | None]

ALONE = Fault(20, 35, Effect.CUT, "", both_ways(["a1"], [*NODES[1:], "am1"]))
MACHINE_CUT = Fault(20, 35, Effect.CUT, "", both_ways(["am1"], NODES))
ERRORS = Fault(10, 60, Effect.FAILURE, "web", state=State.ERRORS)
MOVE = Fault(25, 25, Effect.MOVE, "web")
EDITS = Fault(14, 60, Effect.EDIT, "web")
SQUAT = Fault(20, 60, Effect.SQUAT, "web")
RESTART = Fault(25, 28, Effect.KILL, "a1")


def deaths(machines: Iterable[str], begin: float = 10) -> list[Fault]:
    return [Fault(begin, 60, Effect.DEATH, each, both_ways([each], NODES)) for each in machines]


def history_of(*faults: Fault, kind: str = "http", born: State = State.HEALTHY) -> History:
    return History((Instance("web", KINDS[kind], "am1", PORT, 5, born),), 60, list(faults))


def crash(*faults: Fault, role: str = "edited", until: int = 60) -> History:
    """The provider is down from second 10."""
    failure = Fault(10, until, Effect.FAILURE, "web", state=State.REFUSING)
    beats = [Beat("web", "a1", time, time, Reply.ACCEPTED)
             for time in (*range(10), *range(until, 60))]
    return History(
        (Instance("web", CRASHING[role], "am1", PORT),), 60, [failure, *faults], beats=beats)


def back_at(moment: float, *nodes: str) -> Lists:
    """The instance is out from second 11, apart from one moment."""
    return lambda node, time: (
        PORT if time < 11 or time == moment and node in (nodes or NODES) else None)


def broken(history: History, lists: Lists) -> set[Guarantee]:
    history.readings = [
        Reading(node, "poll", time, time, ZONES,
                frozenset([history.instances[0].address(port)] if (port := lists(node, time))
                          else []))
        for time in (step / 2 for step in range(120)) for node in NODES]
    return {each.guarantee for each in judge(history).violations}


def missing(begin: float, end: float, *nodes: str) -> Lists:
    return lambda node, time: None if begin <= time < end and node in (nodes or NODES) else PORT


def misled(history: History, is_on: Callable[[str, float], bool]) -> set[str]:
    """The nodes that are blamed if they follow the orders of all levers just then."""
    history.shares = [
        Shares(node, lever.app, time, time, lever.on if is_on(node, time) else lever.off)
        for time in range(60) for node in NODES for lever in LEVERS]
    history.readings = [
        Reading(node, "poll", time, time, (), frozenset()) for time in range(60) for node in NODES]
    return {each.node for each in judge(history).violations}


def turned(turns: list[Turn], *faults: Fault) -> History:
    return History((), 60, list(faults), turns={lever.app: turns for lever in LEVERS})


def misserved(history: History, app: str, without: Iterable[str], begin: float,
              end: float = 60) -> set[str]:
    """The nodes that are blamed if callers get the whole app, but for some machines meanwhile."""
    target = next(each for each in TARGETS if each.app == app)
    whole, missed = target.addresses(target.machines), target.addresses(without)
    history.balances = {app: [
        Reading(node, "balance", time, time, (), whole - missed if begin <= time < end else whole)
        for time in range(60) for node in NODES]}
    return {each.node for each in judge(history).violations}


class Judges(unittest.TestCase):
    def test_an_instance_must_come_back(self) -> None:
        self.assertEqual(broken(history_of(MACHINE_CUT), missing(23, 41)), set())
        self.assertEqual(broken(history_of(MACHINE_CUT), missing(23, 60)), {Guarantee.NO_LOSS})

    def test_a_refused_heartbeat_does_not_excuse_a_loss(self) -> None:
        history = history_of(MACHINE_CUT, kind="consul-ttl")
        history.beats = [Beat("web", "a1", time, time, Reply.REFUSED) for time in range(36, 60)]
        self.assertEqual(broken(history, missing(25, 60)), {Guarantee.NO_LOSS})

    def test_a_lasting_failure_may_remove(self) -> None:
        failure = Fault(10, 20, Effect.FAILURE, "web", state=State.ERRORS)
        self.assertEqual(broken(history_of(failure), missing(12, 60)), set())

    def test_only_a_node_that_was_about_to_may_drop_after_the_partition(self) -> None:
        self.assertEqual(broken(history_of(ALONE), missing(36, 37, "a1")), set())
        self.assertEqual(broken(history_of(ALONE), missing(36, 37, "a2")), {Guarantee.CUT_ENDS})

    def test_a_lease_may_run_out_where_its_zone_was_out_of_reach(self) -> None:
        zones = Fault(20, 26, Effect.CUT, "", both_ways(["b1"], ["a1", "a2", "a3"]))
        for kind, expected in ("lease", set()), ("consul-ttl", {Guarantee.CUT_ENDS}):
            history = history_of(zones, kind=kind)
            history.beats = [Beat("web", "a1", time, time, Reply.ACCEPTED) for time in range(60)]
            self.assertEqual(broken(history, missing(27, 28, "b1")), expected)
            self.assertEqual(broken(history, missing(27, 28, "b2")), {Guarantee.CUT_ENDS})

    def test_the_end_of_a_partition_lets_no_failing_instance_in(self) -> None:
        self.assertEqual(
            broken(history_of(ALONE, ERRORS), lambda _, t: PORT if t < 12 or t == 36 else None),
            {Guarantee.CUT_ENDS})

    def test_one_bad_link_takes_nobody_out(self) -> None:
        link = Fault(20, 35, Effect.CUT, "", calls(["a1"], ["am1"]))
        self.assertEqual(broken(history_of(link), missing(23, 30, "a1")), {Guarantee.BAD_LINK})
        self.assertEqual(broken(history_of(ALONE), missing(23, 36, "a1")), set())

    def test_a_failing_instance_leaves_in_time_and_stays_out(self) -> None:
        self.assertEqual(broken(history_of(ERRORS), missing(19, 60)), set())
        self.assertEqual(broken(history_of(ERRORS), missing(25, 60)), {Guarantee.UNEARNED})
        self.assertEqual(broken(history_of(ERRORS), missing(12, 15)), {Guarantee.UNEARNED})

    def test_a_failing_instance_stays_out_through_a_restart_with_a_store(self) -> None:
        self.assertEqual(broken(history_of(ERRORS, RESTART), back_at(29, "a1")),
                         {Guarantee.CUT_ENDS})
        history = history_of(ERRORS, RESTART, Fault(5, 40, Effect.FULL_DISK, "a1"))
        self.assertEqual(broken(history, back_at(29, "a1")), set())

    def test_failing_open_lists_no_failing_instance_whose_machine_has_died(self) -> None:
        mass = deaths(["am6", "am7", "am8", *MUTED], 5)
        history = history_of(ERRORS, *mass, *deaths(SHARED_MACHINES, 20))
        self.assertEqual(broken(history, back_at(30)), {Guarantee.UNEARNED})

    def test_a_drain_excuses_nothing_once_its_end_has_spread(self) -> None:
        history = history_of(Fault(5, 12, Effect.DRAIN, "web"), *deaths(["am1"]))
        self.assertEqual(broken(history, missing(30, 60)), set())
        self.assertIn(Guarantee.DEAD, broken(history, missing(0, 0)))

    def test_a_closed_port_leaves_after_the_lease_but_a_stuck_process_need_not(self) -> None:
        for state, expected in (State.REFUSING, {Guarantee.DEAD}), (State.HANGING, set()):
            history = history_of(Fault(10, 60, Effect.FAILURE, "web", state=state), kind="lease")
            self.assertEqual(broken(history, missing(35, 60)), set())
            self.assertEqual(broken(history, missing(37, 60)), expected)

    def test_a_broken_node_must_not_hide_a_time_out(self) -> None:
        history = history_of(*deaths(["am1"], 5), Fault(4, 60, Effect.STUTTER, "a3"))
        self.assertEqual(broken(history, missing(56, 60)), set())
        self.assertEqual(broken(history, missing(58, 60)), {Guarantee.DEAD})

    def test_one_bad_link_is_judged_once_a_registration_has_spread(self) -> None:
        history = history_of(Fault(5, 60, Effect.CUT, "", calls(["a1"], ["am1"])), MOVE)
        history.writes = [Write("web", "a1", PORT + 1, 25, 25.1)]
        self.assertEqual(broken(history, lambda _, time: None if time == 50 else PORT + 1),
                         {Guarantee.BAD_LINK})

    def test_a_dead_machine_leaves(self) -> None:
        history = history_of(*deaths(["am1"]))
        self.assertEqual(broken(history, missing(25, 60)), {Guarantee.UNEARNED})

    def test_a_mass_time_out_keeps_no_dead_instance_of_a_healthy_app(self) -> None:
        history = history_of(*deaths(["am1", "am6", "am7", "am8", *MUTED]))
        self.assertEqual(broken(history, missing(30, 60)), set())
        self.assertEqual(broken(history, missing(35, 60)), {Guarantee.DEAD})

    def test_a_dead_instance_without_a_check_leaves_if_its_port_has_accepted(self) -> None:
        for kind, deadline in ("lease", 30), ("unchecked", 56):
            history = history_of(*deaths(["am1"], begin=5), kind=kind)
            self.assertEqual(broken(history, missing(deadline, 60)), set())
            self.assertEqual(broken(history, missing(deadline + 2, 60)), {Guarantee.DEAD})
            history.faults.append(Fault(0, 10, Effect.CUT, "", MACHINE_CUT.links))
            self.assertEqual(broken(history, missing(0, 0)), set())

    def test_failing_open_lists_again_only_what_went_out_in_the_mass_time_out(self) -> None:
        def back(_: str, time: float) -> int | None:
            return None if 15 <= time < 30 else PORT

        for begin, expected in (10, set()), (20, {Guarantee.UNEARNED}):
            others = ["am6", "am7", "am8", *MUTED]
            history = history_of(
                *deaths(["am1"]), *deaths(others, begin), *deaths(SHARED_MACHINES[1:], 25))
            self.assertEqual(broken(history, back), expected)

    def test_callers_get_just_the_living_after_the_loss_of_a_rack(self) -> None:
        history = History((), 60, deaths(RACK))
        for app in "rack-leases", "rack-checks", "evacuation", "schedule", "schedule-unprobed":
            self.assertEqual(misserved(history, app, RACK, 30), set())
            self.assertEqual(misserved(history, app, RACK, 40), set(NODES))
            self.assertEqual(misserved(history, app, MACHINES, 30), set(NODES))

    def test_a_partition_starts_the_deadline_of_a_dead_instance_anew(self) -> None:
        history = History((), 60, [*deaths(RACK), ALONE])
        self.assertEqual(misserved(history, "rack-checks", RACK, 52), set())
        self.assertEqual(misserved(history, "rack-checks", RACK, 55), set(NODES))

    def test_a_lost_zone_earns_no_share(self) -> None:
        kills = [Fault(10, 60, Effect.KILL, node) for node in within("b", NODES)]
        history = History((), 60, deaths(within("b", MACHINES)) + kills)
        self.assertEqual(misserved(history, "schedule", RACK, 47), set())
        self.assertEqual(misserved(history, "schedule", RACK, 50), set(within("a", NODES)))

    def test_an_app_stays_listed_if_the_nodes_lose_its_heartbeats_or_all_its_machines(self) -> None:
        for effect in Effect.MUTE, Effect.STRAND:
            history = History((), 60, [Fault(10, 30, effect, "a", calls(MUTED, NODES))])
            self.assertEqual(misserved(history, "stranded-leases", (), 0), set())
            self.assertEqual(misserved(history, "stranded-leases", MUTED[:1], 20, 21), set(NODES))

    def test_a_port_without_a_check_has_longer(self) -> None:
        history = history_of(
            Fault(10, 60, Effect.FAILURE, "web", state=State.REFUSING), kind="unchecked")
        self.assertEqual(broken(history, missing(50, 60)), set())
        self.assertEqual(broken(history, missing(55, 60)), {Guarantee.UNEARNED})

    def test_a_port_without_a_check_that_has_timed_out_is_back_with_its_next_probe(self) -> None:
        history = history_of(Fault(5, 12, Effect.CUT, "", MACHINE_CUT.links), kind="unchecked")
        self.assertEqual(broken(history, missing(10, 50)), set())
        self.assertEqual(broken(history, missing(10, 60)), {Guarantee.NO_LOSS})
        self.assertEqual(broken(history, missing(25, 30)), {Guarantee.NO_LOSS})

    def test_what_never_passed_is_never_listed(self) -> None:
        history = history_of(ALONE, kind="gated", born=State.HANGING)
        self.assertEqual(broken(history, missing(0, 59.5)), {Guarantee.UNEARNED})

    def test_the_last_port_wins(self) -> None:
        history = history_of(ALONE, MOVE)
        history.writes = [Write("web", "a1", PORT + 1, 25, 25.1)]
        self.assertEqual(broken(history, lambda _, time: PORT + (time > 40)), set())
        self.assertEqual(broken(history, missing(0, 0)), {Guarantee.NEWEST})

    def test_a_kill_excuses_a_lost_write_only_with_a_lease_or_a_full_disk(self) -> None:
        def is_blamed(*faults: Fault, kind: str = "http") -> bool:
            history = history_of(
                ALONE, MOVE, Fault(25.2, 30, Effect.KILL, "a1"), *faults, kind=kind)
            history.writes = [Write("web", "a1", PORT + 1, 25, 25.1)]
            return Guarantee.NEWEST in broken(history, missing(0, 0))

        self.assertTrue(is_blamed())
        self.assertFalse(is_blamed(kind="lease"))
        self.assertFalse(is_blamed(Fault(20, 28, Effect.FULL_DISK, "a1")))

    def test_an_operator_action_holds_until_its_end(self) -> None:
        history = history_of(ALONE, Fault(25, 50, Effect.HOLD, "web"))
        history.orders = [Order("web", "a1", True, 25, 25.1), Order("web", "a2", False, 50, 50.1)]
        self.assertEqual(broken(history, missing(40, 52)), set())
        self.assertEqual(broken(history, missing(25, 45)), {Guarantee.ORDERS})
        self.assertEqual(broken(history, missing(25, 60)), {Guarantee.NO_LOSS})

    def test_a_traffic_rule_and_its_end_reach_every_node(self) -> None:
        history = turned([Turn(True, 2, "a2", 2.1), Turn(False, 25, "a1", 27)], ALONE)
        self.assertEqual(misled(history, lambda _, time: 9 < time < 42), set())
        self.assertEqual(misled(history, lambda _, time: 12 < time < 25), set(NODES))
        self.assertEqual(misled(history, lambda node, time: time < 25 or node == "b1"), {"b1"})
        self.assertEqual(misled(history, lambda _, time: time < 25 or time == 55), set(NODES))

    def test_a_traffic_rule_outlasts_a_partition_and_a_restart(self) -> None:
        def lost(node: str, time: float) -> bool:
            return node != "a1" or not 26 <= time < 36

        history = turned([Turn(True, 2, "a2", 2.1)], ALONE, Fault(22, 25, Effect.KILL, "a1"))
        self.assertEqual(misled(history, lost), {"a1"})
        history.faults.append(Fault(1, 24, Effect.FULL_DISK, "a1"))
        self.assertEqual(misled(history, lost), set())

    def test_a_traffic_rule_without_a_reply_leaves_the_shares_open(self) -> None:
        history = turned([Turn(True, 2, "a2", 2.1), Turn(False, 25)])
        self.assertEqual(misled(history, lambda node, time: time < 25 or node == "b1"), set())

    def test_a_broken_node_must_not_hide_a_failure(self) -> None:
        history = history_of(ERRORS, Fault(9, 60, Effect.STUTTER, "a3"))
        self.assertEqual(broken(history, missing(45, 60, *set(NODES) - {"a3"})), set())
        self.assertEqual(broken(history, missing(58, 60)), {Guarantee.BROKEN})

    def test_a_stall_is_not_the_fault_of_a_node(self) -> None:
        history = history_of()
        self.assertEqual(broken(history, missing(22, 26)), {Guarantee.NO_LOSS})
        history.stalls.append((20, 24))
        self.assertEqual(broken(history, missing(22, 26)), set())


class Crashes(unittest.TestCase):
    def test_a_crash_is_found_in_time(self) -> None:
        self.assertEqual(broken(crash(), missing(13, 60)), set())
        self.assertEqual(broken(crash(), missing(14, 60)), {Guarantee.DEAD})

    def test_only_its_provider_ends_a_crash_unless_the_cluster_is_mixed(self) -> None:
        update = Fault(14, 60, Effect.UPDATE, "web")
        for fault in EDITS, update, SQUAT, RESTART, MACHINE_CUT, ALONE:
            history = crash(fault)
            self.assertEqual(broken(history, missing(11, 60)), set())
            self.assertEqual(broken(history, back_at(30, "a1")), {Guarantee.UNEARNED})
            history.is_mixed = True
            self.assertEqual(broken(history, back_at(30)), set())
            self.assertEqual(broken(history, back_at(13)), {Guarantee.UNEARNED})

    def test_a_stall_ends_no_crash(self) -> None:
        history = crash()
        history.stalls += [(9, 12), (29, 31)]
        self.assertEqual(broken(history, missing(0, 0)), set())
        self.assertEqual(broken(history, back_at(30)), {Guarantee.UNEARNED})

    def test_a_node_may_forget_a_crash_that_it_could_not_store(self) -> None:
        history = crash(RESTART, Fault(5, 40, Effect.FULL_DISK, "a1"))
        self.assertEqual(broken(history, back_at(30, "a1")), set())
        self.assertEqual(broken(history, back_at(30, "a2")), {Guarantee.UNEARNED})

    def test_a_late_heartbeat_ends_a_crash_only_with_an_open_port(self) -> None:
        early = Fault(11, 22, Effect.CUT, "", ALONE.links)
        self.assertEqual(broken(crash(early, SQUAT), back_at(30)), set())
        self.assertEqual(broken(crash(early, SQUAT), back_at(19)), {Guarantee.UNEARNED})

    def test_a_provider_is_back_with_its_next_heartbeat(self) -> None:
        self.assertEqual(broken(crash(until=20), missing(11, 23)), set())
        self.assertEqual(broken(crash(until=20), missing(11, 24)), {Guarantee.NO_LOSS})

    def test_an_edit_prolongs_no_lease_but_registers_an_evicted_instance(self) -> None:
        for edited, kept, expected in (15, 19, set()), (15, 23, {Guarantee.DEAD}), (18, 23, set()):
            history = crash(EDITS, role="expiring")
            history.edits = [Beat("web", "a2", edited, edited, Reply.ACCEPTED)]
            addresses = frozenset([history.instances[0].address(PORT)])
            history.records = [Reading("a1", "fetch", kept, kept, ZONES, addresses)]
            self.assertEqual(broken(history, missing(11, 60)), expected)


class Parts(unittest.TestCase):
    def test_spans(self) -> None:
        spans = between(1, 5) | between(7, 8)
        self.assertEqual(spans.lasted(2), between(3, 5))
        self.assertEqual(spans.extended(2), between(1, 10))
        self.assertEqual(spans.since(between(2, 2) | between(4, 6)), between(2, 5))
        self.assertEqual(at_least(2, [spans, between(4, 6), between(0, 1)]),
                         between(1, 1) | between(4, 5))

    def test_the_addresses_of_an_ads_response(self) -> None:
        message = ads.field(ads.HOST, b"10.78.0.15") + bytes([ads.PORT << 3, 0xA0, 0x9C, 0x01])
        for number in reversed(ads.TO_SOCKETS):
            message = ads.field(9, b"other") + ads.field(number, message)
        self.assertEqual(ads.addresses_in(message), {"10.78.0.15:20000"})

    def test_a_lasting_fault_must_be_listed_in_time_with_its_node(self) -> None:
        history = history_of(Fault(10, 50, Effect.FULL_DISK, "a1"))
        for time, node, missed in ((15, "a1", 0), (15, "a2", 1), (40, "a1", 1)):
            sighting = Sighting(time, "store_failing", f"{node} ({ip_of(node)}:7171)")
            self.assertEqual(len(unseen(history, [sighting])), missed)

    def test_a_seed_gives_one_plan(self) -> None:
        for seed in range(10):
            self.assertEqual(Plan(seed, 120).faults, Plan(seed, 120).faults)


if __name__ == "__main__":
    unittest.main()
