#!/usr/bin/python3
"""A short lock cycle takes two calls in each library, and hides neither a loss nor a claim."""

import contextlib
import re
from collections.abc import Callable, Iterator

from driver import DEADLINE_S, Command, Driver
from proxied import ProxiedCase
from scenario import ScenarioCase, Subject
from support.api import Api
from support.case import main
from support.python_package import CuttingProxy
from support.servers import wait_until

# These close an idle session, and replace a dead one within the call.
POOLING = ("go", "java", "node")
NO_WATCH = {b"/await_revoke": b"/await_nobody", b"GET /v1/watch": b"GET /v1/catch"}


def lock(driver: Driver, name: str) -> Command:
    return driver.send("lock", path=name)


def permit(driver: Driver, name: str) -> Command:
    return driver.send("permits", path=f"{name}-permits", count=1, permits=1, data="", wait_ms=0)


def elect(driver: Driver, name: str) -> Command:
    return driver.send("elect", path=f"{name}-primary", data="")


def session_header(proxy: CuttingProxy) -> dict[str, str]:
    """Returns the header of the last acquire."""
    request = [chunk for chunk in proxy.requests if b"/locks/acquire" in chunk][-1]
    return {"Troupe-Session": re.findall(r"(?i)troupe-session: (\S+)", request.decode())[0]}


class LockCycles(ProxiedCase):

    def hold(self, driver: Driver, name: str,
             start: Callable[[Driver, str], Command] = lock) -> tuple[Command, Api]:
        """Returns the holder, and a client in its session."""
        driver.proxy.requests = []
        holder = start(driver, name)
        holder.token = holder.next("held")["token"]
        return holder, Api(self.http.port, session_header(driver.proxy))

    def wait_for_end(self, session: Api) -> None:
        wait_until(lambda: session.post("/sessions/keepalive").status == 410,
                   "the end of the lock's session", DEADLINE_S, poll_s=0.1)

    def test_a_repeated_cycle_takes_two_calls(self) -> None:
        def calls(driver: Driver, name: str, start: Callable[[Driver, str], Command]) -> list[str]:
            self.hold(driver, name, start)[0].stop()
            sent = b"".join(driver.proxy.requests).decode()
            return [target for target in re.findall(r"/v1/(\S+) HTTP/1", sent)
                    if target != "sessions/keepalive"]

        def scenario(driver: Driver, name: str) -> None:
            starts = {lock: "", permit: "_permits"}
            if driver.language in POOLING:
                starts[elect] = ""
            for start, suffix in starts.items():
                # A busy machine can make a cycle so long that the library watches the lock.
                self.assertIn([f"recipes/locks/{call}{suffix}" for call in ("acquire", "release")],
                              [calls(driver, name, start) for _ in range(20)])
        self.play(scenario)

    def test_the_release_reports_a_loss_that_no_watch_has_seen(self) -> None:
        def scenario(driver: Driver, name: str) -> None:
            driver.proxy.rewrites = NO_WATCH
            holder, _ = self.hold(driver, name)
            self.client.recipe("locks").revoke(path=f"/troupe/locks/{name}", token=holder.token,
                                               force=True)
            holder.send("stop")
            self.assertEqual(holder.error(), "lock_lost")

            holder, _ = self.hold(driver, name, permit)
            leases = f"/troupe/locks/{name}-permits"
            if "leases" in self.client.children(leases):  # Curator's layout
                leases += "/leases"
            self.client.delete(f"{leases}/{self.client.children(leases)[-1]}")
            holder.send("stop")
            self.assertEqual(holder.error(), "lock_lost")
        self.play(scenario)

    def test_a_repeated_release_is_no_loss_and_ends_its_session(self) -> None:
        def scenario(driver: Driver, name: str) -> None:
            holder, session = self.hold(driver, name)
            driver.proxy.drops, driver.proxy.dropped = {b"/locks/release": 1}, []
            holder.stop()
            self.assertEqual(driver.proxy.dropped, [200])
            if driver.language in POOLING:
                holder, successor = self.hold(driver, name)
                self.assertNotEqual(successor.headers, session.headers)
                self.wait_for_end(session)
                holder.stop()
        self.play(scenario)

    def test_a_reused_session_serves_one_lock_at_a_time(self) -> None:
        def scenario(driver: Driver, name: str) -> None:
            self.hold(driver, name)[0].stop()
            holder, _ = self.hold(driver, name)
            waiter = lock(driver, name)
            wait_until(lambda: len(Api(self.http.port).claims(f"/troupe/locks/{name}")) == 2,
                       "the second claim")
            self.assertTrue(waiter.events.empty())
            holder.stop()
            self.assertGreater(int(waiter.next("held")["token"]), int(holder.token))
            waiter.stop()
        self.play(scenario)

    def test_an_idle_session_is_replaced_when_dead_and_closed_when_unused(self) -> None:
        def scenario(driver: Driver, name: str) -> None:
            if driver.language not in POOLING:
                return
            for start in (lock, permit):  # With and without a wait.
                holder, session = self.hold(driver, name, start)
                holder.stop()
                session.delete("/sessions")
                holder, session = self.hold(driver, name, start)
                holder.stop()
            self.wait_for_end(session)
        self.play(scenario)


class LeaderChange(ScenarioCase):

    def test_a_release_that_the_old_leader_has_applied_is_no_loss(self) -> None:
        def scenario(client: Subject) -> Iterator[None]:
            proxy = self.enterContext(contextlib.closing(CuttingProxy(self.cluster.ports()[-1])))
            proxy.requests, proxy.rewrites = [], NO_WATCH
            client.connect([proxy.url], token=self.cluster.token).result()
            holder = client.lock()
            # This stands for the member's first attempt, whose result the old leader never sends.
            session = Api(proxy.target[1], {"Authorization": f"Bearer {self.cluster.token}",
                                            **session_header(proxy)})
            session.call("locks", "release", path=client.lock_path, token=str(holder.token)).ok()
            yield
            holder.stop()
        self.play(scenario, self.cluster.kill_leader)


if __name__ == "__main__":
    main()
