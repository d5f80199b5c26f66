#!/usr/bin/python3
"""Takes every client library through a recovery from a survivor that lacks writes."""

import signal
from collections.abc import Iterator

from scenario import ScenarioCase, Subject, wait_until
from support.case import main


class Restores(ScenarioCase):

    def test_only_a_session_that_saw_a_lost_write_expires(self) -> None:
        ensemble = self.cluster.ensemble
        survivor = ensemble.wait() % 3 + 1

        def stop_survivor() -> None:
            self.cluster.access.api(member=survivor).get("/tree/").ok()  # Makes it catch up.
            ensemble.end(survivor, signal.SIGTERM)

        self.play(self.recovery, stop_survivor, lambda: self.cluster.restore(survivor=survivor))

    def recovery(self, client: Subject) -> Iterator[None]:
        bystander = self.subject(client.language)
        for subject in (client, bystander):
            subject.connect_securely().result()
            subject.create(f"{subject.root}/early", ephemeral=True).result()
        yield

        client.create(f"{client.root}/lost", ephemeral=True).result()
        yield

        for subject in (client, bystander):
            subject.send("get", path=subject.root).result()  # Returns a zxid of the new epoch.
        # This call fails, unless a keepalive has already found the session expired.
        client.create(f"{client.root}/next", ephemeral=True).next("error", "done")
        wait_until(lambda: not self.cluster.owner(f"{client.root}/early"), "the end of the session")
        late = bystander.create(f"{bystander.root}/late", ephemeral=True).result()
        self.assertEqual(self.cluster.owner(late), self.cluster.owner(f"{bystander.root}/early"))
        # The next session does not inherit the lost zxid.
        self.assertTrue(self.cluster.owner(
            client.create(f"{client.root}/late", ephemeral=True).result()))


if __name__ == "__main__":
    main()
