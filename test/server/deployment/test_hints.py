#!/usr/bin/python3
"""A plausible guess in a deployment file gets a hint that leads to the right text."""

import pathlib
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.request

from support import servers
from support.case import main
from support.ports import free_port

MEMBERS = '{ 1: "127.0.0.1:2881", 2: "127.0.0.1:2882", 3: "127.0.0.1:2883" }'


class Hints(unittest.TestCase):

    def errors_after(self, right: str, wrong: str) -> str:
        """Returns what `troupe check` says about ensemble-3.yaml with one text replaced."""
        text = pathlib.Path(servers.troupe_config("ensemble-3.yaml")).read_text("utf-8")
        self.assertIn(right, text)
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "troupe.yaml"
        file.write_text(text.replace(right, wrong), "utf-8")
        done = subprocess.run([servers.troupe_program(), "check", file], capture_output=True,
                              text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, 2, done.stdout + done.stderr)
        return done.stderr

    def test_the_usual_name_of_a_component_leads_to_its_plugin(self) -> None:
        for plugin, component in (("scheduler", "tasks"), ("discovery", "services")):
            self.assertIn(f'did you mean "{plugin}"?',
                          self.errors_after(f" {plugin},", f" {component},"))

    def test_the_options_select_among_similar_types(self) -> None:
        self.assertIn('did you mean "election.fixed"?',
                      self.errors_after("election.fast", "election.static, leader: 1"))
        self.assertIn('did you mean "election.fast"?',
                      self.errors_after("election.fast", "election.fats"))

    def test_a_name_that_resembles_no_election_leads_to_both(self) -> None:
        self.assertIn('did you mean "election.fast" or "election.fixed"?',
                      self.errors_after("election.fast", "election.static"))

    def test_a_role_leads_to_the_observers(self) -> None:
        errors = self.errors_after("\nnode:\n", "\nnode:\n  role: observer\n")
        self.assertIn("`observers` of peer.tcp", errors)
        self.assertEqual(errors.count("error:"), 1)

    def test_a_key_for_the_ensemble_leads_to_the_peers(self) -> None:
        errors = self.errors_after("\nnode:", "\ncluster: [ a, b, c ]\nnode:")
        self.assertIn("type: peer.tcp, members:", errors)
        self.assertEqual(errors.count("error:"), 1)

    def test_a_wire_as_an_option(self) -> None:
        self.assertIn("write wires: { storage: ",
                      self.errors_after("broadcast.zab", "broadcast.zab, storage: log"))

    def test_members_as_a_list(self) -> None:
        self.assertIn("`id: address`", self.errors_after(MEMBERS, '[ "127.0.0.1:2881" ]'))

    def test_the_console_names_the_option_that_enables_it(self) -> None:
        address = f"127.0.0.1:{free_port()}"
        with servers.Troupe(options={"http.api": "false", "http.listen": address}):
            for path, names_option in (("/ui/", True), ("/v1/nodes/", True), ("/uix", False)):
                with self.assertRaises(urllib.error.HTTPError) as raised:
                    urllib.request.urlopen(f"http://{address}{path}", timeout=30)
                with raised.exception as response:
                    self.assertEqual(response.code, 404)
                    self.assertEqual(b"api: true" in response.read(), names_option, path)


if __name__ == "__main__":
    main()
