"""A real Kubernetes control plane on loopback: etcd, the API server, the scheduler and controllers.

The process must be in a private network namespace. Helm and kubectl get only this cluster's
configuration, so they never reach a cluster of the user.
"""

import contextlib
import http.client
import json
import os
import pathlib
import secrets
import ssl
import subprocess
import tempfile

from support import network, servers
from support.servers import wait_until

FOLDER = servers.ROOT / "configs/kubernetes"
CHART = FOLDER / "chart"
NAMESPACE = "test"
PORT = 6443
CONTROLLERS = ("statefulset,deployment,replicaset,job,garbagecollector,pvc-protection,"
               "serviceaccount,persistentvolume-binder,endpointslice")


def settings(values):
    """Helm's arguments for values, in whose names `__` stands for a dot."""
    return [f"--set-json={name.replace('__', '.')}={json.dumps(value)}"
            for name, value in values.items()]


class ControlPlane(contextlib.ExitStack):
    def __init__(self, ipv6=False):
        super().__init__()
        self.ipv6 = ipv6
        self.home = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory()))
        self._token = secrets.token_hex()
        self._variables = {"PATH": os.environ["PATH"], "HOME": str(self.home),
                           "KUBECONFIG": str(self.home / "kubeconfig")}
        self._processes = {}

    def start(self):
        network.ip("link", "set", "lo", "up")
        self.run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=api",
                 "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "api.key", "-out", "api.crt")
        self._tls = ssl.create_default_context(cafile=self.home / "api.crt")
        (self.home / "tokens").write_text(f"{self._token},admin,1,system:masters\n")
        (self.home / "kubeconfig").touch(0o600)
        (self.home / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": f"https://127.0.0.1:{PORT}",
                                                      "certificate-authority": "api.crt"}}],
            "users": [{"name": "test", "user": {"token": self._token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test",
                                                      "namespace": NAMESPACE}}]}))
        services = "fd00:96::/112" if self.ipv6 else "10.96.0.0/24"
        self._spawn("etcd", "--data-dir=etcd", "--unsafe-no-fsync")
        self._spawn("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379",
                    "--bind-address=127.0.0.1", f"--secure-port={PORT}",
                    "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
                    "--tls-cert-file=api.crt", "--tls-private-key-file=api.key",
                    "--token-auth-file=tokens", f"--service-cluster-ip-range={services}",
                    "--disable-admission-plugins=TaintNodesByCondition",
                    "--service-account-issuer=test", "--service-account-key-file=api.key",
                    "--service-account-signing-key-file=api.key")
        wait_until(self._is_ready, "the API server", timeout_s=300, poll_s=0.5)
        self._spawn("kube-controller-manager", "--kubeconfig=kubeconfig", "--leader-elect=false",
                    "--secure-port=0", f"--controllers={CONTROLLERS}")
        self._spawn("kube-scheduler", "--kubeconfig=kubeconfig", "--leader-elect=false",
                    "--secure-port=0")
        self.kubectl("create", "namespace", NAMESPACE)
        self.kubectl("label", "namespace", NAMESPACE, "pod-security.kubernetes.io/warn=restricted",
                     "pod-security.kubernetes.io/enforce=restricted")
        wait_until(lambda: self.get("serviceaccounts/default"), "the controllers", 300, 0.5)

    def _spawn(self, *command):
        with open(self.home / f"{command[0]}.log", "wb") as log:
            process = self._processes[command[0]] = subprocess.Popen(
                command, cwd=self.home, env=self._variables, stdout=log, stderr=log)
        self.callback(process.wait)
        self.callback(process.kill)

    def _is_ready(self):
        for name, process in self._processes.items():
            assert process.poll() is None, (self.home / f"{name}.log").read_text()[-3000:]
        try:
            return self._request("GET", "/readyz")[0] == 200
        except OSError:
            return False

    def _request(self, method, path, body=None):
        connection = http.client.HTTPSConnection("127.0.0.1", PORT, timeout=60, context=self._tls)
        kind = "merge-patch+json" if method == "PATCH" else "json"
        with contextlib.closing(connection):
            connection.request(method, path, body and json.dumps(body), {
                "Authorization": f"Bearer {self._token}", "Content-Type": f"application/{kind}"})
            response = connection.getresponse()
            return response.status, response.read()

    def call(self, method, path, body=None, group="api/v1"):
        """Returns the reply, or None if the object is gone or has been replaced. A path that begins
        with a slash is outside the namespace."""
        scope = "" if path.startswith("/") else f"/namespaces/{NAMESPACE}/"
        status, text = self._request(method, f"/{group}{scope}{path}", body)
        if status in (404, 409):
            return None
        assert status < 300, text
        return json.loads(text)

    def get(self, path, group="api/v1"):
        return self.call("GET", path, group=group)

    def run(self, *command, text=None, fails=False):
        """Returns the output, or with `fails` the error."""
        done = subprocess.run(command, cwd=self.home, env=self._variables, input=text, text=True,
                              capture_output=True, timeout=900, check=False)
        assert bool(done.returncode) == fails, f"{command}:\n{done.stdout}{done.stderr}"
        return done.stderr if fails else done.stdout

    def kubectl(self, *words, **options):
        return self.run("kubectl", *words, **options)

    def helm(self, verb, release, *words, fails=False, **values):
        return self.run("helm", verb, release, CHART, *words, *settings(values), fails=fails)
