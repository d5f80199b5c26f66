#!/usr/bin/python3
"""Default and unusual addresses, in a network namespace that has only loopback."""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

from support import servers, skips, wire
from support.ensemble import Ensemble
from support.isolation import UNSHARE

INSIDE = "TROUPE_TEST_IN_NAMESPACE"
PRIVATE = [*UNSHARE, "--net", "--mount"]
FILES_FOR_SEVERAL_HOSTS = {"configs/secure.yaml", "configs/kubernetes/statefulset.yaml",
                           "configs/kubernetes/chart/troupe.yaml",
                           "runtime/program/cli/security/member.yaml"}
WITHOUT_LISTEN = """troupe: 1
node: { id: 1 }
plugins: [ discovery, dns ]
components:
  log: { type: storage.memory }
  tree: { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions: { type: session.replicated }
  local: { type: gateway.local }
  services: { type: recipe.discovery, mount: /troupe/services }
  clients: { type: gateway.zookeeper }
  native: { type: gateway.rpc }
  http: { type: gateway.http }
  dns: { type: gateway.dns }
"""


def run(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, timeout=60).stdout


class Loopback(unittest.TestCase):

    def test_only_the_files_for_several_hosts_name_another_address(self):
        found = set()
        for folder in ("configs", "plugins", "runtime"):
            for file in (servers.ROOT / folder).rglob("*.yaml*"):
                text = re.sub("#.*", "", file.read_text("utf-8"))
                addresses = re.findall(r"""\b(?:listen|\d+): ["']?([^\s"',]+:\d)""", text)
                hosts = {address.rpartition(":")[0] for address in addresses}
                if "type: gateway." in text and hosts - {"127.0.0.1", "localhost"}:
                    found.add(str(file.relative_to(servers.ROOT)))
        self.assertEqual(found, FILES_FOR_SEVERAL_HOSTS)

    def test_a_gateway_without_listen_binds_loopback_and_logs_how_to_change_that(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "troupe.yaml").write_text(WITHOUT_LISTEN)
        server = self.enterContext(servers.Deployment(folder / "troupe.yaml", port=2181))
        servers.wait_until(lambda: server.log().count(" listening ") == 4, "the four ports")
        self.assertEqual({line.split()[4] for line in run("ss", "-Hlntu").splitlines()},
                         {f"127.0.0.1:{port}" for port in (2181, 2190, 2180, 2153)})
        for name in ("clients", "native", "http", "dns"):
            self.assertIn(f'scope="this host only; set {name}.listen', server.log())


class Addresses(unittest.TestCase):

    def test_ranges_that_kj_considers_reserved(self):
        hosts = {1: "240.0.0.1", 2: "192.0.0.2", 3: "250.1.2.3"}
        for host in hosts.values():
            run("ip", "address", "add", f"{host}/32", "dev", "lo")
        ensemble = Ensemble(settings=["peers.trusted_network=true"], hosts_of=hosts)
        self.addCleanup(ensemble.remove)
        ensemble.start_all()
        for number, host in hosts.items():
            run(servers.troupe_program(), "--server", f"{host}:{ensemble.native_ports[number]}",
                "create", f"/from-{number}")
            session = wire.Wire.open(ensemble.address(number))
            self.addCleanup(session.close)
            self.assertEqual(session.call(wire.exists(f"/from-{number}")).err, 0)

    def ensemble_by_name(self, address):
        """Starts members whose peer addresses are a host name that resolves only to `address`."""
        hosts = self.enterContext(tempfile.NamedTemporaryFile("w"))
        hosts.write(f"127.0.0.1 localhost\n{address} member.test\n")
        hosts.flush()
        run("mount", "--bind", hosts.name, "/etc/hosts")
        self.addCleanup(run, "umount", "/etc/hosts")
        ensemble = Ensemble(settings=["peers.secret=of-this-test"])
        self.addCleanup(ensemble.remove)
        text = ensemble.files[1].read_text()
        for number in ensemble.ports:
            self.assertIn(f'{number}: "127.0.0.1:', text)
            text = text.replace(f'{number}: "127.0.0.1:', f'{number}: "member.test:')
        ensemble.files[1].write_text(text)
        ensemble.start_all()
        return sorted(ensemble.modes().values())

    @unittest.skipUnless(pathlib.Path("/proc/net/if_inet6").exists(), "the kernel has no IPv6")
    def test_names_that_resolve_only_to_ipv6(self):
        self.assertEqual(self.ensemble_by_name("::1"), ["follower", "follower", "leader"])

    def test_names_that_resolve_only_to_ipv4(self):
        self.assertEqual(self.ensemble_by_name("127.0.0.1"), ["follower", "follower", "leader"])


def main():
    if INSIDE in os.environ:
        run("ip", "link", "set", "lo", "up")
        skips.main()
    if not shutil.which("ip"):
        skips.skip_suite("iproute2 is not installed")
    probe = subprocess.run([*PRIVATE, "mount", "--bind", "/etc/hosts", "/etc/hosts"], check=False)
    if probe.returncode != 0:
        skips.skip_suite("this user cannot create network and mount namespaces")
    os.execvpe("unshare", [*PRIVATE, sys.executable, "-B", *sys.argv], {**os.environ, INSIDE: "1"})


if __name__ == "__main__":
    main()
