"""`discovery init`, and nodes that run from its folders. test_production.py installs them."""
import hashlib
import itertools
import json
import os
import re
import shutil
import signal
import ssl
import subprocess
from pathlib import Path

import pytest

from harness import (
    DISCOVERY, GATEWAY, Client, Host, Refused, eventually, free_address, free_port, get)

SOURCE = ["discovery.toml", "auth.toml", "ca.crt", "ca.key", "cluster.token", "operator.token"]
NEW = "init cluster --env prod --zone a=127.0.0.1,127.0.0.2 --zone b=::1"
HOSTS = ["127.0.0.1", "127.0.0.2", "::1"]
# Kills the program when it has put so many files in place, and has written the next file aside.
KILL = """
#define _GNU_SOURCE
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
int renameat(int from_folder, const char *from, int to_folder, const char *to) {
    static int count;
    if (count++ == atoi(getenv("RENAMES"))) raise(SIGKILL);
    return renameat2(from_folder, from, to_folder, to, 0);
}
"""
# Imitates a kernel without IPv6.
NO_IPV6 = """
#include <errno.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>
int socket(int family, int type, int protocol) {
    if (family != AF_INET6) return syscall(SYS_socket, family, type, protocol);
    errno = EAFNOSUPPORT;
    return -1;
}
"""
JAVA = """
import java.security.*;
import javax.net.ssl.*;
class Get {
    public static void main(String[] words) throws Exception {
        var store = KeyStore.getInstance("PKCS12");
        store.load(null);
        store.setCertificateEntry("ca", java.security.cert.CertificateFactory.getInstance("X.509")
            .generateCertificate(new java.io.FileInputStream("cluster/ca.crt")));
        var trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(store);
        var context = SSLContext.getInstance("TLS");
        context.init(null, trust.getTrustManagers(), null);
        SSLContext.setDefault(context);
        for (var url : words) new java.net.URL(url).openStream().transferTo(System.out);
    }
}
"""


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "discovery").symlink_to(DISCOVERY)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")


