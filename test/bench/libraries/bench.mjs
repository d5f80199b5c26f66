// The Node.js program; runner/programs.py describes the arguments.
import { connect } from "../../../runtime/client/node/src/index.ts";

const [servers, role] = process.argv.slice(2);
const [count, setting] = process.argv.slice(4).map(Number);
const numbers = () => Array.from({ length: count }, (_, index) => index + 1);

const stop = new AbortController();
const { signal } = stop;
let handled = 0;
let began = 0;

function meter() {
  if (++handled === 1) began = performance.now();
  if (handled !== count) return;
  console.log((performance.now() - began) / 1000);
  stop.abort();
}

await using troupe = await connect({ servers });
const text = { format: "text" };
const job = troupe.job("bench", text);

const roles = {
  queue: () => troupe.queue("bench", text).consume(meter, { prefetch: setting, signal }),
  topic: () => troupe.topic("bench", text).consume("bench", meter, { signal }),
  async lock() {
    for (let cycle = 0; cycle < count; ++cycle) {
      const lock = await troupe.lock("bench");
      meter();
      await lock.release();
    }
  },
  work: () =>
    job.worker({ slots: setting, signal }, async (task) => {
      meter();
      return String(Number(task.data));
    }).done,
  async submit() {
    await job.define({ backlog: count });
    began = performance.now();
    const runs = await job.startMany(
      numbers().map((number) => ({ data: String(number).padStart(100, "0"), key: `p${number}` })),
    );
    console.log((performance.now() - began) / 1000);
    if (!runs.every((run) => run.isNew)) throw new Error("verify: some runs have not started");
  },
  async check() {
    const results = await job.results(numbers().map((number) => job.run(`p${number}`)));
    const wrong = results.findIndex((result, index) => Number(result) !== index + 1);
    if (wrong >= 0) throw new Error(`verify: run ${wrong + 1} has returned ${results[wrong]}`);
  },
};
await roles[role]();
