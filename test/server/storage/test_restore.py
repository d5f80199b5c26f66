#!/usr/bin/python3
"""A data directory starts in another role, or from a backup."""

import shutil
import signal

from support import wire
from support.accidents import AccidentCase
from support.case import main


class Restore(AccidentCase):

    def test_a_member_does_not_run_alone_by_mistake(self):
        ensemble = self.ensemble()
        self.create(ensemble.address(2), range(3))
        ensemble.end(2)
        alone = self.single({"node.id": 2}, data_dir=self.directory(ensemble, 2))
        for _ in range(2):  # a service manager tries again
            message = self.refusal(alone)
            self.assertIn("belongs to a member of an ensemble", message)
            self.assertIn("leave_ensemble", message)
        ensemble.start_all()
        self.assertEqual(self.created(ensemble.address(2)), list(range(3)))

    def token(self, address):
        """Returns a new fencing token: the czxid of a new znode, as a lock does."""
        link = self.connect(address)
        link.ok(wire.create("/holder-", flags=2))
        return link.last_zxid

    def test_tokens_keep_growing_after_a_single_server_is_restored(self):
        server = self.single().start()
        self.create(server.address, range(3))
        server.stop()
        restored = self.single()
        shutil.copytree(server.data_dir, restored.data_dir)
        for _ in range(3):  # each start begins an epoch
            earlier = self.token(server.start().address)
            server.stop()

        restored.set_option("broadcast.min_epoch", (earlier >> 32) + 1)
        first = self.token(restored.start().address)
        self.assertGreater(first, earlier)
        self.assertEqual(self.created(restored.address), list(range(3)))
        restored.kill9()
        self.assertGreater(self.token(restored.start().address) >> 32, first >> 32)

    def test_a_recovery_that_cannot_restore_does_not_serve(self):
        server = self.single().start()
        self.create(server.address, range(3))
        server.stop()
        (server.data_dir / "restore-moving").touch()  # The restore needs this directory.
        server.set_option("broadcast.min_epoch", 1000)
        self.assertRegex(self.refusal(server), "min_epoch asks for has failed: .*restore-moving")
        (server.data_dir / "restore-moving").unlink()
        self.assertEqual(self.created(server.start().address), list(range(3)))

    def test_a_restored_ensemble_inherits_the_raised_epoch(self):
        ensemble = self.ensemble()
        self.create(ensemble.address(2), range(3))
        ensemble.wait_until_durable()
        for number in (2, 1, 3):
            ensemble.end(number, signal.SIGTERM)
        for number in (1, 3):
            shutil.rmtree(self.directory(ensemble, number))
        options = {"node.id": 2, "broadcast.leave_ensemble": "true", "broadcast.min_epoch": 1000}
        alone = self.single(options, data_dir=self.directory(ensemble, 2)).start()
        self.assertEqual(alone.stop(), 0)
        self.assertIn("warning leaving_ensemble", alone.log_tail())
        self.assertNotIn("recovered_without_restore", alone.log_tail(1000))

        ensemble.start_all()
        self.assertGreater(self.token(ensemble.address(1)) >> 32, 1000)
        self.assertEqual(self.created(ensemble.address(3)), list(range(3)))


if __name__ == "__main__":
    main()
