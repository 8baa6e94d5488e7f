"""A cluster from `discovery init`, whose nodes run on machines of their own."""
import os
import ssl
import subprocess

from harness import DISCOVERY, Client, Host, Refused, eventually

NAME = "registry.example.com"


class LockedDownCluster:
    """Has two zones of two nodes, and a team that may write the apps `shop.*` and `stock`."""

    def __init__(self, programs, folder, settings=""):
        self.folder, self.nodes = folder, []
        # In the order in which problems name the nodes.
        self.hosts = sorted((Host(programs) for _ in range(4)), key=lambda host: host.address)
        self.addresses = [host.address for host in self.hosts]
        self.ca = folder / "cluster/ca.crt"
        (folder / "discovery").symlink_to(DISCOVERY)
        self.variables = {"PATH": f"{folder}:{os.environ['PATH']}"}
        a, b = ",".join(self.addresses[:2]), ",".join(self.addresses[2:])
        self.token = self.run(f"""
            discovery init cluster --env dev --zone local={a} --zone b={b}
            sed -i 's/^# names/names/' cluster/discovery.toml
            printf '{settings}' >>cluster/discovery.toml
            discovery token new shop --write 'dev/shop*' --write dev/stock --read '*' \\
                --file cluster/auth.toml""").split()[-1]

    def start(self):
        self.run("discovery init cluster")
        for host in self.hosts:
            file = self.folder / f"cluster/{host.address}/discovery.toml"
            self.nodes.append(host.start(DISCOVERY, "serve", "--config", file))
        eventually(lambda: self.run(". cluster/operator.env; discovery status --count 4"), 90)
        return self

    def attempt(self, script, at=None):
        """`at`: the machine that runs the script."""
        return subprocess.run(
            [*(at.entry if at else []), "sh", "-ec", f"cd {self.folder}\n{script}"],
            env=self.variables, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            timeout=60)

    def run(self, script, at=None):
        result = self.attempt(script, at)
        if result.returncode != 0:
            raise Refused(f"{script}\nprints:\n{result.stdout}")
        return result.stdout

    def client(self, token, index=0):
        context = ssl.create_default_context(cafile=self.ca)
        return Client(f"{self.addresses[index]}:7443", tls=context, token=token)
