"""Real gRPC programs: callers that dial xds:///, and servers whose health a node checks."""
import json
import os
import subprocess
import sys
from pathlib import Path

import grpc

from harness import (
    DISCOVERY, Node, enforcing, eventually, free_address, free_port, new_certificate, new_token,
    run)
from servers import scheduler_file

PROGRAMS = Path(__file__).with_name("grpc_programs.py")
SETTINGS = "envoy.enabled = true\n"


def start_server(programs, name, *files):
    port = free_port()
    server = programs.start(
        sys.executable, PROGRAMS, "serve", name, port, *files, stdout=subprocess.PIPE)
    server.stdout.readline()
    return server, f"127.0.0.1:{port}"


def start_caller(programs, nodes, *words, app="demo.hello", **variables):
    """Returns a function that makes so many calls, and counts who has answered."""
    bootstrap = run(DISCOVERY, "xds-bootstrap", "--server", nodes, *words, env=variables)
    caller = programs.start(
        sys.executable, PROGRAMS, "call", f"xds:///{app}", stdin=subprocess.PIPE, text=True,
        stdout=subprocess.PIPE, env={**os.environ, "GRPC_XDS_BOOTSTRAP_CONFIG": bootstrap})

    def calls(count):
        print(count, file=caller.stdin, flush=True)
        return json.loads(caller.stdout.readline())
    return calls


def connections(process, addresses):
    """The local ends of the process's connections to these addresses."""
    ports = [each.split(":")[1] for each in addresses]
    rows = map(str.split, run("ss", "-Htnp", "state", "established").splitlines())
    return {words[2] for words in rows
            if f"pid={process.pid}," in words[-1] and words[3].rpartition(":")[2] in ports}


def add(node, host, address, zone="sh001", **metadata):
    node.register("demo.hello", host, f"grpc://{address}", zone, metadata)


def test_calls_follow_weights_a_schedule_a_drain_and_refusals(programs):
    node = Node(programs, SETTINGS + scheduler_file(programs, "sh002", sh001=3, sh002=1)).start()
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

    node.write("drain", appid="demo.hello", hostname="a", seconds=60, reason="test")
    eventually(lambda: near(60) == {"b": 60})
    # The instances stay listed, so only the spare zone can help.
    servers["b"][0].kill()
    eventually(lambda: near(20) == {"c": 20})
    assert "b" in node.instances("demo.hello")


def test_a_caller_goes_on_at_another_node_without_a_failed_call(programs):
    first = Node(programs, SETTINGS).start()
    second = Node(programs, SETTINGS, "--node", first).start()
    add(first, "a", start_server(programs, "a")[1])
    eventually(lambda: second.instances("demo.hello"))
    calls = start_caller(programs, f"{first},{second}")
    assert calls(10) == {"a": 10}
    [used] = [node for node in (first, second) if connections(programs.all[-1], [node.address])]
    used.kill()
    other = second if used is first else first
    add(other, "b", start_server(programs, "b")[1])

    def has_moved():
        answers = calls(20)
        assert set(answers) <= set("ab")
        return "b" in answers
    eventually(has_moved, seconds=20)


def test_tokens_and_certificates_give_their_rights(programs, tmp_path):
    tls, (own, own_key) = new_certificate(tmp_path), new_certificate(tmp_path, "DNS:caller")
    acl = programs.save("acl.toml", """
        [certified]
        certificates = ["caller"]
        read = ["dev/demo.*"]
        [provider]
        addresses = ["127.0.0.2"]
        write = ["dev/demo.*"]
    """)
    token = new_token(acl, "team", "--write", "dev/x", "--read", "dev/demo.*")
    secure, chain = free_address(), tls.chain
    settings = f'{SETTINGS}{enforcing(acl)}{tls.listener(secure)}tls.client_ca = "{own}"'
    node = Node(programs, settings).start()
    address = start_server(programs, "a")[1]
    form = f"zone=sh001&env=dev&appid=demo.hello&hostname=a&status=1&addrs=grpc://{address}"
    # curl offers HTTP/2 too, and must get HTTP/1.1.
    assert b'"code":0' in subprocess.check_output([
        "curl", "-s", "--noproxy", "*", "--interface", "127.0.0.2", "--cacert", chain, "-d", form,
        f"https://{secure}/discovery/register"])
    [refusal] = start_caller(programs, node)(1)
    assert "others may not read dev/demo.hello" in refusal
    assert start_caller(programs, node, DISCOVERY_TOKEN=token)(1) == {"a": 1}
    assert start_caller(
        programs, f"https://{secure}", DISCOVERY_CA=str(chain), DISCOVERY_CERT=str(own),
        DISCOVERY_KEY=str(own_key))(1) == {"a": 1}


def test_a_node_checks_the_health_of_real_servers(programs, tmp_path):
    node = Node(programs, 'consul.enabled = true\nchecks.allow = ["127.0.0.1"]').start()
    _, plain = start_server(programs, "a")
    _, secure = start_server(programs, "b", *new_certificate(tmp_path, "DNS:b"))
    options = "interval=1s failures=1 initial=critical"
    for host, target in [("whole", "grpc"), ("named", f"grpc://{plain}/shop"),
                         ("unknown", f"grpc://{plain}/none"), ("untrusted", f"grpcs://{secure}")]:
        add(node, host, plain, **{"discovery.check": f"{target} {options}"})
    check = {"GRPC": f"{secure}/shop", "GRPCUseTLS": True, "TLSSkipVerify": True, "Interval": "1s"}
    node.add_service(Name="demo.hello", ID="tls", Port=1, Check=check)

    def listed():
        return {name.split("@")[0] for name in node.instances("demo.hello")}
    eventually(lambda: listed() == {"whole", "named", "tls"})
    with grpc.insecure_channel(plain) as channel:
        channel.unary_unary("/demo.Hello/Who")(b"\x08\x02")
    eventually(lambda: listed() == {"tls"})
    text = node.get("/discovery/fetch?appid=demo.hello&env=dev&status=3")
    for evidence in ["answers NOT_SERVING", "does not know the service", "is not accepted"]:
        assert evidence in text


def test_a_caller_reaches_a_server_by_its_host_name(node, programs):
    for name in "ab":
        _, address = start_server(programs, name)
        node.register("demo.hello", name, f"grpc://localhost:{address.split(':')[1]}")
    calls = start_caller(programs, node)
    assert set(calls(1)) <= {"a", "b"}
    eventually(lambda: set(calls(20)) == {"a", "b"})
