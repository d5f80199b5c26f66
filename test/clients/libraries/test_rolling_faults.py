#!/usr/bin/python3
"""All libraries hold a lock and a mirror while each member is frozen, stopped and restarted."""

import itertools
import signal
import time
import unittest

from driver import DEADLINE_S, Driver, selected_languages
from network import ADDRESSES, Hosts, forward, start_haproxy
from scenario import wait_until
from support import programs
from support.api import Api
from support.case import Worker, main
from support.ensemble import Ensemble
from support.ports import free_port

SESSION_S = 6
ROOT = "/mirrored"


@programs.needs("haproxy")
class RollingFaults(unittest.TestCase):
    """Each library runs twice: behind the shipped HAProxy file, and with a three-address name."""

    def setUp(self):
        self.ensemble = Ensemble()
        self.addCleanup(self.ensemble.remove)
        self.ensemble.start_all()
        self.http_port, self.native_port = free_port(), free_port()
        replacements = {"bind :2180": f"bind 127.0.0.1:{self.http_port}",
                        "bind :2190": f"bind 127.0.0.1:{self.native_port}"}
        for address, (number, member) in zip(ADDRESSES, self.ensemble.members.items()):
            replacements[f"10.0.0.{number}:2180"] = f"127.0.0.1:{member.http_port}"
            replacements[f"10.0.0.{number}:2190"] = f"127.0.0.1:{member.native_port}"
            forward(self, address, self.http_port, member.http_port)
            forward(self, address, self.native_port, member.native_port)
        start_haproxy(self, programs.shipped("haproxy/troupe.cfg", replacements), "127.0.0.1",
                      self.http_port)
        self.routes = {"127.0.0.1": (), "localhost": Hosts(self).launcher}
        self.steps = itertools.count()

    def api(self, number):
        return Api(self.ensemble.members[number].http_port)

    def start_client(self, language, host):
        client = self.enterContext(Driver(language, self.routes[host]))
        client.name = f"{language} through {host}"
        client.path = f"/troupe/locks/{language}-{host}"
        return client

    def hold(self, client, host):
        is_native = client.language == "cpp"
        server = f"{host}:{self.native_port}" if is_native else f"http://{host}:{self.http_port}"
        client.connect([server], session_timeout_s=SESSION_S, timeout_s=12).result()
        client.lock = client.send("lock", path=client.path)
        client.token = client.lock.next("held")["token"]
        has_mirror = client.language not in ("cpp", "node")
        client.mirror = client.send("mirror", path=ROOT) if has_mirror else None
        while client.mirror and client.mirror.next("ready", "changes")["event"] != "ready":
            pass

    def change_tree(self, number):
        """Creates a znode, changes the previous one and deletes an older one."""
        step = next(self.steps)
        operations = [{"op": "create", "path": f"{ROOT}/{step}", "data": "new"}]
        if step > 0:
            operations.append({"op": "set", "path": f"{ROOT}/{step - 1}", "data": "changed"})
        if step % 3 == 2:
            operations.append({"op": "delete", "path": f"{ROOT}/{step - 2}"})
        api = self.api(number).with_key(f"step-{step}")
        wait_until(lambda: api.txn(*operations).status == 200, "a write")

    def outlast_a_session(self, healthy):
        """Changes the tree for longer than a session can go unconfirmed."""
        def write_until_end():
            self.change_tree(healthy)
            return time.monotonic() >= end

        end = time.monotonic() + SESSION_S + 1
        wait_until(write_until_end, "the end of the fault")

    def check(self, client, api):
        def tree():
            names = api.get(f"/tree{ROOT}?children").ok().json["children"]
            return {path: api.get(f"/tree{path}").ok().body.decode()
                    for path in (ROOT, *(f"{ROOT}/{name}" for name in names))}

        self.assertEqual(list(client.lock.events.queue), [])
        self.assertEqual([(claim["token"], claim["holds"]) for claim in api.claims(client.path)],
                         [(client.token, True)])
        if client.mirror:
            self.assertEqual(client.lock.send("check").result(), "held")
            expected = tree()
            wait_until(lambda: client.mirror.send("snapshot").result() == expected, "the mirror")

    def test_no_lock_is_lost_and_every_mirror_ends_equal_to_the_tree(self):
        ensemble = self.ensemble
        self.api(1).put(f"/tree{ROOT}").ok()
        clients = [(self.start_client(language, host), host)
                   for language in (*selected_languages(), "cpp") for host in self.routes]
        for worker in [Worker(self.hold, client, host) for client, host in clients]:
            worker.finish(DEADLINE_S)
        leader = ensemble.wait()
        for number in sorted(ensemble.members, key=lambda number: number != leader):
            healthy = number % 3 + 1
            ensemble.send(number, signal.SIGSTOP)
            self.outlast_a_session(healthy)
            ensemble.send(number, signal.SIGCONT)
            ensemble.wait()
            self.assertEqual(ensemble.end(number, signal.SIGTERM), 0)
            self.outlast_a_session(healthy)
            ensemble.start_all()
            self.change_tree(number)
        for client, _ in clients:
            with self.subTest(client.name):
                try:
                    self.check(client, self.api(1))
                except AssertionError as error:
                    error.add_note(f"The driver's log ends with:\n{client.log_tail()}")
                    raise


if __name__ == "__main__":
    main()
