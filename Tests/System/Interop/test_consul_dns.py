"""Consul's names in DNS. Each scenario runs against real Consul and a node."""
import dns.flags
import dns.message
import dns.query
import pytest

from harness import eventually
from harness.names import dig
from test_consul import Native, RealConsul


@pytest.fixture(params=[Native, pytest.param(RealConsul, marks=pytest.mark.needs("consul"))])
def registry(request, programs):
    return request.param(programs)


def register(registry, name, address, **more):
    registry.add_service(ID=f"{name}-{address}", Name=name, Address=address, Port=80, **more)


def test_aliases_weights_and_the_servers_own_names(registry):
    register(registry, "pg", "10.0.0.1", Weights={"Passing": 5, "Warning": 2},
             Check={"TTL": "1h", "Status": "warning"})
    register(registry, "orders", "pg.service.consul")
    eventually(lambda: "10.0.0.1" in dig(registry.dns, "orders.service.consul"))
    assert dig(registry.dns, "orders.service.consul", "SRV") == ["1 1 80 pg.service.consul."]
    assert dig(registry.dns, "pg.service.consul", "SRV")[0].startswith("1 2 80 ")
    [server] = dig(registry.dns, "consul", "NS")
    for name in [server, "consul.service.consul", "consul.service.sh001.consul"]:
        assert dig(registry.dns, name) == ["127.0.0.1"]


def test_plain_udp_gets_a_sample_with_addresses_and_edns_gets_all(registry):
    for host in range(40):
        register(registry, "web", f"10.0.0.{host}")

    def ask(kind, **options):
        query = dns.message.make_query("web.service.consul", kind, **options)
        return dns.query.udp(query, "127.0.0.1", 5, registry.dns)

    eventually(lambda: sum(map(len, ask("SRV", use_edns=0, payload=8192).answer)) == 40)
    assert len(ask("ANY", use_edns=0, payload=8192).answer[0]) == 40
    sample = ask("SRV")
    assert not sample.flags & dns.flags.TC and len(sample.answer[0]) >= 3
    assert {each.target for each in sample.answer[0]} <= {each.name for each in sample.additional}
