#!/usr/bin/python3
"""The data directory holds files of ZooKeeper or of other programs."""

from support.accidents import AccidentCase
from support.case import main


def put(directory, names):
    for name in names:
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(f"foreign {name}")


class ForeignFiles(AccidentCase):

    def test_a_directory_of_zookeeper_is_refused_and_left_alone(self):
        layouts = {"myid, version-2": ["myid", "version-2/snapshot.0", "version-2/log.1"],
                   "currentEpoch, snapshot.1a": ["currentEpoch", "snapshot.1a"],
                   "data/version-2": ["data/myid", "data/version-2/snapshot.0"]}
        for listed, names in layouts.items():
            with self.subTest(listed):
                server = self.single()
                put(server.data_dir, [*names, "notes.tmp"])
                before = sorted(server.data_dir.rglob("*"))
                self.assertIn(f"files of Apache ZooKeeper ({listed})", self.refusal(server))
                self.assertEqual(sorted(server.data_dir.rglob("*")), before)

    def test_a_directory_that_has_served_beside_zookeepers_files_keeps_opening(self):
        server = self.single().start()
        self.create(server.address, range(3))
        server.stop()
        put(server.data_dir, ["myid", "version-2/snapshot.0"])
        server.start()
        self.assertEqual(self.created(server.address), list(range(3)))
        self.assertRegex(server.log_tail(), r'warning zookeeper_files_ignored .*"myid, version-2"')

    def test_a_start_removes_only_its_own_unfinished_files(self):
        foreign = ["notes.tmp", "log/notes.tmp", "snapshots/notes.tmp", "lock", "shortcut"]
        own = ["cut.tmp", "log/base.tmp", "log/00000000000000ff.log.tmp",
               "snapshots/00000000000000ff.tmp", "snapshots/00000000000000ff.snapshot.tmp",
               "snapshots/00000000000000ff.received.tmp"]
        server = self.single()
        put(server.data_dir, foreign + own)
        server.start()
        for name in foreign:
            self.assertEqual((server.data_dir / name).read_text(), f"foreign {name}")
        self.assertEqual([name for name in own if (server.data_dir / name).exists()], [])


if __name__ == "__main__":
    main()
