#!/usr/bin/python3
"""`troupe user`, `token`, `role` and `auth`, and the HTTP routes that do the same."""

import json
import re
import unittest

from support.access import ANONYMOUS, closed_server
from support.case import main
from support.secure import run_troupe
from support.servers import SUPER_DIGEST, wait_until

EXIT_USAGE, EXIT_REFUSED = 2, 3


class ClosedCase(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.server, cls.access = cls.enterClassContext(closed_server())
        cls.api = cls.access.api()

    def output(self, *words, **options):
        return self.access.troupe(*words, **options).stdout

    def json(self, *words):
        return json.loads(self.output("--json", *words))

    def refusal(self, *words, code=EXIT_REFUSED, **options):
        done = self.access.troupe(*words, code=code, **options)
        self.assertEqual(done.stdout, "")
        return done.stderr


class Commands(ClosedCase):

    def test_a_user_gets_and_loses_a_queue(self):
        put = ("queue", "put", "invoices", "hello")
        self.assertEqual(self.output("user", "add", "ann"), "")
        created = self.access.troupe("token", "create", "ann", "--expires", "30d")
        self.assertRegex(created.stdout + created.stderr, r"\Atroupe_[0-9a-f]{64}\n\Z")
        ann = created.stdout.strip()
        self.assertRegex(self.refusal(*put, token=ann), "user ann .*/troupe/queues")

        self.output("role", "grant", "billing", "read,write", "/troupe/queues/invoices")
        self.output("user", "grant", "ann", "billing")
        self.output(*put, token=ann)
        self.refusal(*put, token=ANONYMOUS)
        self.assertRegex(self.output("user", "list"), r"(?m)^ann +no +billing +1 +-$")
        self.assertRegex(self.output("role", "list"), r"(?m)^billing +1 +ann$")
        self.assertRegex(self.output("role", "show", "billing"),
                         r"(?m)^read,write +/troupe/queues/invoices$")
        explain = ("auth", "explain", "ann", "write", "/troupe/queues/invoices/x")
        self.assertRegex(self.output(*explain), r"\Aallowed: .*billing")
        self.assertEqual(self.json(*explain)["grant"]["path"], "/troupe/queues/invoices")

        self.output("role", "revoke", "billing", "write", "/troupe/queues/invoices")
        self.assertRegex(self.output(*explain), r"\Adenied: ")
        self.refusal(*put, token=ann)
        self.assertIn("ann", self.refusal("role", "remove", "billing"))
        self.output("user", "revoke", "ann", "billing")
        self.output("role", "remove", "billing")
        self.output("user", "remove", "ann")
        self.assertIn("TROUPE_AUTH_TOKEN", self.refusal("whoami", token=ann))

    def test_tokens_are_listed_by_id_and_never_stored(self):
        self.output("user", "add", "bob")
        first = self.json("token", "create", "bob", "--expires", "1h")
        second = self.json("token", "create", "bob")
        listed = {token["id"]: token for token in self.json("token", "list", "bob")["tokens"]}
        self.assertEqual(set(listed), {first["id"], second["id"]})
        self.assertEqual(listed[first["id"]]["expires_ms"] - listed[first["id"]]["created_ms"],
                         3_600_000)
        for text in (self.output("token", "list"), self.output("user", "show", "bob")):
            self.assertRegex(text, rf"(?m)^{second['id']} +bob +20\S+Z +never$")
        stored = b"".join(file.read_bytes() for file in self.server.folder.rglob("*")
                          if file.is_file())
        self.assertIn(second["id"].encode(), stored)
        self.assertNotIn(second["token"].removeprefix("troupe_").encode(), stored)

        self.output("token", "revoke", first["id"])
        self.refusal("whoami", token=first["token"])
        self.output("whoami", token=second["token"])
        self.output("token", "revoke", second["token"])
        self.assertEqual(self.json("token", "list", "bob"), {"tokens": []})

    def test_a_grant_outside_the_mounts_gets_a_warning(self):
        for path in ("/troupe/queue/mail", "/troupe/queuesx", "/troupe/x*"):
            warning = self.access.troupe("role", "grant", "typo", "read", path).stderr
            self.assertIn(f"no recipe is mounted at {path} ", warning)
            self.assertIn("/troupe/queues", warning.partition(";")[2])
            self.assertIn(path, self.output("role", "show", "typo"))
        for path in ("/troupe", "/troupe/*", "/troupe/qu*", "/troupe/queues", "/troupe/queues/a*",
                     "/shop"):
            self.assertEqual(self.access.troupe("role", "grant", "typo", "read", path).stderr, "")
        self.output("role", "remove", "typo")

    def test_a_denied_quota_names_the_grant_that_shows_it(self):
        self.output("create", "/limited")
        self.output("quota-set", "/limited", "--nodes", "5")
        own = self.output("quota", "/limited", token=self.access.add_user("pia", "read /limited"))
        self.assertRegex(own, r"\n/limited +0 +- +1 +- +- +5\n")
        token = self.access.add_user("quinn", "read /elsewhere")
        advice = re.search("`troupe (role grant .*)`",
                           self.refusal("quota", "/limited", token=token))[1]
        self.output(*advice.replace("ROLE", "quinn").split())
        self.assertIn("count=5", self.output("quota", "/limited", token=token))

    def test_a_token_expires(self):
        self.output("user", "add", "cat")
        token = self.output("token", "create", "cat", "--expires", "1ms").strip()
        wait_until(lambda: "(expired)" in self.output("token", "list", "cat"), "the expiry")
        self.refusal("whoami", token=token)

    def test_identities_are_added_and_removed(self):
        self.output("user", "add", "dan", "--identity", "x509:CN=dan,O=Acme")
        self.output("user", "add", "dan", "--identity", "sasl:dan")
        self.assertIn("dan", self.refusal("user", "add", "eve", "--identity", "sasl:dan"))
        self.output("user", "remove", "dan", "--identity", "sasl:dan")
        self.assertEqual(self.json("user", "show", "dan")["identities"], ["x509:CN=dan,O=Acme"])

    def test_a_password_is_not_stored_as_a_digest(self):
        add = ("user", "add", "ida", "--identity")
        refusal = self.refusal(*add, "digest:ida:hunter2")
        self.assertIn("not the password", refusal)
        self.assertNotIn("hunter2", refusal)
        self.output(*add, f"digest:{SUPER_DIGEST}")

    def test_explain_names_the_grant_on_a_job_for_its_runs(self):
        self.access.add_user("joe", "read /troupe/tasks/jobs/etl")
        self.assertEqual(self.output("auth", "explain", "joe", "read", "/troupe/tasks/runs/etl"),
                         "allowed: role joe grants read on /troupe/tasks/jobs/etl\n")

    def test_a_token_in_the_wrong_variable_is_directed_to_the_right_one(self):
        variables = {**self.access.variables(ANONYMOUS), "TROUPE_AUTH": self.access.admin}
        self.assertIn("TROUPE_AUTH_TOKEN",
                      run_troupe("whoami", variables=variables, code=EXIT_USAGE).stderr)

    def test_a_worker_with_a_name_outside_its_grant_is_told_of_the_option(self):
        token = self.access.add_user("kim", "read,write /troupe/tasks/workers/build-7")
        self.assertIn("--name", self.refusal("worker", "--shell", token=token))

    def test_the_shell_has_the_commands(self):
        printed = self.output("shell", stdin="user add fay\nuser show fay\nauth status\n")
        self.assertRegex(printed, r"(?ms)^name +fay$.*^mode +on$")

    def test_only_an_administrator_may_use_them(self):
        token = self.access.add_user("gil", "admin /gil")
        for caller in (token, ANONYMOUS):
            for words in ("user show root", "token list root", "role show root", "user show nobody",
                          "token create root", "token create gil", "role grant gil admin /",
                          "auth disable", "auth status", "auth export",
                          "auth explain root read /"):
                with self.subTest(words, anonymous=not caller):
                    self.assertIn("is not an administrator",
                                  self.refusal(*words.split(), token=caller))

    def test_a_user_sees_its_own_access_and_no_other(self):
        token = self.access.add_user("lee", "read /lee")
        self.access.add_user("max")
        self.output("user", "grant", "max", "lee")
        self.output("create", "/secret")
        self.output("setacl", "/secret", "user:root:cdrwa")

        def own(*words):
            return json.loads(self.output("--json", *words, token=token))
        grants = [{"path": "/lee", "permissions": ["read"]}]
        self.assertEqual(own("user", "list"), {"users": [self.json("user", "show", "lee")]})
        self.assertEqual(own("token", "list"), self.json("token", "list", "lee"))
        self.assertEqual(own("role", "list")["roles"],
                         [{"name": "lee", "users": ["lee"], "grants": grants}])
        self.assertTrue(own("auth", "explain", "lee", "read", "/lee/x")["allowed"])
        self.assertEqual(self.output("auth", "explain", "lee", "read", "/secret", token=token),
                         "denied: no role of user lee grants read on /secret\n")
        api = self.access.api(token)
        self.assertEqual(api.get("/identity").json["grants"], grants)
        self.assertEqual(api.get("/users/lee").json, own("user", "show", "lee"))
        self.assertEqual(api.get("/users/max").outcome, (403, "no_auth"))
        self.assertIn("is not an administrator", self.refusal("user", "list", token=ANONYMOUS))

    def test_mistakes_change_nothing(self):
        before = self.json("auth", "status")
        for words, code, text in (
                (["user", "show", ""], EXIT_USAGE, "empty"),
                (["user", "show", "nobody"], EXIT_REFUSED, "nobody"),
                (["user", "add", "a/b"], EXIT_REFUSED, "name"),
                (["user", "add", "hal", "--identity", "hal"], EXIT_USAGE, "SCHEME:ID"),
                (["user", "remove", "root", "--identity", ""], EXIT_USAGE, "SCHEME:ID"),
                (["user", "grant", "root", "missing"], EXIT_REFUSED, "missing"),
                (["token", "create", "nobody"], EXIT_REFUSED, "nobody"),
                (["token", "create", "root", "--expires", "0s"], EXIT_USAGE, "positive"),
                (["token", "create", "root", "--expires", "30"], EXIT_USAGE, "unit"),
                (["token", "revoke", "0123456789abcdef"], EXIT_REFUSED, "token"),
                (["role", "grant", "ops", "rw", "/ops"], EXIT_USAGE, "read, write or admin"),
                (["role", "grant", "ops", "read", "/teams/"], EXIT_USAGE, "does not end with /"),
                (["auth", "explain", "root", "read,write", "/"], EXIT_USAGE, "PERMISSION")):
            with self.subTest(words):
                self.assertIn(text, self.refusal(*words, code=code))
        self.assertEqual(self.json("auth", "status"), before)


class Modes(unittest.TestCase):

    def test_from_off_to_on_and_back(self):
        _, access = self.enterContext(closed_server(enable=False))

        def mode():
            return json.loads(access.troupe("--json", "auth", "status").stdout)["mode"]
        self.assertEqual(mode(), "off")
        self.assertIn("`troupe role grant admins admin /`",
                      access.troupe("auth", "enable", code=EXIT_REFUSED).stderr)
        self.assertEqual(access.troupe("auth", "enable", "--audit-only").stderr, "")
        self.assertEqual(mode(), "audit-only")
        access.troupe("create", "/open", token=ANONYMOUS)
        access.enable()
        access.troupe("get", "/open", token=ANONYMOUS, code=EXIT_REFUSED)
        access.troupe("auth", "disable")
        access.troupe("get", "/open", token=ANONYMOUS)
        self.assertIn("Access control is off",
                      access.troupe("auth", "explain", "root", "read", "/open").stdout)

    def test_audit_only_does_not_open_a_closed_server(self):
        _, access = self.enterContext(closed_server())
        self.assertIn("run `troupe auth disable` and then",
                      access.troupe("auth", "enable", "--audit-only", code=EXIT_REFUSED).stderr)
        access.troupe("create", "/open", token=ANONYMOUS, code=EXIT_REFUSED)
        access.troupe("auth", "disable")
        access.troupe("auth", "enable", "--audit-only")

    def test_the_last_administrator_stays(self):
        _, access = self.enterContext(closed_server())
        access.troupe("user", "add", "spare")  # An administrator without a valid login.
        access.troupe("user", "grant", "spare", "root")
        access.troupe("token", "create", "spare", "--expires", "1ms")
        wait_until(lambda: "(expired)" in access.troupe("token", "list").stdout, "the expiry")
        for words in ("user remove root", "user revoke root root", "role revoke root admin /",
                      f"token revoke {access.admin}"):
            refusal = access.troupe(*words.split(), code=EXIT_REFUSED).stderr
            self.assertIn("last administrator", refusal)

        spare = access.troupe("token", "create", "spare").stdout.strip()
        access.troupe("user", "revoke", "root", "root")
        access.troupe("user", "remove", "root", token=spare)


class Routes(ClosedCase):

    def matches_schema(self, value, schema, schemas):
        if "$ref" in schema:
            schema = schemas[schema["$ref"].rpartition("/")[2]]
        if value is None:
            self.assertTrue(schema.get("nullable"), schema)
        elif schema["type"] == "object":
            self.assertEqual(set(value), set(schema["properties"]))
            for name, member in value.items():
                self.matches_schema(member, schema["properties"][name], schemas)
        elif schema["type"] == "array":
            for element in value:
                self.matches_schema(element, schema["items"], schemas)
        else:
            self.assertIs(type(value),
                          {"string": str, "integer": int, "boolean": bool}[schema["type"]])

    def test_every_route_works_as_openapi_says_and_only_for_administrators(self):
        document = self.api.get("/openapi.json").json
        untried = {(method.upper(), path) for path, methods in document["paths"].items()
                   for method in methods if re.match("/v1/(auth|users|roles|tokens)", path)}
        names = {"user": "ann", "role": "shop"}
        outsider = self.access.api(self.access.add_user("outsider", "admin /shop"))

        def call(method, route, body=None, query=""):
            untried.discard((method, "/v1" + route))
            path = route.format(**names) + query
            self.assertEqual(outsider.send(method, path, body).outcome, (403, "no_auth"))
            self.assertEqual(self.access.api(ANONYMOUS).send(method, path, body).status, 401)
            response = self.api.send(method, path, body).ok()
            described = document["paths"]["/v1" + route][method.lower()]["responses"]
            if content := described[str(response.status)].get("content"):
                self.matches_schema(response.json, content["application/json"]["schema"],
                                    document["components"]["schemas"])
            return response.body and response.json

        def is_allowed():
            return call("GET", "/auth/explain",
                        query="?user=ann&permission=write&path=/shop")["allowed"]
        self.api.put("/tree/shop").ok()
        call("POST", "/users/{user}", {"identities": ["sasl:ann", "x509:CN=ann"]})
        call("POST", "/users/{user}/remove-identities", {"identities": ["sasl:ann"]})
        call("POST", "/roles/{role}/grant", {"path": "/shop", "permissions": ["read", "write"]})
        call("PUT", "/users/{user}/roles/{role}")
        created = call("POST", "/users/{user}/tokens", {"lifetime_ms": 600_000})
        names["token"], ann = created["id"], self.access.api(created["token"])
        self.assertEqual(call("GET", "/users/{user}")["identities"], ["x509:CN=ann"])
        self.assertEqual(call("GET", "/roles/{role}")["users"], ["ann"])
        self.assertEqual(call("GET", "/users"), self.json("user", "list"))
        self.assertEqual(call("GET", "/roles"), self.json("role", "list"))
        call("PUT", "/auth", {"mode": "on"})
        self.assertEqual(call("GET", "/auth"), self.json("auth", "status"))
        self.assertTrue(is_allowed())
        ann.put("/tree/shop", b"open").ok()

        call("POST", "/roles/{role}/revoke", {"path": "/shop", "permissions": ["write"]})
        self.assertFalse(is_allowed())
        self.assertEqual(ann.put("/tree/shop").outcome, (403, "no_auth"))
        call("DELETE", "/tokens/{token}")
        self.assertEqual(ann.get("/tree/shop").outcome, (401, "auth_failed"))
        call("DELETE", "/users/{user}/roles/{role}")
        call("DELETE", "/roles/{role}")
        call("DELETE", "/users/{user}")
        self.assertEqual(self.api.get("/users/ann").outcome, (404, "no_node"))
        self.assertEqual(untried, set())

    def test_mistakes_change_nothing(self):
        before = self.api.get("/auth").json
        for method, path, body, outcome in (
                ("DELETE", "/users", None, (405, "method_not_allowed")),
                ("DELETE", "/users/root/", None, (404, "unknown_route")),
                ("DELETE", "/users/root/roles/", None, (404, "unknown_route")),
                ("DELETE", "/users/root?role=root", None, (400, "bad_request")),
                ("DELETE", "/roles/root", None, (409, "not_empty")),
                ("DELETE", "/tokens", None, (404, "unknown_route")),
                ("GET", "/users/root/tokens", None, (405, "method_not_allowed")),
                ("GET", "/auth/explain?user=root&path=/", None, (400, "bad_request")),
                ("PUT", "/auth", {"mode": "yes"}, (400, "invalid_value")),
                ("POST", "/users/bob", {"identities": [7]}, (400, "invalid_value")),
                ("POST", "/users/root/tokens", {"lifetime_ms": 0}, (400, "invalid_value")),
                ("POST", "/users/root/tokens", {"lifetime_ms": 2**63 - 1}, (400, "bad_request")),
                ("POST", "/users/root/tokens", {"expires": "1h"}, (400, "unknown_field")),
                ("POST", "/roles/ops/grant", {"path": "/ops"}, (400, "invalid_value")),
                ("POST", "/roles/ops/grant", {"path": "ops", "permissions": ["read"]},
                 (400, "bad_request"))):
            with self.subTest(method=method, path=path, body=body):
                self.assertEqual(self.api.send(method, path, body).outcome, outcome)
        self.assertEqual(self.api.get("/auth").json, before)


if __name__ == "__main__":
    main()
