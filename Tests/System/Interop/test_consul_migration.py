"""The steps of docs/guides/migrating-consul-eureka.md, from a real Consul server and agent."""
import json
import threading

import consul

from support import DISCOVERY, dig, eventually, free_port, get, needs, start_backend, status_of
from test_consul import Node


def start_consul(programs, http, serf, *words):
    process = programs.start(
        "consul", "agent", "-datacenter", "sh001", "-bind", "127.0.0.1", "-http-port", http,
        "-dns-port", -1, "-grpc-port", -1, "-serf-wan-port", -1, "-serf-lan-port", serf,
        "-server-port", free_port(), "-log-level", "err", "-hcl", "disable_update_check = true",
        *words)
    eventually(lambda: ":" in get(f"http://127.0.0.1:{http}/v1/status/leader"))
    return process


class Consumer(threading.Thread):
    """Keeps a blocking query open at one address, and remembers the IDs of every list."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.client, self.lists, self.ended = consul.Consul(port=port), [], threading.Event()
        self.start()

    def run(self):
        index = None
        while not self.ended.is_set():
            try:
                index, entries = self.client.health.service(
                    "web", index=index, wait="5s", passing=True)
            except (OSError, consul.ConsulException):
                self.ended.wait(0.05)
            else:
                self.lists.append(sorted(each["Service"]["ID"] for each in entries))

    def sees(self, *ids):
        return eventually(lambda: self.lists[-1:] == [list(ids)], 20)


@needs("consul")
def test_no_consumer_loses_the_provider(programs, tmp_path):
    server, agent, serf = free_port(), free_port(), free_port()
    start_consul(programs, server, serf, "-dev", "-node", "server")
    process = start_consul(
        programs, agent, free_port(), "-node", "machine", "-data-dir", tmp_path / "agent",
        "-retry-join", f"127.0.0.1:{serf}")
    port = int(start_backend("").split(":")[2])
    program = consul.Consul(port=agent).agent

    def start_program():
        program.service.register("web", "web-1", "127.0.0.1", port, check=consul.Check.ttl("1h"))
        program.check.ttl_pass("service:web-1")

    start_program()
    eventually(lambda: consul.Consul(port=server).health.service("web", passing=True)[1])
    here, elsewhere = Consumer(agent), Consumer(server)
    assert here.sees("web-1") and elsewhere.sees("web-1")

    node = Node(programs, tmp_path)
    stand_in = {"name": "web", "id": "web-stand-in", "address": "127.0.0.1", "port": port,
                "check": {"tcp": f"127.0.0.1:{port}", "interval": "5s"}}
    (tmp_path / "web.json").write_text(json.dumps({"service": stand_in}))
    command = ["consul", "services", "register", "-http-addr", node.address, tmp_path / "web.json"]
    assert programs.start(*command).wait() == 0
    eventually(lambda: dig(node.dns, "web.service.consul") == ["127.0.0.1"])

    assert status_of("PUT", f"http://127.0.0.1:{server}/v1/catalog/register", {
        "Node": "moved-machine", "Address": "127.0.0.1",
        "Service": {"Service": "web", "Port": port}}) == 200
    process.terminate()
    process.wait(30)
    # A leaving agent may sync its services once more, and Consul then takes long to drop them.
    assert consul.Consul(port=server).catalog.deregister("machine")
    programs.start(DISCOVERY, "forward", "--server", node.address, "--listen", f"127.0.0.1:{agent}")
    assert here.sees("web-stand-in")
    assert elsewhere.sees("web")

    start_program()
    assert here.sees("web-1", "web-stand-in")
    program.service.deregister("web-stand-in")
    assert here.sees("web-1")
    for consumer in (here, elsewhere):
        consumer.ended.set()
        assert [] not in consumer.lists
