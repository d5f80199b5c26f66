#!/usr/bin/python3
"""The generator's output compiles without warnings, maps every type, and calls a real server.

Each language has one program, LANGUAGE.in. On the server, it uses shipped calls, and calls that
were generated from the server's URL. It also calls the odd recipe of this file, which no server
has: for that call it prints the request's body, and decodes its second argument as the response.
"""

import importlib.util
import json
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile
import unittest

from support import servers
from support.case import main
from support.http import HttpCase
from support.secure import environment

HERE = pathlib.Path(__file__).resolve().parent
CLIENTS = servers.ROOT / "runtime/client"
NODE_MODULES = CLIENTS / "node/node_modules"
JACKSON = [f"/usr/share/java/jackson-{name}.jar" for name in ("core", "databind", "annotations")]
ODD_TEXT = 'Ends */ a """ comment \\u000a \\N <b> & @x `` \'\'\n+build x\r\u2028\0 é 😀 "\\'
ODD_NAMES = ["class", "self", "list", "str", "wait", "value", "params", "caller", "component",
             "a_b", "aB", "a-b", "2nd", "é", 'q"`,\\', "unrecognized", "to_string", "None",
             "String", "List", "EchoParams", "Odd", "new_odd", "mro", "x_base64", "x", "", "😀"]

INT, TEXT = {"type": "integer"}, {"type": "string"}
UINT, BASE64 = TEXT | {"format": "uint64"}, TEXT | {"format": "byte"}
VOID = {"type": "object", "nullable": True}
ERROR = {"type": "object", "x-troupe-codes": ["sold_out", *ODD_NAMES]}


def array(items):
    return {"type": "array", "items": items}


def reference(name):
    return {"$ref": f"#/components/schemas/{name}"}


def struct(properties, **more):
    return {"type": "object", "description": ODD_TEXT, "properties": properties, **more}


def operation(params, results):
    return {"post": {
        "description": ODD_TEXT,
        "requestBody": {"content": {"application/json": {"schema": params}}},
        "responses": {"200": {"content": {"application/json": {"schema": results}}},
                      "default": {"content": {"application/problem+json": {"schema": ERROR}}}}}}


def odd_document():
    """The component `odd` has every shape of field. The others have seeded, clashing names."""
    fields = {
        "token": UINT, "signed": INT, "priority": INT, "unset": INT, "flag": {"type": "boolean"},
        "reals": array({"type": "number"}), "class": TEXT | {"description": ODD_TEXT},
        "data": TEXT, "data_base64": BASE64, "grid": array(array(TEXT)),
        "grid_base64": array(array(BASE64)), "colour": TEXT | {"enum": ["red", "dark_blue"]},
        "nothing": VOID, "other": VOID, "next": {"allOf": [reference("odd.Node")]}}
    schemas = {"odd.Node": struct({"tokens": array(UINT), "next": reference("odd.Node")})}
    paths = {"/v1/recipes/odd/echo": operation(struct(fields, required=["token"]), struct(fields)),
             "/v1/recipes/odd/wide": operation(
                 struct({}), struct({f"field{number}": INT for number in range(130)}))}
    rng = random.Random(1)
    for component in ("list", "List", "class", "odd-echo", "2 é"):
        names = [f"{component}.{name}" for name in rng.sample(ODD_NAMES, 6)]

        def random_struct():
            kinds = [INT, UINT, TEXT, VOID, array(TEXT), reference(rng.choice(names)),
                     TEXT | {"enum": rng.sample(ODD_NAMES, 8)}]
            chosen = rng.sample(ODD_NAMES, rng.choice((0, 3, 12)))
            return struct({name: rng.choice(kinds) | rng.choice(({}, {"description": ODD_TEXT}))
                           for name in chosen}, required=chosen[:2])

        schemas |= {name: random_struct() for name in names}
        paths |= {f"/v1/recipes/{component}/{name}": operation(random_struct(), random_struct())
                  for name in rng.sample(ODD_NAMES, 8) if name}
    return {"paths": paths, "components": {"schemas": schemas},
            "x-troupe-types": {"odd": "recipe.odd", "2 é": 'q"\\', "list": "x", "List": "x"}}


REQUEST = {"token": 2**64 - 1, "signed": -2**63, "priority": 0, "flag": False, "class": "é",
           "reals": [0.5, "NaN", "-Infinity"], "data_base64": "/wA=", "grid_base64": [[], ["/w=="]],
           "colour": "dark_blue", "nothing": None, "next": {"next": {"tokens": [2**63]}}}
RESPONSE = REQUEST | {"token": str(2**64 - 1), "data": "é", "colour": 7,
                      "next": {"next": {"tokens": [str(2**63)]}}, "newer_field": 1}
del RESPONSE["data_base64"]


class Case(unittest.TestCase):

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "odd.json").write_text(json.dumps(odd_document()))

    def execute(self, *command, status=0):
        variables = {"PYTHONPATH": str(CLIENTS / "python"), "MYPYPATH": str(CLIENTS / "python"),
                     "PYTHONDONTWRITEBYTECODE": "1", "GOPROXY": "off", "GOFLAGS": "-mod=mod"}
        done = subprocess.run(command, cwd=self.folder, env=environment(variables), timeout=240,
                              capture_output=True, encoding="utf-8", check=False)
        self.assertEqual(done.returncode, status, f"{command}\n{done.stdout}{done.stderr}")
        return done.stderr if status else done.stdout

    def generate(self, *arguments, status=0):
        return self.execute(sys.executable, "-S", "-m", "troupe.generate", "--output", "calls",
                            *arguments, status=status)


