"""Debian's Prometheus, which scrapes an `Ensemble` and evaluates the shipped alert rules."""

import json
import pathlib
import tempfile
import urllib.parse

import yaml

from . import programs
from .ports import free_port


class Prometheus:
    """Runs until the end of the test. The rules lose their `for`, so that they fire at once."""

    def __init__(self, case, ensemble):
        folder = pathlib.Path(case.enterContext(tempfile.TemporaryDirectory()))
        rules = yaml.safe_load(programs.shipped("monitoring/alerts.yaml", {}))
        for group in rules["groups"]:
            for rule in group["rules"]:
                rule.pop("for", None)
        self._members = {f"127.0.0.1:{member.http_port}": number
                         for number, member in ensemble.members.items()}
        targets = [{"targets": list(self._members)}]
        (folder / "alerts.yaml").write_text(yaml.safe_dump(rules))
        (folder / "prometheus.yaml").write_text(yaml.safe_dump({
            "global": {"scrape_interval": "2s", "evaluation_interval": "1s"},
            "rule_files": ["alerts.yaml"],
            "scrape_configs": [{"job_name": "troupe", "static_configs": targets}]}))
        self._port = free_port()
        programs.start(case, folder, "prometheus", "--config.file", "prometheus.yaml",
                       "--storage.tsdb.path", "tsdb", "--log.level", "error",
                       "--scrape.discovery-reload-interval", "100ms",
                       "--web.listen-address", f"127.0.0.1:{self._port}")

    def _members_in(self, query):
        text = programs.try_get(self._port, f"/api/v1/query?query={urllib.parse.quote(query)}")
        result = json.loads(text)["data"]["result"] if text else []
        instances = {series["metric"].get("instance") for series in result}
        return {number for instance, number in self._members.items()
                if instances & {instance, None}}

    def scraped_members(self):
        return self._members_in("up == 1")

    def alerted_members(self, finding):
        """The members for which the rule of this finding fires. An ensemble's alert is for all."""
        return self._members_in(f'ALERTS{{alertstate="firing", finding="{finding}"}}')
