#!/usr/bin/python3
"""`./dev check chart-objects`: a real API server judges the chart's objects, and the chart refuses
unsafe values. No pod runs."""

import json
import re
import unittest

import yaml

from control_plane import CHART, FOLDER, ControlPlane
from support import network
from support.servers import wait_until

EVERYTHING = dict(
    voters=5, observers=2, workers__replicas=2, tls__secret="tls", backup__claim="backups",
    serviceMonitor={"enabled": True, "labels": {"release": "prometheus"}},
    image__pullSecrets=["pull"], storage__className="fast", nodeSelector={"disk": "ssd"},
    tolerations=[{"key": "dedicated", "operator": "Exists"}], console__hosts=["troupe.example"],
    workers__env=[{"name": "GREETING", "value": "a: 'b'"}],
    backup__copyTo="s3:bucket/a 'b'", backup__rcloneSecret="rclone")
# Stands in for the Prometheus Operator's definition, and accepts any field.
SERVICE_MONITORS = {
    "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
    "metadata": {"name": "servicemonitors.monitoring.coreos.com"},
    "spec": {"group": "monitoring.coreos.com", "scope": "Namespaced",
             "names": {"plural": "servicemonitors", "kind": "ServiceMonitor"},
             "versions": [{"name": "v1", "served": True, "storage": True, "schema": {
                 "openAPIV3Schema": {"type": "object",
                                     "x-kubernetes-preserve-unknown-fields": True}}}]}}


