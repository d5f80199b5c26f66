#!/usr/bin/python3
"""usage: test_chart_life_cycle.py IMAGE_DIRECTORY [TEST...]

`./dev check chart`: the procedures of docs/operate/kubernetes.md, with the real Helm, scheduler and
controllers. node.py runs the pods from the image; no kubelet runs."""

import json
import pathlib
import re
import secrets
import sys
import unittest

from control_plane import FOLDER, NAMESPACE, ControlPlane
from node import Nodes
from support import network
from support.servers import wait_until
from volumes import NODE_LOCAL, ZONAL, Volumes

MANUAL = FOLDER / "../../docs/operate/kubernetes.md"
VOTERS = ["troupe-0", "troupe-1", "troupe-2"]
BACKUP_CLAIM = {"apiVersion": "v1", "kind": "PersistentVolumeClaim",
                "metadata": {"name": "backups"},
                "spec": {"accessModes": ["ReadWriteOnce"],
                         "resources": {"requests": {"storage": "1Gi"}}}}


def stable_words(members):
    """The words of `troupe member list` without the lags and the leader's place."""
    return re.sub(r"(leader|follower) +synced +\d+", "voter synced", members).split()


class LifeCycle(unittest.TestCase):
    image = None

    def start_cluster(self, topology, nodes, ipv6=False):
        """A node's name begins with the letter of its zone."""
        self.cluster = self.enterContext(ControlPlane(ipv6))
        self.cluster.start()
        self.volumes = Volumes(self.cluster, topology)
        self.volumes.start()
        self.node = self.enterContext(Nodes(self.cluster, self.image, self.volumes))
        self.node.start()
        for name in nodes:
            self.node.add(name, zone=name[0])

    def take(self, *steps):
        for step in steps:
            print(step.__name__.replace("_", " "), file=sys.stderr, flush=True)
            try:
                step()
            except Exception as error:
                error.add_note(self.node.logs() + self.cluster.kubectl("get", "pods,pvc", "-owide"))
                raise

    def wait(self, condition, what):
        return wait_until(condition, what, timeout_s=240, poll_s=0.5)

    def upgrade(self, *words, **values):
        return self.cluster.helm("upgrade", "troupe", "--reuse-values", *words, **values)

    def wait_for_rollout(self):
        for kind in ("statefulset/troupe", "statefulset/troupe-observer",
                     "deployment/troupe-worker"):
            self.cluster.kubectl("rollout", "status", kind, "--timeout=5m")

    def pod(self, name):
        return self.wait(lambda: self.node.named(name), name)[-1]

    def troupe(self, pod, *words, text=None):
        done = self.pod(pod).execute("troupe", *words, text=text)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.strip()

    def wait_for_members(self, *ids):
        def states():
            rows = self.pod("troupe-0").execute("troupe", "member", "list").stdout.splitlines()
            return {int(row.split()[0]): row.split()[2] for row in rows[1:]}
        self.wait(lambda: states() == dict.fromkeys(ids, "synced"), f"the members {ids}")

    def znodes(self, pod):
        self.troupe(pod, "sync", "/")
        return set(self.troupe(pod, "ls", "/data").split())

    def epoch(self):
        """The epoch of a new write."""
        self.troupe("troupe-0", "set", "/data", "now")
        stat = self.troupe("troupe-0", "--json", "stat", "/data")
        return int(re.search(r'"mzxid":"(\w+)"', stat)[1], 16) >> 32

    def lose_volumes(self, *pods):
        old = {self.pod(name).uid for name in pods}
        self.cluster.kubectl("delete", "--wait=false", *(f"pvc/data-{name}" for name in pods))
        self.cluster.kubectl("delete", "--wait=false", "--now", "pod", *pods)
        self.wait(lambda: not old & self.node.pods.keys(), "the old pods' end")

    def back_up(self, job):
        self.cluster.kubectl("create", "job", job, "--from=cronjob/troupe-backup")
        self.cluster.kubectl("wait", "--for=condition=Complete", f"job/{job}", "--timeout=3m")
        return sorted(file.name for file in self.volumes.directory("backups").glob("troupe-*"))

    def restore(self, source):
        self.assertIn("the ensemble is stopped", self.upgrade("--wait", restore=source))
        self.upgrade("--wait", restore="")
        self.wait_for_rollout()
        self.assertRegex(self.troupe("troupe-0", "get", "/zookeeper/restores"), "holds_ids=1$")

    def install(self):
        self.cluster.kubectl("create", "secret", "generic", "keys", "--from-literal=secret=peers",
                             "--from-literal=admin=digest:super:a $(POD) 'password'",
                             f"--from-literal=disk.key={'5a' * 32}")
        self.cluster.kubectl("create", "-f-", text=json.dumps(BACKUP_CLAIM))
        self.cluster.helm(
            "install", "troupe", "--wait", secret="keys", backup__claim="backups", backup__keep=2,
            config__components__log__encryption_key_file="/etc/troupe-secret/disk.key")
        self.wait_for_rollout()
        self.wait_for_members(1, 2, 3)
        sample = re.search(r"```text\n(id .*?)```", MANUAL.read_text(), re.DOTALL)[1]
        self.assertEqual(stable_words(self.troupe("troupe-0", "member", "list")),
                         stable_words(sample.replace(".default.", f".{NAMESPACE}.")))
        self.troupe("troupe-1", "create", "/data")
        self.troupe("troupe-2", "create", "/data/first")
        self.troupe("troupe-2", "member", "transfer-leader")
        for path, status in (("/ui/", 200), ("/metrics", 200), ("/status", 401)):
            self.assertEqual(self.pod("troupe-0").http(path, "HTTP")[0], status, path)
        self.use_the_names_of_the_pods()

    def use_the_names_of_the_pods(self):
        pod = self.pod("troupe-1")
        for suffix in ("", f".{NAMESPACE}", f".{NAMESPACE}.svc", f".{NAMESPACE}.svc.cluster.local"):
            status, body = pod.http("/v1/tree/data", host=f"troupe-1.troupe-peers{suffix}:2180")
            self.assertEqual(status, 200, body)
        self.assertIn("forbidden_host", pod.http("/v1/tree/data", host="troupe-1.example:2180")[1])

    def switch_to_tls(self):
        self.cluster.run(
            "openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=ca",
            "-keyout", "ca.key", "-out", "ca.crt")
        self.cluster.run(
            "openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=troupe",
            "-CA", "ca.crt", "-CAkey", "ca.key", "-keyout", "tls.key", "-out", "tls.crt",
            "-addext", f"subjectAltName=DNS:*.troupe-peers.{NAMESPACE}.svc",
            "-addext", "basicConstraints=CA:false",
            "-addext", "extendedKeyUsage=serverAuth,clientAuth")
        self.cluster.kubectl("create", "secret", "generic", "tls", "--from-file=tls.crt",
                             "--from-file=tls.key", "--from-file=ca.crt")
        for mode in ("optional", "required"):
            self.upgrade(tls__secret="tls", tls__mode=mode)
            self.wait_for_rollout()
        self.assertNotEqual(self.pod("troupe-0").http("/metrics", "HTTP")[0], 200)
        self.assertEqual(self.znodes("troupe-0"), {"first"})

    def add_observers_and_a_worker(self):
        voters = [self.pod(name).uid for name in VOTERS]
        self.upgrade(observers=2, workers__replicas=1)
        self.wait_for_rollout()
        self.wait_for_members(1, 2, 3, 101, 102)
        self.assertEqual(self.znodes("troupe-observer-1"), {"first"})
        self.troupe("troupe-observer-0", "member", "transfer-leader")
        self.assertIn("leader", self.troupe("troupe-worker", "member", "list"))
        self.upgrade(observers=1)
        self.wait_for_members(1, 2, 3, 101)
        self.assertEqual([self.pod(name).uid for name in VOTERS], voters)

        job = {"name": "look", "tasks": [{"name": "files", "command": "ls /etc/troupe-*/*"}]}
        self.troupe("troupe-0", "tasks", "define", "-", text=json.dumps(job))
        self.troupe("troupe-0", "tasks", "run", "look", "--key", "once", "--wait")
        self.assertEqual(self.troupe("troupe-0", "tasks", "result", "look", "once", "files"),
                         "/etc/troupe-tls/ca.crt")

    def replace_a_voter(self):
        old = self.volumes.directory("data-troupe-0")
        self.lose_volumes("troupe-0")
        self.wait_for_members(1, 2, 3, 101)
        self.wait_for_rollout()
        self.assertNotEqual(self.volumes.directory("data-troupe-0"), old)
        self.assertEqual(self.znodes("troupe-0"), {"first"})

    def back_up_with_access_control(self):
        self.troupe("troupe-0", "user", "add", "root")
        self.troupe("troupe-0", "role", "grant", "admins", "admin", "/")
        self.troupe("troupe-0", "user", "grant", "root", "admins")
        self.upgrade(workers__replicas=0)
        self.troupe("troupe-0", "auth", "enable")
        (oldest,) = self.back_up("one")
        self.back_up("two")
        self.troupe("troupe-0", "create", "/data/saved")
        kept = self.back_up("three")
        self.assertEqual(len(kept), 2)
        self.assertNotIn(oldest, kept)
        self.troupe("troupe-0", "create", "/data/unsaved")

    def keep_serving_when_a_restore_fails(self):
        (self.volumes.directory("backups") / "corrupt.backup").write_text("no backup")
        voters = [self.pod(name).uid for name in VOTERS]
        for name in ("missing.backup", "corrupt.backup"):
            self.assertIn("troupe-verify", self.upgrade(restore=name, fails=True))
        self.assertIn("troupe-restore", self.fail_on_the_first_volume())
        self.assertEqual([self.pod(name).uid for name in VOTERS], voters)
        self.troupe("troupe-0", "set", "/data/unsaved", "still served")

    def start_again_when_a_restore_from_a_voter_fails(self):
        self.assertIn("troupe-restore",
                      self.fail_on_the_first_volume("troupe-1", "--rollback-on-failure"))
        self.wait_for_members(1, 2, 3, 101)
        self.wait_for_rollout()
        self.assertEqual(self.troupe("troupe-0", "get", "/data/unsaved"), "still served")

    def fail_on_the_first_volume(self, source="latest", *flags):
        """The job cannot delete this directory of an earlier restore, which belongs to root."""
        obstacle = self.volumes.directory("data-troupe-0") / "restore-old/file"
        obstacle.parent.mkdir(0o700)
        obstacle.touch()
        error = self.upgrade(*flags, restore=source, fails=True)
        self.cluster.kubectl("delete", "job/troupe-restore")
        obstacle.unlink()
        obstacle.parent.rmdir()
        return error

    def recover_from_the_last_voter(self):
        self.assertIn("unsaved", self.znodes("troupe-1"))
        self.lose_volumes("troupe-0", "troupe-2")
        self.restore("troupe-1")
        self.wait_for_members(1, 2, 3, 101)
        self.assertEqual(self.znodes("troupe-2"), {"first", "saved", "unsaved"})
        survivor = self.volumes.directory("data-troupe-1")
        self.assertTrue(list(survivor.glob("data-before-*/ensemble")))

    def lose_all_volumes_and_restore(self):
        self.troupe("troupe-0", "create", "/data/lost")
        epoch = self.epoch()
        self.lose_volumes(*VOTERS)
        for name in VOTERS:
            self.wait(lambda: "no_member_has_data" in self.pod(name).log.read_text(),
                      f"{name} to refuse an empty tree")
            self.assertFalse(self.pod(name).is_ready())
        self.restore("latest")
        self.wait_for_members(1, 2, 3, 101)
        for name in (*VOTERS, "troupe-observer-0"):
            self.assertEqual(self.znodes(name), {"first", "saved", "unsaved"})
        # The last step restored the same backup, and fencing tokens must still grow.
        self.assertGreater(self.epoch(), epoch + 1000)

    def restore_from_a_remote_copy(self):
        """The remote is a folder of the backup claim, because the pods share no other storage."""
        self.cluster.kubectl(
            "create", "secret", "generic", "rclone",
            "--from-literal=rclone.conf=[far]\ntype = alias\nremote = /var/lib/backups/far\n")
        self.upgrade(backup__copyTo="far:troupe", backup__rcloneSecret="rclone")
        saved = self.znodes("troupe-0")
        for name in self.back_up("copied"):
            (self.volumes.directory("backups") / name).unlink()
        self.troupe("troupe-0", "create", "/data/uncopied")
        self.restore("latest")
        self.assertEqual(self.znodes("troupe-2"), saved)

    def install_five_voters(self, source):
        self.cluster.helm(
            "install", "five", "--wait", secret="keys", voters=5, backup__claim="backups",
            restore=source, runMissed=True,
            config__components__log__encryption_key_file="/etc/troupe-secret/disk.key")
        self.cluster.helm("upgrade", "five", "--reuse-values", "--wait", restore="",
                          runMissed=False)
        self.assertRegex(self.troupe("five-0", "get", "/zookeeper/restores"), "run_missed=1$")

    def move_to_five_voters(self):
        *kept, file = self.back_up("last")
        # The last backup of the earlier ensemble stays, beyond backup.keep.
        self.assertTrue(kept[-1].endswith("-kept.backup"), kept)
        self.cluster.run("helm", "uninstall", "troupe")
        for name in ("a2", "b2"):
            self.node.add(name, zone=name[0])
        self.install_five_voters(file)
        self.assertEqual(self.znodes("five-4"), {"first", "saved", "unsaved"})

    def restore_from_another_zone(self):
        """No pod could mount both the backups and the first voter's volume."""
        zone = self.volumes.location("data-troupe-0")
        self.cluster.kubectl("cordon", f"--selector={ZONAL}={zone}")
        noise = secrets.token_urlsafe(700_000)  # The relay needs several chunks for it.
        self.troupe("troupe-0", "tree-import", "-",
                    text=json.dumps({"path": "/big", "data": noise}))
        self.back_up("one")
        self.cluster.kubectl("uncordon", f"--selector={ZONAL}={zone}")
        self.assertNotEqual(self.volumes.location("backups"), zone)
        self.troupe("troupe-0", "create", "/data/unsaved")
        self.restore("latest")
        for name in VOTERS:
            self.assertEqual(self.znodes(name), {"first"})
        self.assertTrue(self.troupe("troupe-2", "get", "/big") == noise)

    def restore_without_pods_and_two_volumes(self):
        """The new volumes must leave the survivor's node to the survivor."""
        self.troupe("five-1", "create", "/data/last")
        self.cluster.run("helm", "uninstall", "five")
        self.wait(lambda: not any(self.node.named(f"five-{ordinal}") for ordinal in range(5)),
                  "the end of all voters")
        self.cluster.kubectl("delete", "pvc/data-five-0", "pvc/data-five-3")
        self.install_five_voters("five-1")
        self.assertIn("last", self.znodes("five-3"))

    def assert_waits(self, pod):
        self.wait(lambda: "keeps running" in pod.log.read_text(), f"{pod.name} to wait")
        self.troupe(pod.name, "set", "/data", "with a quorum")

    def break_voter(self, name):
        self.node.broken.add(name)
        self.cluster.kubectl("wait", "--for=condition=Ready=false", f"pod/{name}", "--timeout=3m")

    def roll_out_while_a_voter_is_down(self, roll_out):
        old = [self.pod(name) for name in VOTERS]
        self.break_voter("troupe-0")
        roll_out()
        self.assert_waits(old[2])
        # The manual's way out: the voter returns in the new version, and the rollout continues.
        self.cluster.kubectl("delete", "pod/troupe-0")
        self.node.broken.clear()
        self.cluster.kubectl("rollout", "status", "statefulset/troupe", "--timeout=5m")
        self.assertFalse({pod.uid for pod in old} & self.node.pods.keys())
        self.assertEqual(len(list(self.node.home.glob("troupe-0.*.log"))), 2)

    def upgrade_while_a_voter_is_down(self):
        self.roll_out_while_a_voter_is_down(lambda: self.upgrade(console__hosts=["one.example"]))

    def roll_back_during_a_rollout(self):
        old = self.pod("troupe-1")
        self.upgrade("--no-hooks", console__hosts=["two.example"])
        self.wait(lambda: old.deleted_at, "the rollout to reach troupe-1")
        self.break_voter("troupe-1")
        updated = self.pod("troupe-2")
        self.cluster.run("helm", "rollback", "troupe")
        self.assert_waits(updated)
        self.node.broken.clear()
        self.wait_for_rollout()
        self.wait_for_members(1, 2, 3)

    def apply_the_manifest(self):
        self.cluster.kubectl("create", "secret", "generic", "troupe-peers",
                             "--from-literal=secret=peers", "--from-literal=admin=digest:super:a")
        self.cluster.kubectl("apply", "-f", FOLDER / "statefulset.yaml")
        self.cluster.kubectl("rollout", "status", "statefulset/troupe", "--timeout=5m")
        self.troupe("troupe-0", "create", "/data")

    def restart_while_a_voter_is_down(self):
        self.roll_out_while_a_voter_is_down(
            lambda: self.cluster.kubectl("rollout", "restart", "statefulset/troupe"))

    def restore_with_the_manifest(self):
        backup = self.pod("troupe-0").execute("sh", "-c", "troupe backup save - | base64").stdout
        self.troupe("troupe-0", "create", "/data/unsaved")
        commands = MANUAL.read_text().split("## Without Helm")[1]
        script = re.search(r"sh -ec '(.*?)' < monday.backup", commands, re.DOTALL)[1]
        self.cluster.kubectl("scale", "statefulset/troupe", "--replicas=0")
        self.wait(lambda: not self.node.pods, "the end of all voters")
        self.cluster.kubectl("apply", "-f", FOLDER / "restore.yaml")
        self.cluster.kubectl("wait", "--for=condition=Ready", "pod/troupe-restore", "--timeout=3m")
        done = self.pod("troupe-restore").execute("sh", "-c", 'base64 -d | sh -ec "$0"', script,
                                                  text=backup)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.cluster.kubectl("delete", "pod/troupe-restore", "pvc/data-troupe-1",
                             "pvc/data-troupe-2")
        self.cluster.kubectl("scale", "statefulset/troupe", "--replicas=3")
        self.cluster.kubectl("rollout", "status", "statefulset/troupe", "--timeout=5m")
        for name in VOTERS:
            self.assertEqual(self.znodes(name), set())

    def stop_while_a_voter_is_down(self):
        self.break_voter("troupe-1")
        self.cluster.kubectl("scale", "statefulset/troupe", "--replicas=0")
        self.wait(lambda: not self.node.pods, "the end of all voters")

    def test_the_life_of_a_release_on_node_local_volumes(self):
        self.start_cluster(NODE_LOCAL, ["a1", "b1", "c1"])
        self.take(self.install, self.switch_to_tls, self.add_observers_and_a_worker,
                  self.replace_a_voter, self.back_up_with_access_control,
                  self.keep_serving_when_a_restore_fails,
                  self.start_again_when_a_restore_from_a_voter_fails,
                  self.recover_from_the_last_voter,
                  self.lose_all_volumes_and_restore, self.move_to_five_voters,
                  self.restore_without_pods_and_two_volumes)

    def test_zonal_volumes_and_only_ipv6(self):
        self.start_cluster(ZONAL, ["a1", "a2", "b1", "b2", "c1", "c2"], ipv6=True)
        self.take(self.install, self.upgrade_while_a_voter_is_down, self.roll_back_during_a_rollout,
                  self.restore_from_another_zone, self.restore_from_a_remote_copy)

    def test_the_manifest_with_only_ipv6(self):
        self.start_cluster(ZONAL, ["a1", "b1", "c1"], ipv6=True)
        self.take(self.apply_the_manifest, self.use_the_names_of_the_pods,
                  self.restart_while_a_voter_is_down, self.restore_with_the_manifest,
                  self.stop_while_a_voter_is_down)


if __name__ == "__main__":
    assert not network.impossible(), network.impossible()
    network.enter()
    LifeCycle.image = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main()
