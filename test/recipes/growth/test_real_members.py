#!/usr/bin/python3
"""Three real members run mix.txt. Their memory, descriptors and disk must level off.

TROUPE_GROWTH_MINUTES sets the duration; the default is 20. Memory rises during the first 400
rounds, which take up to 14 minutes on a busy machine.
"""

import itertools
import json
import os
import pathlib
import re
import statistics
import time
import unittest
from unittest import mock

from support.access import closed_ensemble
from support.case import main
from support.servers import wait_until

DURATION_S = 60 * float(os.environ.get("TROUPE_GROWTH_MINUTES", "20"))
# The rounds are ten times as frequent as in the simulation, so more objects await their expiry.
OWN_OPTIONS = ("log retain=30s snapshot_log_bytes=1MiB first_segment_bytes=256KiB",
               "log segment_bytes=256KiB", "groups max_groups=80", "queues max_queues=60",
               "services max_services=60")
# The growth from the third quarter to the fourth that counts as level: a share, and an amount.
TOLERANCES = {"memory_kib": (0.02, 256), "descriptors": (0, 2), "disk_kib": (0.1, 512),
              "znodes": (0.05, 10)}
# Otherwise the resident memory includes a varying number of mimalloc's free pages.
PROMPT_RELEASE = {"MIMALLOC_PAGE_RESET": "1", "MIMALLOC_DECOMMIT_DELAY": "0",
                  "MIMALLOC_SEGMENT_DECOMMIT_DELAY": "0", "MIMALLOC_PURGE_DELAY": "0"}


def sections(kind):
    text = pathlib.Path(__file__).with_name("mix.txt").read_text().replace("\n ", " ")
    return [re.findall(r"(?m)^\w.*", section.partition("\n")[2])
            for section in text.split("\n[") if section.startswith(kind)]


def settings():
    for component, *options in map(str.split, [*sections("options")[0], *OWN_OPTIONS]):
        yield from (f"{component}.{option}" for option in options)


def disk_kib(folder):
    total = 0
    for path in folder.rglob("*"):
        try:
            total += path.stat().st_blocks // 2
        except FileNotFoundError:
            continue  # Retention has just removed it.
    return total


class Team:

    def __init__(self, access, name):
        self.access, self.name = access, name
        self.names = (f"{name}-{number}" for number in itertools.count())
        self.keys = itertools.count()
        self.results, self.token = {}, None
        self.rotate_token()
        self.api = access.api(self.token)
        self.api.put(f"/tree/{name}").ok()
        self.play(sections("setup")[0])

    def rotate_token(self):
        if self.token:
            self.access.troupe("token", "revoke", self.token, "--keep-rules")
        self.token = self.access.troupe("token", "create", self.name).stdout.strip()
        self.access.sync()

    def value_of(self, placeholder, name):
        value = {"name": name, "team": self.name, "filler": "x" * 4096, **self.results}
        for part in placeholder.split("/"):
            value = value[int(part) if part.isdigit() else part]
        return value

    def run(self, step, name):
        step = re.sub(r"\$\{(.*?)\}", lambda found: self.value_of(found[1], name), step)
        component, method, text = step.split(" ", 2)
        if component == "tree":
            return self.write_tree(method, **json.loads(text))
        response = self.api.with_key(next(self.keys)).call(component, method, **json.loads(text))
        self.results[method] = response.json
        return response

    def write_tree(self, method, path, acl_entries=0):
        if method == "delete":
            return self.api.delete("/tree" + path)
        acl = [{"scheme": "sasl", "id": f"{path}-{number}", "permissions": "r"}
               for number in range(acl_entries)]
        acl.append({"scheme": "world", "id": "anyone", "permissions": "r"})
        return self.api.txn({"op": "create", "path": path, "acl": acl})

    def play(self, steps):
        name = next(self.names)
        for step in steps:
            response = self.run(step, name)
            assert response.status < 300, (step, response.body)

    def hoard(self):
        for step, *_ in sections("hoard"):
            refused = next(response for name in itertools.islice(self.names, 1000)
                           if (response := self.run(step, name)).status >= 300)
            assert refused.json["code"] in ("limit_exceeded", "quota_exceeded"), refused.body

    def work(self, fails_orders):
        """A new worker does the waiting tasks. Returns the number of scheduled ones."""
        worker, scheduled = next(self.names), 0
        self.api.call("tasks", "register", worker=worker, jobs=["*"], slots=20).ok()
        polled = self.api.call("tasks", "poll", worker=worker, wait_ms=1000).ok().json
        for task in polled["assignments"]:
            attempt = {key: task[key] for key in ("name", "attempt", "fence")}
            scheduled += task["job"].endswith("-tick")
            state = "failed" if fails_orders and task["job"].endswith("-order") else "succeeded"
            self.api.call("tasks", "append_logs", worker=worker,
                          chunks=[{**attempt, "data": "x" * 4096}]).ok()
            self.api.call("tasks", "report", worker=worker,
                          reports=[{**attempt, "state": state}]).ok()
        return scheduled


