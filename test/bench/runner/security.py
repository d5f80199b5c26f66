"""What TLS, encryption at rest and log compression cost."""

import contextlib
import os
import pathlib
from collections.abc import Sequence

from support.pki import Authority
from support.ports import free_port
from support.servers import Server

from .http_api import Figures
from .native import least
from .noise import median_ratio, sampled
from .paired import Timing, warm_up
from .servers import Troupe, ZooKeeper
from .workloads import PAIRED, run_load

MIN_TIMES_ZOOKEEPER = 2
MIN_SHARE_WITH_ENCRYPTION = 0.85

# A server, and further options of the load generator.
Subject = tuple[Server, dict[str, int]]


class TlsZooKeeper(ZooKeeper):
    """ZooKeeper's TLS needs its Netty server and a second port."""

    def __init__(self, folder: pathlib.Path, key_store: pathlib.Path) -> None:
        super().__init__(folder)
        self.tls_port = free_port()
        self._key_store = key_store

    def command(self) -> list[str]:
        line = list(super().command())
        # Debian's zookeeper.jar names only some of Netty's parts.
        line[line.index("-cp") + 1] += ":/usr/share/java/netty-codec.jar"
        return line

    def configuration(self) -> str:
        return str(super().configuration()) + (
            f"secureClientPortAddress=127.0.0.1\nsecureClientPort={self.tls_port}\n"
            "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n"
            f"ssl.keyStore.location={self._key_store}\nssl.clientAuth=none\n")


def make_key_store(folder: pathlib.Path) -> pathlib.Path:
    folder.mkdir(parents=True, exist_ok=True)
    own = Authority(folder, "ca").issue("server")
    key_store = folder / "key-store.pem"
    key_store.write_bytes(own.key_bytes() + own.pem.read_bytes())
    return key_store


def rates(subjects: Sequence[Subject], workload: str, timing: Timing) -> list[Sequence[float]]:
    """Returns each subject's rates in alternating rounds."""
    load = PAIRED[workload].load
    for server, options in subjects:
        warm_up(server, load, timing, **options)
    rounds = [[run_load(server, load, duration=timing.duration_s, warm_up=timing.warm_up_s,
                        **options)["per_second"] for server, options in subjects]
              for _ in range(timing.rounds)]
    return list(zip(*rounds))


def tls(folder: pathlib.Path, timing: Timing, kinds: list[str]) -> Figures:
    """Reads and writes over 64 TLS connections, beside ZooKeeper with TLS."""
    key_store = make_key_store(folder)
    figures = []
    with contextlib.ExitStack() as stack:
        troupe = stack.enter_context(Troupe(
            folder / "tls", **{"clients.tls": "optional", "clients.tls_certificate": key_store}))
        subjects: list[Subject] = [(troupe, {"tls_port": troupe.port})]
        if "zookeeper" in kinds:
            zookeeper = stack.enter_context(TlsZooKeeper(folder / "tls-zookeeper", key_store))
            subjects.append((zookeeper, {"tls_port": zookeeper.tls_port}))
        for workload in ("read-64", "write-64"):
            ours, *others = rates(subjects, workload, timing)
            figures.append(sampled(f"{workload}, Troupe", ours, "1/s"))
            for theirs in others:
                figures += [sampled(f"{workload}, ZooKeeper", theirs, "1/s"),
                            least(f"{workload}, Troupe beside ZooKeeper",
                                  median_ratio(ours, theirs), MIN_TIMES_ZOOKEEPER)]
    return figures


def encryption(folder: pathlib.Path, timing: Timing, _kinds: list[str]) -> Figures:
    """Pipelined writes to an encrypted log and to a compressed one, beside a plain one."""
    key_file = folder / "disk.key"
    key_file.write_text(os.urandom(32).hex())
    with (Troupe(folder / "plain") as first,
          Troupe(folder / "encrypted", **{"log.encryption_key_file": key_file}) as second,
          Troupe(folder / "compressed", **{"log.compression": "zstd"}) as third):
        plain, encrypted, compressed = rates([(first, {}), (second, {}), (third, {})],
                                             "write-64x16", timing)
    return [sampled("plain writes", plain, "1/s"), sampled("encrypted writes", encrypted, "1/s"),
            sampled("compressed writes", compressed, "1/s"),
            least("encrypted beside plain", median_ratio(encrypted, plain),
                  MIN_SHARE_WITH_ENCRYPTION)]


SECURITY = {"tls": tls, "encryption": encryption}
