#!/usr/bin/python3
"""A real ZooKeeper ensemble is replaced by Troupe while clients hold locks, and then comes back."""

import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from kazoo.client import KazooClient
from kazoo.protocol.states import KazooState
from kazoo.retry import KazooRetry

from support import servers, wire
from support.case import Worker, main
from support.curator import CuratorLock, curator_installed
from support.java_shell import Shell
from support.kazoo_case import Writer
from support.servers import SUPER_LOGIN, wait_until
from support.zookeeper_ensemble import DEADLINE_S, Member, wait_for_leader


@unittest.skipUnless(servers.ZooKeeper.installed() and curator_installed(),
                     "zookeeper, libcurator-recipes-java or javac is not installed")
class Migration(unittest.TestCase):
    """Each step is a method. `members` are the servers that run, `tree` is what they must serve."""

    maxDiff = None

    def test_from_zookeeper_to_troupe_and_back(self):
        self.start_zookeeper()
        self.take_locks()
        self.write_data()
        self.replace_zookeeper_with_troupe()
        self.check_clients_and_tree()
        self.hand_over_a_lock_and_write()
        self.grow_to_five_and_shrink_to_three()
        self.replace_troupe_with_zookeeper()
        self.check_clients_and_tree()
        self.assertEqual(self.next_item(), "/queue/item-0000000302")

    def new_member(self, number):
        member = Member(self.folder, number)
        self.addCleanup(member.stop)
        return member

    def next_item(self):
        return self.holder.create("/queue/item-", sequence=True)

    def start_zookeeper(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.members = [self.new_member(number) for number in (1, 2, 3)]
        for member in self.members:
            member.configure(self.members)
            member.start_zookeeper()
        wait_for_leader(self.members)

    def kazoo(self, hosts):
        client = KazooClient(hosts, timeout=60,
                             connection_retry=KazooRetry(max_tries=-1, max_delay=0.2))
        client.add_listener(self.kazoo_states.append)
        client.start(DEADLINE_S)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        return client

    def take_locks(self):
        hosts = ",".join("{}:{}".format(*member.address) for member in self.members)
        self.curator = self.enterContext(CuratorLock(hosts, "/locks/curator", self.folder))
        self.kazoo_states = []
        self.holder, self.waiter = self.kazoo(hosts), self.kazoo(hosts)
        self.held = self.holder.Lock("/locks/kazoo", "holder")
        self.held.acquire()
        self.waiting = Worker(self.waiter.Lock("/locks/kazoo", "waiter").acquire)
        wait_until(lambda: self.held.contenders() == ["holder", "waiter"], "the second contender")
        self.sessions = (self.holder.client_id, self.waiter.client_id, self.curator.ask("acquire"))

    def write_data(self):
        """Enough writes for fuzzy snapshots. Member 1 misses the last ones."""
        client, leaving = self.members[2].client(), self.members[2].client()
        private = [wire.Acl(31, "auth", "")]
        requests = [
            wire.create("/queue"), wire.create("/null", None), wire.create("/größe", b"\0\xff"),
            wire.create("/private", b"x", private), wire.set_acl("/null", private),
            wire.create_container("/container"), wire.create_ttl("/ttl", 10**9),
            wire.multi(wire.create("/multi"), wire.set_data("/multi", b"y" * 100_000))]
        for number in range(300):
            requests.append(wire.create("/queue/item-", b"%d" % number, flags=2))
            if number % 3:
                requests.append(wire.delete(f"/queue/item-{number:010}"))
        for ticket in [client.submit(request) for request in requests]:
            self.assertEqual(client.wait(ticket).err, 0)
        client.call(wire.multi(wire.create("/failed"), wire.check("/missing")))
        leaving.call(wire.create("/gone", flags=1))
        leaving.close()
        client.close()
        self.assertNotEqual(self.members[0].mode(), "leader")
        self.members[0].stop()
        client = self.members[2].client()
        client.call(wire.create("/queue/item-", flags=2))
        client.close()
        self.tree = self.members[2].tree()

    def replace_zookeeper_with_troupe(self):
        running = subprocess.run(
            [servers.troupe_program(), "run", self.members[2].config], capture_output=True,
            text=True, timeout=DEADLINE_S, check=False)
        self.assertIn("Nothing was imported; stop ZooKeeper", running.stderr)
        for member in self.members:
            member.stop()
        files = [member.zookeeper_files() for member in self.members]
        for member in self.members:
            member.start_troupe()
        wait_for_leader(self.members)
        self.assertEqual([member.zookeeper_files() for member in self.members], files)
        for member, suffix in zip(self.members, ("", r"\.gz", r"\.snappy")):
            self.assertRegex(member.log(), rf'reading \S+/snapshot\.\w+{suffix}"')
            self.assertRegex(member.log(), "import_finished .* digest=verified")
            self.assertNotIn("history_replaced", member.log())
        self.assertIn("snapshot_received", self.members[0].log())

    def check_clients_and_tree(self):
        wait_until(lambda: self.holder.connected and self.waiter.connected, "kazoo", DEADLINE_S)
        self.assertEqual((self.holder.client_id, self.waiter.client_id, self.curator.ask("status")),
                         self.sessions)
        self.assertNotIn(KazooState.LOST, self.kazoo_states)
        for member in self.members:
            self.assertEqual(member.tree(), self.tree)
        owners = [stat.ephemeral_owner for path, (_, stat, _) in self.tree.items()
                  if path.startswith("/locks/curator/")]
        self.assertEqual(owners, [self.sessions[2]])

    def hand_over_a_lock_and_write(self):
        self.assertTrue(self.waiting.is_alive())
        self.held.release()
        self.assertTrue(self.waiting.finish())
        self.curator.ask("release")
        self.curator.ask("acquire")
        self.assertEqual(self.next_item(), "/queue/item-0000000301")

    def grow_to_five_and_shrink_to_three(self):
        """Members 1 and 2 leave, with the Java shell's reconfig and under write load."""
        joiners = [self.new_member(number) for number in (4, 5)]
        self.members += joiners
        hosts = ",".join("{}:{}".format(*member.address) for member in self.members)
        writer = Writer(self.kazoo(hosts))
        writer.start()
        self.addCleanup(setattr, writer, "stopping", True)
        shell = Shell("{}:{}".format(*self.members[2].address))
        self.addCleanup(shell.quit)
        shell.run(f"addauth digest {SUPER_LOGIN}")
        for member in joiners:
            member.configure(self.members)
            member.start_troupe()
        printed = shell.run("reconfig -add " + ",".join(member.line for member in joiners))
        self.assertEqual(printed[1:-1], [member.line for member in self.members])
        wait_for_leader(self.members)
        writer.advance()

        leaving, self.members = self.members[:2], self.members[2:]
        version = printed[-1].removeprefix("version=")
        lines = [member.line for member in self.members]
        printed = shell.run(f"reconfig -v {version} -members {','.join(lines)}")
        self.assertEqual(printed[1:-1], lines)
        for member in leaving:
            member.stop()
        writer.advance()
        writer.stopping = True
        writer.join(DEADLINE_S)
        self.assertLessEqual(writer.written, set(writer.client.get_children("/load")))
        # ZooKeeper would not accept the password of this session, which Troupe has opened.
        writer.client.remove_listener(self.kazoo_states.append)
        writer.client.stop()
        wait_until(lambda: self.holder.connected and self.waiter.connected, "kazoo", DEADLINE_S)
        self.assertEqual(self.curator.ask("status"), self.sessions[2])

    def replace_troupe_with_zookeeper(self):
        leader = wait_for_leader(self.members)
        self.tree = leader.tree()
        for member in sorted(self.members, key=lambda member: member is leader):
            member.stop()
            self.assertEqual(member.process.returncode, 0)
        exported = self.folder / "exported"
        done = subprocess.run([servers.troupe_program(), "export", leader.log_dir / "troupe",
                               "--zookeeper", exported, "--json"], capture_output=True, text=True,
                              timeout=DEADLINE_S, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertGreaterEqual(int(json.loads(done.stdout)["sessions"]), len(self.sessions))
        for member in self.members:
            for folder in member.folder.glob("*/version-2"):
                shutil.rmtree(folder)
            shutil.copytree(exported / "version-2", member.data_dir / "version-2")
            member.configure(self.members)
            member.start_zookeeper()
        wait_for_leader(self.members)


if __name__ == "__main__":
    main()
