#!/usr/bin/python3
"""Released clients search some responses for a text, so a server must keep that text.

The cases use no library, because a library of this tree could change together with the server.
test_after_restore.py covers the error after which `troupe topic consume` joins again.
"""

import socket

from support.case import main
from support.messaging import MessagingCase
from support.python_package import DEADLINE_S
from support.servers import wait_until


class ShellJobCase(MessagingCase):

    def serve(self, command: str) -> None:
        self.define(self.name, {"name": "main", "command": command, "labels": [self.name]})
        self.background("worker", "--shell", "--name", self.name, "--label", self.name)


class CutResults(ShellJobCase):
    """From feature level 9, the server sends an error instead of a cut result."""

    options = {"broadcast.max_level": "8"}

    def test_the_last_line_of_a_cut_result(self) -> None:
        self.serve("seq 20000")
        run = self.api.call("tasks", "start_run", job=self.name, key="a").ok().json["run"]
        result = wait_until(lambda: self.api.call("tasks", "describe_task", job=self.name, run=run,
                                                  task="main").ok().json["result"],
                            "the result", DEADLINE_S, poll_s=0.1)
        self.assertRegex(result, r"\n\[troupe: this result is cut: [^\n]+\]\n\Z")


class MatchedTexts(ShellJobCase):

    options = {"tasks.keep_runs": "1ms"}

    def test_the_error_of_a_full_job(self) -> None:
        for backlog in (0, 1):
            job = f"{self.name}-{backlog}"
            self.api.call("tasks", "define_job", job={
                "name": job, "max_active": 1, "overlap": "allow", "backlog": backlog,
                "tasks": [{"name": "main"}]}).ok()
            for key in range(1 + backlog):
                self.api.call("tasks", "start_run", job=job, key=str(key)).ok()
            error = self.api.call("tasks", "start_run", job=job, key="refused").json
            self.assertEqual(error["code"], "quota_exceeded")
            self.assertIn(f'job "{job}" has ', error["detail"])

    def test_the_cursor_of_the_history(self) -> None:
        self.serve("true")
        for key in "abcd":
            self.api.call("tasks", "start_run", job=self.name, key=key).ok()
        wait_until(lambda: len(self.api.call("tasks", "list_runs", job=self.name,
                                             state="succeeded").ok().json["runs"]) == 4,
                   "the runs", DEADLINE_S, poll_s=0.1)
        self.server.stop()  # A new leader moves runs to the history at once.
        self.server.start()
        wait_until(self.api.serves, "the API")

        def cursors_of_history() -> list[str]:
            cursors = [""]
            while cursor := self.api.call("tasks", "list_runs", job=self.name, limit=1,
                                          after=cursors[-1]).ok().json["next"]:
                cursors.append(cursor)
            return [cursor for cursor in cursors if "/h/" in cursor]
        wait_until(cursors_of_history, "a cursor in the history", DEADLINE_S, poll_s=0.1)

    def test_the_replies_of_the_wrong_ports(self) -> None:
        def reply(address: str) -> bytes:
            host, port = address.rsplit(":", 1)
            with socket.create_connection((host, int(port)), DEADLINE_S) as link:
                link.sendall(b"srvr / \r\n\r\n")
                return link.recv(128)

        self.assertIn(b"Cap'n Proto", reply(self.native))
        self.assertRegex(reply(self.server.hosts), b"^(Zookeeper|This ZooKeeper|srvr is not)")
        self.assertRegex(reply(f"127.0.0.1:{self.http.port}"), b"^HTTP/")


if __name__ == "__main__":
    main()
