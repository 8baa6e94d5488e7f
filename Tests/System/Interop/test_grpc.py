"""Real gRPC programs: callers that dial xds:///, and servers whose health a node checks."""
import json
import os
import re
import subprocess
import sys
from pathlib import Path

import grpc

from support import (
    DISCOVERY, eventually, free_port, get, instances, post, register, start_node, status_of)

PROGRAMS = Path(__file__).with_name("grpc_programs.py")
ON = "envoy.enabled = true\n"


def start_server(programs, name, *files):
    port = free_port()
    server = programs.start(
        sys.executable, PROGRAMS, "serve", name, port, *files, stdout=subprocess.PIPE)
    server.stdout.readline()
    return server, f"127.0.0.1:{port}"


def start_caller(programs, nodes, *words, app="demo.hello", **variables):
    """Returns a function that makes so many calls, and counts who has answered."""
    bootstrap = subprocess.check_output(
        [DISCOVERY, "xds-bootstrap", "--server", nodes, *words], env=variables, text=True)
    caller = programs.start(
        sys.executable, PROGRAMS, "call", f"xds:///{app}", stdin=subprocess.PIPE, text=True,
        stdout=subprocess.PIPE, env={**os.environ, "GRPC_XDS_BOOTSTRAP_CONFIG": bootstrap})

    def calls(count):
        print(count, file=caller.stdin, flush=True)
        return json.loads(caller.stdout.readline())
    return calls


def add(node, host, address, zone="sh001", **metadata):
    register(node, "demo.hello", host, f"grpc://{address}", "dev", zone, metadata)


def make_certificate(folder, name, alternative):
    files = folder / f"{name}.pem", folder / f"{name}.key"
    subprocess.run([
        "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
        "-subj", f"/CN={name}", "-addext", f"subjectAltName={alternative}", "-out", files[0],
        "-keyout", files[1]], check=True, capture_output=True)
    return files


def test_calls_follow_weights_a_schedule_a_drain_and_refusals(programs, tmp_path):
    (tmp_path / "schedules").mkdir()
    (tmp_path / "schedules/demo.json").write_text(json.dumps({
        "app_id": "demo.hello", "env": "dev",
        "zones": [{"src": "sh002", "dst": {"sh001": 3, "sh002": 1}}]}))
    node = start_node(programs, tmp_path, f'{ON}scheduler.folder = "{tmp_path}/schedules"')
    near, far = start_caller(programs, node), start_caller(programs, node, "--zone", "sh002")
    [failure] = near(1)
    assert failure.startswith("UNAVAILABLE"), "an unknown app fails before the deadline"

    servers = {name: start_server(programs, name) for name in "abc"}
    add(node, "a", servers["a"][1], weight="10")
    eventually(lambda: near(1) == {"a": 1})
    add(node, "b", servers["b"][1], weight="20")
    add(node, "twin-of-b", servers["b"][1], weight="10")
    add(node, "c", servers["c"][1], "sh002")
    eventually(lambda: set(far(60)) == set("abc") and set(near(40)) == set("ab"))
    # gRPC draws a locality at random: these are five standard deviations.
    shares = near(1200)
    assert set(shares) == set("ab") and 225 <= shares["a"] <= 375
    shares = far(1200)
    assert set(shares) == set("abc") and 225 <= shares["c"] <= 375

    post(node, "drain", appid="demo.hello", hostname="a", env="dev", seconds=60, reason="test")
    eventually(lambda: near(60) == {"b": 60})
    # The instances stay listed, so only the spare zone can help.
    servers["b"][0].kill()
    eventually(lambda: near(20) == {"c": 20})
    assert "b" in instances(node, "demo.hello", "dev")


