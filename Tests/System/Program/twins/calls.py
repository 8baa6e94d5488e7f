"""The failover of an ordinary client, which is the same on both machines."""
import collections

from harness import JSON, Client

ZONE = "a"
# The seconds in which a client tries all its addresses. `forward` may take 3 of them.
PATIENCE = 6
# The seconds between two tries.
PAUSE = 0.2


class Failed(Exception):
    """No address has given a response that the client can use."""


def has_code(*codes):
    return lambda reply: reply.type == JSON and reply.body.get("code") in codes


def has_status(*statuses):
    return lambda reply: reply.status in statuses


class Failover:
    """Stays with an address until a call fails, and then tries the next."""

    def __init__(self, addresses, patience=PATIENCE):
        self.addresses, self.timeout = collections.deque(addresses), patience / len(addresses)

    def call(self, method, target, is_usable, body=None, headers=None, hold=0):
        headers = {"Accept": JSON} | ({"Content-Type": JSON} if body else {}) | (headers or {})
        for _ in range(len(self.addresses)):
            try:
                reply = Client(self.addresses[0], self.timeout + hold).send(
                    method, target, body, headers)
            except OSError as error:
                cause = repr(error)
            else:
                if is_usable(reply):
                    return reply
                cause = f"{reply.status} {reply.body!r:.160}"
            self.addresses.rotate(-1)
        raise Failed(f"{method} {target.partition('?')[0]}: {cause}")
