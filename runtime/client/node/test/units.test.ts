import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { Readable } from "node:stream";
import { test } from "node:test";
import { decode, encode, parse } from "../src/api/codec.ts";
import { Login } from "../src/core/login.ts";
import { Members } from "../src/core/members.ts";
import { type Duration, milliseconds, sleep } from "../src/core/time.ts";
import { decodeValue, encodeValue } from "../src/format.ts";
import { transactionsIn } from "../src/watch.ts";
import { Mask } from "../src/worker/secrets.ts";

/** Yields `text` in chunks of seeded random lengths. */
function* chunksOf(text: string, seed: number): Generator<string> {
  for (let at = 0; at < text.length;) {
    seed = (seed * 48_271) % 2_147_483_647;
    yield text.slice(at, (at += 1 + (seed % 9)));
  }
}

test("a duration has a unit, or is a number of milliseconds", () => {
  assert.deepEqual(
    (["1.5s", "5m", "1d", 0.1, 0] as const).map((each) => milliseconds(each, "x")),
    [1500, 300_000, 86_400_000, 1, 0],
  );
  for (const invalid of ["5", "-1s", "1..2s", "5 m", "", -1, NaN, Infinity, null]) {
    assert.throws(() => milliseconds(invalid as Duration, "timeout"), /^RangeError: timeout is/);
  }
});

test("no integer is rounded, and bytes need not be UTF-8", () => {
  assert.equal(
    encode({ a: 2n ** 64n - 1n, b: [Buffer.of(255), "x"], c: undefined }).toString(),
    '{"a":"18446744073709551615","b_base64":["/w==","eA=="]}',
  );
  const body = '{"a":"18446744073709551615","b_base64":"/w==","c":-9007199254740993,"d":1.5}';
  assert.deepEqual(decode(parse(Buffer.from(body)), { a: "uint", b: "bytes" }), {
    a: 2n ** 64n - 1n,
    b: Buffer.of(255),
    c: -9_007_199_254_740_993n,
    d: 1.5,
  });
});

test("a JSON value keeps its large integers, and its large numbers", () => {
  const decoded = (text: string | Uint8Array) => decodeValue(Buffer.from(text), "json");
  assert.deepEqual(decoded('{"ids": [\n  9007199254740993\n]}'), { ids: [2n ** 53n + 1n] });
  for (const value of [2n ** 60n, -(2n ** 53n), 2 ** 60, 2 ** 53 - 1, 1e21, 0.1, "1".repeat(20)]) {
    for (const each of [value, [value], { value }]) {
      assert.deepEqual(decoded(encodeValue(each, "json")), each);
    }
  }
  assert.equal(encodeValue({ token: 7n }, "json"), '{"token":7}');
});

test("a watch yields whole transactions, wherever its chunks end", async () => {
  const stream =
    ': ping\n\ndata: {"type":"created","path":"/a","zxid":"7","data":"é"}\r\n\r\n' +
    'event: skipped\ndata: {"path":"/b"}\nid: 7\n\ndata: {"type":"deleted","path":"/cut"}\n\n';
  for (let seed = 1; seed <= 100; seed++) {
    const found = await Array.fromAsync(transactionsIn(Readable.from(chunksOf(stream, seed))));
    assert.deepEqual(
      found.map(({ events }) =>
        events.map((each) => `${each.type} ${each.path} ${each.zxid} ${each.data.toString()}`),
      ),
      [["created /a 7 é", "skipped /b 7 "]],
      `seed ${seed}`,
    );
  }
});

test("masking does not depend on where the chunks end", () => {
  for (let seed = 1; seed <= 100; seed++) {
    const mask = new Mask(["größe-1", "1-two"]);
    const parts = [...chunksOf("a größe-1-two b größe- c 1-tw", seed), ""].map((chunk) =>
      mask.feed(Buffer.from(chunk), chunk === ""),
    );
    assert.equal(Buffer.concat(parts).toString(), "a *** b größe- c 1-tw", `seed ${seed}`);
  }
});

test("any number of waits put one listener on a signal", async () => {
  const controller = new AbortController(),
    { signal } = controller;
  const waits = Array.from({ length: 100 }, () => sleep(3_600_000, [signal]));
  assert.equal(getEventListeners(signal, "abort").length, 1);
  controller.abort();
  assert.deepEqual(new Set(await Promise.all(waits)), new Set([false]));
});

test("an error shows no credentials", () => {
  for (const attempt of [
    () => new Members({ servers: "http://ann:hunter2@localhost:1" }, false),
    () => new Login({ tokenFile: "hunter2" }),
    () => new Login({ token: "hunter2 x" }),
  ]) {
    assert.throws(attempt, (error: Error) => !error.message.includes("hunter2"));
  }
});
