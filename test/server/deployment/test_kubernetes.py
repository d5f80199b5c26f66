#!/usr/bin/python3
"""configs/kubernetes without a cluster. Each pod is a set of network, host name and mount
namespaces that runs the image's entry point with the manifest's arguments, volumes and probes.
test/release/kubernetes tests the chart, outside CI."""

import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile
import unittest

import yaml
from kazoo.client import KazooClient
from kazoo.retry import KazooRetry

from support import network, servers
from support.case import main
from support.http import Http
from support.servers import wait_until

WHY_NOT = network.impossible()
FOLDER = servers.ROOT / "configs/kubernetes"
OBJECTS = {(item["kind"], item["metadata"]["name"]): item
           for item in yaml.safe_load_all((FOLDER / "statefulset.yaml").read_text())}
STATEFUL_SET = OBJECTS["StatefulSet", "troupe"]["spec"]
POD = STATEFUL_SET["template"]["spec"]
(CONTAINER,) = POD["containers"]
PORTS = {port["name"]: port["containerPort"] for port in CONTAINER["ports"]}
ORDINALS = range(STATEFUL_SET["replicas"])
IMAGE = (FOLDER / "Containerfile").read_text()

# The values of the variables that come from the Secret or from a ConfigMap.
VARIABLES = {"TROUPE_SECRET": "a-secret", "TROUPE_AUTH": "digest:super:a password"}


def entry_point():
    """The source file that the image copies to its ENTRYPOINT."""
    (installed,) = json.loads(re.search(r"^ENTRYPOINT (.*)", IMAGE, re.MULTILINE)[1])
    return servers.ROOT / re.search(rf"^COPY (\S+) {installed}$", IMAGE, re.MULTILINE)[1]


class Manifest(unittest.TestCase):
    def test_the_objects_refer_to_each_other(self):
        labels = STATEFUL_SET["template"]["metadata"]["labels"]
        budget = OBJECTS["PodDisruptionBudget", "troupe"]["spec"]
        headless = OBJECTS["Service", STATEFUL_SET["serviceName"]]["spec"]
        for selector in (STATEFUL_SET["selector"], budget["selector"]):
            self.assertEqual(selector["matchLabels"], labels)
        for service in (headless, OBJECTS["Service", "troupe"]["spec"]):
            self.assertEqual(service["selector"], labels)
            for port in service["ports"]:
                self.assertEqual(PORTS[port["targetPort"]], port["port"])
        self.assertGreater(len(ORDINALS) - budget["maxUnavailable"], len(ORDINALS) / 2)
        self.assertIn(f"USER {POD['securityContext']['runAsUser']}:", IMAGE)
        # The test below starts the pods at once and resolves their names before they are ready.
        self.assertEqual((STATEFUL_SET["podManagementPolicy"], headless["clusterIP"],
                          headless["publishNotReadyAddresses"]), ("Parallel", "None", True))

    def test_the_chart_has_the_same_deployment_file(self):
        deployment = yaml.safe_load(OBJECTS["ConfigMap", "troupe"]["data"]["troupe.yaml"])
        del deployment["components"]["peers"]["members"]
        del deployment["components"]["http"]["allowed_hosts"]
        self.assertEqual(yaml.safe_load((FOLDER / "chart/troupe.yaml").read_text()), deployment)

    def test_the_chart_has_the_same_pre_stop_hook(self):
        self.assertEqual((FOLDER / "chart/scripts/keep-quorum.sh").read_text(),
                         OBJECTS["ConfigMap", "troupe"]["data"]["keep-quorum.sh"])

    def test_the_chart_has_this_release_and_a_schema_for_each_value(self):
        chart = yaml.safe_load((FOLDER / "chart/Chart.yaml").read_text())
        version = subprocess.check_output([servers.troupe_program(), "--version"], text=True)
        self.assertEqual({chart["version"], chart["appVersion"]}, {version.split()[1]})
        schema = json.loads((FOLDER / "chart/values.schema.json").read_text())
        values = yaml.safe_load((FOLDER / "chart/values.yaml").read_text())
        self.assertLessEqual(values.keys(), schema["properties"].keys())
        # An upgrade with --reuse-values lacks the values that a later chart has added.
        self.assertEqual([name for name in values if name != "runMissed"], schema["required"])

    def test_the_restore_pod_sees_the_files_of_the_first_member(self):
        pod = yaml.safe_load((FOLDER / "restore.yaml").read_text())["spec"]
        (container,) = pod["containers"]
        self.assertEqual(pod["securityContext"], POD["securityContext"])
        self.assertIn(container["env"][0], CONTAINER["env"])
        self.assertEqual(container["volumeMounts"][:2], CONTAINER["volumeMounts"][:2])
        (claim,) = STATEFUL_SET["volumeClaimTemplates"]
        name = claim["metadata"]["name"]
        self.assertIn({"name": name, "persistentVolumeClaim": {"claimName": f"{name}-troupe-0"}},
                      pod["volumes"])


