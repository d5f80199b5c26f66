// These cases need a disposable server, whose address is in TROUPE_TEST_SERVER.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { inspect, promisify } from "node:util";
import { connect, hasCode } from "../src/index.ts";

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

test("the loss of a lock hides no error of its block", options, async () => {
  await using troupe = await connect({ servers, log: () => undefined });
  const name = randomUUID(),
    job = await troupe.job(name).define({ maxAttempts: 1 });
  const write = async () => {
    await using lock = await troupe.lock(name);
    for (const claim of await troupe.children(lock.path)) {
      await troupe.delete(`${lock.path}/${claim}`);
    }
    await troupe.txn([lock.guard(), { op: "create", path: `/${name}` }]);
  };
  await assert.rejects(write, (error) => hasCode(error, "lock_lost") && hasCode(error, "fenced"));
  const worker = job.worker({}, write);
  await assert.rejects((await job.start(null)).result(), /; then the lock .* was lost/);
  await worker.stop();
});

test("a result that JSON cannot express fails its task once", options, async () => {
  await using troupe = await connect({ servers, log: () => undefined });
  const job = await troupe.job(randomUUID()).define();
  let calls = 0;
  const worker = job.worker({}, () => Symbol(++calls));
  assert.equal(await (await job.start(null)).wait(), "failed");
  await worker.stop();
  assert.equal(calls, 1);
});

test("an option that would have no effect is refused", options, async () => {
  await using troupe = await connect({ servers });
  const name = randomUUID(),
    handler = () => undefined,
    signal = AbortSignal.abort();
  const [job, queue, topic] = [troupe.job(name), troupe.queue(name), troupe.topic(name)];
  const calls: ((wrong: never) => unknown)[] = [
    (wrong) => connect(wrong),
    (wrong) => troupe.job(name, wrong),
    (wrong) => troupe.queue(name, wrong),
    (wrong) => troupe.topic(name, wrong),
    (wrong) => troupe.worker(wrong, handler),
    (wrong) => troupe.lock(name, wrong),
    (wrong) => troupe.register(name, wrong),
    (wrong) => troupe.watch("/", wrong),
    (wrong) => troupe.get("/", wrong),
    (wrong) => troupe.create(`/${name}`, "", wrong),
    (wrong) => troupe.set(`/${name}`, "", wrong),
    (wrong) => troupe.delete(`/${name}`, wrong),
    (wrong) => job.define(wrong),
    (wrong) => job.start(1, wrong),
    (wrong) => job.startMany([wrong]),
    (wrong) => job.results([], wrong),
    (wrong) => job.run("a").result(wrong),
    (wrong) => job.run("a").cancel(wrong),
    (wrong) => job.worker(wrong, handler),
    (wrong) => queue.put(1, wrong),
    (wrong) => queue.putMany([wrong]),
    (wrong) => queue.consume(handler, wrong),
    (wrong) => topic.publish(1, wrong),
    (wrong) => topic.publishMany([wrong]),
    (wrong) => topic.consume("group", handler, wrong),
  ];
  const refuses = (call: (wrong: never) => unknown, wrong: unknown, error: RegExp) =>
    assert.rejects(Promise.try(call, wrong as never), error, String(call));
  for (const call of calls) {
    await refuses(call, { jobId: 1 }, /has no option "jobId"; expected one of \w/);
    for (const wrong of [0, "text", signal]) await refuses(call, wrong, /takes an object with/);
  }
  await refuses((run) => job.results([run]), troupe.job("other").run("a"), /not a run of job/);
  const secure = (tls: never) => connect({ servers: servers?.replace("http:", "https:"), tls });
  await refuses(secure, { caFile: "ca.pem" }, /tls has no option "caFile"/);
  await refuses(secure, { ca: "ca.pem" }, /tls.ca has no PEM certificate/);
  await refuses((labels) => job.start(1, { labels }), "gpu", /labels of start must be an array/);
  await refuses((format) => troupe.job(name, { format }), "txt", /one of json, text, bytes/);
  await refuses((wrong) => queue.consume(wrong, { signal }), {}, /not a function/);
  await refuses((wrong) => topic.consume("group", wrong, { signal }), {}, /not a function/);
});

test("an error shows a thrown object, and the offset of invalid JSON", options, async () => {
  await using troupe = await connect({ servers, log: () => undefined });
  const name = randomUUID(),
    job = await troupe.job(name).define({ maxAttempts: 1 });
  const worker = job.worker({}, () => {
    AbortSignal.abort({ status: 502 }).throwIfAborted();
  });
  await assert.rejects((await job.start(null)).result(), /status: 502/);
  await worker.stop();
  await troupe.topic(name, { format: "text" }).publishMany([{ data: "1" }, { data: "text" }]);
  await assert.rejects(
    troupe.topic(name).consume("group", () => undefined),
    /the message at offset 1 is not JSON/,
  );
});

test("a logger's rejection does not end the process", options, async () => {
  const log = (() => Promise.reject(new Error("the log is full"))) as () => unknown;
  await using troupe = await connect({ servers, log });
  const job = await troupe.job(randomUUID()).define({ maxAttempts: 1 });
  const worker = job.worker({}, () => Promise.reject(new Error("this is logged")));
  assert.equal(await (await job.start(null)).wait(), "failed");
  await worker.stop();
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
