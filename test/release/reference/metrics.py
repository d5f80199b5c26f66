"""Makes docs/reference/metrics.md from the `/metrics` of running servers."""

import contextlib
import re
from collections import defaultdict
from dataclasses import dataclass, field
from typing import Any, Iterable

import yaml
from support import pki, servers
from support.ensemble import Ensemble
from support.http import Http
from support.ports import free_port
from support.secure import run_troupe

import markdown
from markdown import SourceError

REGISTRATION = re.compile(r'\b(?:counter|gauge|histogram)\(\s*"([a-z0-9_]+)"')
# Every series of a component or histogram has these labels.
COMMON_LABELS = {"component", "type", "plugin", "le"}
# The values of these labels depend on the deployment, the calls or the build.
OPEN_LABELS = {"mount", "method", "server", "version", "caf", "capnp", "job_name", "quota",
               "tenant"}


@dataclass
class Family:
    """A metric, with the values that each of its labels has had."""

    kind: str
    help: str
    labels: dict[str, set[str]] = field(default_factory=lambda: defaultdict(set))


def scrape_single_server(all_options: str) -> Any:
    """Runs the file of all options, and turns on the features that have metrics of their own."""
    server = servers.Deployment("all-options.yaml")
    with contextlib.ExitStack() as cleanup:
        cleanup.callback(server.remove)
        (server.folder / server.config).write_text(all_options, "utf-8")
        components = yaml.safe_load(all_options)["components"]
        name = {component["type"]: name for name, component in components.items()}
        credential = pki.Authority(server.folder, "ca").issue("server")
        http_port, native = free_port(), f"127.0.0.1:{free_port()}"
        server.options = {f"{name[kind]}.listen": f"127.0.0.1:{free_port()}"
                          for kind in ("gateway.dns", "peer.tcp")}
        server.options |= {f"{name[kind]}.{option}": value for kind, option, value in (
            ("gateway.http", "listen", f"127.0.0.1:{http_port}"),
            ("gateway.rpc", "listen", native),
            ("gateway.zookeeper", "listen", server.hosts),
            ("gateway.zookeeper", "tls", "optional"),
            ("gateway.zookeeper", "tls_certificate", credential.pem),
            ("gateway.zookeeper", "tls_key", credential.key_file),
            ("recipe.scheduler", "alerts", f"http://127.0.0.1:{free_port()}/"))}
        cleanup.enter_context(server)
        servers.wait_until(lambda: " info ready " in server.log(), "all components to start")
        # The series of calls and of mounts appear with the first call and its data.
        run_troupe("queue", "put", "example", "message", "--server", native)
        run_troupe("quota-set", "/troupe/queues/example", "--hard-bytes", "100000",
                   "--hard-nodes", "1000", "--server", native)
        run_troupe("tasks", "define", "-", "--server", native,
                   stdin="name: example\nmax_active: 1\nbacklog: 1\n"
                         "tasks: [ { name: only, command: date } ]\n")
        for key in "ab":
            run_troupe("tasks", "run", "example", "--key", key, "--tenant", "t", "--server", native)
        servers.wait_until(lambda: "scheduler_job_backlog_runs" in Http(http_port).metrics(),
                           "the job's series")
        return Http(http_port).metrics()


def scrape_leader() -> Any:
    ensemble = Ensemble()
    try:
        return ensemble.http(ensemble.start_all()).metrics()
    finally:
        ensemble.remove()


def scrape_follower() -> Any:
    """The component of a trial exports its metrics without a ZooKeeper, too."""
    http_port = free_port()
    server = servers.Deployment("follower.yaml")
    try:
        components = {
            "log": {"type": "storage.memory"}, "tree": {"type": "tree.znode"},
            "broadcast": {"type": "broadcast.zookeeper", "members": [f"127.0.0.1:{free_port()}"]},
            "http": {"type": "gateway.http", "listen": f"127.0.0.1:{http_port}"}}
        deployment = {"troupe": 1, "node": {"id": 1, "data_dir": "data"}, "components": components}
        (server.folder / server.config).write_text(yaml.safe_dump(deployment), "utf-8")
        server.spawn()
        servers.wait_until(lambda: " listening " in server.log(), "the HTTP port")
        return Http(http_port).metrics()
    finally:
        server.kill9()
        server.remove()


def merge(scrapes: Iterable[Any]) -> dict[str, Family]:
    families: dict[str, Family] = {}
    for scrape in scrapes:
        for name, (kind, help_text, samples) in scrape.items():
            family = families.setdefault(name, Family(kind, help_text))
            for label, value in (pair for _, labels in samples for pair in labels):
                family.labels[label].add(value)
    return families


def check_complete(families: dict[str, Family], code: dict[str, str]) -> None:
    """Fails if a source registers a metric that the servers have not exported."""
    for path, text in code.items():
        for name in REGISTRATION.findall(text):
            if name not in families:
                raise SourceError(f"{path} registers {name}, which no server of metrics.py has "
                                  "exported; turn its feature on there")


def row(name: str, family: Family) -> list[str]:
    labels = [f"`{label}`" + ("" if label in OPEN_LABELS else f": {', '.join(sorted(values))}")
              for label, values in sorted(family.labels.items()) if label not in COMMON_LABELS]
    return [f"`{name}`", family.kind, "; ".join(labels), markdown.escape(family.help)]


def page(families: dict[str, Family]) -> str:
    unlisted = set(families)

    def table(argument: str) -> str:
        """Takes prefixes of names. A word with a dot selects the metrics of one component type."""
        words = argument.split()
        types = {word for word in words if "." in word}
        names = sorted(name for name, family in families.items()
                       if name.startswith(tuple(words)) and types <= family.labels["type"])
        if not names:
            raise SourceError("the servers export no such metric")
        unlisted.difference_update(names)
        return markdown.table(["name", "kind", "labels", "meaning"],
                              (row(name, families[name]) for name in names))

    text = markdown.fill("metrics.md", {"metrics": table})
    if unlisted:
        raise SourceError(f"add a section to templates/metrics.md.in for {', '.join(unlisted)}")
    return text
