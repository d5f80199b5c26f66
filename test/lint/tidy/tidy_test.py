#!/usr/bin/env python3
"""Shows that tidy.py finds each kind of violation, and leaves correct files alone."""

import tempfile
import unittest
from pathlib import Path

import tidy
from source_tree import SourceFile, read_tree

ONCE = "#pragma once\n"
INTERNAL = '#include "runtime/base/internal/overloaded.hpp"\n'

# (rule, path, content): exactly this one rule must object, once.
VIOLATIONS = [
    ("decision-layers", "plugins/scheduler/decisions/runs/a.cpp", '#include "decisions/a.hpp"\n'),
    *(("scheduler-client", f"plugins/scheduler/{path}", text) for path, text in (
        ("client/commands/a.cpp", '#include "core/znodes/layout.hpp"\n'),
        ("client/worker/a.cpp", 'auto path = mount + "/runs/" + job;\n'),
        ("core/znodes/text.hpp", '#pragma once\n#include "core/znodes/records.hpp"\n'),
        ("codec/a.cpp", '#include "decisions/nodes/book.hpp"\n'))),
    ("layering", "runtime/base/a.cpp", "#include <troupe/sdk/log.hpp>\n"),
    ("layering", "runtime/include/troupe/base/a.hpp", ONCE + "#include <caf/actor.hpp>\n"),
    ("layering", "runtime/base/a.cpp", '#include "runtime/base/config/located.hpp"\n'),
    ("layering", "runtime/server/compose/a.cpp", '#include "actors/tree/component.hpp"\n'),
    ("layering", "runtime/server/compose/a.cpp", '#include "log.capnp.h"\n'),
    ("layering", "actors/tree/core/a.cpp", "#include <caf/actor.hpp>\n"),
    ("layering", "actors/tree/core/a.cpp", "#include <fstream>\n"),
    ("layering", "actors/tree/core/a.cpp", "#include <troupe/roles/tree.hpp>\n"),
    ("layering", "actors/tree/core/a.cpp", '#include "actors/tree/tree_actor.hpp"\n'),
    ("layering", "actors/tree/a.cpp", '#include "actors/session/session_actor.hpp"\n'),
    ("layering", "actors/tree/a.cpp", '#include "runtime/server/reactor/reactor.hpp"\n'),
    ("layering", "actors/tree/a.cpp", "#include <troupe/testing/simulator.hpp>\n"),
    ("layering", "actors/gateway/rpc/a.cpp", '#include "actors/gateway/zookeeper/door.hpp"\n'),
    ("layering", "actors/tree/a.cpp", '#include "actors/gateway/sessions/a.hpp"\n'),
    ("layering", "actors/gateway/sessions/a.cpp", '#include "actors/gateway/rpc/desk.hpp"\n'),
    ("layering", "actors/learner/a.cpp", '#include "actors/tree/tree_actor.hpp"\n'),
    ("layering", "actors/learner/core/a.cpp", '#include "actors/tree/codec/a.hpp"\n'),
    ("layering", "plugins/lock/a.cpp", '#include "actors/tree/core/tree.hpp"\n'),
    ("layering", "plugins/lock/a.cpp", '#include "plugins/queue/queue.hpp"\n'),
    ("runtime-layers", "runtime/include/troupe/sdk/a.hpp", ONCE + INTERNAL),
    ("runtime-layers", "runtime/include/troupe/base/a.hpp", ONCE + INTERNAL),
    ("runtime-layers", "runtime/include/troupe/sdk/a.hpp", ONCE + "#include <troupe/embed/a.hpp>\n"),
    ("runtime-layers", "runtime/sdk/a.cpp", '#include "runtime/server/reactor/reactor.hpp"\n'),
    ("runtime-layers", "runtime/client/cpp/a.cpp", '#include "runtime/sdk/call_key.hpp"\n'),
    ("runtime-layers", "runtime/server/offline/a.cpp", "#include <troupe/testing/sim_disk.hpp>\n"),
    ("runtime-layers", "runtime/base/observe/a.cpp", "#include <troupe/client/session.hpp>\n"),
    ("runtime-layers", "runtime/helpers/a.py", "\n"),
    ("private-names", "plugins/lock/a.cpp", 'auto path = mount + "/.sdk/data";\n'),
    ("private-names", "runtime/sdk/a.cpp", 'if (name == ".sdk") return;\n'),
    ("inline-objects", "runtime/include/troupe/sdk/a.hpp", ONCE + "inline const names all =\n"),
    ("include-cycles", "test/lint/tidy/include_cycles.txt", "actors/tree/a actors/tree/b\n"),
    ("layering", "plugins/lock/a.cpp", INTERNAL),
    ("layering", "plugins/lock/core/a.cpp", INTERNAL),
    ("layering", "configs/embedded/a.cpp", INTERNAL),
    ("layering", "runtime/base/internal/a.hpp", ONCE + "#include <fstream>\n"),
    ("layering", "runtime/base/internal/a.hpp", ONCE + "#include <kj/async.h>\n"),
    ("layering", "runtime/base/internal/a.hpp", ONCE + "#include <troupe/sdk/log.hpp>\n"),
    ("layering", "runtime/base/internal/a.hpp", ONCE + '#include "runtime/base/io/a.hpp"\n'),
    ("locale", "runtime/base/a.cpp", "std::ostringstream text;\nprint(text);\n"),
    ("locale", "runtime/sdk/a.cpp", "std::ifstream file{path};\nfile >> number;\n"),
    ("locale", "plugins/lock/a.cpp", "std::istringstream{text} >> number;\n"),
    ("locale", "actors/tree/a.cpp", 'std::snprintf(text, size,\n"%.2f", ratio);\n'),
    ("locale", "actors/tree/a.cpp", "auto ratio = std::stod(text);\n"),
    ("locale", "actors/tree/a.cpp", "auto text = std::to_string(static_cast<double>(a) / b);\n"),
    ("locale", "actors/tree/a.cpp", "std::strftime(text, size, format, &parts);\n"),
    ("locale", "actors/tree/a.cpp", "const std::regex pattern{text};\n"),
    ("locale", "runtime/base/config/a.cpp", "auto port = YAML::Load(text).as<int>();\n"),
    ("locale", "runtime/program/cli/a.cpp", "letter = std::tolower(letter);\n"),
    ("locale", "runtime/program/cli/prompt.cpp", 'std::setlocale(LC_ALL, "");\n'),
    ("locale", "runtime/program/cli/a.cpp", 'std::locale::global(std::locale{""});\n'),
    ("text", "plugins/lock/a.cpp", "std::from_chars(begin, end, number);\n"),
    ("text", "runtime/sdk/a.cpp", "auto bytes = kj::decodeBase64(text);\n"),
    ("text", "runtime/sdk/a.cpp", "auto text = absl::Base64Escape(bytes);\n"),
    ("text", "runtime/base/a.cpp", "EVP_EncodeBlock(text, bytes, size);\n"),
    ("text", "runtime/program/cli/a.cpp", "auto text = kj::encodeHex(bytes);\n"),
    ("text", "actors/tree/a.cpp", 'text += "0123456789ABCDEF"[digit];\n'),
    ("text", "actors/tree/a.cpp", 'text.find_first_not_of("0123456789abcdefABCDEF");\n'),
    ("text", "actors/tree/a.cpp", 'if (text.starts_with("\\xEF\\xBB\\xBF")) skip(3);\n'),
    ("text", "actors/tree/a.cpp", 'auto mark = "\\uFEFF";\n'),
    ("caf-adapter", "actors/tree/a.cpp", "void run(caf::execution_unit* unit);\n"),
    ("caf-adapter", "runtime/server/embed/a.cpp", "set_default_handler(drop);\n"),
    ("caf-adapter", "runtime/server/embed/a.cpp", "#if CAF_MAJOR_VERSION == 0\n"),
    ("length", "runtime/base/a.cpp", "\n" * 501),
    ("length", "runtime/client/go/a.go", "\n" * 501),
    ("length", "runtime/client/java/A.java", "\n" * 501),
    ("sleeps", "test/clients/a.go", "time.Sleep(time.Second)\n"),
    ("width", "runtime/base/a.cpp", "x" * 101 + "\n"),
    ("tabs", "runtime/base/a.cpp", "\tint x;\n"),
    ("tabs", "configs/README.md", "a\tb\n"),
    ("pragma-once", "runtime/base/a.hpp", "int x;\n"),
    ("sleeps", "test/unit/a.cpp", "std::this_thread::sleep_for(1s);\n"),
    ("sleeps", "test/unit/a.cpp", "::usleep(5);\n"),
    ("sleeps", "test/conformance/a.py", "time.sleep(0.1)\n"),
    ("sleeps", "test/conformance/a.sh", "start; sleep 1\n"),
    ("code", "runtime/server/plugin/a.cpp", "int r = dlclose(handle);\n"),
    ("code", "actors/tree/a.cpp", "delayed_send(this, 1s, 1);\n"),
    ("code", "runtime/server/reactor/a.cpp", "kj::evalLast([] {});\n"),
    ("code", "runtime/server/plugin/a.cpp", "try {\n} catch (...) {\n  // never mind\n}\n"),
    ("words", "runtime/base/a.cpp", "// TODO: later\n"),
    ("words", "docs/a.md", "see /home/ann/notes\n"),
    ("words", "dev", "cd /home/somebody/troupe\n"),
    ("test-folders", "test/thirteenth/test_a.py", "\n"),
    ("configs", "configs/lonely.yaml", "troupe: 1\n"),
    ("past-bugs", "test/unit/README.md", "| 7 | it broke | it cannot | |\n"),
    ("words", "docs/b.md", "<<<<<<< ours\n"),
    ("links", "docs/c.md", "see [that](gone.md)\n"),
    ("links", "docs/c.md", "# Here\n\n```sh\n# there\n```\n\n[this](c.md#here), [that](#there)\n"),
    ("schema-names", "schemas/a.capnp",
     '$Cxx.namespace("x::api");\nstruct A {\n}\nenum A {\n}\n'),
    ("layering", "plugins/lock/b.cpp", '#include "schemas/lock.capnp.h"\n'),
    ("recipe-names", "actors/tree/a.cpp", 'auto type = "recipe." + plugin;\n'),
]

