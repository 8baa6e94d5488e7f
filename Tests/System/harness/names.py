"""A name server for the hosts on the bridge, and `dig`."""
import socketserver
import threading
import time
from typing import Any

import dns.flags
import dns.message
import dns.rcode
import dns.rdatatype
import dns.rrset

from .client import Refused
from .network import GATEWAY
from .programs import run


def dig(port: int, *words: str, server: str = "127.0.0.1") -> list[str]:
    """The data of the records, sorted."""
    printed = run("dig", f"@{server}", "-p", port, "+short", "+tries=1", *words)
    if ";;" in printed:
        raise Refused(printed)
    return sorted(printed.splitlines())


class NameServer(socketserver.ThreadingUDPServer):
    """Answers with the addresses in `names`, after `delay` seconds. `bare` names have none."""

    daemon_threads = True

    def __init__(self) -> None:
        super().__init__((GATEWAY, 53), socketserver.BaseRequestHandler)
        self.names: dict[str, list[str]] = {}
        self.bare: list[str] = []
        self.failing: list[str] = []
        self.delay, self.fails = 0.0, False
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request: Any, client: Any) -> None:
        query = dns.message.from_wire(request[0])
        question, response = query.question[0], dns.message.make_response(query)
        time.sleep(self.delay)
        name = question.name.to_text(omit_final_dot=True)
        addresses = self.names.get(name)
        if name in self.bare:
            response.flags |= dns.flags.AA
        elif self.fails or name in self.failing:
            response.set_rcode(dns.rcode.SERVFAIL)
        elif not addresses:
            response.set_rcode(dns.rcode.NXDOMAIN)
        elif question.rdtype == dns.rdatatype.A:
            response.answer = [dns.rrset.from_text(question.name, 5, "IN", "A", *addresses)]
        request[1].sendto(response.to_wire(), client)