class Objects(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(ControlPlane())
        cls.cluster.start()
        cls.cluster.kubectl("create", "-f-", text=json.dumps(SERVICE_MONITORS))
        cls.cluster.kubectl("wait", "--for=condition=Established", "crd", "--all")

    def render(self, release="fresh", **values):
        return self.cluster.helm("template", release, **{"secret": "keys", **values})

    def validate(self, text, **options):
        return self.cluster.kubectl("apply", "--dry-run=server", "--validate=strict",
                                    "--warnings-as-errors", "-f-", text=text, **options)

    def deploy(self, release, **values):
        return self.cluster.helm("upgrade", release, "--install", "--no-hooks", secret="keys",
                                 **values)

    def wait_for(self, path):
        wait_until(lambda: self.cluster.get(path), path, 120, 0.2)

    def test_the_api_server_accepts_every_template(self):
        self.cluster.run("helm", "lint", "--strict", CHART, "--set", "secret=keys")
        sources = set()
        for release, values in (("fresh", {}), ("a" * 40, EVERYTHING),
                                ("a" * 40, {**EVERYTHING, "restore": "latest"}),
                                ("fresh", {**EVERYTHING, "restore": "fresh-1"})):
            text = self.render(release, **values)
            self.validate(text)
            sources.update(re.findall(r"^# Source: troupe/templates/(.*)", text, re.MULTILINE))
        self.assertEqual(sources, {"backup.yaml", "members.yaml", "restore.yaml", "services.yaml",
                                   "workers.yaml"})  # checks.yaml renders nothing.

    def test_the_api_server_accepts_the_manifests(self):
        for name in ("statefulset.yaml", "restore.yaml"):
            self.validate((FOLDER / name).read_text())

    def test_the_validation_is_strict_and_restricted(self):
        text = self.render()
        self.assertIn("unknown field", self.validate(
            text.replace("enableServiceLinks", "enableLinks"), fails=True))
        self.assertIn("restricted", self.validate(
            text.replace("runAsNonRoot: true", "runAsNonRoot: false"), fails=True))

    def test_each_service_selects_only_its_own_members(self):
        objects = [item for text in (self.render("one", **EVERYTHING), self.render("two"),
                                     (FOLDER / "statefulset.yaml").read_text())
                   for item in yaml.safe_load_all(text) if item]
        pods = {item["metadata"]["name"]: item["spec"]["template"]["metadata"]["labels"]
                for item in objects if "template" in item.get("spec", {})}
        for service in (item for item in objects if item["kind"] == "Service"):
            owner, _, kind = service["metadata"]["name"].partition("-")
            self.assertEqual({name for name, labels in pods.items()
                              if service["spec"]["selector"].items() <= labels.items()},
                             {owner, "" if kind == "voters" else f"{owner}-observer"} & pods.keys())

    def test_the_clients_state_plain_text_unless_the_chart_has_tls(self):
        for secret, variable in (("", "TROUPE_TLS"), ("tls", "TROUPE_TLS_CA")):
            text = self.render(**{**EVERYTHING, "tls__secret": secret, "restore": "latest"})
            self.assertEqual(re.findall(r"name: (TROUPE_TLS\w*)", text),
                             [variable] * text.count("name: TROUPE_SERVER"))

    def test_the_status_page_keeps_the_services_names_without_the_console(self):
        self.assertIn("- fresh-peers\n", self.render(console__enabled=False))

    def test_scaling_restarts_no_member(self):
        def pods(**values):
            return [item["spec"]["template"] for item in yaml.safe_load_all(self.render(**values))
                    if item and item["kind"] == "StatefulSet"]
        self.assertEqual(pods(), pods(observers=3, workers__replicas=2, backup__claim="backups"))

    def test_invalid_values(self):
        for values, error in (
                ({"voters": 4}, "voters"), ({"observer": 1}, "observer"),
                ({"restore": "../file", "backup__claim": "backups"}, "restore"),
                ({"backup__keep": 0}, "keep"), ({"secret": ""}, "set the value secret"),
                ({"restore": "latest"}, "restore needs backup.claim"),
                ({"backup__copyTo": "s3:b", "backup__claim": "backups"}, "backup.rcloneSecret"),
                ({"runMissed": True}, "runMissed applies to one restore"),
                ({"config__node__data_dir": "/tmp"}, "remove node from config"),
                ({"config__components__peers__observers": [3]}, "sets peers.observers itself")):
            with self.subTest(values):
                self.assertIn(error, self.render(fails=True, **values))

    def test_a_target_names_a_remote_and_no_error_repeats_it(self):
        for target in ("s3://key:hidden@b", ":s3,secret_access_key=hidden:b", "s3,key=hidden:b",
                       "s3/hidden", "/mnt/hidden:b", "--hidden:b"):
            error = self.render(fails=True, **{**EVERYTHING, "backup__copyTo": target})
            self.assertIn("must be REMOTE:PATH", error)
            self.assertNotIn("hidden", error)

    def test_only_the_jobs_on_the_backup_volume_get_the_remote(self):
        def pod(item):
            spec = item.get("spec", {})
            return spec.get("jobTemplate", item).get("spec", {}).get("template", {}).get("spec", {})
        self.assertEqual(
            {item["metadata"]["name"]
             for item in yaml.safe_load_all(self.render(**EVERYTHING, restore="latest"))
             if item and any(one["name"] == "rclone" for one in pod(item).get("volumes", []))},
            {"fresh-backup", "fresh-verify", "fresh-send"})

    def test_the_number_of_voters_cannot_change(self):
        self.deploy("size")
        self.wait_for("persistentvolumeclaims/data-size-0")
        self.assertIn("voters must stay 3", self.deploy("size", voters=5, fails=True))
        self.assertIn("updates to statefulset spec",
                      self.validate(self.render("size", voters=5), fails=True))
        self.cluster.run("helm", "uninstall", "size")
        self.assertIn("voters must stay 3", self.deploy("size", voters=5, fails=True))
        self.deploy("size")

    def test_storage_changes_only_by_its_procedure(self):
        self.deploy("disk")
        self.wait_for("pods/disk-0")
        pod = self.cluster.get("pods/disk-0")["metadata"]["uid"]
        error = self.deploy("disk", storage__size="20Gi", fails=True)
        self.cluster.kubectl(*re.search("`kubectl (.*)`", error)[1].split())
        self.deploy("disk", storage__size="20Gi")
        self.assertEqual(self.cluster.get("pods/disk-0")["metadata"]["uid"], pod)

    def test_a_size_that_kubernetes_rewrites_is_no_change(self):
        for _ in range(2):
            self.deploy("unit", storage__size="1024Mi")

    def test_tls_cannot_skip_the_optional_mode(self):
        self.deploy("plain")
        self.wait_for("pods/plain-0")
        self.assertIn("tls.mode=optional", self.deploy("plain", tls__secret="tls", fails=True))
        self.deploy("plain", tls__secret="tls", tls__mode="optional")
        # The rolling update cannot finish, because no pod runs.
        self.assertIn("rollout status", self.deploy("plain", tls__secret="tls", fails=True))

    def test_an_ensemble_without_its_volumes_does_not_begin_again(self):
        self.cluster.kubectl("create", "configmap", "lost-founded")
        self.assertIn("restore=latest", self.deploy("lost", fails=True))
        self.deploy("lost", restore="latest", backup__claim="backups")


if __name__ == "__main__":
    assert not network.impossible(), network.impossible()
    network.enter()
    unittest.main()
