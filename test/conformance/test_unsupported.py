#!/usr/bin/python3
"""A request for a feature that the server lacks fails visibly, and the server keeps serving."""

import os
import signal

from support import servers, wire
from support.case import main
from support.http import HttpCase

AUTH_FAILED = -115
SASL = 102


class Unsupported(HttpCase):

    def test_sasl_without_users_or_keytab_fails_with_one_log_line(self):
        session = self.wire()
        session.strict = False  # This error has a body: the null token.
        self.assertEqual(session.call(wire.raw(SASL, wire.pack_buffer(b""))).err, AUTH_FAILED)
        with self.assertRaises((wire.Closed, ConnectionError)):
            session.call(wire.exists("/"))
        servers.wait_until(lambda: "SASL" in self.server.log_tail(1000), "the warning", 10)
        lines = self.server.log_tail(1000).splitlines()
        self.assertEqual(sum("SASL" in line for line in lines), 1)

    def test_a_restore_script_gets_a_failing_status(self):
        for name in ("restore", "rest"):
            answer = self.http.json(f"/commands/{name}", status=501)
            self.assertIn("troupe backup restore", answer["error"])

    def test_sighup_does_not_end_the_server(self):
        for count in (1, 2):
            os.kill(self.server.pid, signal.SIGHUP)
            servers.wait_until(
                lambda n=count: self.server.log_tail(1000).count("reload_not_supported") == n,
                "the warning", 10)
        self.assertEqual(self.wire().call(wire.exists("/")).err, 0)


if __name__ == "__main__":
    main()
