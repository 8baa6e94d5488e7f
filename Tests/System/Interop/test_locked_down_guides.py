"""The examples for clients, with what each guide says that TLS and a token add, at a cluster from
`discovery init` behind one DNS name."""
import json
import re
import subprocess
import sys

import pytest
import yaml

from harness import ROOT, Host, eventually
from locked_down import NAME, LockedDownCluster

URL = f"https://{NAME}:7443"


def page(name):
    return (ROOT / "docs" / name).read_text()


def blocks(name, kind):
    return re.findall(f"^```{kind}\n(.*?)^```", page(name), re.S | re.M)


def said(name, pattern):
    """The code in the guide's sentence that matches."""
    return re.findall("`(.*?)`", re.search(pattern, page(name).replace("\n", " "))[0])


class Machine:
    """A team's machine, with the CA and the token."""

    def __init__(self, programs, cluster):
        self.cluster, self.host = cluster, Host(programs)

    def run(self, script):
        return self.cluster.run(script, self.host)

    def start(self, script, variables={}, **options):
        return self.host.start(
            "sh", "-ec", f"cd {self.cluster.folder}; exec {script}",
            env=self.cluster.variables | variables, **options)

    def save(self, name, text):
        (self.cluster.folder / name).write_text(text)

    def listed(self, app):
        return set(self.cluster.client(self.cluster.token).instances(app))


def use_own_clients(machine, token):
    _, sent, *authorities = said("guides/clients.md", r"For TLS and ACLs, give.*?_CERTS`")
    variables = {sent: token} | {name: "cluster/ca.crt" for name in authorities}
    files = re.findall(r"<!-- file: (\S+) -->\n```\w+\n(.*?)```", page("guides/clients.md"), re.S)
    for name, text in files:
        machine.save(name, text)
    machine.start(f"sh provider.sh {URL}", variables)
    for program in [f"{sys.executable} consumer.py", "node consumer.mjs"]:
        consumer = machine.start(
            f"timeout 60 {program} {URL}", variables | {"PYTHONPATH": ":".join(sys.path)},
            stdout=subprocess.PIPE)
        assert consumer.stdout.readline().strip() in ("http://10.0.0.1:80", b"http://10.0.0.1:80")
        consumer.terminate()


def use_sidecars(machine, token):
    _, authority, file = said("guides/without-sdk.md", r"For TLS and ACLs, give.*?_FILE`")
    machine.save("token", token)
    variables = {"DISCOVERY_NODES": URL, "DEPLOY_ENV": "dev", "ZONE": "local",
                 authority: "cluster/ca.crt", file: "token"}
    address = machine.host.address
    machine.start(f"discovery run shop.web web-1 --addr http://{address}:8099 -- "
                  f"{sys.executable} -m http.server -b {address} 8099", variables)
    machine.save("in", "{{each shop.web}}\n{{host}}:{{port}}\n{{end}}\n")
    machine.start("discovery watch shop.web --template in --output out", variables)
    eventually(lambda: machine.run("cat out") == f"{address}:8099\n", 60)

    [example] = [each for each in blocks("guides/without-sdk.md", "sh") if "forward" in each]
    example = re.sub(r"--server \S+", f"--server {URL} --state state", example)
    machine.save("forward.sh", example.replace("YOUR_TOKEN", token).replace(
        "ca.crt", "cluster/ca.crt").replace("discovery forward", "exec discovery forward"))
    machine.start("sh forward.sh")
    register = "discovery register shop.plain h --env dev --zone local --addr http://10.0.0.1:80"
    eventually(lambda: machine.run(f"{register}; echo done"))
    assert machine.listed("shop.plain") == {"h"}


def use_nginx(machine, token):
    plain, secure = blocks("guides/proxy.md", "nginx")
    [upstream] = said("guides/proxy.md", r"use port 7443 and `.*?`")
    for old, new in [(r"10\.1\.0\.1\d:7171", f"{NAME}:7443"),
                     (r"10\.1\.0\.5", machine.host.address),
                     ("proxy_pass .*", upstream),
                     ("location", secure.replace("ca.crt", "cluster/ca.crt") + "location")]:
        plain = re.sub(old, new, plain)
    folder = machine.cluster.folder
    paths = "".join(f"{kind}_temp_path {folder / kind};"
                    for kind in ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"])
    machine.save("nginx.conf", f"""daemon off; master_process off; pid {folder}/pid; user root;
        events {{}} http {{ access_log off; {paths} {plain} }}""")
    machine.start(f"nginx -c {folder}/nginx.conf -e stderr")
    fetch = f"DISCOVERY_TOKEN={token} discovery fetch stock --env dev"
    fetch += f" --server {machine.host.address}:7171"
    eventually(lambda: "stock-1" in machine.run(fetch))


def use_prometheus(machine, _):
    [example] = [each for each in blocks("guides/monitoring.md", "yaml") if "http_sd" in each]
    settings = yaml.safe_load(example.replace("http://10.0.0.1:7171", URL).replace("prod", "dev"))
    for line in said("guides/monitoring.md", r"For TLS and ACLs, add.*?token }`"):
        settings["scrape_configs"][0]["http_sd_configs"][0] |= yaml.safe_load(line)
    machine.save("cluster/services.yml", json.dumps(settings))
    machine.start("prometheus --config.file=cluster/services.yml --storage.tsdb.path=data")
    eventually(lambda: '"app":"stock"' in machine.run("curl -s 127.0.0.1:9090/api/v1/targets"), 60)


def use_consul(machine, token):
    _, authority, sent = said("reference/consul.md", r"For TLS and ACLs, give.*?_TOKEN`")
    consul = f"CONSUL_HTTP_ADDR={URL} {authority}=cluster/ca.crt {sent}={token} consul"
    machine.run(f"{consul} services register -name shop-consul -address 10.0.0.1 -port 80")
    eventually(lambda: {"shop-consul", "stock"} <= set(
        machine.run(f"{consul} catalog services").split()))


def use_eureka(machine, token):
    [url] = said("reference/eureka.md", r"For TLS and ACLs, write `.*?`")
    url = url.replace("TOKEN", token).replace("HOST", NAME)
    machine.save("client.py", f"""if True:
        import os
        from py_eureka_client import eureka_client
        client = eureka_client.init(eureka_server="{url}", app_name="shop-eureka",
                                    instance_host="10.0.0.1", instance_ip="10.0.0.1",
                                    instance_id="e1", instance_port=80)
        os._exit(not client.applications.get_application("stock").instances)""")
    path = ":".join(sys.path)
    machine.run(f"SSL_CERT_FILE=cluster/ca.crt PYTHONPATH={path} {sys.executable} client.py")
    eventually(lambda: machine.listed("shop-eureka") == {"e1"})


@pytest.mark.long(60)
@pytest.mark.needs("consul", "nginx", "node", "prometheus")
def test_the_guides_for_clients_work_at_a_locked_down_cluster(programs, tmp_path, dns):
    settings = "".join(blocks(f"reference/{name}.md", "toml")[0] for name in ["consul", "eureka"])
    cluster = LockedDownCluster(programs, tmp_path, settings).start()
    dns.names = {NAME: cluster.addresses}
    machine = Machine(programs, cluster)
    for use in [use_own_clients, use_sidecars, use_nginx, use_prometheus, use_consul, use_eureka]:
        use(machine, cluster.token)
