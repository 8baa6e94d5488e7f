"""How a provider registers, sends a heartbeat and deregisters, in each API.

A registration states the provider's `life`, so that a restart on the same port shows at the nodes.
`beat` returns whether the provider is known.
"""
import json
import time

from harness import eureka_instance, native_target

from .calls import ZONE, has_code, has_status
from .plan import TTL


class Writes:
    def __init__(self, client, app, name, ip):
        self.call, self.app, self.name, self.ip = client.call, app, name, ip


class Native(Writes):
    def post(self, route, codes, **parameters):
        target = native_target(route, appid=self.app, zone=ZONE, hostname=self.name, **parameters)
        return self.call("POST", target, has_code(*codes))

    def register(self, port, life):
        self.post("register", [0], status=1, addrs=f"http://{self.ip}:{port}",
                  metadata=json.dumps({"life": str(life)}))

    def beat(self):
        return self.post("renew", [0, -404]).body["code"] == 0

    def deregister(self):
        self.post("cancel", [0, -404])


class Eureka(Writes):
    def register(self, port, life):
        self.dirty = int(time.time() * 1000)
        instance = eureka_instance(self.app.upper(), self.name, self.ip, port,
                                   metadata={"life": str(life)}, lastDirtyTimestamp=str(self.dirty))
        self.call("POST", f"/eureka/apps/{self.app.upper()}", has_status(204),
                  {"instance": instance})

    def beat(self):
        target = f"{self.path()}?status=UP&lastDirtyTimestamp={self.dirty}"
        return self.call("PUT", target, has_status(200, 404)).status == 200

    def deregister(self):
        self.call("DELETE", self.path(), has_status(200, 404))

    def path(self):
        return f"/eureka/apps/{self.app.upper()}/{self.name}"


class Consul(Writes):
    """Like most of Consul's clients, it never registers again."""

    def register(self, port, life):
        self.call("PUT", "/v1/agent/service/register", has_status(200), {
            "ID": self.name, "Name": self.app, "Address": self.ip, "Port": port,
            "Meta": {"life": str(life)}, "Check": self.check(port, life)})

    def deregister(self):
        self.call("PUT", f"/v1/agent/service/deregister/{self.name}", has_status(200, 404))


class ConsulTTL(Consul):
    def check(self, port, life):
        return {"TTL": f"{TTL}s", "Status": "passing" if life % 2 else "critical"}

    def beat(self):
        self.call("PUT", f"/v1/agent/check/pass/service:{self.name}", has_status(200))
        return True


class ConsulTCP(Consul):
    def check(self, port, life):
        return {"TCP": f"{self.ip}:{port}", "Interval": "1s", "Timeout": "2s"}

    def beat(self):
        return True


WRITES = {"native": Native, "eureka": Eureka, "consul-ttl": ConsulTTL, "consul-tcp": ConsulTCP}
