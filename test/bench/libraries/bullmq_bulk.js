// usage: node bullmq_bulk.js HOST:PORT submit|work|check COUNT [SLOTS]
//
// runner/programs.py describes the roles. BullMQ keeps completed jobs by default.
"use strict";

const { Queue, Worker } = require("bullmq");

const BATCH = 1000;
const SAMPLES = 100;

const [address, role, countText, slots] = process.argv.slice(2);
const [host, port] = address.split(":");
const connection = { host, port: Number(port) };
const count = Number(countText);

async function submit(queue) {
  await queue.waitUntilReady();
  const began = performance.now();
  for (let first = 1; first <= count; first += BATCH) {
    const jobs = [];
    for (let number = first; number < Math.min(first + BATCH, count + 1); ++number) {
      const data = String(number).padStart(100, "0");
      jobs.push({ name: "echo", data, opts: { jobId: `p${number}`, attempts: 3 } });
    }
    await queue.addBulk(jobs);
  }
  console.log((performance.now() - began) / 1000);
  if ((await queue.getWaitingCount()) !== count) throw new Error("verify: some jobs are missing");
}

async function work() {
  const worker = new Worker("bench", async (job) => Number(job.data), { connection, concurrency: Number(slots) });
  let completed = 0;
  await new Promise((resolve, reject) => {
    worker.on("completed", () => ++completed === count && resolve());
    worker.on("error", reject);
  });
  await worker.close();
}

async function check(queue) {
  for (let number = 1; number <= count; number += Math.max(Math.floor(count / SAMPLES), 1)) {
    const result = (await queue.getJob(`p${number}`)).returnvalue;
    if (result !== number) throw new Error(`verify: job ${number} has returned ${result}`);
  }
}

async function main() {
  if (role === "work") return work();
  const queue = new Queue("bench", { connection });
  await { submit, check }[role](queue);
  await queue.close();
}

main();
