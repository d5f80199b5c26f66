"""Three members of each kind on loopback, started and measured like one server."""

import contextlib
import shutil
import time

from support import ensemble
from support.ports import free_port
from support.servers import START_DEADLINE_S

from .servers import BareEpoll, BareFollower, BenchError, ZooKeeper, binary

MEMBERS = (1, 2, 3)


class ZooKeeperMember(ZooKeeper):
    """One member with the usual zoo.cfg of an ensemble, and a heap of 512 MB."""

    jvm_flags = ["-Xmx512m"]
    main_class = "org.apache.zookeeper.server.quorum.QuorumPeerMain"

    def __init__(self, folder, number, peers):
        super().__init__(folder)
        self.number = number
        self.peers = peers

    def configuration(self):
        (self.data_dir / "myid").write_text(f"{self.number}\n")
        members = "".join(f"server.{id_}=127.0.0.1:{ports[0]}:{ports[1]}\n"
                          for id_, ports in self.peers.items())
        return super().configuration() + "initLimit=10\nsyncLimit=5\n" + members


class Ensemble:
    """Three members with data below `folder`; stands for one server in measurements."""

    kind = "ensemble"

    def __init__(self, folder, members):
        self.folder = folder
        self.members = members

    @property
    def hosts(self):
        return ",".join(member.hosts for member in self.members)

    @property
    def pids(self):
        return ",".join(member.pids for member in self.members)

    @property
    def process(self):
        """None as long as nothing was started."""
        return next((member.process for member in self.members if member.process), None)

    def start(self):
        """Starts all members, and returns when each of them serves."""
        for member in self.members:
            member.spawn()
        deadline = time.monotonic() + START_DEADLINE_S
        for member in self.members:
            member.wait_for_service(deadline, self.members)
        return self

    def leader(self):
        """The member that leads."""
        for member in self.members:
            if member.mode() == "leader":
                return member
        raise BenchError(f"{self.kind}: nobody leads")

    def resident_kib(self):
        return sum(member.resident_kib() for member in self.members)

    def kill9(self):
        for member in self.members:
            if member.process is not None:
                member.kill9()

    def wipe(self):
        shutil.rmtree(self.folder, ignore_errors=True)

    def __enter__(self):
        with contextlib.ExitStack() as undo:
            undo.callback(self.kill9)
            self.start()
            undo.pop_all()
        return self

    def __exit__(self, *_):
        self.kill9()
        self.wipe()


class TroupeEnsemble(Ensemble):
    """configs/ensemble-3.yaml, with ports of its own."""

    kind = "troupe"

    def __init__(self, folder, **options):
        super().__init__(folder, list(ensemble.Ensemble(folder=folder).members.values()))
        for member in self.members:
            member.program = binary("troupe")
            member.options.update(options)


class ZooKeeperEnsemble(Ensemble):
    """Three ZooKeepers of Debian's package."""

    kind = "zookeeper"

    def __init__(self, folder):
        peers = {number: (free_port(), free_port()) for number in MEMBERS}
        super().__init__(folder, [ZooKeeperMember(folder / str(number), number, peers)
                                  for number in MEMBERS])


class BareEnsemble(Ensemble):
    """A bare leader that serves all clients, sends its log to two followers and waits for one."""

    kind = "bare-epoll"

    def __init__(self, folder):
        followers = [BareFollower(folder / str(number)) for number in MEMBERS[:-1]]
        super().__init__(folder, [*followers, BareEpoll(folder / str(MEMBERS[-1]), followers)])

    @property
    def hosts(self):
        return self.leader().hosts

    def leader(self):
        return self.members[-1]

    def start(self):
        """The leader starts last, because it connects to its followers only once."""
        for member in self.members:
            member.start()
        return self


ENSEMBLES = {kind.kind: kind for kind in (TroupeEnsemble, ZooKeeperEnsemble, BareEnsemble)}
