#!/usr/bin/python3
"""An ensemble of 0.8.0 without a secret upgrades and gains one, without a failed write."""

from support.case import main
from support.peer_secret import SECRET, TRUSTED, PeerSecretCase, enter_private_network
from support.release import PREVIOUS_PROGRAM, upgrades_from


@upgrades_from("0.8.0")
class Upgrade(PeerSecretCase):

    def upgrade(self, *options):
        """Restarts the members one by one under load, the leader last."""
        self.members.programs = dict.fromkeys(self.members.ports, PREVIOUS_PROGRAM)
        leader = self.members.start_all()
        self.start_load()
        for number in sorted(self.members.ports, key=lambda member: member == leader):
            self.restart(number, *options)
            self.wait_for_writes()

    def test_with_trusted_network_and_two_reloads(self):
        self.upgrade(TRUSTED)
        self.reload_all(TRUSTED, SECRET)
        self.demand_secret()
        self.finish_load()

    def test_with_the_secret_in_the_upgrade_and_one_reload(self):
        self.upgrade(TRUSTED, SECRET)
        self.demand_secret()
        self.finish_load()

    def test_an_ensemble_with_a_secret_keeps_its_files(self):
        for number in self.members.ports:
            self.edit(number, SECRET)
        self.upgrade(SECRET)
        self.finish_load()


if __name__ == "__main__":
    enter_private_network()
    main()
