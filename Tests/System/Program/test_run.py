"""`discovery run` behind a proxy that refuses a request."""
import subprocess
import sys
import time

from harness import DISCOVERY, ZONE, Response, StandIn, eventually, free_port

LISTENER = "import socket, sys; s = socket.create_server(('127.0.0.1', {})); sys.stdin.read()"


def test_a_refused_heartbeat_is_repeated_before_the_next_is_due(node, programs):
    heartbeats, port = [], free_port()

    def respond(request):
        if request.path.startswith("/discovery/renew"):
            heartbeats.append(time.monotonic())
            if len(heartbeats) == 2:
                return Response(200, '{"code":-503,"message":"the node is stopping"}')
        response = request.pass_on(node)
        return response._replace(body=response.body.replace(str(node), proxy.address))

    proxy = StandIn(respond)
    programs.start(
        DISCOVERY, "run", "demo", "me", "--addr", f"http://127.0.0.1:{port}", "--lease", "24s",
        "--server", proxy.address, "--env", "dev", "--zone", ZONE, "--",
        sys.executable, "-c", LISTENER.format(port), stdin=subprocess.PIPE)
    eventually(lambda: len(heartbeats) > 2, 30)
    assert heartbeats[2] - heartbeats[1] < 6
