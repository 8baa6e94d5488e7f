"""`discovery watch` with real HAProxy, and with a file that is a mount."""
import collections
import json
import re
import subprocess

from support import (
    DISCOVERY, ROOT, eventually, free_port, get, register, start_backend, start_node)


def test_haproxy_follows_a_schedule_of_99_to_1(programs, tmp_path):
    manual = (ROOT / "docs/guides/without-sdk.md").read_text()
    template = re.search(r"```\n(backend .*?)```", manual, re.S)[1]
    (tmp_path / "in").write_text(template)
    (tmp_path / "schedules").mkdir()
    (tmp_path / "schedules/demo.json").write_text(json.dumps({
        "app_id": "demo.hello", "env": "dev",
        "zones": [{"src": "sh001", "dst": {"sh001": 99, "sh002": 1}}]}))
    node = start_node(programs, tmp_path, f'[scheduler]\nfolder = "{tmp_path}/schedules"')
    for index, zone in enumerate(["sh001", "sh002", "sh002", "sh002"]):
        register(node, "demo.hello", f"host-{index}", start_backend(zone), "dev", zone)
    front, backends = free_port(), tmp_path / "demo.cfg"
    (tmp_path / "main.cfg").write_text(f"""
        defaults
            mode http
            timeout connect 5s
            timeout client 5s
            timeout server 5s
        frontend front
            bind 127.0.0.1:{front}
            default_backend demo\n""")
    haproxy = ["haproxy", "-f", str(tmp_path / "main.cfg"), "-f", str(backends)]
    programs.start(
        DISCOVERY, "watch", "demo.hello", "--server", node, "--env", "dev", "--zone", "sh001",
        "--template", tmp_path / "in", "--output", backends)
    eventually(backends.exists)
    subprocess.run(haproxy + ["-c"], check=True)
    programs.start(*haproxy)
    eventually(lambda: get(f"http://127.0.0.1:{front}/"))
    zones = collections.Counter(get(f"http://127.0.0.1:{front}/") for _ in range(518))
    assert 4 <= zones["sh002"] <= 8, zones


def test_a_file_that_is_a_mount_is_overwritten(programs, tmp_path):
    node = start_node(programs, tmp_path)
    register(node, "demo", "a", "http://10.0.0.2", "dev", "sh001")
    source, mount = tmp_path / "source", tmp_path / "mount"
    source.write_text("a text that is longer than the new one\n")
    mount.touch()
    (tmp_path / "in").write_text("{{each demo}}\n{{host}}:{{port}}\n{{end}}\n")
    watch = programs.start(
        "unshare", "--mount", "sh", "-ec", f'mount --bind {source} {mount}; exec "$@"', "-",
        DISCOVERY, "watch", "demo", "--server", node, "--env", "dev",
        "--template", tmp_path / "in", "--output", mount, stderr=subprocess.PIPE, text=True)
    eventually(lambda: source.read_text() == "10.0.0.2:80\n")
    assert "so it is overwritten" in watch.stderr.readline()
