#!/usr/bin/python3
"""`troupe auth apply` and `troupe auth export`."""

import json
import pathlib
import subprocess
import tempfile
import unittest

from support.access import closed_ensemble, closed_server
from support.case import main
from support.servers import SUPER_DIGEST, troupe_program, wait_until

EXIT_USAGE, EXIT_REFUSED = 2, 3
TEAMS = """\
teams:
  billing:
    quota: 64KiB
  search: { owns: [ search-*, /apps/search ] }
"""
ROOT = "users: { root: { roles: root } }\nroles: { root: { admin: / } }\n"


class FileCase(unittest.TestCase):

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, text, name="teams.yaml"):
        file = self.folder / name
        file.write_bytes(text if isinstance(text, bytes) else text.encode())
        return file

    def apply(self, text, *flags, **options):
        return self.access.troupe("auth", "apply", self.write(text), *flags, **options)

    def export(self):
        return self.access.troupe("auth", "export").stdout


class Applying(FileCase):

    def setUp(self):
        super().setUp()
        _, self.access = self.enterContext(closed_server({"tree.enforce_quota": "true"}))

    def token(self, user):
        return self.access.troupe("token", "create", user).stdout.strip()

    def test_two_teams_are_separate_and_one_is_bounded(self):
        self.assertIn("+ role billing: admin billing-* in every recipe\n", self.apply(TEAMS).stdout)
        billing, search = self.token("billing"), self.token("search")
        for command in ("create /billing", "queue put billing-a x", "topic publish billing-a x",
                        "config set billing/a 1", "counter add billing-a 1",
                        "lock billing/a -- true"):
            with self.subTest(command):
                self.access.troupe(*command.split(), token=search, code=EXIT_REFUSED)
                self.access.troupe(*command.split(), token=billing)
        large = "x" * 40_000
        self.access.troupe("set", "/billing", large, token=billing)
        self.access.troupe("queue", "put", "billing-b", large, token=billing, code=EXIT_REFUSED)
        self.access.troupe("queue", "put", "search-b", large, token=search)

    def test_a_teams_refused_repetition_stops_only_its_own_first_attempt(self):
        def purge(team, headers=()):
            api = self.access.api(self.token(team)).with_key("late").with_headers(dict(headers))
            return api.call("queues", "purge", queue="billing-a")
        self.apply(TEAMS)
        marked = {"Troupe-Retry": "1"}
        denied = purge("search", marked)
        self.assertEqual((denied.status, denied.json.get("in_doubt")), (403, True))
        self.assertEqual(purge("billing", marked).status, 404)
        self.access.troupe("queue", "put", "billing-a", "x")
        self.assertEqual(purge("billing").status, 404)  # Each call has a new token of the team.
        self.assertEqual(purge("search").status, 403)
        stats = self.access.api().call("queues", "stats", queue="billing-a").ok().json
        self.assertEqual(stats["ready"], 1)

    def test_a_team_sees_its_own_waiting_tasks(self):
        self.apply(TEAMS)
        for job in ("billing-etl", "search-etl"):
            self.access.api().post("/recipes/tasks/define_job", {
                "job": {"name": job, "tasks": [{"name": "t", "labels": ["gpu", "x86"]}]}}).ok()
            self.access.api().post("/recipes/tasks/start_run", {"job": job, "key": "k"}).ok()

        def waiting(token=None):
            return [line.split() for line in
                    self.access.troupe("tasks", "waiting", token=token).stdout.splitlines()]
        wait_until(lambda: all(row[-1] == "worker" for row in waiting()[1:]), "the reasons")
        heading, billing, _ = waiting()
        self.assertEqual(waiting(self.token("billing")), [heading, billing])

    def test_the_file_replaces_what_it_lists_and_prune_removes_the_rest(self):
        self.apply(TEAMS)
        billing, search = self.token("billing"), self.token("search")
        smaller = "teams: { billing: { owns: /billing } }\n"
        before = self.export()
        planned = self.apply(smaller, "--dry-run").stdout.splitlines()
        self.assertEqual(self.export(), before)
        self.assertIn("- role billing: admin billing-* in every recipe", planned)
        self.assertEqual(self.apply(smaller).stdout.splitlines(),
                         [*planned[:-1], "5 changes applied"])
        self.access.troupe("create", "/billing", token=billing)
        self.access.troupe("queue", "put", "billing-a", "x", token=billing, code=EXIT_REFUSED)
        self.access.troupe("whoami", token=search)
        self.assertIn("removing user search revokes its tokens",
                      self.apply(smaller + ROOT, "--prune", "--dry-run").stderr)
        self.assertIn("- user search\n", self.apply(smaller + ROOT, "--prune").stdout)
        self.access.troupe("whoami", token=search, code=EXIT_REFUSED)

    def test_the_plan_names_what_a_pruned_team_leaves_behind(self):
        self.apply(TEAMS)
        api = self.access.api()
        api.put("/tree/billing").ok()
        for job in ("billing-etl", "search-etl"):
            api.call("tasks", "define_job", job={"name": job, "tasks": [{"name": "t"}]}).ok()
        for number in range(10, 21):
            api.call("queues", "put", queue=f"billing-{number}", data="x").ok()
        heir = "teams: { find: { owns: search-* } }\n" + ROOT
        for flags in (["--dry-run"], []):
            warnings = self.apply(heir, "--prune", *flags).stderr
            for text in ("billing leaves behind /troupe/tasks/jobs/billing-etl\n",
                         "billing leaves behind /billing\n", "/troupe/queues/billing-19 and more\n",
                         "schedules keep running"):
                self.assertIn(text, warnings)
            self.assertNotIn("search-etl", warnings)
        self.assertEqual(self.apply(heir, "--prune").stderr, "")

    def test_an_export_has_no_secret_and_changes_nothing(self):
        self.apply(TEAMS)
        token = self.access.add_user("ann", "read,write /a b: #c*", identities=[
            f"digest:{SUPER_DIGEST}", "x509:CN=Ann Lee, O=Acme"])
        self.access.troupe("create", "/shared")
        self.access.troupe("quota-set", "/shared", "--nodes", "5", "--hard-bytes", "1500B")
        listed = json.loads(self.access.troupe("--json", "token", "list", "ann").stdout)
        exported = self.export()
        for secret in (token, listed["tokens"][0]["id"], SUPER_DIGEST.partition(":")[2]):
            self.assertNotIn(secret, exported)
        self.assertIn('  billing: { admin: [ /billing, billing, "billing-*" ] }\n', exported)
        self.assertIn("  /shared: { hard_bytes: 1500B, nodes: 5 }\n", exported)
        self.assertEqual(
            self.access.troupe("auth", "apply", "-", "--prune", stdin=exported).stdout,
            "no changes\n")

    def test_warnings_name_what_has_no_effect(self):
        _, self.access = self.enterContext(
            closed_server({"tree.enforce_quota": "false"}, enable=False))
        warnings = self.apply(TEAMS + "roles: { typo: { read: /troupe/queue/a } }").stderr
        self.assertNotIn("enforce_quota", warnings)
        warnings += self.apply("quotas: { /app: { hard_bytes: 1MiB } }").stderr
        for text in ("auth enable", "enforce_quota", "no recipe is mounted at /troupe/queue/a"):
            self.assertIn(text, warnings)


