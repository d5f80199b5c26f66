"""The members of a real ZooKeeper ensemble, and `troupe follow` beside them."""

import json
import subprocess
import urllib.error
import urllib.request

from . import servers, wire
from .migrate import ENVIRONMENT, FLAG_VARIABLES
from .ports import free_port
from .servers import SUPER_DIGEST, wait_until
from .zookeeper_files import read_tree

DEADLINE_S = 90
CREDENTIALS = b"alice:secret"
COMPRESSION = {1: "", 2: "gz", 3: "snappy"}
# Debian's zookeeper.jar does not name what Snappy snapshots and quorum TLS need.
CLASSPATH = ":".join([servers.ZOOKEEPER_CLASSPATH, "/usr/share/java/snappy-java.jar",
                      "/usr/share/java/netty-codec.jar"])
JAVA = [servers.JAVA, *servers.JVM_FLAGS, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]


class PingingWire(wire.Wire):
    """Pings while it waits for a reply, as real clients do.

    The CommitProcessor of a ZooKeeper 3.8.0 ensemble checks its queues before it takes its lock. It
    can therefore miss a wake-up, and then holds a request until the next one arrives.
    """

    def wait(self, xid, timeout_s=None):
        for _ in range(timeout_s or DEADLINE_S):
            try:
                return super().wait(xid, 1)
            except TimeoutError:
                self.submit(wire.ping())
        raise TimeoutError(f"{self.address} did not answer request {xid}")


class Member(servers.Server):
    """One zoo.cfg with its ports and directories, which ZooKeeper or Troupe runs."""

    def __init__(self, folder, number):
        super().__init__(folder / str(number))
        self.number = number
        self.log_dir, self.config = self.folder / "logs", self.folder / "zoo.cfg"
        self.quorum_port = free_port()
        self.flags = []
        self.line = (f"server.{number}=127.0.0.1:{self.quorum_port}:{free_port()}:participant;"
                     f"127.0.0.1:{self.address[1]}")
        self._program = []
        self.data_dir.mkdir(parents=True)
        (self.data_dir / "myid").write_text(f"{number}\n")

    def configure(self, members, *lines, sync_limit=30):
        self.config.write_text("\n".join([
            f"dataDir={self.data_dir}", f"dataLogDir={self.log_dir}", "tickTime=1000",
            "initLimit=30", f"syncLimit={sync_limit}", "maxSessionTimeout=60000", "snapCount=100",
            "preAllocSize=1024", "admin.enableServer=false", "4lw.commands.whitelist=*",
            "extendedTypesEnabled=true", "reconfigEnabled=true",
            f"DigestAuthenticationProvider.superDigest={SUPER_DIGEST}",
            *(member.line for member in members), *lines, ""]))

    def command(self):
        return [*self._program, self.config]

    def start_zookeeper(self):
        method = COMPRESSION.get(self.number, "")
        self._program = [*JAVA, *self.flags, f"-Dzookeeper.snapshot.compression.method={method}",
                         "-cp", CLASSPATH,
                         "org.apache.zookeeper.server.quorum.QuorumPeerMain"]
        self.spawn()

    def start_troupe(self):
        self._program = [servers.troupe_program(), "run"]
        self.spawn()

    def mode(self):
        self.check_alive()
        return super().mode()

    def configuration(self):
        return servers.four_letter(self.address, "conf")

    def client(self):
        connection = PingingWire if self.process.args[0] == servers.JAVA else wire.Wire
        client = connection.open(self.address, timeout_ms=60_000)
        client.call(wire.auth("digest", CREDENTIALS))
        return client

    def tree(self):
        client = self.client()
        client.call(wire.sync("/"))
        tree = read_tree(client)
        client.close()
        return tree

    def zookeeper_files(self):
        return {path: path.read_bytes() for path in self.folder.glob("*/version-2/*")}


def wait_for_leader(members):
    def leader():
        modes = [member.mode() for member in members]
        return all(modes) and "leader" in modes and members[modes.index("leader")]

    return wait_until(leader, "all members to serve", DEADLINE_S, poll_s=0.1)


class Trial(servers.Server):
    """`troupe follow ENSEMBLE` on ports of its own. Its data is in the default directory."""

    kind = "trial"

    def __init__(self, folder, ensemble, *settings):
        super().__init__(folder, data_dir=folder / "troupe-trial")
        self.program = servers.troupe_program()
        self.ensemble = ensemble
        self.http_port = free_port()
        self.native, self.http = f"127.0.0.1:{free_port()}", f"127.0.0.1:{self.http_port}"
        self.settings = [f"clients.listen={self.hosts}", f"native.listen={self.native}",
                         f"http.listen={self.http}", *settings]
        self.variables = dict.fromkeys(FLAG_VARIABLES)

    def command(self):
        return [self.program, "follow", self.ensemble,
                *(word for setting in self.settings for word in ("--set", setting))]

    def answers(self):
        return self.mode() == "observer"

    def troupe(self, *words, code=0, **variables):
        done = subprocess.run([self.program, "--server", self.native, *map(str, words)], text=True,
                              capture_output=True, timeout=DEADLINE_S, check=False,
                              env={**ENVIRONMENT, **variables})
        assert done.returncode == code, f"{words}: {done}\n{self.log_tail()}"
        return done

    def status(self, *words, code=0):
        return json.loads(self.troupe("--json", "status", *words, code=code).stdout)

    def request(self, path, method="GET", body=None):
        """Returns the status code and the text. The code is None while the port is closed."""
        request = urllib.request.Request(f"http://{self.http}{path}", body, method=method,
                                         headers={"Content-Type": "application/json"})
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                    request, timeout=DEADLINE_S) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as answer:
            with answer:
                return answer.code, answer.read().decode()
        except urllib.error.URLError:
            self.check_alive()
            return None, ""

    def health(self):
        """Waits until the page has the trial's evidence."""
        def page():
            text = self.request("/health")[1]
            return '"trial"' in text and json.loads(text)

        return wait_until(page, "the page /health", DEADLINE_S)
