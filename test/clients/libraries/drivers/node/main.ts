// The conformance driver of the Node.js client.
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { connect, type LockOptions, StartError, type Troupe, TroupeError } from "troupe";
import { Groups, Queues, Sync, Tasks, Topics } from "troupe/api";
import { aborted, Command, type Fields, TEXT } from "./command.ts";
import { useJob, work } from "./jobs.ts";

const commands = new Map<string, Command>();
let troupe: Troupe;

async function hold(command: Command, options: LockOptions): Promise<void> {
  const {
    signal,
    fields: { path, data },
  } = command;
  await using lock = (command.lock = await troupe.lock(path, { ...options, data, signal }));
  command.emit("held", { token: lock.token });
  await Promise.race([aborted(signal), aborted(lock.signal)]);
  if (lock.signal.aborted) command.emit("lost");
}

async function nest(command: Command): Promise<void> {
  const { path, inner, permits, apart, timeout_ms: timeout } = command.fields;
  let other: Promise<void> | undefined;
  {
    await using outer = await troupe.lock(path, { permits });
    const takeInner = async (options: LockOptions) =>
      (await troupe.lock(inner, { ...options, permits, timeout })).release();
    command.emit("held", { token: outer.token });
    if (apart) other = takeInner({});
    await aborted(command.signal);
    if (!apart) await takeInner({ inside: outer });
  }
  await other;
}

async function partitions(command: Command): Promise<void> {
  const groups = new Groups(troupe),
    member = { group: command.fields.group, member: "driver" };
  const { incarnation } = await groups.join(member);
  for (let found; !found?.owned.length;) {
    found = await groups.assignment({
      ...member,
      incarnation,
      etag: found?.etag,
      wait_ms: 300_000,
    });
    if (found.owned.length) command.emit("held", { token: found.owned[0].token });
  }
}

async function take(command: Command): Promise<void> {
  const queues = new Queues(troupe);
  const { queue, wait_ms, visibility_ms, release_with_session } = command.fields;
  const { messages } = await queues.take({ queue, wait_ms, visibility_ms, release_with_session });
  for (const { id, deliveries, receipt } of messages) {
    command.emit("held", { token: id, deliveries });
    await aborted(command.signal);
    await queues.ack({ queue, receipt });
  }
}

async function run(command: Command, target: Command): Promise<unknown> {
  const { fields: c, signal } = command;
  switch (c.op) {
    case "connect":
      troupe = await connect({
        servers: c.servers,
        token: c.token,
        waitForServer: c.wait_for_server,
        timeout: c.timeout_ms,
        sessionTimeout: c.session_timeout_ms,
        tls: c.ca ? { ca: readFileSync(c.ca) } : undefined,
      });
      return;
    case "create":
      return troupe.create(c.path, c.data, { ephemeral: c.ephemeral, sequential: c.sequential });
    case "get":
      return (await troupe.get(c.path)).data.toString();
    case "put":
      return troupe.queue(c.queue, TEXT).put(c.data);
    case "purge":
      return String((await new Queues(troupe).purge({ queue: c.queue })).messages);
    case "publish":
      return void (await new Topics(troupe).publish({ topic: c.topic, data: c.data }));
    case "append":
      return troupe.topic(c.topic, TEXT).publish(c.data, { dedupId: c.dedup_id });
    case "add":
      return String((await new Sync(troupe).add({ name: c.counter })).value);
    case "leader":
      return (await troupe.leader(c.path))?.toString() ?? "";
    case "drain_worker":
      return void (await new Tasks(troupe).drainWorker({ worker: c.worker }));
    case "check":
      return target.lock?.signal.aborted ? "lost" : "held";
    case "write":
      return void (await troupe.txn([
        target.lock!.guard(),
        { op: "create", path: c.path, data: c.data, sequential: true },
      ]));
    case "finish":
      return target.finishes.get(c.message)?.(c);
    case "log":
      return target.task?.write(c.data);
    case "progress":
      return target.task?.progress(c.data);
    case "stop":
      return target.abort();
    case "watch": {
      const watch = await troupe.watch(c.path, { recursive: true, signal });
      command.emit("ready");
      for await (const { type, path, data, zxid } of watch) {
        command.emit("change", { type, path, zxid, data: data.toString() });
      }
      return;
    }
    case "lock":
      return hold(command, { kind: c.kind });
    case "elect":
      return hold(command, { kind: "leader" });
    case "permits":
      return hold(command, { permits: c.permits, count: c.count, timeout: c.wait_ms });
    case "nest":
      return nest(command);
    case "partitions":
      return partitions(command);
    case "take":
      return take(command);
    case "work":
      return work(troupe, command);
    case "consume":
      return troupe
        .queue<string>(c.queue, TEXT)
        .consume(
          ({ data, deliveries, signal }) =>
            command.handle(troupe, "message", { data, deliveries }, signal),
          {
            visibility: c.visibility_ms,
            concurrency: c.concurrency,
            prefetch: c.prefetch,
            retryDelay: c.retry_delay_ms,
            signal,
          },
        );
    case "subscribe":
      return troupe.topic<string>(c.topic, TEXT).consume(
        c.group,
        ({ data, offset, token }) =>
          c.instant ||
          command.handle(troupe, "record", { data, offset, token }).catch(() => {
            throw new TroupeError("handler_failed", "the handler has failed");
          }),
        {
          from: c.latest ? "latest" : "earliest",
          takeover: c.takeover,
          skipMissed: c.skip_missed,
          signal,
        },
      );
    case "register": {
      await using registration = await troupe.register(c.service, {
        address: c.address,
        port: c.port,
      });
      command.emit("registered", { instance: registration.id });
      await aborted(signal);
      return;
    }
  }
  return useJob(troupe, c);
}

function fieldsOf(error: Error): object {
  const start = error instanceof StartError ? error : undefined;
  return {
    message: error.message,
    key: start?.holder?.key,
    full: start?.recipeCode === "job_full",
    code: error instanceof TroupeError ? error.code : error.name,
    started: start?.started.map((run) => run.key),
    in_doubt: start?.uncertain.map((run) => run.key),
  };
}

for await (const line of createInterface(process.stdin)) {
  const command = new Command(JSON.parse(line) as Fields),
    { id, target } = command.fields;
  commands.set(id, command);
  run(command, commands.get(target) ?? command).then(
    (result) => {
      command.emit("done", { result });
    },
    (error: Error) => {
      if (error === command.signal.reason) command.emit("done");
      else command.emit("error", fieldsOf(error));
    },
  );
}
await (troupe! as Troupe | undefined)?.close(); // Nothing may keep the process alive after this.