CLEAN = [
    *((f"{folder}/shared.cpp", INTERNAL)
      for folder in ("runtime/base", "runtime/program/cli", "actors/tree", "actors/tree/core")),
    ("runtime/base/internal/a.hpp", ONCE + INTERNAL + "#include <troupe/base/text.hpp>\n"),
    ("plugins/lock/classic.cpp",
     "std::istringstream in{text};\nin.imbue(std::locale::classic());\nin >> number;\n"),
    ("runtime/sdk/lines.cpp", 'std::ifstream in{path};\ngetline(in, line);\nprintf("%02x", 1);\n'),
    ("runtime/program/cli/prompt.cpp", 'std::setlocale(LC_CTYPE, "");\nstd::ostringstream text;\n'),
    *((path, 'std::from_chars(begin, end, number);\nauto digits = "0123456789abcdef";\n')
      for path in ("runtime/base/io/text.cpp", "runtime/tooling/generator/a.cpp",
                   "plugins/lock/test/b.cpp", "test/unit/c.cpp")),
    ("runtime/sdk/words.cpp", '// from_chars, "\\xEF\\xBB\\xBF"\n'
     'auto letters = "0123456789abcdefghijklmnopqrstuvwxyz" + to_base64(bytes);\n'),
    ("runtime/base/adapter/a.cpp", "#if CAF_MAJOR_VERSION == 0\ncaf::execution_unit* unit;\n"),
    ("runtime/server/embed/builtins.cpp", '#include "actors/tree/component.hpp"\n'),
    ("actors/gateway/rpc/b.cpp", '// ".sdk"\nfail("it has no child .sdk, so", built.sdk);\n'),
    ("plugins/lock/test/a.cpp", 'create("/locks/.sdk");\n'),
    ("runtime/include/troupe/sdk/objects.hpp",
     ONCE + "inline constexpr int a = 1;\nextern const names b;\ninline int c() { return 1; }\n"),
    ("actors/builtins.cpp", '#include "actors/tree/component.hpp"\n'),
    ("actors/tree/core/a.cpp", '#include "actors/tree/core/b.hpp"\n#include <troupe/base/zxid.hpp>\n'),
    ("actors/tree/codec/a.cpp", '#include "txn.capnp.h"\n#include <capnp/message.h>\n'),
    ("actors/tree/a.cpp", '#include "actors/tree/core/b.hpp"\n#include <troupe/sdk/actor.hpp>\n'),
    ("actors/gateway/rpc/a.cpp", '#include "actors/gateway/rpc/core/b.hpp"\n'),
    ("runtime/server/plugin/a.cpp", '// never dlclose\nauto s = "dlclose";\n'),
    ("runtime/server/plugin/b.cpp", "try {\n} catch (const error& e) {\n  report(e);\n}\n"),
    ("runtime/base/a.cpp", "// TODO(ensemble): weights\n" + "x" * 100 + "\n" + "\n" * 498),
    ("runtime/base/digits.cpp", "auto n = 1'000'000; auto c = '\"'; auto d = '//'; int x;\n"),
    ("test/unit/polling.hpp", ONCE + "std::this_thread::sleep_for(step);  // polling\n"),
    ("test/conformance/polling.py", "time.sleep(0.01)  # polling\n"),
    ("test/unit/a.cpp", 'TEST_CASE("one, two") { check(";"); }\n'),
    ("runtime/client/go/long.go", "// Code generated by a tool. DO NOT EDIT.\n" + "\n" * 501),
    ("configs/single.yaml", "troupe: 1\n"),
    ("docs/operate/operations.md", "| `ready` | info | all components work |\n"),
    ("docs/links.md", "# A `b_c`: d\n## Twice\n## Twice\n[a](#a-b_c-d) [b](#twice-1) [c](../configs) "
     "[d](operate/operations.md) [e](https://example.org/x) `[f](gone.md)`\n"),
    ("test/unit/golden/config/tab.yaml", "a:\tb\n"),
    ("test/unit/b.cpp", 'TEST_CASE("ZOOKEEPER-7, 8 once "\n          "broken", "[x]") {}\n'),
    ("test/unit/README.md",
     "| 7, 8 | it broke | it cannot | `ZOOKEEPER-7, 8 once broken` |\n"),
    ("test/conformance/start.py", 'CONFIG = "single.yaml"\n'),
    ("plugins/lock/client/a.cpp", '#include "schemas/lock.capnp.h"\n'),
    ("schemas/a.capnp", '$Cxx.namespace("x::api");\nstruct A {\n  struct B {\n  }\n}\n'),
    ("schemas/b.capnp", '$Cxx.namespace("y::api");\nstruct A {\n}\nstruct B {\n}\n'),
]


