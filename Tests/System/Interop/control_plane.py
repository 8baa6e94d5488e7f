"""A real API server of Kubernetes with etcd and RBAC, and one namespace. No kubelet runs."""
import json
import ssl

from harness import GATEWAY, JSON, Server, free_address, free_port, new_certificate


class ControlPlane(Server):
    def __init__(self, programs, namespace):
        self.folder = folder = programs.new_folder()
        self.namespace, self.authority = namespace, folder / "apiserver.crt"
        store, peers, port = f"http://{free_address()}", f"http://{free_address()}", free_port()
        programs.start(
            "etcd", "--data-dir", folder / "etcd", "--listen-client-urls", store,
            "--advertise-client-urls", store, "--listen-peer-urls", peers)
        key = new_certificate(folder, rsa=True).key
        tokens = programs.save("tokens", "secret,admin,1,system:masters\n")
        super().__init__(
            programs, f"127.0.0.1:{port}", "kube-apiserver", f"--etcd-servers={store}",
            f"--secure-port={port}", "--bind-address=127.0.0.1", f"--advertise-address={GATEWAY}",
            f"--cert-dir={folder}", "--authorization-mode=RBAC", f"--token-auth-file={tokens}",
            f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}",
            "--service-account-issuer=https://test", "--disable-admission-plugins=ServiceAccount",
            "--service-cluster-ip-range=10.78.0.0/24,fd78::/120")
        self.tls = ssl._create_unverified_context()
        self.headers = {"Authorization": "Bearer secret", "Content-Type": JSON}
        self.start()
        labels = {"pod-security.kubernetes.io/warn": "restricted"}
        self.call("POST", "/api/v1/namespaces", {"metadata": {"name": namespace, "labels": labels}})

    def is_ready(self):
        return self.get("/readyz")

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

    def patch(self, path, body):
        self.call("PATCH", path, body, {"Content-Type": "application/merge-patch+json"})

    def create(self, item):
        group = "api" if item["apiVersion"] == "v1" else "apis"
        kinds = (item["kind"].lower() + "s").replace("ys", "ies")
        scope = "" if kinds.startswith("cluster") else f"/namespaces/{self.namespace}"
        path = f"/{group}/{item['apiVersion']}{scope}/{kinds}"
        return self.call("POST", f"{path}?fieldValidation=Strict", item)
