"""Stands in for the kubelets of all nodes, and for DNS.

Each pod runs from the image's files in its own network, mount, process and host name namespaces,
with its user, read-only root, environment, volumes, readiness probe, preStop hook and grace period.
Resource limits, seccomp and the other probes are not applied.
"""

import base64
import collections
import contextlib
import http.client
import os
import pathlib
import re
import shlex
import signal
import ssl
import subprocess
import threading
import time

from control_plane import NAMESPACE
from support import network
from volumes import NODE_LOCAL, ZONAL

PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin"
ENTRY_POINT = ["/usr/local/bin/troupe-entrypoint"]
HOSTS_BYTES = 16384
# Like the kubelet, the probes do not verify the server's certificate.
PROBE_TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
PROBE_TLS.check_hostname = False
PROBE_TLS.verify_mode = ssl.CERT_NONE


def expand(text, variables):
    """Kubernetes' expansion of $(NAME) and $$."""
    return re.sub(r"\$\$|\$\((\w+)\)",
                  lambda match: variables.get(match[1], match[0]) if match[1] else "$", text)


def claims_of(spec):
    return {claim["claimName"] for volume in spec["volumes"]
            if (claim := volume.get("persistentVolumeClaim"))}


class Ipv6Network(network.Network):
    """The members have no IPv4 address except on loopback."""

    def __init__(self, members):
        super().__init__(members)
        network.ip("address", "add", "fd00:99::fe/64", "dev", "members", "nodad")
        for member in members:
            for words in (("-4", "address", "flush", "dev", "up0"),
                          ("address", "add", f"fd00:99::{member}/64", "dev", "up0", "nodad")):
                subprocess.run([*self.inside(member), "ip", *words], check=True)


