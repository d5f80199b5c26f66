#!/usr/bin/python3
"""Takes every client library through the same six scenarios, on three real servers."""

import contextlib
import math
import signal
import threading
import time

from scenario import ScenarioCase, wait_until
from support.case import Worker, main
from support.python_package import CuttingProxy

SHORT_SESSION_S = 6
LOSS_DELAY_S = 3  # What a busy machine may add until a client has reported a loss.
SHORT_TIMEOUT_S = 12
RENEWAL_MS = 4000  # A visibility or heartbeat timeout that the client must renew.
TEXT = "grüße, 世界"
INSTANCE = ("127.0.0.1", 8080)


def meet():
    """A fault that only makes the clients wait for each other."""


class Conformance(ScenarioCase):

    def proxy(self, port):
        return self.enterContext(contextlib.closing(CuttingProxy(port)))

    def expect(self, command, kind, **fields):
        event = command.next(kind)
        self.assertEqual({name: event[name] for name in fields}, fields)

    def expect_created(self, watch, paths):
        changes = [watch.next("change") for _ in paths]
        self.assertEqual([(change["type"], change["path"]) for change in changes],
                         [("created", path) for path in paths])
        zxids = [int(change["zxid"]) for change in changes]
        self.assertEqual(zxids, sorted(zxids))

    def expect_fenced(self, client, holder):
        before = self.cluster.children(client.root)
        self.assertIn(client.write(holder).error(), ("fenced", "lock_lost", "session_expired"))
        self.assertEqual(self.cluster.children(client.root), before)

    def expect_next_message(self, client, consumer):
        """The consumer's last handler may have been cancelled. It must go on with a new message."""
        client.put("next").result()
        event = consumer.next("message", "cancelled")
        if event["event"] == "cancelled":
            event = consumer.next("message")
        if event["data"] != "next":  # The queue has taken the last message back.
            self.assertEqual(event["deliveries"], 2)
            consumer.finish()
            event = consumer.next("message")
        self.assertEqual((event["data"], event["deliveries"]), ("next", 1))
        consumer.finish()

    def test_lost_response(self):
        self.play(self.lost_response)

    def lost_response(self, client):
        proxies = [self.proxy(port) for port in self.cluster.ports()[:2]]

        @contextlib.contextmanager
        def dropping(*markers, count=1):
            """Each proxy drops the responses to the first requests that have one of the markers."""
            for proxy in proxies:
                proxy.drops, proxy.dropped = dict.fromkeys(markers, count), []
            yield
            wait_until(lambda: any(status < 300 for proxy in proxies for status in proxy.dropped),
                       f"a dropped response to {markers} that reports a success")
            for proxy in proxies:
                proxy.drops = {}

        client.connect([proxy.url for proxy in proxies], timeout_s=SHORT_TIMEOUT_S,
                       token=self.cluster.token).result()
        self.repeat_tree_calls(client, dropping)
        self.resume_within_a_transaction(client, proxies)
        self.repeat_recipe_calls(client, dropping)
        self.repeat_helpers_calls(client, dropping)
        with dropping(b"/queues/put", count=math.inf):
            self.assertEqual(client.put("never confirmed").error(), "outcome_unknown")
        self.assertEqual(self.cluster.backlog(client.name), {"ready": 1})

    def repeat_tree_calls(self, client, dropping):
        with dropping(b"once-"):
            path = client.create(f"{client.root}/once-", TEXT, sequential=True).result()
        self.assertEqual(self.cluster.children(client.root), [path])
        with dropping(b"GET /v1/tree"):
            self.assertEqual(client.send("get", path=path).result(), TEXT)
        with dropping(b"unique"):
            odd_path = client.create(f"{client.root}/unique ü?%#+", "odd").result()
        self.assertEqual(client.send("get", path=odd_path).result(), "odd")
        self.assertEqual(client.create(path).error(), "node_exists")
        self.assertEqual(client.send("get", path=f"{path}/missing").error(), "no_node")

    def resume_within_a_transaction(self, client, proxies):
        watch = client.watch()
        paths = [f"{client.root}/{name}" for name in ("before-cut", "cut-here", "after-cut")]
        for proxy in proxies:
            proxy.cut_before = b"cut-here"
        self.cluster.api.txn(*({"op": "create", "path": path} for path in paths[:2])).ok()
        self.expect_created(watch, paths[:2])
        self.cluster.api.put(f"/tree{paths[2]}", TEXT.encode()).ok()
        self.expect(watch, "change", path=paths[2], data=TEXT)
        self.assertTrue(any(proxy.cuts for proxy in proxies))
        watch.stop()

    def repeat_recipe_calls(self, client, dropping):
        with dropping(b"/topics/publish"):
            client.send("publish", topic=client.name, data=TEXT).result()
        page = self.cluster.call("topics", "read", topic=client.name, offset="0")
        self.assertEqual([message["data"] for message in page["messages"]], [TEXT])

        with dropping(b"/locks/acquire"):
            lock = client.lock()
        claims = self.cluster.api.claims(client.lock_path)
        self.assertEqual([int(claim["token"]) for claim in claims], [lock.token])
        # A lock that has a session of its own may end with that session.
        with dropping(b"/locks/release", b"DELETE /v1/sessions"):
            lock.stop()
        self.assertEqual(self.cluster.api.claims(client.lock_path), [])

        with dropping(b"/services/register"):
            registration = client.register()
        self.assertEqual(client.instances(), [INSTANCE])
        registration.stop()

    def repeat_helpers_calls(self, client, dropping):
        with dropping(b"/queues/put"):
            client.put(TEXT).result()
        self.assertEqual(self.cluster.backlog(client.name), {"ready": 1})
        with dropping(b"/queues/take"):
            consumer = client.consume()
            self.expect(consumer, "message", data=TEXT, deliveries=1)
        with dropping(b'"acks"', b"/queues/ack"):
            consumer.finish()
            client.wait_for_backlog()
        self.expect_next_message(client, consumer)
        consumer.stop()

        with dropping(b"/tasks/register"):
            worker, run = client.work(), client.start_run()
            self.expect(worker, "task", data="input", attempt=1)
        with dropping(b'"succeeded"'):
            worker.finish(TEXT)
            self.assertEqual(client.outcome(run), (1, TEXT))
        worker.stop()

    def test_leader_kill(self):
        self.play(self.leader_kill, meet, self.cluster.kill_leader)

    def leader_kill(self, client):
        client.connect_securely().result()
        lock, term, registration = client.lock(), client.elect(), client.register()
        standby = client.send("elect", path=client.election_path, data="second")
        ephemeral = client.create(f"{client.root}-ephemeral", ephemeral=True).result()
        owners = [self.cluster.owner(path) for path in (ephemeral, registration.path)]
        client.put("in hand").result()
        consumer, worker, run = client.consume(), client.work(), client.start_run()
        self.expect(consumer, "message", data="in hand")
        self.expect(worker, "task", attempt=1)
        watch = client.watch()
        yield

        def keep_writing():
            while not has_new_leader.is_set():
                paths.append(client.create(f"{client.root}/n-", sequential=True).result())

        paths, has_new_leader = [], threading.Event()
        self.addCleanup(has_new_leader.set)
        writer = Worker(keep_writing)
        wait_until(lambda: paths or not writer.is_alive(), "the first write")
        yield

        has_new_leader.set()
        writer.finish(None)
        paths.append(client.create(f"{client.root}/n-", sequential=True).result())
        self.assertEqual(self.cluster.children(client.root), paths)
        self.expect_created(watch, paths)
        watch.stop()
        self.assertNotIn(None, owners)
        self.assertEqual([self.cluster.owner(path) for path in (ephemeral, registration.path)],
                         owners)
        for holder in (lock, term):
            self.assertEqual(holder.send("check").result(), "held")
            client.write(holder).result()
        self.assertEqual(client.send("leader", path=client.election_path).result(), "first")
        self.assertTrue(standby.events.empty())
        lock.stop()
        term.stop()
        self.assertGreater(int(standby.next("held")["token"]), term.token)
        self.assertEqual(client.send("leader", path=client.election_path).result(), "second")
        consumer.finish()
        client.wait_for_backlog()
        consumer.stop()
        worker.finish("output")
        self.assertEqual(client.outcome(run), (1, "output"))

    def test_outage_beyond_the_session(self):
        self.play(self.outage, lambda: self.cluster.signal_all(signal.SIGSTOP),
                  self.cluster.restart_all)

    def outage(self, client):
        client.connect_securely(session_timeout_s=SHORT_SESSION_S,
                                timeout_s=SHORT_TIMEOUT_S).result()
        watch = client.watch()
        client.put("in hand").result()
        consumer, worker, run = client.consume(), client.work(), client.start_run()
        self.expect(consumer, "message", data="in hand")
        self.expect(worker, "task", attempt=1)
        lock, term, registration = client.lock(), client.elect(), client.register()
        standby = client.send("elect", path=client.election_path, data="second")
        wait_until(lambda: len(self.cluster.api.claims(client.election_path)) == 2, "the standby")
        old_owner = self.cluster.owner(registration.path)
        yield

        # The servers are silent, so only the client's own deadline can end its locks.
        start = time.monotonic()
        read = client.send("get", path=client.root)
        for holder in (lock, term):
            holder.next("lost")
        self.assertLess(time.monotonic() - start, SHORT_SESSION_S + LOSS_DELAY_S)
        self.assertEqual(read.error(), "unavailable")
        yield

        self.cluster.api.put(f"/tree{client.root}/after").ok()
        self.expect_created(watch, [f"{client.root}/after"])
        self.assertGreater(client.lock().token, lock.token)
        self.assertGreater(int(standby.next("held")["token"]), term.token)
        for holder in (lock, term):
            self.assertEqual(holder.send("check").result(), "lost")
            self.expect_fenced(client, holder)
        wait_until(lambda: any(self.cluster.owner(path) not in (None, "0", old_owner) for path
                               in self.cluster.children(f"/troupe/services/{client.name}")),
                   "the instance's registration in a new session")
        wait_until(lambda: client.instances() == [INSTANCE], "a single instance")
        worker.finish("kept")
        self.assertEqual(client.outcome(run), (1, "kept"))
        consumer.finish()
        self.expect_next_message(client, consumer)
        client.wait_for_backlog()

    def test_paused_holder(self):
        self.play(self.paused_holder, meet)

    def paused_holder(self, client):
        proxy = self.proxy(self.cluster.ports()[-1])
        client.connect([proxy.url.replace("http:", "https:")], SHORT_SESSION_S,
                       token=self.cluster.token, ca=self.cluster.ca).result()
        client.put("in hand").result()
        consumer, worker, run = client.consume(), client.work(grace_ms=1000), client.start_run()
        self.expect(consumer, "message", data="in hand")
        self.expect(worker, "task", attempt=1)
        lock, term = client.lock(), client.elect()
        client.write(lock).result()
        yield

        client.pause()
        proxy.answering.clear()  # After the pause, only its own clock tells the client of the loss.
        rival = self.cluster.api.session(40_000)
        for holder, path, kind in ((lock, client.lock_path, "exclusive"),
                                   (term, client.election_path, "leader")):
            taken = rival.call("locks", "acquire", locks=[{"path": path, "kind": kind}],
                               data="rival", wait_ms=25_000)
            self.assertGreater(int(taken.token), holder.token)
        message, = self.cluster.call("queues", "take", queue=client.name, wait_ms=25_000,
                                     visibility_ms=600_000)["messages"]
        wait_until(lambda: client.task(run)["state"] == "ready",
                   "the scheduler to take the task back")
        # These wait in the pipe, so they are the first things that the process does.
        checks = [holder.send("check") for holder in (lock, term)]
        client.resume()

        self.assertEqual([check.result() for check in checks], ["lost", "lost"])
        proxy.answering.set()
        for holder in (lock, term):
            holder.next("lost")
            self.expect_fenced(client, holder)
        self.assertEqual(client.send("leader", path=client.election_path).result(), "rival")
        worker.next("cancelled")
        self.expect(worker, "task", attempt=2)
        worker.finish("second")
        self.assertEqual(client.outcome(run), (2, "second"))
        consumer.finish()
        self.expect_next_message(client, consumer)
        self.cluster.call("queues", "ack", receipt=message["receipt"], queue=client.name)
        client.wait_for_backlog()

    def test_drain(self):
        self.play(self.drain)

    def drain(self, client):
        client.connect_securely().result()
        client.put("in hand").result()
        consumer = client.consume(RENEWAL_MS)
        worker, run = client.work(heartbeat_timeout_ms=RENEWAL_MS), client.start_run()
        self.expect(consumer, "message", data="in hand", deliveries=1)
        self.expect(worker, "task", attempt=1)
        for helper in (consumer, worker):
            helper.finish("no luck", fail=True)
        self.expect(consumer, "message", data="in hand", deliveries=2)
        self.expect(worker, "task", attempt=2)

        for helper in (consumer, worker):
            helper.send("stop").result()
        wait_until(lambda: any(one["draining"] and client.name in one["labels"] for one
                               in self.cluster.call("tasks", "list_workers")["workers"]),
                   "the worker to announce its drain")
        later_run = client.start_run()
        # The handlers outlast both timeouts, so the draining helpers must keep renewing them.
        taken = self.cluster.call("queues", "take", queue=client.name, wait_ms=RENEWAL_MS * 3 // 2)
        self.assertEqual(taken["messages"], [])
        client.put("later").result()
        for helper in (consumer, worker):
            self.assertTrue(helper.events.empty(), helper.events.queue)
            helper.finish("output")
            helper.result()
        self.assertEqual(self.cluster.backlog(client.name), {"ready": 1})
        later, = self.cluster.call("queues", "peek", queue=client.name)["messages"]
        self.assertEqual((later["data"], later["deliveries"]), ("later", 0))
        self.assertEqual(client.outcome(run), (2, "output"))
        self.assertEqual(client.task(later_run)["attempt"], 0)
        self.leave(client)

    def leave(self, client):
        """Stopping a helper, and closing the client, take effect before the session's timeout."""
        client.register().stop()
        self.assertEqual(client.instances(), [])
        client.elect().stop()
        self.assertEqual(client.send("leader", path=client.election_path).result(), "")
        client.lock()
        client.elect()
        client.register()
        ephemeral = client.create(f"{client.root}/ephemeral", ephemeral=True).result()
        self.assertEqual(client.close(), 0)
        self.assertIsNone(self.cluster.owner(ephemeral))
        for path in (client.lock_path, client.election_path):
            self.assertEqual(self.cluster.api.claims(path), [])
        self.assertEqual(client.instances(), [])

    def test_ca_from_the_environment(self):
        self.launcher = ("env", f"TROUPE_TLS_CA={self.cluster.ca}")
        self.play(self.ca_from_the_environment)

    def ca_from_the_environment(self, client):
        self.assertEqual(client.connect_securely(ca=self.cluster.foreign_ca).error(), "tls_error")
        client.connect_securely(ca="").result()

    def test_a_token_needs_tls_or_a_stated_scheme(self):
        def scenario(client):
            # Linux connects this address to loopback, but the libraries do not know that.
            address = f"0.0.0.0:{self.cluster.ports()[0]}"
            refusal = client.connect([address], token=self.cluster.token).next("error")
            self.assertIn(f"is not sent to {address} without TLS", refusal["message"])
            client.connect([f"http://{address}"], token=self.cluster.token).result()

        self.play(scenario)

    def test_revoked_token(self):
        access = self.cluster.access
        token = access.add_user("revoked", "read,write /")
        self.play(lambda client: self.revoked_token(client, token),
                  lambda: (access.troupe("token", "revoke", token), access.sync()))

    def revoked_token(self, client, token):
        self.assertEqual(client.connect_securely(ca=self.cluster.foreign_ca).error(), "tls_error")
        client.connect_securely(token=token).result()
        lock, term, watch = client.lock(), client.elect(), client.watch()
        standby = client.send("elect", path=client.election_path, data="second")
        consumer, worker = client.consume(), client.work()
        client.start_run()
        self.expect(worker, "task", attempt=1)
        self.expect_next_message(client, consumer)
        client.wait_for_backlog()
        yield

        for holder in (lock, term):
            holder.next("lost")
        # The worker's function and its loop end in different threads.
        ends = {event["event"]: event for event in (worker.next("cancelled", "error"),
                                                    worker.next("cancelled", "error"))}
        self.assertEqual(ends["error"]["code"], "auth_failed")
        for command in (watch, standby, consumer, client.send("get", path=client.root),
                        client.put("refused")):
            self.assertEqual(command.error(), "auth_failed")
        self.assertEqual(self.cluster.backlog(client.name), {})


if __name__ == "__main__":
    main()