class Languages(Case, HttpCase):

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.config = pathlib.Path(folder, "two-mounts.yaml")
        text = pathlib.Path(servers.troupe_config("single.yaml")).read_text("utf-8")
        cls.config.write_text(text + "  my-counters: { type: recipe.sync, mount: /counters }\n")
        super().setUpClass()
        cls.url = f"http://127.0.0.1:{cls.http.port}"
        servers.wait_until(lambda: " info ready " in cls.server.log(), "all recipes to start")

    def prepare(self, language, program, *flags):
        self.generate("odd.json", "--language", language, *flags)
        written = self.generate(self.url, "--language", language, "--component=my-counters", *flags)
        self.assertEqual(len(written.split()), 1)
        shutil.copy(HERE / f"{language}.in", self.folder / program)

    def check(self, *command):
        sent = json.loads(self.execute(*command, self.url, json.dumps(RESPONSE)))
        # The server accepts both forms of an integer.
        sent["token"] = int(sent["token"])
        sent["next"]["next"]["tokens"] = [int(each) for each in sent["next"]["next"]["tokens"]]
        self.assertEqual(sent, REQUEST)

    @unittest.skipUnless(shutil.which("go"), "golang-go is not installed")
    def test_go(self):
        self.prepare("go", "main.go", "--package", "calls")
        (self.folder / "go.mod").write_text(
            "module app\ngo 1.19\nrequire troupe.example/troupe v0.0.0\n"
            f'replace troupe.example/troupe => "{CLIENTS}/go"\n')
        self.assertEqual(self.execute("gofmt", "-d", "calls"), "")
        self.execute("go", "vet", "./...")
        self.check("go", "run", ".")

    @unittest.skipUnless(NODE_MODULES.exists(), "runtime/client/node/node_modules is not installed")
    def test_typescript(self):
        self.prepare("typescript", "main.ts")
        library = self.folder / "library"
        library.mkdir()
        (library / "src").symlink_to(CLIENTS / "node/src")
        (library / "package.json").write_text(json.dumps(
            {"type": "module", "exports": {".": "./src/index.ts", "./api": "./src/api/index.ts"}}))
        (self.folder / "package.json").write_text('{"type": "module"}')
        (self.folder / "node_modules").mkdir()
        (self.folder / "node_modules/troupe").symlink_to(library)
        self.execute(NODE_MODULES / ".bin/tsc", "--strict", "--noEmit", "--module", "nodenext",
                     "--target", "esnext", "--lib", "esnext", "--allowImportingTsExtensions",
                     "--skipLibCheck", "--typeRoots", NODE_MODULES / "@types", "--types", "node",
                     "main.ts", *self.folder.glob("calls/*.ts"))
        self.check("node", "main.ts")

    @unittest.skipUnless(shutil.which("javac") and pathlib.Path(JACKSON[1]).exists(),
                         "default-jdk-headless or libjackson2-databind-java is not installed")
    def test_java(self):
        self.prepare("java", "Main.java", "--package", "calls")
        path = ":".join(["classes", *JACKSON])
        self.execute("javac", *(f"-J{flag}" for flag in servers.JVM_FLAGS), "-Xlint:all,-path",
                     "-Werror", "-encoding", "US-ASCII", "-cp", path, "-d", "classes",
                     "-sourcepath", CLIENTS / "java/src/main/java", "Main.java",
                     *self.folder.glob("calls/*.java"))
        self.check("java", *servers.JVM_FLAGS, "-ea", "-cp", path, "Main")

    @unittest.skipUnless(importlib.util.find_spec("mypy"), "mypy is not installed")
    def test_python(self):
        self.prepare("python", "main.py")
        (self.folder / "calls/__init__.py").touch()
        self.execute(sys.executable, "-m", "mypy", "--strict", "--follow-imports=silent", "calls",
                     "main.py")
        self.check(sys.executable, "-W", "error", "main.py")


class BadInput(Case):

    def test_errors_say_what_to_do(self):
        broken = {"paths": {"/v1/recipes/a/b": operation(struct({"c": reference("gone")}), {})}}
        for content, flags, message in (
                ("<html>", (), "bad.json: cannot read an OpenAPI document"),
                ("[]", (), "has no `paths`"),
                ('{"paths": {}}', (), "has no recipe"),
                (json.dumps(broken), (), "/v1/recipes/a/b is not described"),
                (json.dumps(broken), ("--component", "b"), "no component `b`; it has: a")):
            with self.subTest(message):
                (self.folder / "bad.json").write_text(content)
                self.assertIn(message,
                              self.generate("bad.json", "--language", "python", *flags, status=1))
                self.assertFalse((self.folder / "calls").exists())
        self.assertIn("needs a valid --package",
                      self.generate("odd.json", "--language", "go", status=2))

    def test_only_generated_files_are_replaced(self):
        for _ in range(2):
            self.generate("odd.json", "--language", "python")
        (self.folder / "calls/odd.py").write_text("mine")
        self.assertIn("odd.py is not a generated file",
                      self.generate("odd.json", "--language", "python", status=1))
        self.assertEqual((self.folder / "calls/odd.py").read_text(), "mine")


if __name__ == "__main__":
    main()