def test_a_caller_goes_on_at_another_node_without_a_failed_call(programs, tmp_path):
    for name in "12":
        (tmp_path / name).mkdir()
    first = start_node(programs, tmp_path / "1", ON)
    second = start_node(programs, tmp_path / "2", f'{ON}nodes = ["{first}"]')
    nodes = dict(zip([first, second], programs.all[-2:]))
    add(first, "a", start_server(programs, "a")[1])
    eventually(lambda: instances(second, "demo.hello", "dev"))
    calls = start_caller(programs, f"{first},{second}")
    assert calls(10) == {"a": 10}
    sockets = subprocess.check_output(["ss", "-Htnp", "state", "established"], text=True)
    own = [line for line in sockets.splitlines() if f"pid={programs.all[-1].pid}," in line]
    [used] = [node for node in nodes if any(node.split(":")[1] in re.findall(r":(\d+) ", line)
                                            for line in own)]
    nodes.pop(used).kill()
    [other] = nodes
    add(other, "b", start_server(programs, "b")[1])

    def has_moved():
        answers = calls(20)
        assert set(answers) <= set("ab")
        return "b" in answers
    eventually(has_moved, seconds=20)


def test_tokens_and_certificates_give_their_rights(programs, tmp_path):
    chain, key = make_certificate(tmp_path, "node", "IP:127.0.0.1")
    own, own_key = make_certificate(tmp_path, "caller", "DNS:caller")
    made = subprocess.run(
        [DISCOVERY, "token", "new", "team", "--write", "dev/x", "--read", "dev/demo.*"],
        capture_output=True, text=True, check=True)
    (tmp_path / "auth.toml").write_text(made.stdout + """
        [certified]
        certificates = ["caller"]
        read = ["dev/demo.*"]
        [provider]
        addresses = ["127.0.0.2"]
        write = ["dev/demo.*"]
    """)
    secure = f"127.0.0.1:{free_port()}"
    node = start_node(programs, tmp_path, f"""{ON}
        cluster.token = "the-token-of-the-nodes"
        auth = {{mode = "enforce", file = "{tmp_path}/auth.toml"}}
        [tls]
        listen = "{secure}"
        certificate = "{chain}"
        key = "{key}"
        client_ca = "{own}"
    """)
    address = start_server(programs, "a")[1]
    form = f"zone=sh001&env=dev&appid=demo.hello&hostname=a&status=1&addrs=grpc://{address}"
    # curl offers HTTP/2 too, and must get HTTP/1.1.
    assert b'"code":0' in subprocess.check_output([
        "curl", "-s", "--noproxy", "*", "--interface", "127.0.0.2", "--cacert", chain, "-d", form,
        f"https://{secure}/discovery/register"])
    [refusal] = start_caller(programs, node)(1)
    assert "others may not read dev/demo.hello" in refusal
    assert start_caller(programs, node, DISCOVERY_TOKEN=made.stderr.split()[-1])(1) == {"a": 1}
    assert start_caller(
        programs, f"https://{secure}", DISCOVERY_CA=str(chain), DISCOVERY_CERT=str(own),
        DISCOVERY_KEY=str(own_key))(1) == {"a": 1}


def test_a_node_checks_the_health_of_real_servers(programs, tmp_path):
    node = start_node(programs, tmp_path, 'consul.enabled = true\nchecks.allow = ["127.0.0.1"]')
    _, plain = start_server(programs, "a")
    _, secure = start_server(programs, "b", *make_certificate(tmp_path, "b", "DNS:b"))
    options = "interval=1s failures=1 initial=critical"
    for host, target in [("whole", "grpc"), ("named", f"grpc://{plain}/shop"),
                         ("unknown", f"grpc://{plain}/none"), ("untrusted", f"grpcs://{secure}")]:
        add(node, host, plain, **{"discovery.check": f"{target} {options}"})
    check = {"GRPC": f"{secure}/shop", "GRPCUseTLS": True, "TLSSkipVerify": True, "Interval": "1s"}
    service = {"Name": "demo.hello", "ID": "tls", "Port": 1, "Check": check}
    assert status_of("PUT", f"http://{node}/v1/agent/service/register", service) == 200

    def listed():
        return {name.split("@")[0] for name in instances(node, "demo.hello", "dev")}
    eventually(lambda: listed() == {"whole", "named", "tls"})
    with grpc.insecure_channel(plain) as channel:
        channel.unary_unary("/demo.Hello/Who")(b"\x08\x02")
    eventually(lambda: listed() == {"tls"})
    text = get(f"http://{node}/discovery/fetch?appid=demo.hello&env=dev&status=3")
    for evidence in ["answers NOT_SERVING", "does not know the service", "is not accepted"]:
        assert evidence in text
