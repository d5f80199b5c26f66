#!/usr/bin/python3
"""The alert rules and the dashboard in configs/monitoring, against promtool and real servers."""

import json
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

import yaml

from support import pki, servers
from support.api import Api
from support.case import main
from support.ensemble import Ensemble
from support.http import Http
from support.ports import free_port
from support.secure import run_troupe
from support.zookeeper_ensemble import Trial

FOLDER = servers.ROOT / "configs/monitoring"
(GROUP,) = yaml.safe_load((FOLDER / "alerts.yaml").read_text())["groups"]
DASHBOARD = json.loads((FOLDER / "dashboard.json").read_text())
PANEL_QUERIES = [target["expr"].replace("$__rate_interval", "1m")
                 for panel in DASHBOARD["panels"] for target in panel["targets"]]
VARIABLE_QUERIES = [re.fullmatch(r"label_values\((.*), \w+\)", variable["query"])[1]
                    for variable in DASHBOARD["templating"]["list"] if variable["type"] == "query"]
GROUPING = re.compile(r"\b(?:by|on|group_left) \(([^)]*)\)")
MATCHER = re.compile(r'(\w+)(=~|!=|=)"([^"]*)"')
# Prometheus adds these labels, and the series `up`.
TARGET_LABELS = {"job", "instance"}


def metric_names(query):
    bare = re.sub(r"\{[^}]*\}|\[[^]]*\]", "", GROUPING.sub("()", query).replace(" ()", "()"))
    return set(re.findall(r"\b[a-z_]\w*\b(?!\()", bare)) - {"and", "or", "unless", "up"}


def covered_findings(rule):
    """The values that the label `finding` of this rule's alerts can have."""
    if "finding" in rule["labels"]:
        return {rule["labels"]["finding"]}
    return {name for label, operator, value in MATCHER.findall(rule["expr"])
            if label == "finding" and operator != "!=" for name in value.split("|")}


def covers(rule, finding, is_of_recipe):
    """One rule covers every finding of a recipe that it does not exclude."""
    if excluded := re.search(r'finding!~"([^"]*)"', rule["expr"]):
        return is_of_recipe and not re.fullmatch(excluded[1], finding)
    return finding in covered_findings(rule)


def scrape(http):
    """The label sets of each series name."""
    found = {}
    for _, _, series in http.metrics().values():
        for name, labels in series:
            found.setdefault(name, []).append(dict(labels))
    return found


@unittest.skipUnless(shutil.which("promtool"), "promtool is not installed")
class Promtool(unittest.TestCase):
    def promtool(self, *words):
        done = subprocess.run(["promtool", *words], cwd=FOLDER, capture_output=True, text=True,
                              check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_every_alert_fires_in_a_unit_test(self):
        self.promtool("check", "rules", "alerts.yaml")
        self.promtool("test", "rules", "alerts_test.yaml")
        tested = re.findall(r'alertname="(\w+)"', (FOLDER / "alerts_test.yaml").read_text())
        self.assertEqual(set(tested), {rule["alert"] for rule in GROUP["rules"]})

    def test_the_dashboards_queries_are_valid(self):
        rules = [{"record": f"query_{number}", "expr": query}
                 for number, query in enumerate(PANEL_QUERIES + VARIABLE_QUERIES)]
        with tempfile.NamedTemporaryFile("w") as file:
            yaml.safe_dump({"groups": [{"name": "dashboard", "rules": rules}]}, file)
            file.flush()
            self.promtool("check", "rules", file.name)


class RealMetrics(unittest.TestCase):
    def exported_series(self):
        """Those of a leader with TLS, a single server with an audit log, and a trial."""
        home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        authority = pki.Authority(home, "ca")
        member = authority.issue("member")
        ensemble = Ensemble(settings=["peers.tls=required", f"peers.tls_certificate={member.pem}",
                                      f"peers.tls_key={member.key_file}",
                                      f"peers.tls_ca={authority.pem}"])
        self.addCleanup(ensemble.remove)
        leader = ensemble.start_all()
        run_troupe("--server", f"127.0.0.1:{ensemble.native_ports[leader]}", "quota-set", "/shop*",
                   "--hard-bytes", "1000")
        trial = Trial(home / "trial", f"127.0.0.1:{free_port()}")
        trial.spawn()
        self.addCleanup(trial.stop)
        trial.health()
        config, port = home / "audited.yaml", free_port()
        config.write_text(pathlib.Path(servers.troupe_config("single.yaml")).read_text()
                          + "  audit: { type: audit.file }\n")
        with servers.Troupe(str(config), {"http.listen": f"127.0.0.1:{port}"}):
            servers.wait_until(lambda: Http(port).answers("/health"), "a healthy server")
            job = {"name": "example", "tasks": [{"name": "only", "command": "date"}]}
            servers.wait_until(Api(port).serves, "the API")
            Api(port).call("tasks", "define_job", job=job).ok()
            servers.wait_until(lambda: "scheduler_job_failing" in Http(port).metrics(),
                               "the job's series")
            return {**scrape(Http(trial.http_port)), **scrape(Http(port)),
                    **scrape(ensemble.http(leader))}

    def test_the_rules_and_the_dashboard_fit_the_metrics(self):
        exported = self.exported_series()
        self.check_that_every_metric_and_label_exists(exported)
        self.check_that_every_finding_has_one_rule(exported)

    def check_that_every_finding_has_one_rule(self, exported):
        findings = {labels["finding"] for labels in exported["troupe_health_finding"]}
        self.assertLessEqual({"disk_full", "queue_dead_letters", "scheduler_runs_failed"}, findings)
        of_recipes = {labels["finding"] for labels in exported["troupe_health_finding"]
                      if "component" in labels}
        manual = (servers.ROOT / "docs/operate/health.md").read_text()
        for finding in findings:
            with self.subTest(finding):
                rules = [rule for rule in GROUP["rules"]
                         if covers(rule, finding, finding in of_recipes)]
                # A single server and a member each have their own rule for the disk.
                expected = {"disk_full": 2, "disk_stalled": 2, "quota_idle_data_removed": 0}
                self.assertEqual(len(rules), expected.get(finding, 1))
                self.assertTrue(all(rule["annotations"]["description"] for rule in rules))
                self.assertIn(f"`{finding}`", manual)

    def check_that_every_metric_and_label_exists(self, exported):
        uses = [(query, "") for query in VARIABLE_QUERIES]
        uses += [(rule["expr"], rule["annotations"]["summary"]) for rule in GROUP["rules"]]
        uses += zip(PANEL_QUERIES, (target.get("legendFormat", "") for panel in DASHBOARD["panels"]
                                    for target in panel["targets"]))
        for query, template in uses:
            with self.subTest(query):
                names = metric_names(query)
                self.assertTrue(names or "up{" in query)
                self.assertEqual(names - exported.keys(), set())
                series = [labels for name in names for labels in exported[name]]
                used = set(re.findall(r"\w+", " ".join(GROUPING.findall(query))))
                used |= set(re.findall(r"\{\{ ?(?:or |with )?(?:\$labels\.)?(?!end )(\w+)",
                                       template))
                self.assertEqual(used.difference(TARGET_LABELS, *series), set())
                for label, _, value in MATCHER.findall(query):
                    if label not in TARGET_LABELS:
                        self.assertLessEqual(set(value.split("|")),
                                             {labels.get(label, "") for labels in series})


if __name__ == "__main__":
    main()
