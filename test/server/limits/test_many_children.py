#!/usr/bin/python3
"""A node with a million children: made, listed, and changed, while others are served."""

import select
import struct
import sys
import threading
import time

from support import hostile, wire
from support.case import Worker, main

COUNT = 1_000_000
PER_MULTI = 2000
NAME = "child-%07d"
LATER = "later-%07d"
NAME_BYTES = len(NAME % 0)
CHILDREN_CHANGED = 4
PING = struct.pack(">iii", 8, -2, 11)


class Many(hostile.HostileCase):
    def make(self, parent):
        """Creates all of them, in multis that do not wait for one another. Their bytes are made
        from those of the first, because the tests' own encoder would take longer than the server."""
        digits = "#######"
        create = wire.create(f"{parent}/{NAME.replace('%07d', digits)}", b"")
        multi = hostile.request_frame(1, wire.multi(*[create] * PER_MULTI))
        multi = multi.replace(b"%", b"%%").replace(digits.encode(), b"%07d")
        link = hostile.greeted(self.address)
        under_way = 0
        for first in range(0, COUNT, PER_MULTI):
            link.sendall(multi % tuple(range(first, first + PER_MULTI)))
            under_way += 1
            if under_way > 4:
                hostile.receive_frame(link)
                under_way -= 1
        for _ in range(under_way):
            hostile.receive_frame(link)
        link.close()
        children = self.witness.ok(wire.exists(parent))["stat"].num_children
        self.assertEqual(children, COUNT)

    def listed(self, link, parent):
        """Lists the children raw, because the tests' own decoder would take longer; the reply."""
        link.sendall(hostile.request_frame(1, wire.get_children(parent)))
        return hostile.receive_frame(link)


class ManyChildren(Many):
    def test_listing(self):
        parent = self.path + "/many"
        self.witness.ok(wire.create(parent, b""))
        self.make(parent)
        link = hostile.greeted(self.address)
        payload = self.listed(link, parent)
        xid, _, error, count = struct.unpack_from(">iqii", payload)
        self.assertEqual((xid, error, count), (1, 0, COUNT))
        self.assertEqual(len(payload), 20 + COUNT * (4 + len(NAME % 0)))
        self.assertEqual(payload[24:24 + len(NAME % 0)].decode()[:6], NAME[:6])

        before = self.rss_mib()
        latency = Latency(self.address, self.path)
        began = time.monotonic()
        for _ in range(5):
            self.listed(link, parent)
        each = (time.monotonic() - began) / 5
        print(f"{COUNT} children: listed in {each * 1000:.0f} ms; meanwhile another client waited "
              f"{latency.stop() * 1000:.1f} ms at most", file=sys.stderr)
        megabytes = len(payload) / (1 << 20)
        self.expect_rss_below(before + 8 * megabytes + 20)
        self.unread(parent, megabytes)
        self.changed(link, parent)
        link.close()

    def unread(self, parent, megabytes):
        """Many listings asked for at once and never read: only a few are made."""
        before = self.rss_mib()
        links = [hostile.greeted(self.address, receive_buffer=4096) for _ in range(3)]
        for link in links:
            link.sendall(b"".join(hostile.request_frame(i + 1, wire.get_children(parent))
                                  for i in range(64)))
        for _ in range(20):
            self.served()
        self.served_anew()
        self.assertLess(self.rss_mib(), before + len(links) * 4 * megabytes * 2 + 60)
        for link in links:
            link.close()

    def changed(self, link, parent):
        """Lists while the witness changes the children in a known order: each list is that of one
        moment, with the Stat of that moment, and the event of the next change comes behind it."""
        ended = threading.Event()
        zxids = []

        def change():
            for number in range(COUNT):
                if ended.is_set():
                    return
                self.witness.ok(wire.delete(f"{parent}/{NAME % number}"))
                zxids.append(self.witness.last_zxid)
                self.witness.ok(wire.create(f"{parent}/{LATER % number}", b""))
                zxids.append(self.witness.last_zxid)

        self.names = {(NAME % i).encode() for i in range(COUNT)}
        changing = Worker(change)
        seen = []
        for _ in range(3):
            seen.append(self.list_and_event(link, parent))
        ended.set()
        changing.finish()
        for changes, zxid, event_zxid in seen:
            self.assertEqual(zxids[changes - 1] if changes else zxid, zxid)
            self.assertEqual(zxids[changes], event_zxid)
        self.assertGreater(seen[-1][0], seen[0][0], "writes go on meanwhile")

    def list_and_event(self, link, parent):
        """How many changes a list shows, their zxid, and that of the event behind it."""
        link.sendall(hostile.request_frame(1, wire.get_children2(parent, watch=True)))
        payload = hostile.receive_frame(link)
        xid, _, error, count = struct.unpack_from(">iqii", payload)
        self.assertEqual((xid, error), (1, 0))
        end = 20 + count * (4 + NAME_BYTES)
        names = {name for name, in struct.iter_unpack(f">4x{NAME_BYTES}s", payload[20:end])}
        pzxid, = struct.unpack_from(">q", payload, end + 60)
        children_changed, = struct.unpack_from(">i", payload, end + 36)
        # Every creation and every deletion counts one.
        changes = children_changed - COUNT
        removed, added = (changes + 1) // 2, changes // 2
        self.assertEqual(len(names), count, "no name comes twice")
        different = {(NAME % i).encode() for i in range(removed)}
        different.update((LATER % i).encode() for i in range(added))
        self.assertEqual(names ^ self.names, different)
        event = hostile.receive_frame(link)
        xid, zxid, _, kind = struct.unpack_from(">iqii", event)
        self.assertEqual((xid, kind), (-1, CHILDREN_CHANGED))
        return changes, pzxid, zxid


