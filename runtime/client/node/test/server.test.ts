// These cases need a disposable server, whose address is in TROUPE_TEST_SERVER.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { inspect, promisify } from "node:util";
import { connect } from "../src/index.ts";

const servers = process.env.TROUPE_TEST_SERVER;
const options = { skip: !servers && "TROUPE_TEST_SERVER is not set", timeout: 120_000 };

function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

test("a blocked event loop loses a lock at once, but repeats no task", options, async () => {
  const warnings: string[] = [],
    name = randomUUID();
  await using troupe = await connect({
    servers,
    sessionTimeout: "4s",
    log: (line) => warnings.push(line),
  });
  const lock = await troupe.lock(name),
    { signal } = lock,
    job = await troupe.job(name).define();
  const worker = job.worker({}, (task) => {
    block(4100);
    return { attempt: task.attempt, isLost: signal.aborted };
  });
  assert.deepEqual(await (await job.start(null)).result(), { attempt: 1, isLost: true });
  await worker.stop();
  await assert.rejects(lock.release(), { code: "lock_lost" });
  assert.match(warnings.join(), /this process was blocked/);
});

test("a result that JSON cannot express fails its task once", options, async () => {
  await using troupe = await connect({ servers, log: () => undefined });
  const job = await troupe.job(randomUUID()).define();
  let calls = 0;
  const worker = job.worker({}, () => BigInt(++calls));
  assert.equal(await (await job.start(null)).wait(), "failed");
  await worker.stop();
  assert.equal(calls, 1);
});

test("many concurrent calls share a few connections and one signal", options, async (context) => {
  const warn = context.mock.method(process, "emitWarning"),
    { signal } = new AbortController();
  await using troupe = await connect({ servers, timeout: "1m" });
  const queue = troupe.queue(randomUUID());
  const puts = Array.from({ length: 300 }, (_, number) => queue.put(number, { signal }));
  await Promise.any(puts);
  assert.ok(process.getActiveResourcesInfo().filter((each) => /^TCP/.test(each)).length < 100);
  assert.equal(new Set(await Promise.all(puts)).size, 300);
  assert.equal(warn.mock.callCount(), 0);
  assert.equal(inspect(troupe, { depth: 9 }), "Troupe {}");
});

for (const ending of ["await worker.stop();", "await troupe.close();"]) {
  test(`the process exits after ${ending}`, options, async () => {
    const { stderr } = await promisify(execFile)(
      process.execPath,
      [
        "--input-type=module",
        "-e",
        `
      import { connect } from "${import.meta.resolve("../src/index.ts")}";
      const troupe = await connect({ servers: "${servers}" });
      await (await troupe.lock("${randomUUID()}")).release();
      const job = await troupe.job("${randomUUID()}").define(), worker = job.worker({}, () => 1);
      await (await job.start()).wait({ timeout: "1h" });
      ${ending}`,
      ],
      { timeout: 100_000 },
    );
    assert.equal(stderr, "");
  });
}