class PreStopHook(unittest.TestCase):
    """troupe-2 is being deleted, and troupe-0 has no pod until the second `back`. Shell functions
    stand in for the cluster and the clock. The pods' addresses equal their names."""

    CLUSTER = """
        now=0
        sleep() { now=$((now + 1)); }  # polling advances the clock at once
        cut() { echo $now; }  # reads the uptime
        date() { echo $((now * 1000)); }  # The wall clock is wrong.
        uname() { echo troupe-2; }
        getent() {
          eval "$NO_DNS" && return 2
          [ $2 != kubernetes.default.svc ] || echo api STREAM
          for pod in troupe-1 $([ $now -lt $BACK ] || echo troupe-0); do
            [ $2 != $pod ] && [ $2 != ready ] || echo $pod STREAM
          done
        }
        timeout() {
          eval "$NO_LIST" && return 1
          echo id role state lag address
          echo 1 follower $([ $now -lt $BACK ] && echo down || echo synced) 0 troupe-0:2888
          echo 2 leader synced 0 troupe-1:2888
          echo 3 follower synced 0 troupe-2:2888
        }
        """

    def stop_time(self, back, no_dns="false", no_list="false"):
        hook = OBJECTS["ConfigMap", "troupe"]["data"]["keep-quorum.sh"]
        script = self.CLUSTER + hook.replace("/proc/1/fd/2", "/dev/null") + "echo $now"
        return int(subprocess.check_output(["sh", "-c", script], timeout=60, env={
            "PATH": os.environ["PATH"], "READY_VOTERS": "ready", "BACK": str(back),
            "NO_DNS": no_dns, "NO_LIST": no_list}))

    def test_a_voter_that_is_not_needed_stops(self):
        self.assertEqual(self.stop_time(back=0), 0)
        self.assertEqual(self.stop_time(back=50, no_list="true"), 3)

    def test_a_dns_error_stops_no_needed_voter(self):
        self.assertEqual(self.stop_time(back=5, no_dns="[ $now -lt 4 ]"), 34)
        self.assertEqual(self.stop_time(back=2, no_dns="[ $now-$2 = 0-troupe-1 ]"), 31)

    def test_a_voter_stops_when_the_release_has_no_names(self):
        self.assertEqual(self.stop_time(back=50, no_dns="[ $2 != kubernetes.default.svc ]"), 3)

    def test_a_short_outage_does_not_end_the_wait(self):
        outage = "[ $now -ge 5 ] && [ $now -lt 15 ]"
        self.assertEqual(self.stop_time(back=20, no_dns=outage), 49)
        self.assertEqual(self.stop_time(back=20, no_list=outage), 49)


