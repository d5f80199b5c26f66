import { appendFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { hasCode, type RunOptions, type Task, type Troupe } from "troupe";
import { aborted, type Command, type Fields, type RunFields, TEXT } from "./command.ts";

function runOptions(c: Fields, { key, tenant, costs }: RunFields): RunOptions {
  return {
    key,
    tenant,
    costs,
    priority: c.priority,
    delay: c.delay_ms,
    labels: c.labels,
    patience: c.patience_ms,
    at: c.start_at_ms ? new Date(c.start_at_ms) : undefined,
  };
}

export async function useJob(troupe: Troupe, c: Fields): Promise<unknown> {
  const job = troupe.job<string | undefined, string>(c.job, TEXT);
  const run = () => job.run(c.key),
    waiting = { timeout: c.timeout_ms, task: c.task || undefined };
  switch (c.op) {
    case "define":
      return void (await job.define({
        timeout: c.timeout_ms,
        maxAttempts: c.max_attempts,
        maxActive: c.max_active,
        backlog: c.backlog,
        maxBackoff: c.max_backoff_ms,
        pool: c.pool,
        uniqueKeys: c.unique_keys,
        onFailure: c.failure_queue ? { queue: c.failure_queue } : undefined,
        tenantLimit: c.tenant_limit,
      }));
    case "start":
    case "is_new": {
      const started = await job.start(c.use_default ? undefined : c.data, runOptions(c, c));
      return c.op === "start" ? started.key : started.isNew;
    }
    case "start_many":
      return (
        await job.startMany(c.runs.map((each) => ({ ...runOptions(c, each), data: each.data })))
      ).map((each) => [each.key, each.isNew]);
    case "name":
      return run().name;
    case "status":
      return run().status();
    case "wait":
      return run().wait({ timeout: c.timeout_ms });
    case "result":
      return run().result(waiting);
    case "results":
      return run().results(waiting);
    case "results_many":
      return job.results(c.keys.map((key) => job.run(key)));
    case "json":
      return troupe.job(c.job).run(c.key).result();
    case "cancel":
      return run().cancel();
    case "delete":
      return run().delete();
    case "set_priority":
      return run().setPriority(c.priority ?? 0);
  }
  throw new Error(`unknown op ${c.op}`);
}

async function handleTask(troupe: Troupe, command: Command, task: Task<string>): Promise<string> {
  const c = command.fields,
    isFirst = task.attempt === 1;
  command.task = task;
  if (task.name === "stubborn" && isFirst) {
    await aborted(task.signal);
    return command.handle(troupe, "ignoring", { data: "old" });
  }
  const data = task.payload.toString() || task.data,
    [word, name, key] = data.split(" ");
  if (word === "read") return task.resultOf(name);
  if (word === "collect") return String((await task.resultsOf(name)).length);
  if (c.instant) return data;
  if (word === "await") {
    command.emit("task", { data });
    try {
      return await troupe.job<string, string>(name, TEXT).run(key).result({ signal: task.signal });
    } catch (error) {
      if (hasCode(error, "cancelled")) command.emit("cancelled");
      throw error;
    }
  }
  const result = await command.handle(
    troupe,
    "task",
    {
      data,
      attempt: task.attempt,
      env: task.env,
      secrets: task.secrets,
      fire_time: task.fireTime,
      date: task.date,
      key: task.key,
      tenant: task.tenant,
      input: c.json ? JSON.parse(task.data) : undefined,
    },
    data.startsWith("deaf") && isFirst ? undefined : task.signal,
  );
  if (task.name === "list") task.items = [result];
  if (c.effects) appendFileSync(c.effects, `${data}\n`);
  return result;
}

export function work(troupe: Troupe, command: Command): Promise<void> {
  const c = command.fields,
    { load_file: file } = c;
  const handler = (task: Task<string>) => handleTask(troupe, command, task);
  const options = {
    slots: c.concurrency,
    secretsDir: c.secrets_dir,
    resources: { vans: 3 },
    signal: command.signal,
    namePrefix: c.default_name ? undefined : "team",
    load: file ? async () => parseFloat(await readFile(file, "utf8")) : 0,
  };
  return (
    c.job
      ? troupe.job<string>(c.job, TEXT).worker(options, handler)
      : troupe.worker({ ...options, ...TEXT, jobs: ["*"], labels: [c.label] }, handler)
  ).done;
}