class RealMembers(unittest.TestCase):

    def setUp(self):
        self.enterContext(mock.patch.dict(os.environ, PROMPT_RELEASE))
        self.ensemble, self.access = self.enterContext(closed_ensemble(list(settings())))
        self.access.troupe("auth", "apply", "-", stdin=json.dumps(
            {"teams": {"careful": {"quota": "512KiB"}, "careless": {"quota": "512KiB"}}}))
        self.careful, self.careless = Team(self.access, "careful"), Team(self.access, "careless")

    def run_round(self, number):
        member = number % 3 + 1
        if number % 60 == 30:
            self.careful.rotate_token()
        if number % 5 == 0:
            self.careless.api = self.access.api(self.careless.token, member)
            self.careless.hoard()
        self.careful.api = self.access.api(self.careful.token, member).session()
        for life in sections("life"):
            self.careful.play(life)
        scheduled = self.careful.work(number % 10 == 0)
        self.careful.api.delete("/sessions").ok()
        return scheduled

    def replace_leader(self):
        self.ensemble.end(self.ensemble.wait())
        self.ensemble.wait()
        self.ensemble.start_all()
        for member in self.ensemble.members:
            wait_until(self.access.api(member=member).serves, "the API")

    def services_have_expired(self):
        listed = self.access.api(self.careful.token).call("services", "services")
        return not listed.ok().json["services"]

    def measure(self):
        sample = {}
        for number, member in self.ensemble.members.items():
            status = pathlib.Path(f"/proc/{member.pid}/status").read_text()
            sample[number, "memory_kib"] = int(re.search(r"RssAnon:\s*(\d+)", status)[1])
            sample[number, "descriptors"] = len(os.listdir(f"/proc/{member.pid}/fd"))
            sample[number, "disk_kib"] = disk_kib(member.data_dir)
            sample[number, "znodes"] = int(self.ensemble.facts(number, "tree")["nodes"])
        return sample

    def test_the_second_half_is_level(self):
        self.ensemble.token = self.access.admin
        quarters, scheduled = [[], [], [], []], [0] * 4
        start, numbers = time.monotonic(), itertools.count()
        while (quarter := int(4 * (time.monotonic() - start) / DURATION_S)) < 4:
            for number in itertools.islice(numbers, 3):
                # A later change of the leader would hide the growth of its tables.
                if number in (10, 20):
                    self.replace_leader()
                scheduled[quarter] += self.run_round(number)
            wait_until(self.services_have_expired, "the expiry of the services", poll_s=0.2)
            quarters[quarter].append(self.measure())
        print(f"leader {self.ensemble.leader()}; scheduled runs by quarter: {scheduled}")
        self.assertGreater(min(scheduled), 0)
        for member, name in quarters[0][0]:
            medians = [statistics.median_low(sample[member, name] for sample in quarter)
                       for quarter in quarters]
            print(f"member {member}, {name} by quarter: {medians}")
            share, amount = TOLERANCES[name]
            with self.subTest(member=member, name=name):
                self.assertLessEqual(medians[3], medians[2] * (1 + share) + amount)


if __name__ == "__main__":
    main()
