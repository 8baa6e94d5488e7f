"""A weight gives the same share, whichever protocols its provider and its consumer use."""
from fractions import Fraction

import pytest

from harness import eureka_instance, eventually
from harness.names import dig

DNS = 8600
SETTINGS = f"""
    consul.enabled = true
    eureka.enabled = true
    envoy.enabled = true
    dns.listen = "127.0.0.1:{DNS}"
    """
HOST = "10.1.0.1"


def natively(node, app, port, factor):
    metadata = {"weight": str(10 * factor)} if factor else {}
    node.register(app, f"i{port}", f"http://{HOST}:{port}", metadata=metadata)


def by_consul(node, app, port, factor):
    weights = {"Weights": {"Passing": factor, "Warning": 1}} if factor else {}
    node.add_service(Name=app, ID=f"i{port}", Address=HOST, Port=port, **weights)


def by_eureka(node, app, port, factor):
    metadata = {"weight": str(10 * factor)} if factor else {}
    node.add_eureka(eureka_instance(app, f"i{port}", HOST, port, vipAddress=app, metadata=metadata))


WRITERS = [natively, by_consul, by_eureka]


def eureka_instances(node, path, app):
    apps = node.json("GET", f"/eureka/{path}")["applications"]["application"]
    return [one for each in apps if each["name"] == app.upper() for one in each["instance"]]


def spring_weights(instances):
    return {each["port"]["$"]: int(each["metadata"].get("weight", 1)) for each in instances}


def weights_by_reader(node, app):
    """For each way to read, the weights by port. Spring takes 1 for a missing weight."""
    def records(name):
        return {int(line.split()[2]): int(line.split()[1]) for line in dig(DNS, name, "SRV")}

    balance = node.read("balance", appid=app, zone="sh001")
    services = [each["Service"] for each in node.send("GET", f"/v1/health/service/{app}").body]
    xds = node.send("POST", "/v3/discovery:endpoints", {"resource_names": [app]}).body
    one_app = node.json("GET", f"/eureka/apps/{app}")["application"]
    return {
        "native": {int(each["hostname"][1:5]): each["weight"]
                   for each in balance["instances"]},
        "Consul's Weights": {each["Port"]: each["Weights"]["Passing"] for each in services},
        "Consul's Meta": {
            each["Port"]: int((each["Meta"] or {}).get("weight", 1)) for each in services},
        "Eureka's app": spring_weights(one_app["instance"]),
        "Eureka's list": spring_weights(eureka_instances(node, "apps", app)),
        "Eureka's VIP": spring_weights(eureka_instances(node, f"vips/{app}", app)),
        "DNS": records(f"{app}.app.discovery"), "Consul's DNS": records(f"{app}.service.consul"),
        "xDS": {
            each["endpoint"]["address"]["socketAddress"]["portValue"]:
            each["loadBalancingWeight"]
            for group in xds["resources"][0]["endpoints"] for each in group["lbEndpoints"]}}


@pytest.mark.parametrize("first", WRITERS)
@pytest.mark.parametrize("second", WRITERS)
def test_every_reader_gets_the_shares_of_every_pair_of_writers(node, first, second):
    for number, (one, other) in enumerate([(None, None), (None, 1), (None, 3), (2, 3)]):
        app = f"app{number}"
        first(node, app, 8001, one)
        second(node, app, 8002, other)
        shares = {reader: Fraction(weights[8002], weights[8001])
                  for reader, weights in weights_by_reader(node, app).items()}
        expected = dict.fromkeys(shares, Fraction(other or 1, one or 1))
        # An app that uses only Consul or only Eureka gets what the real server would give.
        if first == second == by_consul:
            expected["Consul's Meta"] = 1
        if first == second == by_eureka and other and not one:
            expected |= {reader: 10 * other for reader in shares if "Eureka" in reader}
        assert shares == expected, (one, other)


def test_eurekas_deltas_carry_a_weight_that_comes_and_goes_with_another_protocol(node):
    def shown():
        return [spring_weights(each for each in eureka_instances(node, path, "web")
                               if each["actionType"] != "DELETED")
                for path in ("apps", "apps/delta")]

    by_eureka(node, "web", 8001, None)
    assert shown() == 2 * [{8001: 1}]
    natively(node, "web", 8002, 3)
    eventually(lambda: shown() == 2 * [{8001: 10, 8002: 30}])
    node.cancel("web", "i8002")
    eventually(lambda: shown() == 2 * [{8001: 1}])
