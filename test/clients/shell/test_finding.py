#!/usr/bin/python3
"""Checks how the commands find the component of a recipe."""

from support.case import main
from support.messaging import MessagingCase
from support.renamed_recipes import write_deployment
from support.servers import troupe_program


class RenamedComponents(MessagingCase):

    @classmethod
    def setUpClass(cls):
        cls.deployment_file = write_deployment(cls)
        super().setUpClass()

    def test_a_command_takes_the_only_component(self):
        self.troupe("queue", "put", self.name, "hello")
        self.assertEqual(self.client.recipe("mail").stats(queue=self.name)["ready"], 1)

    def test_the_default_name_has_priority(self):
        for command, creation, default, sibling in (
                ("topic", ("publish", self.name, "hello"), "topics", "alerts"),
                ("counter", ("add", self.name, "5"), "/troupe/sync", "/backups"),
                ("config", ("set", self.name, "1"), "config", "drafts")):
            with self.subTest(command):
                self.troupe(command, *creation)
                self.assertIn(self.name, self.troupe(command, "list", "--mount", default).stdout)
                self.assertNotIn(self.name, self.troupe(command, "list", "--mount", sibling).stdout)

    def test_a_lock_is_below_the_default_or_the_chosen_component(self):
        for flags, mount in (((), "/troupe/locks"), (("--mount", "spare"), "/spare")):
            shown = self.troupe("lock", self.name, *flags, "--", troupe_program(), "locks", "list")
            self.assertIn(f"{mount}/{self.name} ", shown.stdout)

    def test_an_error_lists_the_candidates(self):
        for words in (("tasks", "jobs"), ("worker", "--shell")):
            self.assertIn("none is called tasks; choose one with --mount: nightly at /nightly, "
                          "batch at /troupe/tasks", self.troupe(*words, code=2).stderr)
        self.troupe("tasks", "jobs", "--mount", "nightly")


class DefaultIsDown(MessagingCase):

    @classmethod
    def setUpClass(cls):
        cls.deployment_file = write_deployment(cls, locks_are_down=True)
        super().setUpClass()

    def test_no_sibling_replaces_the_default(self):
        self.assertIn("is down", self.troupe("lock", self.name, "--", "true", code=3).stderr)
        listing = self.api.get("/recipes").ok().json
        self.assertNotIn("locks", [recipe["component"] for recipe in listing["recipes"]])
        self.assertIn({"component": "locks", "type": "recipe.lock", "mount": "/troupe/locks"},
                      listing["configured"])


if __name__ == "__main__":
    main()
