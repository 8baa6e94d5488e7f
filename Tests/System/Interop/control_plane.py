"""A real API server of Kubernetes with etcd and RBAC, and one namespace. No kubelet runs."""
import json
import ssl
import subprocess
import urllib.request

from support import GATEWAY, eventually, free_port

HTTPS = urllib.request.build_opener(
    urllib.request.ProxyHandler({}),
    urllib.request.HTTPSHandler(context=ssl._create_unverified_context()))


class ControlPlane:
    def __init__(self, programs, folder, namespace):
        self.programs, self.folder, self.namespace = programs, folder, namespace
        store, peers, self.port = f"http://127.0.0.1:{free_port()}", free_port(), free_port()
        self.url, self.authority = f"https://127.0.0.1:{self.port}", folder / "apiserver.crt"
        programs.start(
            "etcd", "--data-dir", folder / "etcd", "--listen-client-urls", store,
            "--advertise-client-urls", store, "--listen-peer-urls", f"http://127.0.0.1:{peers}")
        key, tokens = folder / "key", folder / "tokens"
        subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True)
        tokens.write_text("secret,admin,1,system:masters\n")
        self.flags = [
            f"--etcd-servers={store}", f"--secure-port={self.port}", "--bind-address=127.0.0.1",
            f"--advertise-address={GATEWAY}", f"--cert-dir={folder}", "--authorization-mode=RBAC",
            f"--token-auth-file={tokens}", f"--service-account-key-file={key}",
            f"--service-account-signing-key-file={key}", "--service-account-issuer=https://test",
            "--service-cluster-ip-range=10.78.0.0/24,fd78::/120",
            "--disable-admission-plugins=ServiceAccount"]
        self.start()
        labels = {"pod-security.kubernetes.io/warn": "restricted"}
        self.call("/api/v1/namespaces", {"metadata": {"name": namespace, "labels": labels}})

    def start(self):
        self.server = self.programs.start("kube-apiserver", *self.flags)
        eventually(lambda: self.call("/readyz"), seconds=90)

    def start_slice_controller(self):
        cluster = {"server": self.url, "certificate-authority": str(self.authority)}
        (self.folder / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": "secret"}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))
        return self.programs.start(
            "kube-controller-manager", f"--kubeconfig={self.folder}/kubeconfig", "--secure-port=0",
            "--controllers=endpointslice", "--leader-elect=false", "--max-endpoints-per-slice=2")

    def call(self, path, body=None, method=None):
        kind = "merge-patch+json" if method == "PATCH" else "json"
        request = urllib.request.Request(
            self.url + path, body and json.dumps(body).encode(),
            {"Authorization": "Bearer secret", "Content-Type": f"application/{kind}"},
            method=method)
        return HTTPS.open(request, timeout=10)

    def create(self, item):
        group = "api" if item["apiVersion"] == "v1" else "apis"
        kinds = (item["kind"].lower() + "s").replace("ys", "ies")
        scope = "" if kinds.startswith("cluster") else f"/namespaces/{self.namespace}"
        path = f"/{group}/{item['apiVersion']}{scope}/{kinds}"
        return self.call(f"{path}?fieldValidation=Strict", item)