def shell(command):
    return subprocess.run(
        ["sh", "-ec", command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def run(command, status=0):
    result = shell(command)
    if result.returncode != status:
        raise Refused(f"{command} exits with {result.returncode}:\n{result.stdout}")
    return result.stdout


def discovery(words, status=0):
    return run(f"discovery {words}", status)


def files():
    return {str(path.relative_to("cluster")): path.read_bytes()
            for path in Path("cluster").rglob("*") if path.is_file()}


def edit(name, old, new):
    text = Path(name).read_text()
    assert old in text
    Path(name).write_text(text.replace(old, new))


def settle(count, prefix=""):
    command = f". cluster/operator.env; {prefix} discovery status --count {count}"
    eventually(lambda: run(command), seconds=30)


def serve(programs, hosts):
    """Starts the nodes on free ports, from another folder. Returns the TLS and the admin port."""
    ports = free_port(), free_port()
    for old, new in zip(["7443", "7172"], ports):
        edit("cluster/discovery.toml", old, str(new))
    discovery("init cluster")
    for host in hosts:
        path = Path(f"cluster/{host}/discovery.toml").resolve()
        programs.start(DISCOVERY, "serve", "--config", path, cwd="/")
    settle(len(hosts))
    return ports


def make_ca(name, *options):
    run(f"openssl req -x509 -newkey rsa:2048 -noenc -days 900 -subj /CN={name} -keyout {name}.key "
        f"-out {name}.crt -addext keyUsage=critical,keyCertSign {' '.join(options)}")


def test_it_says_what_it_wrote_and_a_second_run_changes_nothing():
    said = discovery(NEW)
    before = files()
    assert all(Path(name).name in said for name in before)
    assert f"need a copy: {' '.join(HOSTS)}\n" in said
    assert "sh cluster/deploy.sh\n" in said and "discovery status --count 3\n" in said
    for words in [NEW, "init cluster"]:
        assert discovery(words) == "nothing has changed\n"
        assert files() == before
    said = discovery("init cluster --zone b=")
    assert "the zone of client-b.env has no node" in said
    assert "::1 is no longer a node" in said and "need a copy: 127.0.0.1 127.0.0.2\n" in said


def test_a_machine_gets_no_secret_but_its_key_and_the_cluster_token():
    said = discovery(NEW)
    all_files = files()
    secrets = [name for name in all_files if name.endswith((".key", ".token"))]
    assert len(secrets) == 4 + 2 * len(HOSTS)
    for name in secrets:
        secret = max(all_files[name].split(), key=len)
        assert secret.decode() not in said
        holders = {other for other, text in all_files.items() if secret in text}
        assert all(Path("cluster", each).stat().st_mode & 0o077 == 0 for each in holders)
        if not name.endswith("cluster.token"):
            assert holders - {"operator.env"} == {name}


def test_no_run_replaces_a_secret_or_an_edit():
    discovery(NEW)
    edit("cluster/discovery.toml", "[audit]", "[log]\nlevel = 'debug'  # mine\n\n[audit]")
    discovery("token new shop --write 'prod/shop.*' --file cluster/auth.toml")
    before = files()
    discovery("init cluster --renew --zone c=node-c.example.com")
    after = files()
    for name in SOURCE[1:] + [f"{host}/node.key" for host in HOSTS]:
        assert after[name] == before[name]
    assert after["discovery.toml"].replace(b'c = ["node-c.example.com"]\n', b"") == \
        before["discovery.toml"]
    assert after["::1/node.crt"] != before["::1/node.crt"]
    assert b"[shop]" in after["::1/auth.toml"] and b'"debug"' in after["::1/discovery.toml"]

    edit("cluster/::1/discovery.toml", "debug", "info")
    before = files()
    assert "::1/discovery.toml was edited" in discovery("init cluster --zone c=", status=4)
    assert files() == before


@pytest.mark.parametrize("words, cause", [
    ("--zone a=10.0.0.1", "--env"), ("--env prod", "no node"),
    ("--env prod --zone 10.0.0.1", "--zone needs"), ("--env 'a b' --zone a=10.0.0.1", "an env"),
    ("--env prod --zone a/b=10.0.0.1", "a zone"), ("--env prod --zone a=10.0.0.1:7171", "a port"),
    ("--env prod --zone a=10.0.0.256", "IP address"), ("--env prod --zone a=0.0.0.0", "IP address"),
    ("--env prod --zone a=..", "host name"), ("--env prod --zone a=-oProxy", "host name"),
    ("--env prod --zone a=n1 --zone b=N1", "twice"), ("--env prod --zone a=n1 --zone a=n2", "once"),
    ("--env prod --zone a=ca.crt", "a file's name"),
    ("--env prod --zone a=n1 --rotate-token use", "--rotate-token add")])
def test_bad_input_writes_nothing(words, cause):
    result = shell(f"discovery init cluster {words}")
    assert result.returncode in (4, 64) and cause in result.stdout
    assert not Path("cluster").exists()


@pytest.mark.parametrize("name, old, new, cause", [
    ("discovery.toml", "peers", "pears", "tls.pears"),
    ("discovery.toml", '"prod"', '"uat"', "has the env uat"),
    ("discovery.toml", '":7172"', '":7443"', "two settings have that port"),
    ("discovery.toml", "token_file", "token", "into the file cluster.token"),
    ("discovery.toml", "[tls]", '[tls]\nclient_ca = "{config}/clients.crt"', "no machine"),
    ("discovery.toml", "[tls]", '[tls]\nnames = ["a,DNS:b"]', "host name"),
    ("::1/ca.crt", "-----BEGIN", "mine\n-----BEGIN", "::1/ca.crt was edited"),
    ("::1/cluster.token", "\n", "\n# mine\n", "::1/cluster.token was edited"),
    ("auth.toml", "operator = true", "operator = 1", "auth.toml"),
    ("ca.key", "BEGIN", "", "ca.key")])
def test_a_mistake_in_the_source_changes_nothing(name, old, new, cause):
    discovery(NEW)
    edit(f"cluster/{name}", old, new)
    before = files()
    assert cause in discovery(f"{NEW} --zone c=10.0.0.1", status=4)
    assert files() == before


@pytest.mark.parametrize("damage", [
    "rm auth.toml", ": >auth.toml", "rm ca.*", "rm cluster.token", "rm history"])
def test_a_lost_secret_or_acl_file_is_not_made_anew(damage):
    discovery(NEW)
    run(f"cd cluster; {damage}")
    before = files()
    assert "is missing or empty: restore it" in discovery("init cluster", status=4)
    assert files() == before


@pytest.mark.long(20)
def test_the_next_run_completes_a_run_that_was_killed():
    Path("kill.c").write_text(KILL)
    run("cc -shared -fPIC -o kill.so kill.c")
    words = "init cluster --env prod --zone a=127.0.0.1"
    discovery(words)
    complete = files().keys()
    for count in itertools.count():
        shutil.rmtree("cluster")
        killed = shell(f"export LD_PRELOAD=$PWD/kill.so RENAMES={count}; exec discovery {words}")
        if killed.returncode != -signal.SIGKILL:
            break
        before = files()
        discovery(words)
        after = files()
        assert after.keys() == complete
        assert all(after[name] == before[name] for name in complete & before.keys() - {"auth.toml"})
        for name in ["operator.token", "prometheus.token"]:
            digest = hashlib.sha256(after[name].strip()).hexdigest()
            assert digest in after["127.0.0.1/auth.toml"].decode()
        run("discovery check-config cluster/127.0.0.1/discovery.toml\n"
            "openssl verify -CAfile cluster/127.0.0.1/ca.crt cluster/127.0.0.1/node.crt")
    assert killed.returncode == 0 and count >= len(complete)


def test_the_variables_of_the_operator_reload_and_load_test_all_nodes(programs):
    discovery(NEW)
    _, admin = serve(programs, HOSTS)
    assert run(". cluster/operator.env; discovery reload").splitlines() == [
        f"https://{host}:{admin}: no setting has changed"
        for host in ["127.0.0.1", "127.0.0.2", "[::1]"]]
    report = json.loads(shell(
        ". cluster/operator.env; discovery bench --server $DISCOVERY_NODES --instances 20 "
        "--renew-every 1s --for 1s --json").stdout)
    assert report["heartbeats"]["count"] > 0, report


@pytest.mark.long(20)
@pytest.mark.needs("java", "prometheus")
def test_the_folders_run_as_they_are_and_clients_accept_them(programs):
    discovery("init cluster --env prod --zone a=localhost,127.0.0.2 --zone b=[::1]")
    _, admin = serve(programs, ["localhost", "127.0.0.2", "::1"])
    urls = [f"https://{host}:{admin}/livez" for host in ["localhost", "127.0.0.2", "[::1]"]]
    assert run(f"curl -4fsS --cacert cluster/ca.crt {urls[0]}") == "ok\n"
    assert run(f"curl -fsSg --cacert cluster/ca.crt {' '.join(urls[1:])}") == "ok\n" * 2
    strict = ssl.create_default_context(cafile="cluster/ca.crt")
    strict.verify_flags |= ssl.VERIFY_X509_STRICT
    assert [Client(url.split("/")[2], tls=strict).get("/livez") for url in urls] == ["ok\n"] * 3
    Path("Get.java").write_text(JAVA)
    assert subprocess.check_output(["java", "Get.java", *urls]) == b"ok\n" * 3
    assert Path("cluster/::1/state/registry.db").exists()

    web = free_address()
    Path("cluster/scrape.yml").write_text(
        "global: { scrape_interval: 1s }\n" + Path("cluster/prometheus.yml").read_text())
    programs.start("prometheus", "--config.file=cluster/scrape.yml", f"--web.listen-address={web}")

    # A program without TLS or a token, behind `forward` with the clients' variables.
    token = discovery("token new shop --write 'prod/shop.*' --file cluster/auth.toml").split()[-1]
    discovery("init cluster")
    local = f"localhost:{free_port()}"
    programs.start(
        "sh", "-aec", f". cluster/client-b.env; DISCOVERY_CA=cluster/ca.crt DISCOVERY_TOKEN={token}"
        f" exec discovery forward --listen {local} --server $NODES")
    register = f"register --env prod --server {local} --addr http://10.0.0.1:80"
    eventually(lambda: shell(f"discovery {register} shop.cart c1").returncode == 0)
    assert "-403" in shell(f"discovery {register} pay.api p1").stdout
    backup = ". cluster/operator.env; discovery backup registry.db"
    assert "1 instance" in shell(backup).stdout

    def health():
        targets = json.loads(get(f"http://{web}/api/v1/targets"))["data"]["activeTargets"]
        return [each["health"] for each in targets]

    eventually(lambda: health() == ["up"] * 6, seconds=20)


def test_machines_that_take_their_own_names_for_loopback_form_a_cluster(programs, tmp_path, dns):
    hosts = {
        name: Host(programs, {"hosts": f"127.0.1.1 {name}\n"})
        for name in ["n1.example.com", "n2.example.com"]}
    dns.names = {name: [host.address] for name, host in hosts.items()}
    discovery(f"init cluster --env prod --zone a={','.join(hosts)}")
    for name, host in hosts.items():
        host.start(DISCOVERY, "serve", "--config", tmp_path / f"cluster/{name}/discovery.toml")
    settle(2, prefix=" ".join(Host(programs).entry))


@pytest.mark.parametrize("setup", [
    "export LD_PRELOAD=$PWD/no-ipv6.so", "echo 1 >/proc/sys/net/ipv6/bindv6only"])
def test_a_node_with_a_name_serves_ipv4_on_every_machine(programs, dns, setup):
    Path("no-ipv6.c").write_text(NO_IPV6)
    run("cc -shared -fPIC -o no-ipv6.so no-ipv6.c")
    host = Host(programs)
    dns.names = {"n1.example.com": [host.address]}
    discovery("init cluster --env prod --zone a=n1.example.com")
    host.start("sh", "-ec", f"cd {Path.cwd()}; {setup}\n"
               f"exec {DISCOVERY} serve --config cluster/n1.example.com/discovery.toml")
    settle(1, prefix=" ".join(Host(programs).entry))


def test_a_node_whose_name_is_loopback_says_that_no_seed_can_reach_it(programs):
    host = Host(programs, {"hosts": "127.0.1.1 n1.example.com\n"})
    host.start(DISCOVERY, "serve", "--zone", "a", "--env", "prod", "--store", "none", "--listen",
               "n1.example.com:7171", "--node", f"{GATEWAY}:9",
               stderr=Path("log").open("w"))
    eventually(lambda: "is the loopback address 127.0.1.1" in Path("log").read_text(), 60)


@pytest.mark.long(30)
def test_a_reload_hides_no_difference_that_waits_for_a_restart(programs):
    discovery("init cluster --env prod --zone a=127.0.0.1,127.0.0.2")
    file, status = "cluster/127.0.0.2/discovery.toml", ". cluster/operator.env; discovery status"
    edit(file, "admin.auth = true", "admin.auth = false")
    for host in HOSTS[:2]:
        programs.start(DISCOVERY, "serve", "--config", f"cluster/{host}/discovery.toml")
    lax = Client("127.0.0.2:7443", tls=ssl.create_default_context(cafile="cluster/ca.crt"))
    eventually(lambda: "settings_differ" in lax.get("/discovery/status"), 90)
    edit(file, "admin.auth = false", "admin.auth = true")
    said = run(". cluster/operator.env; discovery reload --admin https://127.0.0.2:7172")
    assert said == "in effect after a restart: admin.auth\n"
    own = lax.json("GET", "/discovery/status")["data"]["problems"]
    assert "settings_differ" in [each["kind"] for each in own]
    assert "admin.auth" in shell(status).stdout


def test_a_rebuild_does_not_choose_between_two_copies():
    discovery(NEW)
    run("cp -a cluster fork; mkdir new")
    for name in ["cluster", "fork"]:
        discovery(f"token new {name}-team --write prod/a --file {name}/auth.toml")
        discovery(f"init {name}")
    run("cp -a cluster/127.0.0.? fork/::1 new")
    assert "different copies of the folder" in discovery("init new --rebuild", status=4)
    run("rm new/::1/auth.toml; discovery init new --rebuild")
    assert "[cluster-team]" in Path("new/::1/auth.toml").read_text()


def test_secrets_that_a_copy_has_opened_are_closed_again():
    discovery(NEW)
    run("chmod -R a+rX cluster; discovery init cluster")
    for name in ["ca.key", "operator.env", "::1/node.key", "::1/cluster.token"]:
        assert Path("cluster", name).stat().st_mode & 0o077 == 0


def test_deploy_calls_no_machine_after_a_wrong_argument():
    discovery(NEW)
    assert "--force is no machine" in run("sh cluster/deploy.sh 127.0.0.1 --force", status=64)


def test_an_own_ca_may_be_an_intermediate_and_its_key_may_stay_away(programs):
    make_ca("root")
    make_ca("ca", "-CA root.crt -CAkey root.key")
    run("mkdir cluster; cp ca.key cluster; cat ca.crt root.crt >cluster/ca.crt")
    discovery(NEW)
    Path("cluster/ca.key").unlink()
    _, admin = serve(programs, HOSTS)
    assert run(f"curl -fsS --cacert root.crt https://127.0.0.2:{admin}/livez") == "ok\n"
    assert "put ca.key beside ca.crt" in discovery("init cluster --renew", status=4)


def sign(host, days, subject="Discovery node", names=""):
    run(f"cd cluster; openssl req -x509 -key {host}/node.key -CA ca.crt -CAkey ca.key -days {days} "
        f"-subj '/CN={subject}' -addext subjectAltName=IP:{host}{names} -out {host}/node.crt")


def test_a_certificate_is_renewed_in_its_last_month():
    discovery(NEW)
    sign("127.0.0.1", 29)
    sign("127.0.0.2", 31)
    run("mv cluster/ca.key .")
    assert "certificates expire within 30 days" in discovery("init cluster")
    run("mv ca.key cluster")
    said = discovery("init cluster")
    assert [host for host in HOSTS if f"{host}/: history node.crt" in said] == ["127.0.0.1"]


def test_a_certificate_of_the_operator_is_replaced_only_on_request():
    discovery(NEW)
    sign("127.0.0.1", 29, "mine", ",DNS:lb.example")
    own = files()["127.0.0.1/node.crt"]
    assert "127.0.0.1/node.crt expires within 30 days" in discovery("init cluster")
    assert files()["127.0.0.1/node.crt"] == own
    assert "lack the name lb.example" in discovery("init cluster --renew")


def test_further_names_are_in_every_certificate_and_in_no_configuration():
    discovery(NEW)
    edit("cluster/discovery.toml", "# names = [", 'names = ["10.0.0.5", ')
    edit("cluster/discovery.toml", "[audit]", '[dns]\nlisten = ":8600"\n[audit]')
    discovery("init cluster")
    for host in HOSTS:
        run("openssl verify -CAfile cluster/ca.crt -verify_hostname registry.example.com "
            f"-verify_ip 10.0.0.5 cluster/{host}/node.crt")
    settings = files()["127.0.0.2/discovery.toml"]
    assert b"names" not in settings and b'dns.listen = "127.0.0.2:8600"' in settings
    assert discovery("init cluster") == "nothing has changed\n"


@pytest.mark.parametrize("damage, cause", [
    ("printf %s \"$(cat ca.crt)\" >x; cat x ../other.crt >ca.crt", "two certificates on one line"),
    ("head -c 300 ../other.crt >>ca.crt", "ca.crt has a damaged or incomplete certificate"),
    ("echo text >ca.crt", "ca.crt has no certificate"),
    ("openssl x509 -in ../ca.crt -outform der -out ca.crt", "openssl x509 -in ca.crt"),
    ("openssl pkey -in ../ca.key -aes128 -passout pass:1234 -out ca.key", "ca.key must be"),
    ("cp ../other.key ca.key", "ca.key belongs to no certificate"),
    (": >operator.token", "operator.token is empty"),
    (": >discovery.toml", "discovery.toml is empty"),
    ("""echo '{"app_id": "a", "env": "prod", "clients": {"a": {"zones": {"b": {"weight": 1}}}}}' \\
        >a.json""", "no machine would get the scheduler files")])
def test_each_faulty_file_has_its_own_message(damage, cause):
    make_ca("ca")
    make_ca("other")
    run(f"mkdir cluster; cp ca.* cluster; cd cluster; {damage}")
    assert cause in discovery(NEW, status=4)


@pytest.mark.parametrize("options, warning", [
    ("-days 900", "strict clients"),
    ("-days 30 -addext keyUsage=critical,keyCertSign", "a CA in ca.crt expires on 2")])
def test_a_ca_that_fails_only_some_clients_or_later_gets_one_warning(options, warning):
    run("mkdir cluster; openssl req -x509 -newkey rsa:2048 -noenc -subj /CN=ca "
        f"-keyout cluster/ca.key -out cluster/ca.crt {options}")
    said = discovery(NEW)
    assert said.count("warning") == 1 and warning in said


def test_a_zone_is_read_as_people_type_it_and_keeps_its_comment():
    discovery(NEW)
    edit("cluster/discovery.toml", '["::1"]', '["::1"]  # rack 7')
    discovery("init cluster --zone 'b=::1, n1.example.'")
    assert b'b = ["::1", "n1.example"] # rack 7\n' in files()["discovery.toml"]


def test_a_node_refuses_a_cluster_token_that_the_acl_file_knows():
    discovery(NEW)
    run("cp cluster/operator.token cluster/::1/cluster.token")
    for command in ["check-config", "serve --config"]:
        result = shell(f"timeout 10 discovery {command} cluster/::1/discovery.toml")
        assert result.returncode not in (0, 124) and "also a token of [operator]" in result.stdout


def test_nodes_name_only_open_ports_and_show_no_app_without_a_token(programs):
    discovery(NEW)
    port, _ = serve(programs, HOSTS)
    client = Client(f"127.0.0.1:{port}", tls=ssl.create_default_context(cafile="cluster/ca.crt"))
    nodes = client.json("GET", "/discovery/nodes")["data"]
    assert [each["addr"] for each in nodes] == [f"{host}:{port}" for host in HOSTS[:2]]
    own = client.get("/discovery/fetch?env=prod&appid=infra.discovery&status=1")
    assert set(re.findall(r'"addrs":\["(\w+)', own)) == {"https"}
    for route in ["fetch/all", "fetch?env=prod&appid=shop&status=1", "drains"]:
        assert client.json("GET", f"/discovery/{route}")["code"] == -403


def test_the_steps_of_a_rotation_keep_their_order_and_may_be_repeated():
    def tokens():
        return [line for line in files()["::1/cluster.token"].splitlines() if line[:1] != b"#"]

    discovery(NEW)
    (old,) = tokens()
    run("sed -i '1i # made in January' cluster/cluster.token")
    assert "--rotate-token use\n" in discovery("init cluster --rotate-token add")
    new = tokens()[1]
    assert "next step is --rotate-token use" in discovery("init cluster --rotate-token retire", 4)
    for step, expected in [("add", [old, new]), ("use", [new, old]), ("retire", [new])]:
        for _ in range(2):
            discovery(f"init cluster --rotate-token {step}")
            assert tokens() == expected
    assert files()["cluster.token"].startswith(b"# made in January\n")


@pytest.mark.parametrize("settings, cause", [
    ('httpServer.addr = "nowhere.invalid:{0}"', "does not resolve"),
    ('httpServer.addr = "127.1:{0}"', "not an IPv4"),
    ('httpServer.addr = "localhost:{0}"\nadmin.listen = "0.0.0.0:{0}"', "port"),
    ('httpServer.addr = "127.0.0.1:{0}"\ndns.listen = "127.0.0.1:{0}"', "port"),
    ('cluster.token_file = "missing"', "missing"),
    ('auth = {{ mode = "report", file = "missing" }}', "missing")])
def test_check_config_refuses_what_serve_refuses(settings, cause):
    place = '\nenv = { zone = "a", DeployEnv = "prod" }\nstore.folder = "none"\n'
    Path("node.toml").write_text(settings.format(free_port()) + place)
    for command in ["check-config", "serve --config"]:
        result = shell(f"timeout 10 discovery {command} node.toml")
        assert result.returncode not in (0, 124) and cause in result.stdout


def test_check_config_refuses_the_certificate_of_another_node():
    discovery(NEW)
    check = "check-config cluster/127.0.0.2/discovery.toml"
    assert discovery(check).endswith("ok\n")
    run("cp cluster/127.0.0.1/node.* cluster/127.0.0.2")
    assert "the certificate lacks 127.0.0.2" in discovery(check, status=1)


def test_a_plain_relative_path_starts_at_the_working_directory():
    discovery(NEW)
    edit("cluster/::1/discovery.toml", "{config}/ca.crt", "cluster/ca.crt")
    assert discovery("check-config cluster/::1/discovery.toml").endswith("ok\n")
    assert "cluster/ca.crt" in run("cd cluster/::1; discovery check-config discovery.toml", 1)
