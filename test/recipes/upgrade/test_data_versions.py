#!/usr/bin/python3
"""An operator follows docs/extend/upgrading-a-recipe.md with the releases in configs/shows."""

import json
import os
import pathlib
import re
import shutil
import signal
import unittest

from support import servers
from support.api import Api
from support.case import main
from support.ensemble import Ensemble
from support.release import FROZEN_0_5, Server
from support.secure import run_troupe
from support.servers import ROOT, wait_until

BUILT = pathlib.Path(servers.troupe_program()).parent.parent / "test/recipes/upgrade"
PLUGINS = pathlib.Path(os.environ.get("SHOWS_PLUGINS", BUILT))
PAGE = (ROOT / "docs/extend/upgrading-a-recipe.md").read_text()


class Page(unittest.TestCase):

    def test_its_code_is_that_of_the_example_and_its_test(self):
        files = [*(ROOT / "configs/shows/v2").glob("shows.*"),
                 ROOT / "test/recipes/upgrade/upgrade_contract_test.cpp"]
        tested = "".join("".join(file.read_text().split()) for file in files)
        blocks = re.findall(r"```(?:cpp|capnp)\n(.*?)```", PAGE, re.S)
        self.assertGreater(len(blocks), 3)
        for excerpt in re.split(r"\n\n|// In .*", "\n".join(blocks)):
            self.assertTrue("".join(excerpt.split()) in tested, excerpt)


class RollingUpgrade(unittest.TestCase):

    def setUp(self):
        self.ensemble = Ensemble(settings=["tree.enforce_quota=true"])
        self.addCleanup(self.ensemble.remove)
        self.core = self.ensemble.files[1].read_text().partition("  locks: ")[0]
        for number in self.ensemble.ports:
            self.configure(number, 1)
        self.ensemble.start_all()

    def configure(self, number, release, options=""):
        plugins = f'plugins: [ {{ path: "{PLUGINS}/libtroupe_shows_v{release}.so" }} ]'
        text = re.sub(r"plugins: .*", lambda _: plugins, self.core)
        self.ensemble.files[number] = pathlib.Path(self.ensemble.folder, f"{number}.yaml")
        self.ensemble.files[number].write_text(
            f"{text}  shows: {{ type: recipe.shows, mount: /shows{options} }}\n")

    def restart(self, number, release, options=""):
        self.ensemble.end(number, signal.SIGTERM)
        self.configure(number, release, options)
        self.ensemble.start_all()
        wait_until(Api(self.ensemble.http(number).port).serves, "the API")

    def troupe(self, *words, code=0):
        return run_troupe(*words, "--server", f"127.0.0.1:{self.ensemble.native_ports[1]}",
                          code=code).stdout

    def expect_listed(self, line):
        wait_until(lambda: line in self.troupe("recipe", "list").splitlines(), line)

    def diagnosis(self):
        return " ".join(self.troupe("doctor", code=None).split())

    def test_hold_failed_step_and_outdated_member(self):
        self.troupe("call", "shows", "add", "show=lear", "title=King Lear", "seats=90")
        self.troupe("call", "shows", "add", "show=full", "title=At its quota")
        self.troupe("quota-set", "/shows/full", "--hard-bytes", "1")
        self.troupe("create", "/shows/stray", "text")
        self.assertNotIn("data version", self.troupe("recipe", "list"))
        for number in (2, 3):
            self.restart(number, 2)
        self.restart(1, 2, ", max_data_version: 1")
        held = ("/shows: data version 1; offered: 1 (1), 2 (2, 3); "
                "upgrade waiting: member 1 sets max_data_version")
        self.assertIn(held, PAGE)
        self.expect_listed(held)
        self.troupe("call", "shows", "set_price", "show=lear", "price=25")

        self.configure(1, 2)
        self.troupe("reload")
        self.expect_listed("/shows: data version 1; offered: 2; upgrade failed")
        self.assertRegex(self.diagnosis(), "mount /shows fails.*/shows/stray")
        self.troupe("delete", "/shows/stray")
        self.expect_listed("/shows: data version 2; offered: 2")
        self.assertNotIn("mount /shows fails", self.diagnosis())

        self.restart(2, 1)
        wait_until(lambda: "member 2 cannot serve" in self.diagnosis(), "the finding")
        self.assertEqual(json.loads(self.troupe("call", "shows", "get", "show=lear", "--json")),
                         {"title": "King Lear", "free": 90, "price": 25})
        [listed] = json.loads(self.troupe("recipe", "list", "--json"))["recipes"]
        self.assertEqual(listed["data_version"], {
            "stored": 2, "offered": {"1": 2, "2": 1, "3": 2}, "upgrade": None, "obstacle": None})


class StoredByRelease050(unittest.TestCase):

    def open(self, directory: str, release: int) -> None:
        self.server = Server(servers.troupe_program(), FROZEN_0_5 / "versions.yaml.in")
        self.server.fill_in("PLUGIN", PLUGINS / f"libtroupe_shows_v{release}.so")
        shutil.copytree(FROZEN_0_5 / "versions" / directory, self.server.data_dir)
        self.enterContext(self.server)

    def expect_listed(self, text: str) -> None:
        wait_until(lambda: text in self.server.run("recipe", "list"), text, 30, 0.2)

    def test_an_interrupted_conversion_continues(self) -> None:
        def record(name: str) -> bytes:
            return self.server.api.get(f"/tree/shows/{name}").ok().body

        self.open("converting", 2)
        wait_until(self.server.api.serves, "the API")
        self.assertNotEqual(record("249"), record("000"))
        self.server.run("delete", "/shows/stray")
        self.expect_listed("/shows: data version 2; offered: 2\n")
        self.assertEqual(record("249"), record("000"))

    def test_the_stored_version_keeps_the_older_plugin_out(self) -> None:
        self.open("converted", 1)
        self.expect_listed("/shows: data version 2; offered: 1")
        self.assertIn("recipe_outdated", self.server.api.page("/health").body.decode())


if __name__ == "__main__":
    main()