class Crowd(Many):
    """Many clients that ask for the list and never read it, at a server with little room."""

    LIMIT_MIB = 64
    CLIENTS = 40
    server_options = {"options": {"clients.max_held_bytes": f"{LIMIT_MIB}MiB"}}

    def listed_with_pings(self, link, parent):
        """Keeps the sessions of `link` and the witness alive while the server makes other lists."""
        link.sendall(hostile.request_frame(1, wire.get_children(parent)))
        while True:
            if not select.select([link], [], [], 5)[0]:
                link.sendall(PING)
                self.served()
            elif not (reply := hostile.receive_frame(link)).startswith(PING[4:8]):
                return reply

    def test_crowd(self):
        self.witness = self.wire(timeout_ms=40000)
        parent = self.path + "/many"
        self.witness.ok(wire.create(parent, b""))
        self.make(parent)
        before = self.rss_mib()
        listing = COUNT * (4 + NAME_BYTES) / (1 << 20)
        links = [hostile.greeted(self.address, receive_buffer=4096) for _ in range(self.CLIENTS)]
        most = 0
        for link in links:
            link.sendall(b"".join(hostile.request_frame(i + 1, wire.get_children(parent))
                                  for i in range(4)))
            self.served()
            most = max(most, self.rss_mib())

        # Lists are made one after another; when one that is asked for now is here, the others are.
        reader = hostile.greeted(self.address, timeout_ms=40000)
        reader.settimeout(120)
        self.assertEqual(len(self.listed_with_pings(reader, parent)),
                         20 + COUNT * (4 + NAME_BYTES))
        reader.close()
        most = max(most, self.rss_mib())
        self.served_anew()
        held = int(hostile.monitor(self.address)["zk_held_bytes"]) / (1 << 20)
        print(f"{self.CLIENTS} clients that do not read {listing:.0f} MiB each: {most - before:.0f} "
              f"MiB more at most", file=sys.stderr)
        self.assertLess(held, self.LIMIT_MIB + 1)
        self.assertLess(most, before + self.LIMIT_MIB + listing + 40)
        if listing * self.CLIENTS > 4 * self.LIMIT_MIB:
            self.assert_logged("connection_closed", "max_held_bytes")
        for link in links:
            link.close()


class Latency(threading.Thread):
    """Reads in a loop; the longest time that one took."""

    def __init__(self, address, path):
        super().__init__(daemon=True)
        self.longest = 0.0
        self._client = wire.Wire.open(address)
        self._path = path
        self._ended = threading.Event()
        self.start()

    def run(self):
        while not self._ended.is_set():
            began = time.monotonic()
            self._client.ok(wire.get_data(self._path))
            self.longest = max(self.longest, time.monotonic() - began)

    def stop(self):
        self._ended.set()
        self.join()
        self._client.close()
        return self.longest


if __name__ == "__main__":
    main()