class TidyTest(unittest.TestCase):
    def test_finds_each_violation(self):
        for rule, path, content in VIOLATIONS:
            with self.subTest(rule=rule, path=path, content=content[:60]):
                found = tidy.check([SourceFile(path, content)])
                self.assertEqual([(entry[0], entry[2]) for entry in found], [(path, rule)])

    def test_every_rule_has_a_violation(self):
        self.assertEqual({"essential-suites", *(rule for rule, _, _ in VIOLATIONS)},
                         {*tidy.FILE_RULES, *tidy.TREE_RULES})

    def test_wants_an_essential_suite_for_each_recipe(self):
        def found(suites):
            return [entry[2:] for entry in tidy.check([
                SourceFile("plugins/mail/CMakeLists.txt", 'DEFAULT_COMPONENT "type: recipe.mail"'),
                SourceFile("test/essential_suites.txt", suites)])]

        self.assertEqual(found("recipes:mail  recipe.mail\n"), [])
        [(rule, message)] = found("# recipes:mail  recipe.mail\nrecipes:box  recipe.mailbox\n")
        self.assertEqual(rule, "essential-suites")
        self.assertIn("proves recipe.mail;", message)

    def test_allows_at_most_twelve_test_folders(self):
        self.assertLessEqual(len(tidy.TEST_FOLDERS), 12)

    def test_leaves_correct_files_alone(self):
        files = [SourceFile(path, content) for path, content in CLEAN]
        self.assertEqual(tidy.check(files), [])

    def test_says_which_test_of_a_past_bug_is_missing(self):
        files = [SourceFile("test/unit/README.md",
                            "| 7, 9 | it | no | `ZOOKEEPER-7 once`, `gone` |\n"),
                 SourceFile("test/unit/b.cpp", 'TEST_CASE("ZOOKEEPER-7 once") {}\n')]
        self.assertEqual([entry[3] for entry in tidy.check(files)],
                         ["no test is named 'gone'", "its tests do not name ZOOKEEPER-9"])

    def test_learns_recipe_names_from_the_plugins(self):
        plugin = SourceFile("plugins/mail/CMakeLists.txt",
                            'DEFAULT_COMPONENT "mails: { type: recipe.mail, mount: /troupe/mails }"')
        named = ['getenv("TROUPE_MAIL_PATH");', 'hint("run `troupe mail`");', 'f("recipe.mail");',
                 'auto help = R"(a\n  below /troupe/mails)";', 'if (plugin == "mail") return;']
        harmless = ['// such as "recipe.mail"', 'error("mail", path);', 'say("troupe mailing");']
        for code in named + harmless:
            with self.subTest(code=code):
                found = tidy.check([plugin, SourceFile("runtime/program/cli/a.cpp", code),
                                    SourceFile("plugins/mail/a.cpp", code)])
                self.assertEqual([entry[:3] for entry in found],
                                 [("runtime/program/cli/a.cpp", 1, "recipe-names")] * (code in named))

    def test_keeps_the_layers_of_the_scheduler(self):
        def messages(*arrows):
            return [entry[3] for entry in tidy.check([
                SourceFile(f"plugins/scheduler/decisions/{a}.cpp", f'#include "decisions/{b}.hpp"')
                for a, b in arrows])]

        self.assertEqual(messages(("runs/a", "tasks/b"), ("tasks/b", "tasks/c")), [])
        self.assertIn("above the layer tasks", *messages(("tasks/b", "runs/a")))
        self.assertIn("not a layer", *messages(("other/a", "runs/b")))

    def test_keeps_the_layers_around_the_decisions_of_the_scheduler(self):
        def messages(path, header):
            source = SourceFile(f"plugins/scheduler/{path}.cpp", f'#include "{header}.hpp"')
            return [entry[3] for entry in tidy.check([source])]

        self.assertEqual(messages("leader/a", "methods/b"), [])
        self.assertIn("above the layer methods", *messages("methods/b", "leader/a"))
        self.assertIn("above the layer leader", *messages("leader/a", "scheduler_actor"))
        self.assertIn("in no layer", *messages("loose", "methods/b"))

    def test_lets_no_include_cycle_appear_or_grow(self):
        def found(known, *arrows):
            files = [SourceFile("test/lint/tidy/include_cycles.txt",
                                " ".join(f"plugins/mail/{name}" for name in known))]
            for name in "abc":
                includes = "".join(f'#include "{b}.hpp"\n' for a, b in arrows if a == name)
                files += [SourceFile(f"plugins/mail/{name}.hpp", ONCE),
                          SourceFile(f"plugins/mail/{name}.cpp", includes)]
            return [entry[0] for entry in tidy.check(files)]

        self.assertEqual(found("", "aa", "ab", "bc", "ac"), [])
        self.assertEqual(found("", "ab", "ba"), ["plugins/mail/a.cpp"])
        self.assertEqual(found("ab", "ab", "ba", "ca"), [])
        self.assertEqual(found("ab", "ab", "bc", "ca"), ["plugins/mail/c.cpp"])
        self.assertEqual(found("abc", "ab", "ba"), ["test/lint/tidy/include_cycles.txt"])

    def test_counts_a_source_as_part_of_its_public_header(self):
        public = "#include <troupe/sdk/a.hpp>\n"
        found = tidy.check([SourceFile("runtime/include/troupe/sdk/a.hpp", ONCE),
                            SourceFile("runtime/sdk/a.cpp", public + '#include "runtime/sdk/b.hpp"'),
                            SourceFile("runtime/sdk/b.hpp", ONCE + public)])
        self.assertEqual([entry[:3] for entry in found], [("runtime/sdk/a.cpp", 2, "include-cycles")])

    def test_names_the_line(self):
        content = "/* a\n b */ int x;\ncall(dlclose);\n"
        found = tidy.check([SourceFile("runtime/server/plugin/a.cpp", content)])
        self.assertEqual([entry[1] for entry in found], [3])

    def test_reads_a_tree_and_fails_on_it(self):
        with tempfile.TemporaryDirectory() as root:
            self.assertEqual(tidy.main(["tidy.py", root]), 2)
            for path in ("runtime/a.hpp", "build/release/b.hpp", ".git/c.hpp", ".ci/run"):
                full = Path(root, path)
                full.parent.mkdir(parents=True)
                full.write_text("int x;\n", encoding="utf-8")
            self.assertEqual([file.path for file in read_tree(root)], [".ci/run", "runtime/a.hpp"])
            self.assertEqual(tidy.main(["tidy.py", root]), 1)
            Path(root, "runtime/a.hpp").write_text(ONCE, encoding="utf-8")
            self.assertEqual(tidy.main(["tidy.py", root]), 0)


if __name__ == "__main__":
    unittest.main()