@unittest.skipIf(WHY_NOT, WHY_NOT)
class Pods(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.processes = {}
        self.variables = dict(VARIABLES)

    def volume(self, name, ordinal):
        """The directory that stands for a pod's volume."""
        folder = self.home / f"{name}-{ordinal}"
        folder.mkdir(exist_ok=True)
        if name in (claim["metadata"]["name"] for claim in STATEFUL_SET["volumeClaimTemplates"]):
            (folder / "lost+found").mkdir(exist_ok=True)
            return folder
        (source,) = (volume for volume in POD["volumes"] if volume["name"] == name)
        if "emptyDir" in source:
            return folder
        for file, text in OBJECTS["ConfigMap", source["configMap"]["name"]]["data"].items():
            (folder / file).write_text(text)
        return folder

    def start(self, ordinal):
        # Empty file systems hide the machine's own /etc and /var/lib.
        script = ["set -e", f"hostname troupe-{ordinal}", "mount -t tmpfs none /var/lib",
                  "mount -t tmpfs none /etc", "touch /etc/hosts",
                  f"mount --bind {self.home}/hosts /etc/hosts",
                  "echo 'hosts: files' >/etc/nsswitch.conf"]
        for mount in CONTAINER["volumeMounts"]:
            options = "bind,ro" if mount.get("readOnly") else "bind"
            script += [f"mkdir {mount['mountPath']}",
                       f"mount -o {options} {self.volume(mount['name'], ordinal)} "
                       f"{mount['mountPath']}"]
        script.append("exec " + shlex.join([str(entry_point()), *CONTAINER["args"]]))
        variables = {variable["name"]: value for variable in CONTAINER["env"]
                     if (value := variable.get("value", self.variables.get(variable["name"])))}
        variables["PATH"] = f"{os.path.dirname(servers.troupe_program())}:/usr/bin:/bin"
        with open(self.home / f"{ordinal}.log", "ab") as log:
            process = self.processes[ordinal] = subprocess.Popen(
                [*self.network.inside(self.places[ordinal]), "unshare", "--uts", "--mount", "sh",
                 "-c", "\n".join(script)], env=variables, stdout=log, stderr=log, cwd="/")
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

    def stop(self, ordinal):
        self.processes[ordinal].terminate()
        self.assertEqual(self.processes[ordinal].wait(60), 0)

    def host(self, ordinal):
        return self.network.host(self.places[ordinal])

    def publish_names(self):
        (self.home / "hosts").write_text("".join(
            f"{self.host(ordinal)} troupe-{ordinal}.{STATEFUL_SET['serviceName']}\n"
            for ordinal in ORDINALS))

    def passes(self, probe, ordinal):
        log = (self.home / f"{ordinal}.log").read_text()
        self.assertIsNone(self.processes[ordinal].poll(), log)
        request = CONTAINER[probe]["httpGet"]
        return Http(PORTS[request["port"]], self.host(ordinal)).answers(request["path"])

    def wait_until_ready(self):
        wait_until(lambda: all(self.passes("readinessProbe", ordinal) for ordinal in ORDINALS),
                   "ready pods", timeout_s=40)

    def troupe(self, *words):
        """Runs a command from outside the pods, as the administrator."""
        return subprocess.check_output(
            [servers.troupe_program(), "--server", f"{self.host(0)}:{PORTS['native']}",
             "--auth", VARIABLES["TROUPE_AUTH"], *words], text=True,
            env={**os.environ, "TROUPE_TLS": "false"})

    def test_first_start_rolling_update_and_loss_of_the_quorum_and_the_volumes(self):
        self.network = network.Network(range(1, 5))
        self.addCleanup(self.network.remove)
        self.places = {ordinal: ordinal + 1 for ordinal in ORDINALS}
        (self.home / "hosts").write_text("")  # DNS learns of a pod only after its start.
        del self.variables["TROUPE_AUTH"]  # The rolling update adds this optional key.
        for ordinal in ORDINALS:
            self.start(ordinal)
        for ordinal in ORDINALS:
            wait_until(lambda: self.passes("startupProbe", ordinal), "a started pod")
            self.assertFalse(self.passes("readinessProbe", ordinal))
        self.publish_names()
        self.wait_until_ready()
        for ordinal in ORDINALS:
            address = self.host(ordinal), PORTS["zookeeper"]
            self.assertIn(f"serverId={ordinal + 1}\n", servers.four_letter(address, "conf"))
        self.assertIn("troupe_broadcast_serving", Http(PORTS["http"], self.host(0)).metrics())
        self.assertIn("troupe", self.troupe("ls", "/"))
        self.assertTrue(Http(PORTS["http"], self.host(0)).answers("/ui/"))
        self.variables = {**VARIABLES, "TROUPE_FOUNDED": "true"}

        client = KazooClient([f"{self.network.host(place)}:{PORTS['zookeeper']}"
                              for place in range(1, 5)], timeout=30,
                             connection_retry=KazooRetry(max_tries=-1, max_delay=0.2))
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        client.start(timeout=20)
        client.create("/held", ephemeral=True)
        session, spare = client.client_id[0], 4
        retry = KazooRetry(max_tries=-1, max_delay=0.2, deadline=30)
        for ordinal in reversed(ORDINALS):
            self.stop(ordinal)
            retry(client.ensure_path, f"/written-without-{ordinal}")
            # A new pod has a new address.
            self.places[ordinal], spare = spare, self.places[ordinal]
            self.start(ordinal)
            self.publish_names()
            self.wait_until_ready()
        self.assertEqual(retry(client.exists, "/held").ephemeralOwner, session)
        for ordinal in ORDINALS:
            self.assertTrue(retry(client.exists, f"/written-without-{ordinal}"))
        client.stop()

        self.troupe("backup", "save", self.home / "backup")
        self.assertIn("server.4=", self.troupe("member", "add", "4", "troupe-3.troupe-peers:2888"))
        self.assertIn("is the leader", self.troupe("member", "transfer-leader"))

        self.stop(2)
        self.stop(1)
        wait_until(lambda: not self.passes("readinessProbe", 0), "a pod without a quorum")
        self.assertTrue(self.passes("livenessProbe", 0))

        self.stop(0)
        for ordinal in ORDINALS:
            shutil.rmtree(self.volume("data", ordinal))
            self.start(ordinal)
        wait_until(lambda: "no_member_has_data" in (self.home / "0.log").read_text(),
                   "empty members that wait for a restore")
        self.assertFalse(self.passes("readinessProbe", 0))

    def test_a_host_name_without_a_usable_ordinal(self):
        for name in ("troupe", "7", "troupe-", "troupe-254", "troupe-08", "troupe-5d4f-x2"):
            done = subprocess.run(["unshare", "--uts", "sh", "-c",
                                   'echo "$0" >/proc/sys/kernel/hostname && exec "$1" none.yaml',
                                   name, entry_point()],
                                  capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertIn(f"the host name {name} does not end in an ordinal", done.stderr)


if __name__ == "__main__":
    network.enter()
    main()
