"""A node's TLS against other programs, and against other releases of OpenSSL."""
import http.server
import os
import ssl
import subprocess
import threading
from pathlib import Path

import pytest

from support import DISCOVERY, free_port, start_node

CONDA = Path(os.environ["INTEROP_TOOLS"]) / "conda"


@pytest.fixture
def files(tmp_path):
    chain, key = tmp_path / "chain", tmp_path / "key"
    subprocess.run([
        "openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc", "-subj", "/CN=web",
        "-out", chain, "-keyout", key], check=True)
    return chain, key


class Healthy(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(204)
        self.end_headers()


@pytest.mark.parametrize("only", ["CBC", "P-521"])
def test_a_check_passes_at_a_server_that_go_can_call(programs, tmp_path, files, dev_env, only):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*files)
    if only == "CBC":
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        context.set_ciphers("ECDHE-RSA-AES128-SHA")
    else:
        context.set_ecdh_curve("secp521r1")
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Healthy)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    node = start_node(programs, tmp_path, 'checks.allow = ["127.0.0.1"]')
    url = f"https://127.0.0.1:{server.server_port}"
    subprocess.run([
        DISCOVERY, "register", "web", "a", "--addr", url, "--server", node,
        "--check", f"{url}/ interval=1s verify=false"], check=True)
    waited = subprocess.run([DISCOVERY, "wait", "web", "--timeout", "30s", "--server", node])
    assert waited.returncode == 0


@pytest.mark.skipif(not (CONDA / "bin/openssl").exists(), reason="needs OpenSSL 3.5")
def test_a_node_with_a_new_openssl_agrees_on_a_post_quantum_key(
        programs, tmp_path, files, monkeypatch):
    monkeypatch.setenv("LD_PRELOAD", f"{CONDA}/lib/libcrypto.so.3 {CONDA}/lib/libssl.so.3")
    address = f"127.0.0.1:{free_port()}"
    start_node(
        programs, tmp_path,
        f'[tls]\nlisten = "{address}"\ncertificate = "{files[0]}"\nkey = "{files[1]}"')
    client = subprocess.run(
        [CONDA / "bin/openssl", "s_client", "-connect", address], input="", text=True,
        capture_output=True, timeout=30)
    assert "group: X25519MLKEM768" in client.stdout
