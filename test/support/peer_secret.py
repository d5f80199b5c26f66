"""Base class for tests in which an ensemble with open peer ports gains a secret under load."""

import pathlib
import re
import signal
import threading

from . import isolation, servers, skips, wire
from .accidents import AccidentCase
from .case import Worker
from .ensemble import Ensemble
from .python_package import troupe
from .secure import run_troupe
from .servers import wait_until

TRUSTED = "trusted_network: true"
SECRET = 'secret_file: "${SECRET_FILE}"'
DEADLINE_S = 60
# No election may come from a busy test machine.
PATIENT = ["broadcast.sync_limit=10s", "peers.silence=10s"]


def enter_private_network() -> None:
    """Keeps the open ports from other hosts."""
    try:
        isolation.enter_network_namespace()
    except OSError as error:
        skips.skip_suite(f"this user cannot create a network namespace: {error}")


class PeerSecretCase(AccidentCase):
    """Three stopped members, each with a file of its own. Their peer ports are beyond loopback."""

    def setUp(self) -> None:
        self.members = Ensemble(settings=PATIENT)
        self.addCleanup(self.members.remove)
        self._text = re.sub(r"(?m)^(plugins:.*|.*type: recipe\..*)\n", "",
                            self.members.files[1].read_text())
        secret = pathlib.Path(self.members.folder, "secret")
        secret.write_text("the-new-secret-of-this-ensemble\n")
        for number in self.members.ports:
            self.members.files[number] = secret.with_name(f"member-{number}.yaml")
            self.members.environment[number] = {"SECRET_FILE": str(secret)}
            self.edit(number)
        self._written: list[str] = []
        self._stopping = threading.Event()
        self._writers: list[Worker] = []

    def edit(self, number: int, *options: str) -> None:
        """Writes the member's file, with these options of `peers`."""
        listen = f'listen: "0.0.0.0:{self.members.peers[number][1]}"'
        peers = ", ".join(("type: peer.tcp", listen, *options))
        self.members.files[number].write_text(self._text.replace("type: peer.tcp", peers))

    def reload(self, number: int, *options: str, code: int = 0) -> str:
        self.edit(number, *options)
        done = run_troupe("--server", f"127.0.0.1:{self.members.native_ports[number]}", "reload",
                          code=code)
        return str(done.stdout + done.stderr)

    def restart(self, number: int, *options: str) -> None:
        """Restarts the member with this tree's program."""
        self.members.end(number, signal.SIGTERM)
        self.members.programs[number] = servers.troupe_program()
        self.edit(number, *options)
        self.members.start_all()
        self.wait_for_links()

    def peer_facts(self, name: str) -> list[str | None]:
        return [self.members.facts(number, "peers").get(name) for number in self.members.running]

    def wait_for_links(self) -> None:
        wait_until(lambda: self.peer_facts("links_up") == ["6"] * 3, "all links", DEADLINE_S)

    def start_load(self) -> None:
        """Starts a writer at each member. Any error of a write fails the test."""
        addresses = [f"127.0.0.1:{member.http_port}" for member in self.members.members.values()]
        self.addCleanup(self._stopping.set)
        self._writers = [Worker(self._write, first, addresses[first:] + addresses[:first])
                         for first in range(len(addresses))]
        self.wait_for_writes()

    def _write(self, writer: int, addresses: list[str]) -> None:
        with troupe.connect(addresses, session_timeout=30, timeout=DEADLINE_S) as client:
            while not self._stopping.wait(0.005):
                name = f"w-{writer}-{len(self._written)}"
                client.create(f"/{name}")
                self._written.append(name)

    def wait_for_writes(self) -> None:
        target = len(self._written) + 15
        wait_until(lambda: len(self._written) >= target or any(w.error for w in self._writers),
                   "more writes", DEADLINE_S)

    def finish_load(self) -> None:
        """Checks that no write has failed, and that every member has each of them."""
        self.wait_for_writes()
        self._stopping.set()
        for writer in self._writers:
            writer.finish(DEADLINE_S)
        for number in self.members.running:
            self.assertEqual(self._stored_writes(number), sorted(self._written))

    def _stored_writes(self, number: int) -> list[str]:
        link = self.connect(self.members.address(number))
        link.ok(wire.sync("/"))
        names = link.ok(wire.get_children("/"))["children"]
        return sorted(name for name in names if name.startswith("w-"))

    def reload_all(self, *options: str) -> None:
        """One step of docs/operate/peers.md. It must cost no link."""
        lost = self.peer_facts("links_lost")
        for number in self.members.running:
            self.reload(number, *options)
            self.wait_for_writes()
        wait_until(lambda: self.peer_facts("members_without_secret") == [None] * 3,
                   "a proof of the secret on every link")
        self.assertEqual(self.peer_facts("links_lost"), lost)

    def demand_secret(self) -> None:
        self.reload_all(SECRET)
        self.assertEqual(self.peer_facts("authenticated"), ["true"] * 3)
