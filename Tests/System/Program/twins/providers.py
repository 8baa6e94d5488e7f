"""A provider on one machine: its port, and the thread that calls the registry."""
import contextlib
import math
import queue
import socket
from dataclasses import dataclass

from .calls import PAUSE, Failed
from .plan import BEHIND, STARTS, Step, ip_of
from .writes import WRITES


@dataclass(frozen=True)
class Act:
    """A step that a provider has taken."""

    step: Step
    kind: str
    begin: float
    port: int
    life: int

    @property
    def is_start(self):
        return self.step in STARTS

    def __str__(self):
        return f"{self.step.value} at {self.begin:.2f} (life {self.life}, port {self.port})"


class Provider:
    def __init__(self, role, machine, client, network, clock):
        self.role, self.machine, self.network, self.clock = role, machine, network, clock
        self.name = f"{role.name}-{'behind' if machine == BEHIND else 'direct'}"
        self.writes = WRITES[role.kind](client, role.kind, self.name, ip_of(machine))
        self.steps, self.acts = queue.Queue(), []
        self.port, self.life, self.listener = role.first_port, 0, None
        self.next_beat, self.failure = None, ""

    @property
    def is_busy(self):
        return self.steps.unfinished_tasks > 0

    def last_act(self, moment=math.inf):
        return next((act for act in reversed(self.acts) if act.begin <= moment), None)

    def run(self):
        with self.network.on(self.machine):
            while True:
                wait = self.next_beat and max(0, self.next_beat - self.clock.now())
                try:
                    step = self.steps.get(timeout=wait)
                except queue.Empty:
                    self.beat()
                else:
                    self.take(step)
                    self.steps.task_done()

    def take(self, step):
        self.port += step is Step.START_ELSEWHERE
        self.life += step in STARTS
        act = Act(step, self.role.kind, self.clock.now(), self.port, self.life)
        self.acts.append(act)
        if act.is_start:
            self.start()
        else:
            self.next_beat = None
            if step is Step.STOP:
                self.insist(self.writes.deregister)
            self.listener.close()

    def start(self):
        host = "" if self.role.listens_everywhere else ip_of(self.machine)
        # The backlog takes all checks of a life, so nothing has to accept them.
        self.listener = socket.create_server((host, self.port), backlog=4096)
        self.insist(self.register)
        self.next_beat = self.clock.now() + self.role.heartbeat
        if self.role.kind == "consul-ttl":
            self.beat()

    def register(self):
        self.writes.register(self.port, self.life)

    def beat(self):
        with contextlib.suppress(Failed):
            if not self.writes.beat():
                self.register()
        self.next_beat = self.clock.now() + self.role.heartbeat

    def insist(self, write):
        """Repeats a write until it is acknowledged. A direct twin moves on at its next step."""
        while True:
            try:
                return write()
            except Failed as error:
                self.failure = str(error)
            if self.machine != BEHIND and not self.steps.empty() or not self.clock.sleep(PAUSE):
                return
