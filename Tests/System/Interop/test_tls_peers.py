"""A node's TLS against other programs, and against other releases of OpenSSL."""
import os
import ssl
import subprocess
from pathlib import Path

import pytest

from harness import ROOT, Node, Response, StandIn, attempt, free_address, new_certificate

CONDA = Path(os.environ["INTEROP_TOOLS"]) / "conda"
HEADERS = CONDA.parent / "openssl4/include"


@pytest.mark.parametrize("only", ["CBC", "P-521"])
def test_a_check_passes_at_a_server_that_go_can_call(programs, tmp_path, dev_env, only):
    context = new_certificate(tmp_path, "DNS:web", rsa=True).context()
    if only == "CBC":
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        context.set_ciphers("ECDHE-RSA-AES128-SHA")
    else:
        context.set_ecdh_curve("secp521r1")
    url = StandIn(lambda _: Response(204), tls=context).url
    node = Node(programs, 'checks.allow = ["127.0.0.1"]').start()
    node.run("register", "web", "a", "--addr", url, "--check", f"{url}/ interval=1s verify=false")
    node.run("wait", "web", "--timeout", "30s")


@pytest.mark.skipif(not (CONDA / "bin/openssl").exists(), reason="needs OpenSSL 3.5")
def test_a_node_with_a_new_openssl_agrees_on_a_post_quantum_key(programs, tmp_path):
    address, libraries = free_address(), f"{CONDA}/lib/libcrypto.so.3 {CONDA}/lib/libssl.so.3"
    settings = new_certificate(tmp_path, rsa=True).listener(address)
    Node(programs, settings, env=os.environ | {"LD_PRELOAD": libraries}).start()
    client = attempt(CONDA / "bin/openssl", "s_client", "-connect", address, input="")
    assert "group: X25519MLKEM768" in client.stdout


@pytest.mark.skipif(not HEADERS.exists(), reason="needs the headers of OpenSSL 4")
def test_the_shims_compile_without_a_warning_against_openssl_4():
    shims = (ROOT / "Sources/CDiscoveryOpenSSL").glob("*.h")
    subprocess.run(["gcc", "-fsyntax-only", "-Wall", "-Werror", "-I", HEADERS, *shims], check=True)
