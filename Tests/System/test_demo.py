"""The demo of compose.yaml. image.sh builds its image, and runs this in a network of its own."""
import json
import subprocess
import time
import unittest
import urllib.request

HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def output(*words):
    return subprocess.run(words, check=True, text=True, stdout=subprocess.PIPE, timeout=120).stdout


def compose(*words):
    return output("docker-compose", *words)


def get(url, body=None):
    request = urllib.request.Request(url, body, {"Content-Type": "application/json"})
    with HTTP.open(request, timeout=5) as response:
        return response.read().decode()


def passing(name):
    return json.loads(get(f"http://127.0.0.1:7171/v1/health/service/{name}?passing"))


class Demo(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.addClassCleanup(compose, "down", "--volumes")
        compose("up", "--detach", "--no-build")

    def setUp(self):
        self.eventually(lambda: (len(passing("web")), len(passing("billing"))) == (2, 1))

    def eventually(self, condition):
        end = time.monotonic() + 60
        while True:
            try:
                if condition():
                    return
            except (OSError, subprocess.CalledProcessError) as error:
                print(error)
            self.assertLess(time.monotonic(), end, compose("logs"))
            time.sleep(0.5)

    def test_three_nodes_have_no_problem(self):
        self.eventually(lambda: "no problems" in compose(
            "exec", "-T", "node2", "discovery", "status", "--count", "3"))

    def test_every_protocol_lists_the_providers(self):
        address = passing("billing")[0]["Service"]["Address"]
        self.assertEqual(get(f"http://{address}:8080/"), "billing 1\n")
        eds = json.dumps({"node": {"id": "a"}, "resource_names": ["billing"]}).encode()
        for text in [
                get("http://127.0.0.1:7171/discovery/fetch?env=dev&appid=billing&status=1"),
                get("http://127.0.0.1:7171/eureka/apps/BILLING"),
                get("http://127.0.0.1:7171/v3/discovery:endpoints", eds),
                *(output("dig", "@127.0.0.1", "-p", "8600", way, "billing.service.consul")
                  for way in ("+notcp", "+tcp"))]:
            self.assertIn(address, text)
        self.assertIn("<title>", get("http://127.0.0.1:7172/"))

    def test_a_node_runs_without_root_and_is_healthy(self):
        self.assertEqual(compose("exec", "-T", "node1", "id", "-u"), "10001\n")
        output("podman", "healthcheck", "run", compose("ps", "--quiet", "node1").strip())

    def test_a_stopped_provider_leaves_and_returns(self):
        compose("stop", "web2")
        self.eventually(lambda: len(passing("web")) == 1)
        compose("start", "web2")
        self.eventually(lambda: len(passing("web")) == 2)


if __name__ == "__main__":
    unittest.main()