class Pod:
    def __init__(self, node, item, place):
        self.node, self.place = node, place
        self.metadata, self.spec = item["metadata"], item["spec"]
        self.name, self.uid = self.metadata["name"], self.metadata["uid"]
        (self.container,) = self.spec["containers"]
        self.address = f"fd00:99::{place}" if node.cluster.ipv6 else node.network.host(place)
        self.log = node.home / f"{self.name}.{self.uid[:8]}.log"
        self.user = self.spec["securityContext"]["runAsUser"]
        self.process = self.variables = self.status = self.pre_stop = self.deleted_at = None
        self.is_signalled = False

    def _field(self, reference):
        annotation = re.fullmatch(r"metadata\.annotations\['(.*)'\]", reference["fieldPath"])
        if annotation:
            return self.metadata["annotations"][annotation[1]]
        return self.metadata[reference["fieldPath"].removeprefix("metadata.")]

    def _secret(self, name):
        return {key: base64.b64decode(value).decode()
                for key, value in self.node.cluster.get(f"secrets/{name}")["data"].items()}

    def _environment(self):
        variables = {"PATH": PATH}
        for variable in self.container.get("env", []):
            name, source = variable["name"], variable.get("valueFrom", {})
            if "fieldRef" in source:
                variables[name] = self._field(source["fieldRef"])
            elif reference := source.get("secretKeyRef"):
                variables[name] = self._secret(reference["name"])[reference["key"]]
            elif reference := source.get("configMapKeyRef"):
                found = self.node.cluster.get(f"configmaps/{reference['name']}")
                if found or not reference.get("optional"):
                    variables[name] = found["data"][reference["key"]]
            else:
                variables[name] = expand(variable["value"], variables)
        return variables

    def _volume(self, name):
        (volume,) = (volume for volume in self.spec["volumes"] if volume["name"] == name)
        folder, files, mode = self.node.home / f"{self.uid}-{name}", {}, 0
        if claim := volume.get("persistentVolumeClaim"):
            folder = self.node.volumes.directory(claim["claimName"])
        elif source := volume.get("secret"):
            files, mode = self._secret(source["secretName"]), source["defaultMode"]
            if "items" in source:
                files = {item["path"]: files[item["key"]] for item in source["items"]}
        elif source := volume.get("configMap"):
            files = self.node.cluster.get(f"configmaps/{source['name']}")["data"]
            mode = source["defaultMode"]
        elif source := volume.get("downwardAPI"):
            files = {item["path"]: self._field(item["fieldRef"]) for item in source["items"]}
            mode = source["defaultMode"]
        else:
            assert "emptyDir" in volume, volume
        folder.mkdir(exist_ok=True)
        os.chown(folder, 0, self.spec["securityContext"]["fsGroup"])
        folder.chmod(0o2775)
        for file, text in files.items():
            (folder / file).write_text(text)
            (folder / file).chmod(mode)
        return folder

    def start(self):
        root, self.variables = self.node.image, self._environment()
        steps = [["hostname", self.name], ["mount", "-o", "bind,ro", root, root],
                 ["mount", "-t", "proc", "proc", root / "proc"],
                 ["mount", "--rbind", "/dev", root / "dev"],
                 ["mount", "-o", "bind,ro", self.node.hosts, root / "etc/hosts"]]
        for mount in self.container["volumeMounts"]:
            target = root / mount["mountPath"].lstrip("/")
            target.mkdir(exist_ok=True)
            steps.append(["mount", "-o", "bind,ro" if mount.get("readOnly") else "bind",
                          self._volume(mount["name"]), target])
        words = self.container.get("command", ENTRY_POINT) + self.container.get("args", [])
        steps.append(["exec", "setpriv", "--no-new-privs", "chroot",
                      f"--userspec={self.user}:{self.user}", root, "env", "-C",
                      self.container.get("workingDir", "/"),
                      *(expand(word, self.variables) for word in words)])
        script = "\n".join(shlex.join(map(str, step)) for step in steps)
        self.log.touch()
        os.chown(self.log, self.user, self.user)  # As a container runtime does, for /proc/1/fd.
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                [*self.node.network.inside(self.place), "unshare", "--uts", "--mount", "--pid",
                 "--fork", "sh", "-ec", script], env=self.variables, stdin=subprocess.DEVNULL,
                stdout=log, stderr=log, cwd="/")

    def _first_process(self):
        pid = self.process.pid
        return pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().strip()

    def send(self, number):
        if self.process.poll() is None and (pid := self._first_process()):
            with contextlib.suppress(ProcessLookupError):  # It has just exited.
                os.kill(int(pid), number)

    def _inside(self):
        return ["nsenter", "-t", self._first_process(), "-m", "-u", "-n", "-p", "-r", "-w",
                "-S", str(self.user), "-G", str(self.user)]

    def execute(self, *command, text=None):
        """As `kubectl exec`."""
        return subprocess.run([*self._inside(), *command], env=self.variables, input=text or "",
                              text=True, capture_output=True, timeout=120, check=False)

    def terminate(self, grace_s):
        """Takes the next step: the preStop hook, SIGTERM, and after the grace period SIGKILL."""
        if self.deleted_at is None:
            self.deleted_at = time.monotonic()
            if hook := self.container.get("lifecycle", {}).get("preStop"):
                self.pre_stop = subprocess.Popen(
                    [*self._inside(), *hook["exec"]["command"]], env=self.variables,
                    stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        if time.monotonic() > self.deleted_at + grace_s:
            self.send(signal.SIGKILL)
        elif not self.is_signalled and (not self.pre_stop or self.pre_stop.poll() is not None):
            self.is_signalled = True
            self.send(signal.SIGTERM)

    def http(self, path, scheme="HTTP", host=None):
        """Returns the status and the body, or 0 if the port does not answer."""
        (port,) = (port["containerPort"] for port in self.container["ports"]
                   if port["name"] == "http")
        connection = (http.client.HTTPSConnection(self.address, port, timeout=10, context=PROBE_TLS)
                      if scheme == "HTTPS" else http.client.HTTPConnection(self.address, port, 10))
        with contextlib.closing(connection):
            try:
                connection.request("GET", path, headers={"Host": host} if host else {})
                response = connection.getresponse()
                return response.status, response.read().decode()
            except (OSError, http.client.HTTPException) as error:
                return 0, str(error)

    def is_ready(self):
        probe = self.container.get("readinessProbe", {}).get("httpGet")
        if "readinessGates" in self.spec:
            return False
        return not probe or self.http(probe["path"], probe["scheme"])[0] == 200


class Nodes(contextlib.ExitStack):
    def __init__(self, cluster, image, volumes):
        super().__init__()
        self.cluster, self.image, self.volumes = cluster, image, volumes
        self.home = cluster.home / "node"
        self.hosts = self.home / "hosts"
        self.pods = {}  # by uid
        self.broken = set()  # The names of the pods whose processes are killed at once.
        self._free_places = collections.deque(range(1, 21))  # A new pod gets a new address.
        self._stopping = threading.Event()

    def start(self):
        self.home.mkdir()
        self.hosts.touch()
        (self.image / "etc/hosts").touch()
        self.network = (Ipv6Network if self.cluster.ipv6 else network.Network)(self._free_places)
        self.callback(self.network.remove)
        thread = threading.Thread(target=self._run)
        thread.start()
        self.callback(thread.join)
        self.callback(self._stopping.set)

    def add(self, name, zone):
        capacity = {"cpu": "4", "memory": "8Gi", "pods": "110"}
        self.cluster.call("POST", "/nodes", {
            "metadata": {"name": name, "labels": {NODE_LOCAL: name, ZONAL: zone}},
            "status": {"capacity": capacity, "conditions": [{"type": "Ready", "status": "True"}]}})

    def named(self, prefix):
        return [pod for pod in list(self.pods.values()) if pod.name.startswith(prefix)]

    def logs(self):
        files = sorted(self.home.glob("*.log"), key=lambda file: file.stat().st_mtime)
        return "".join(f"\n--- {file.name}\n{file.read_text()[-1500:]}" for file in files[-8:])

    def _run(self):
        try:
            while not self._stopping.wait(0.5):
                self.volumes.provision()
                items = self.cluster.get("pods")["items"]
                for item in items:
                    self._synchronise(item)
                for uid in self.pods.keys() - {item["metadata"]["uid"] for item in items}:
                    self._remove(uid)
                self._publish_names()
        finally:
            for uid in list(self.pods):
                self._remove(uid)

    def _remove(self, uid):
        pod = self.pods.pop(uid)
        while pod.process.poll() is None:
            pod.send(signal.SIGKILL)
        if pod.pre_stop:
            pod.pre_stop.wait()  # It has ended with the pod's process namespace.
        self._free_places.append(pod.place)

    def _publish_names(self):
        """The names of the headless Services and of their pods, as a cluster's DNS has them."""
        names = "127.0.0.1 localhost\n"
        for item in self.cluster.get("endpointslices", "apis/discovery.k8s.io/v1")["items"]:
            labels = item["metadata"]["labels"]
            service = labels["kubernetes.io/service-name"]
            for endpoint in item["endpoints"] or []:
                if "service.kubernetes.io/headless" in labels and endpoint["conditions"]["ready"]:
                    own = [f"{endpoint['hostname']}.{service}"] if "hostname" in endpoint else []
                    names += "".join(f"{endpoint['addresses'][0]} {name} {name}.{NAMESPACE}.svc\n"
                                     for name in (service, *own))
        names = "127.0.0.1 kubernetes.default.svc\n::1 kubernetes.default.svc\n" + names
        with open(self.hosts, "r+") as file:  # A reader never sees the file truncated.
            file.write(names.ljust(HOSTS_BYTES, "\n"))

    def _can_attach(self, spec):
        """A ReadWriteOnce volume is on one node at a time."""
        return not any(pod.process.poll() is None and pod.spec["nodeName"] != spec["nodeName"]
                       and claims_of(pod.spec) & claims_of(spec) for pod in self.pods.values())

    def _synchronise(self, item):
        name, uid = item["metadata"]["name"], item["metadata"]["uid"]
        if "nodeName" not in item["spec"]:
            return
        pod, is_deleted = self.pods.get(uid), "deletionTimestamp" in item["metadata"]
        if is_deleted and pod and pod.process.poll() is None:
            pod.terminate(item["metadata"]["deletionGracePeriodSeconds"])
        elif is_deleted:
            self.cluster.call("DELETE", f"pods/{name}",
                              {"gracePeriodSeconds": 0, "preconditions": {"uid": uid}})
        elif pod:
            self._report(pod)
        elif self._can_attach(item["spec"]):
            pod = Pod(self, item, self._free_places.popleft())
            pod.start()
            self.pods[uid] = pod

    def _report(self, pod):
        code = pod.process.poll()
        if pod.name in self.broken:
            pod.send(signal.SIGKILL)
            status = "Running", False
        elif code is None:
            status = "Running", pod.is_ready()
        elif pod.spec["restartPolicy"] == "Always":
            pod.start()
            status = "Running", False
        else:
            status = "Failed" if code else "Succeeded", False
        if status != pod.status:
            pod.status = status
            self.cluster.call("PATCH", f"pods/{pod.name}/status", {"status": {
                "phase": status[0], "podIP": pod.address, "podIPs": [{"ip": pod.address}],
                "conditions": [{"type": "Ready", "status": str(status[1])}]}})
