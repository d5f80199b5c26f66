import { once } from "node:events";
import { type Lock, Permanent, RetryLater, type Task, type Troupe } from "troupe";

export interface RunFields {
  key: string;
  data: string;
  tenant?: string;
  costs?: Record<string, number>;
}

type Text =
  | "id"
  | "op"
  | "token"
  | "ca"
  | "path"
  | "inner"
  | "queue"
  | "topic"
  | "group"
  | "job"
  | "target"
  | "label"
  | "service"
  | "address"
  | "counter"
  | "message"
  | "secrets_dir"
  | "worker";
type OptionalText = "task" | "load_file" | "effects" | "dedup_id" | "pool" | "failure_queue";
type OptionalNumber =
  | "count"
  | "permits"
  | "concurrency"
  | "prefetch"
  | "priority"
  | "repeat"
  | "backlog"
  | "max_attempts"
  | "max_active"
  | "tenant_limit"
  | `${string}_ms`;
type Flag =
  | "ephemeral"
  | "sequential"
  | "fail"
  | "permanent"
  | "wait_for_server"
  | "apart"
  | "json"
  | "release_with_session"
  | "latest"
  | "takeover"
  | "skip_missed"
  | "use_default"
  | "unique_keys"
  | "default_name"
  | "instant";

export type Fields = RunFields &
  Record<Text, string> &
  Partial<Record<OptionalText, string>> &
  Partial<Record<OptionalNumber, number>> &
  Partial<Record<Flag, boolean>> & {
    servers: string[];
    port: number;
    keys: string[];
    labels?: string[];
    runs: RunFields[];
    kind?: "exclusive" | "read" | "write" | "leader";
  };

export const TEXT = { format: "text" } as const;

export async function aborted(signal: AbortSignal): Promise<void> {
  if (!signal.aborted) await once(signal, "abort");
}

export class Command extends AbortController {
  readonly fields: Fields;
  /** The waiting handlers by their data, and the newest one by "". */
  readonly finishes = new Map<string, (finish: Fields) => void>();
  lock?: Lock;
  task?: Task<string>;

  constructor(fields: Fields) {
    super();
    this.fields = fields;
  }

  emit(event: string, line: object = {}): void {
    console.log(
      JSON.stringify({ ...line, id: this.fields.id, event }, (_, value: unknown) =>
        typeof value === "bigint" ? String(value) : value,
      ),
    );
  }

  /** A handler: it sends an event, and waits for its `finish`. */
  async handle(
    troupe: Troupe,
    event: string,
    line: { data: string; [field: string]: unknown },
    signal?: AbortSignal,
  ): Promise<string> {
    const { promise, resolve } = Promise.withResolvers<Fields | undefined>();
    this.finishes.set("", resolve).set(line.data, resolve);
    this.emit(event, line);
    if (signal)
      void aborted(signal).then(() => {
        resolve(undefined);
      });
    const finish = await promise;
    if (!finish) {
      this.emit("cancelled");
      throw signal?.reason;
    }
    const { data, retry_after_ms: delay } = finish,
      [word, name] = data.split(" ");
    if (delay !== undefined) throw new Error(data, { cause: new RetryLater(delay) });
    if (finish.permanent) throw new Permanent(data);
    if (finish.fail) throw new Error(data);
    if (word === "nested") {
      await using lock = await troupe.lock(name);
      await troupe.queue(`${name}-inner`, TEXT).put("inner", { signal: lock.signal });
      await troupe.job(name, TEXT).start("inner", { key: "inner" });
    } else if (word === "many") {
      await troupe.job(name, TEXT).startMany(["a", "b"].map((key) => ({ key, data: key })));
    }
    return data.repeat(finish.repeat ?? 1);
  }
}
