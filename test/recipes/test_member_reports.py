#!/usr/bin/python3
"""Members that differ say so, and a leader refuses the calls that only a newer plugin knows."""

import os
import pathlib
import re
import signal
import unittest

from support import servers
from support.api import Api
from support.case import main
from support.ensemble import Ensemble
from support.secure import run_troupe
from support.servers import wait_until

BUILT = pathlib.Path(servers.troupe_program()).parent.parent / "test" / "recipes" / "ledger"
FOLDER = pathlib.Path(os.environ.get("LEDGER_PLUGINS", BUILT))
OLD, NEW = (FOLDER / f"libtroupe_ledger_v{release}.so" for release in (1, 2))
LEDGERS = """  ledger: { type: recipe.ledger, mount: /ledger, key: "${KEY}", %s }
  tally: { type: recipe.tally, mount: /tally }
"""
# No follower may have this mount while the leader lacks it, because the leader would hand over.
LOCKS = "  locks: { type: recipe.lock, mount: /locks }\n"
# A paused member stays connected for longer than a request waits for its report.
PATIENT = ["peers.silence=30s", "broadcast.sync_limit=30s"]


class MemberReports(unittest.TestCase):

    def start(self, settings=(), more=""):
        self.ensemble = Ensemble(settings=settings)
        self.addCleanup(self.ensemble.remove)
        self.core = self.ensemble.files[1].read_text().partition("  locks: ")[0]
        for number in self.ensemble.ports:
            self.configure(number, more=more)
        self.leader = self.ensemble.start_all()
        self.follower, self.third = sorted(set(self.ensemble.ports) - {self.leader})
        for number in self.ensemble.ports:
            wait_until(self.api(number).serves, "the API")

    def configure(self, number, plugin=OLD, options="note: same", more=""):
        plugins = f'plugins: [ lock, {{ path: "{plugin}" }} ]'
        text = re.sub(r"plugins: .*", lambda _: plugins, self.core)
        self.ensemble.files[number] = pathlib.Path(self.ensemble.folder, f"{number}.yaml")
        self.ensemble.files[number].write_text(text + LEDGERS % options + more)
        self.ensemble.environment[number] = {"KEY": f"secret-of-{number}"}

    def restart(self, number, **deployment):
        self.ensemble.end(number, signal.SIGTERM)
        self.configure(number, **deployment)
        self.ensemble.start_all()
        wait_until(self.api(number).serves, "the API")

    def api(self, number):
        return Api(self.ensemble.http(number).port)

    def reports(self, number):
        return self.api(number).get("/members/reports").ok().json

    def counts(self, number):
        """Reads the metric, which unlike the route does not make the members report."""
        series = self.ensemble.http(number).metrics()["troupe_member_differences"][2]
        return {dict(labels)["kind"]: count for (_, labels), count in series.items() if count}

    def expect_counts(self, **counts):
        for number in self.ensemble.running:
            wait_until(lambda n=number: self.counts(n) == counts, f"{counts} on member {number}")

    def logged(self, number, event):
        lines = self.ensemble.log_path(number).read_text().splitlines()
        return [line for line in lines if f" {event} " in line]

    def native(self, number, *words, code=0):
        address = f"127.0.0.1:{self.ensemble.native_ports[number]}"
        return run_troupe(*words, "--server", address, code=code)

    def test_differences_begin_and_end(self):
        self.start(more=LOCKS)
        self.restart(self.follower, plugin=NEW, options="currency: USD, note: other")
        self.expect_counts(plugin=1, mount=1, schema=2, option=1)

        answer = self.api(self.leader).get("/members/reports").ok()
        found = {(one["kind"], one["subject"]): {value["value"]: value["members"]
                                                 for value in one["values"]}
                 for one in answer.json["differences"]}
        others, odd = sorted([self.leader, self.third]), [self.follower]
        self.assertEqual(found.pop(("plugin", "ledger")), {"1.0.0": others, "2.0.0": odd})
        self.assertEqual(found.pop(("mount", "/locks")),
                         {"not mounted": odd, "recipe.lock": others})
        self.assertEqual(found.pop(("option", "currency of /ledger")), {"EUR": others, "USD": odd})
        self.assertEqual(set(found), {("schema", "/ledger"), ("schema", "/tally")})
        self.assertNotIn(b"secret-of", answer.body)
        warnings = self.logged(self.leader, "members_differ")
        self.assertEqual(len(warnings), 5, warnings)
        self.assertIn(f"USD on member {self.follower}", "".join(warnings))
        self.assertEqual(self.logged(self.leader, "members_agree"), [])

        self.restart(self.follower, more=LOCKS)
        self.expect_counts()
        self.assertEqual(len(self.logged(self.leader, "members_differ")), 5)
        self.assertEqual(len(self.logged(self.leader, "members_agree")), 5)

    def test_the_report_follows_a_reload(self):
        self.start()

        def reload(number, **deployment):
            self.configure(number, **deployment)
            self.native(number, "reload")

        reload(self.leader, more=LOCKS)
        self.expect_counts(mount=1)
        reload(self.leader)
        self.expect_counts()
        reload(self.follower, options="note: same, max_mount_bytes: 1MiB")
        self.expect_counts(option=1)

    def test_one_member_answers_for_all(self):
        self.start(PATIENT)

        def members():
            return {member["id"]: member for member in self.reports(self.follower)["members"]}

        def status(member, component):
            return next(one["status"] for one in member["report"]["components"]
                        if one["name"] == component)

        self.api(self.leader).call("ledger", "book").ok()
        wait_until(lambda: all("report" in one for one in members().values()), "all reports")
        self.assertEqual({number: status(member, "ledger")["leads"]
                          for number, member in members().items()},
                         {self.leader: "true", self.follower: "false", self.third: "false"})
        self.assertEqual(self.reports(self.follower)["differences"], [])

        self.ensemble.send(self.third, signal.SIGSTOP)
        wait_until(lambda: (third := members()[self.third])["connected"]
                   and third["report"]["age_ms"] >= 2000, "an old report of the paused member")
        self.ensemble.end(self.third)
        wait_until(lambda: not members()[self.third]["connected"], "the lost link")
        self.assertEqual(members()[self.third]["report"]["plugins"]["ledger"], "1.0.0")

    def test_only_admins_read_the_reports(self):
        self.start(["http.admins=sasl:ops"])
        self.assertEqual(self.api(self.leader).get("/members/reports").outcome[1], "no_auth")

    def test_the_leader_refuses_what_its_plugin_does_not_know(self):
        self.start()
        self.restart(self.follower, plugin=NEW)
        api = self.api(self.follower)
        for recipe in ("ledger", "tally"):
            with self.subTest(recipe):
                refused = api.call(recipe, "book", account="a", dry_run=True)
                self.assertEqual(refused.outcome, (501, "unimplemented"))
                self.assertIn("book: the call sets an unknown field (known: account). Member "
                              f"{self.leader} leads, and serves /{recipe} with plugin ledger 1.0.0",
                              refused.json["detail"])
                failed = self.native(self.follower, "call", recipe, "book", "dry_run=true",
                                     code=None)
                self.assertNotEqual(failed.returncode, 0)
                self.assertIn("unknown field", failed.stderr)
                self.assertEqual(api.call(recipe, "book", account="a", dry_run=False).ok().json,
                                 {"entries": 1})
        self.assertRegex(api.call("ledger", "count").json["detail"],
                         "no such method.*plugin ledger 1.0.0")

        self.restart(self.third, plugin=NEW)
        self.restart(self.leader, plugin=NEW)
        self.assertEqual(api.call("ledger", "book", dry_run=True).ok().json, {"entries": 1})
        self.expect_counts()


if __name__ == "__main__":
    main()
