#!/usr/bin/python3
"""`troupe worker` on a link that needs longer for all its inputs than its session may wait."""

import subprocess

from support import servers
from support.case import main
from support.messaging import MessagingCase
from support.python_package import CuttingProxy
from support.servers import wait_until

TASKS = [f"t{number}" for number in range(16)]
LARGE = "x" * 60_000


class ThinLinkWorkers(MessagingCase):

    def call(self, method, **parameters):
        return self.api.call("tasks", method, **parameters).ok().json

    def execute(self, tasks, **start):
        """Runs the tasks on a worker that leaves a connection after 3 s without a pong."""
        self.call("define_job", job={"name": self.name, "tasks": tasks})
        self.call("start_run", job=self.name, key="1", **start)
        proxy = CuttingProxy(int(self.native.partition(":")[2]))
        self.addCleanup(proxy.close)
        proxy.bytes_per_s = 200_000
        worker = subprocess.Popen(
            [servers.troupe_program(), "--timeout", "4s", "worker", "--shell", "--slots", "16",
             "--job", self.name], stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL, cwd=self.home,
            env=self.environment | {"TROUPE_SERVER": f"127.0.0.1:{proxy.server_address[1]}"})
        self.addCleanup(worker.wait)
        self.addCleanup(worker.kill)
        wait_until(lambda: self.call("describe_run", job=self.name, run="k-1")["summary"]["state"]
                   == "succeeded", "the end of the run", 40)
        return proxy.throttled_bytes

    def check_starts(self, tasks, size):
        self.assertEqual(sorted((self.home / "starts").read_text().splitlines()),
                         sorted(f"{name} 1 {size}" for name in tasks))

    def test_each_payload_travels_once(self):
        command = "echo $TROUPE_TASK $TROUPE_ATTEMPT $(wc -c) >> starts"
        received = self.execute([{"name": name, "payload": LARGE, "command": command}
                                 for name in TASKS])
        self.check_starts(TASKS, len(LARGE))
        self.assertLess(received, 2 * len(TASKS) * len(LARGE))

    def test_the_parameters_of_many_tasks(self):
        command = "echo $TROUPE_TASK $TROUPE_ATTEMPT $(wc -c < $TROUPE_PARAMETERS_FILE) >> starts"
        self.execute([{"name": name, "command": command} for name in TASKS], parameters=LARGE)
        self.check_starts(TASKS, len(LARGE))

    def test_the_results_of_many_upstream_tasks(self):
        command = ("echo $TROUPE_TASK $TROUPE_ATTEMPT "
                   "$(cat $TROUPE_UPSTREAM_DIR/* | wc -c) >> starts")
        produce = f"head -c {len(LARGE)} /dev/zero > $TROUPE_RESULT_FILE"
        self.execute([*({"name": name, "command": produce} for name in TASKS),
                      {"name": "sum", "depends_on": TASKS, "command": command}])
        self.check_starts(["sum"], len(TASKS) * len(LARGE))


if __name__ == "__main__":
    main()
