#!/usr/bin/python3
"""Peer ports beyond loopback: what they need, and how a running ensemble gains a secret."""

from support import servers
from support.accidents import AccidentCase
from support.case import main
from support.ensemble import Ensemble
from support.peer_secret import SECRET, TRUSTED, PeerSecretCase, enter_private_network
from support.secure import run_troupe
from support.servers import wait_until

ALL_WAYS = "secret_file.*mutual TLS.*trusted_network: true"


class OpenPorts(PeerSecretCase):

    def start_trusting(self):
        for number in self.members.ports:
            self.edit(number, TRUSTED)
        leader = self.members.start_all()
        self.wait_for_links()
        return leader

    def test_a_start_and_a_reload_without_protection_name_the_three_ways(self):
        self.members.start(1)
        self.assertEqual(self.members.wait_for_end(1), 2)
        self.assertRegex(self.members.log_path(1).read_text(), ALL_WAYS)
        self.start_trusting()
        self.assertRegex(self.reload(1, code=2), ALL_WAYS)
        self.assertEqual(self.peer_facts("links_up"), ["6"] * 3)

    def test_two_reloads_add_a_secret_under_load_and_keep_all_links(self):
        self.start_trusting()
        self.start_load()
        self.reload_all(TRUSTED, SECRET)
        self.assertEqual(self.peer_facts("authenticated"), ["false"] * 3)
        self.demand_secret()
        self.finish_load()

    def test_members_may_restart_at_every_step(self):
        self.start_trusting()
        self.start_load()
        self.reload(2, TRUSTED, SECRET)
        self.restart(2, TRUSTED, SECRET)
        self.restart(3, TRUSTED)
        self.assertEqual(self.peer_facts("members_without_secret"), [None, "1, 3", None])
        self.reload_all(TRUSTED, SECRET)
        self.reload(2, SECRET)
        self.restart(2, SECRET)
        self.restart(3, TRUSTED, SECRET)
        self.demand_secret()
        self.finish_load()

    def test_the_second_step_shuts_out_a_server_without_the_secret(self):
        self.start_trusting()
        for options in ((TRUSTED, SECRET), (SECRET,)):
            for number in (1, 2):
                self.reload(number, *options)
        wait_until(lambda: self.peer_facts("links_up") == ["3", "3", "0"], "no link to server 3")
        self.wait_for_log(self.members, 3, "the other server has a secret")
        self.members.wait(1, 2)


class LoopbackEnsemble(AccidentCase):

    def test_a_stored_member_beyond_loopback_is_dialed_only_with_protection(self):
        ensemble = Ensemble(settings=[f"native.super_digest={servers.SUPER_DIGEST}",
                                      "broadcast.reconfig=true"])
        self.addCleanup(ensemble.remove)
        ensemble.start_all()
        # The test's network has only loopback, so no packet leaves for this address.
        run_troupe("--server", f"127.0.0.1:{ensemble.native_ports[1]}", "--auth",
                   f"digest:{servers.SUPER_LOGIN}", "member", "add", 4, "192.0.2.4:2888")
        self.assertRegex(self.wait_for_log(ensemble, 1, "beyond loopback"), ALL_WAYS)


if __name__ == "__main__":
    enter_private_network()
    main()
