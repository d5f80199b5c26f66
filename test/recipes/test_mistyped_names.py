#!/usr/bin/python3
"""Each recipe's commands report a name that does not exist, and suggest the nearest one."""

from support.case import main
from support.messaging import MessagingCase

HINT = 'did you mean "orders"?'
# The command that creates `orders`, and the exit codes of subcommands that get another name.
KINDS = {
    "queue put orders x": {"show": 3, "peek": 3, "take": 3, "delete": 3},
    "topic publish orders x": {"show": 3, "delete": 3, "consume --wait 0s": 0},
    "trigger define orders /watched --queue orders": {"show": 3, "pause": 3},
    "group configure orders --partitions 1": {"show": 3, "views": 3},
    "service register orders 127.0.0.1:80 --ttl 1h": {"show": 0, "watch -n 1": 0, "pick": 3},
    "config set orders x": {"show": 3, "get": 3, "history": 3},
    "barrier set orders": {"show": 0, "remove": 0, "delete": 3},
    "latch create orders 1": {"show": 3, "count-down": 3},
    "counter set orders 0": {"show": 0, "delete": 3},
    "ratelimit set orders 1": {"show": 3, "acquire": 3},
}


class MistypedNames(MessagingCase):

    def expect_hints(self, kind: str, codes: dict[str, int]) -> None:
        for verb, code in codes.items():
            with self.subTest(kind=kind, verb=verb):
                done = self.troupe(kind, *verb.split(), "odrers", code=code)
                self.assertIn(HINT, done.stderr)
                self.assertNotIn(HINT, done.stdout)
        with self.subTest(kind=kind):
            self.assertEqual(self.troupe(kind, "show", "orders").stderr, "")
            notice = self.troupe(kind, "show", "unlike", code=codes["show"]).stderr
            self.assertIn("unlike", notice)
            self.assertNotIn("did you mean", notice)

    def test_every_kind(self) -> None:
        for line, codes in KINDS.items():
            self.troupe(*line.split())
            self.expect_hints(line.split()[0], codes)
        self.define("orders", {"name": "only", "command": "true"})
        self.expect_hints("tasks", {"show": 3, "run": 3, "runs": 3, "pause": 3, "explain": 3})
        with self.client.lock("orders"):
            self.expect_hints("locks", {"show": 0, "list": 0})

    def test_a_group_reports_that_it_creates_the_topic(self) -> None:
        consume = ("topic", "consume", self.name, "--group", "g", "--wait", "0s")
        self.assertIn("creates it", self.troupe(*consume).stderr)
        self.assertEqual(self.troupe(*consume).stderr, "")

    def test_the_other_kind_of_barrier_has_another_verb(self) -> None:
        self.troupe("barrier", "set", "m")
        self.assertIn("barrier remove m", self.troupe("barrier", "delete", "m", code=3).stderr)
        self.troupe("barrier", "enter", "step", "--parties", "1")
        self.assertIn("barrier delete step", self.troupe("barrier", "remove", "step").stderr)
        self.troupe("barrier", "set", "step")
        self.assertIn("barrier remove step", self.troupe("barrier", "delete", "step").stderr)


if __name__ == "__main__":
    main()