class Reading(FileCase):

    @classmethod
    def setUpClass(cls):
        _, cls.access = cls.enterClassContext(closed_server())

    def test_check_takes_the_file_for_what_it_is(self):
        def check(text):
            return subprocess.run([troupe_program(), "check", self.write(text)], timeout=60,
                                  capture_output=True, text=True, check=False)
        valid, invalid = check(TEAMS), check(TEAMS + "  web: { quotas: 1MiB }")
        self.assertEqual((valid.returncode, invalid.returncode), (0, EXIT_USAGE))
        self.assertIn("ok as a file of teams", valid.stdout)
        self.assertIn('mean "quota"?', invalid.stderr)

    def test_an_invalid_file_changes_nothing(self):
        before = self.export()
        for rest, *texts in (
                ("  web: { quotas: 1MiB }", "teams.yaml:5:10: error", "^^^^^", 'mean "quota"?'),
                ("  web: { quota: 64MB }", "teams.yaml:5:17: error", "MiB"),
                ("  billing-eu:", 'team "billing" owns "billing-*"'),
                ("  troupe:", "the server's own znodes"),
                ("  web: { owns: apps/web }", "a path begins with /"),
                ("  web: { owns: /a*b }", "teams.yaml:5:16: error", "last character"),
                ("quotas: { '/{a,z}/*': { nodes: 5 } }", "no braces or brackets"),
                ("  wéb:", "teams.yaml:5:3: error", "1 error;"),
                ("  root:", "would lock out its caller, user root"),
                ("users: { billing: }", "already has a user"),
                ("users: { ann: { roles: biling } }", "^^^^^^", 'mean "billing"?'),
                ("users: { a: { identities: 'sasl:x' }, b: { identities: 'sasl:x' } }",
                 "sasl:x belongs to user a"),
                ("users: { ann: { identities: 'digest:ann:hunter2' } }", "not the password"),
                (f"# {self.access.admin}", "must not contain a token"),
                *((f"roles:\n  r:\n    read: {values}", "as a list") for values in
                  ("/a, /b", "/a,/b", "a b", "[ /a /b ]", "\n      /a\n      /b")),
                ("users: { ann: { identities: digest:a:hunter2 sasl:b } }", "as a list"),
                ('roles: { r: { read: "/a\\nprune" } }', "not a valid name or path"),
                ("quotas: { /billing: { nodes: 1 } }", "another quota on /billing"),
                ("quotas:\n  /shared:\n    hard_nodes:", "has no value"),
                ("quotas:\n  /shared:", "has no limit")):
            with self.subTest(rest):
                done = self.apply(TEAMS + rest + "\n", code=EXIT_USAGE)
                self.assertEqual(done.stdout, "")
                for text in (*texts, "nothing was changed"):
                    self.assertIn(text, done.stderr)
                for secret in ("hunter2", self.access.admin):
                    self.assertNotIn(secret, done.stderr)
        self.assertIn("lock out", self.apply(TEAMS, "--prune", code=EXIT_USAGE).stderr)
        for path in (self.folder, self.folder / "missing.yaml"):
            self.assertIn("cannot read",
                          self.access.troupe("auth", "apply", path, code=EXIT_USAGE).stderr)
        self.assertEqual(self.export(), before)

    def test_other_spellings_give_the_same_plan(self):
        expected = self.apply(TEAMS, "--dry-run").stdout
        self.assertIn("hard_bytes 64KiB", expected)
        for name, text in {
                "byte order mark": "\ufeff" + TEAMS,
                "CRLF": TEAMS.replace("\n", "\r\n"),
                "CR": TEAMS.replace("\n", "\r"),
                "mixed line ends": TEAMS.replace("\n", "\r\n", 2),
                "no final newline": TEAMS.rstrip(),
                "blanks": TEAMS.replace("\n", "  \n") + "\n\n",
                "comments": "# Года 贾懂 ✅\n" + TEAMS.replace("KiB", "KiB # ok"),
                "document marker": "---\n" + TEAMS,
                "quotes": TEAMS.replace("64KiB", '"64KiB"'),
                "anchor": "x-size: &size 64KiB\n" + TEAMS.replace("64KiB", "*size"),
                "JSON": json.dumps({"teams": {"billing": {"quota": "64KiB"}, "search": {
                    "owns": ["search-*", "/apps/search"]}}})}.items():
            with self.subTest(name):
                file = self.write(text, "Équipes (copy 2).YAML")
                self.assertEqual(self.access.troupe("auth", "apply", file, "--dry-run").stdout,
                                 expected)

    def test_unreadable_spellings_name_the_cause(self):
        for text, cause in ((TEAMS.encode("utf-16"), "not UTF-8"),
                            (b"# caf\xe9\n" + TEAMS.encode(), "not UTF-8"),
                            (TEAMS.replace("    quota", "\tquota"), "tab"),
                            (TEAMS.replace("quota: ", "quota:\u00a0"), "no-break space"),
                            (f"```yaml\n{TEAMS}```\n", "fence"),
                            ("", "empty")):
            with self.subTest(cause):
                self.assertIn(cause, self.apply(text, "--prune", code=EXIT_USAGE).stderr)


class Ensemble(FileCase):

    def test_a_follower_forwards_the_file_and_every_member_enforces_it(self):
        ensemble, self.access = self.enterContext(closed_ensemble())
        follower = ensemble.leader() % 3 + 1
        self.apply(TEAMS, member=follower)
        token = self.access.troupe("token", "create", "billing").stdout.strip()
        self.access.sync()
        for member in ensemble.members:
            self.access.troupe("queue", "put", "billing-a", "x", token=token, member=member)
            self.assertEqual(self.apply(self.export(), "--prune", member=member).stdout,
                             "no changes\n")


if __name__ == "__main__":
    main()
