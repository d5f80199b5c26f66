import type { IncomingMessage } from "node:http";
import { decode } from "./api/codec.ts";
import type { Stat } from "./api/server_gen.ts";
import { type Kinds, SIGNAL } from "./core/checks.ts";
import type { Connection } from "./core/connection.ts";
import { Linked, now, onAbort, since } from "./core/time.ts";
import { hasCode, isInterruption, messageOf, problemFrom, TroupeError } from "./errors.ts";

const MAX_SILENCE_MS = 10_000; // The server sends a comment this often.

/** A change of a znode. */
export interface WatchEvent {
  /** `skipped` stands for a subtree that the caller may not see. */
  type: "created" | "data_changed" | "acl_changed" | "deleted" | "skipped";
  path: string;
  zxid: bigint;
  data: Buffer;
  stat?: Stat | null;
}

export interface WatchOptions {
  /** Includes the descendants. */
  recursive?: boolean;
  /** Starts after this zxid, such as that of a read, instead of now. */
  after?: bigint;
  /** Ends the iteration. */
  signal?: AbortSignal;
}

export const WATCH_OPTIONS: Kinds<WatchOptions> = {
  recursive: "true or false",
  after: "a bigint",
  ...SIGNAL,
};

export function znodeTarget(route: string, path: string): string {
  if (path.startsWith("/")) return route + path.split("/").map(encodeURIComponent).join("/");
  throw new TroupeError("bad_request", `the znode path "${path}" must start with a slash`);
}

interface Transaction {
  events: WatchEvent[];
  zxid: bigint;
}

/** Yields only whole transactions, because the server repeats an interrupted one. */
export async function* transactionsIn(chunks: AsyncIterable<string>): AsyncGenerator<Transaction> {
  let rest = "",
    fields = new Map<string, string>(),
    events: WatchEvent[] = [];
  for await (const chunk of chunks) {
    const lines = chunk.split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? "";
    for (const line of lines) {
      if (line.trim() !== "") {
        const [name] = line.split(":", 1);
        fields.set(name, line.slice(name.length + 1).trim());
        continue;
      }
      const kind = fields.get("event"),
        data = fields.get("data"),
        id = fields.get("id");
      fields = new Map();
      if (kind === "error") throw problemFrom(data ?? "", 200);
      if (data && (kind === undefined || kind === "skipped")) {
        const event = decode(JSON.parse(data) as Record<string, unknown>, {
          data: "bytes",
          zxid: "uint",
        }) as WatchEvent;
        events.push(kind ? { ...event, type: kind } : event);
      }
      if (id === undefined) continue;
      const zxid = BigInt(id);
      yield { events: events.map((event) => Object.assign({ zxid }, event)), zxid };
      events = [];
    }
  }
}

/** Delivers every change once and in order, and resumes on any member. */
export class Watch implements AsyncIterable<WatchEvent>, Disposable {
  readonly #connection: Connection;
  readonly #subject: string;
  readonly #target: string;
  readonly #ending: Linked;
  #after?: bigint; // The newest transaction whose events were all received.
  #events: WatchEvent[] = []; // Received, and not yet delivered; the newest first.
  #stream?: { transactions: AsyncGenerator<Transaction>; login: string };

  /** @internal */
  static async open(connection: Connection, path: string, options: WatchOptions): Promise<Watch> {
    const watch = new Watch(connection, path, options),
      start = now();
    try {
      await connection.retry(
        watch.#subject,
        [watch.#ending.signal],
        () => watch.#receive(),
        (error) => isInterruption(error) && since(start) < connection.transport.timeoutMs,
      );
      return watch;
    } catch (error) {
      watch.close();
      watch.#connection.closed.throwIfAborted();
      throw error;
    }
  }

  private constructor(connection: Connection, path: string, options: WatchOptions) {
    this.#connection = connection;
    this.#subject = `the watch of ${path}`;
    this.#target = `${znodeTarget("/v1/watch", path)}?recursive=${options.recursive ?? false}`;
    this.#after = options.after;
    this.#ending = new Linked([connection.closed, options.signal]);
  }

  /** After the error `overrun`, read the znodes again and start a new watch. */
  async *[Symbol.asyncIterator](): AsyncGenerator<WatchEvent, void> {
    const { signal } = this.#ending;
    try {
      while (!signal.aborted) {
        const event = this.#events.pop();
        if (event) yield event;
        else await this.#connection.retry(this.#subject, [signal], () => this.#receive());
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      this.close();
    }
    this.#connection.closed.throwIfAborted();
  }

  /** Ends the iteration. Leaving a `for await` loop does that too. */
  close(): void {
    this.#ending.abort();
    this.#ending[Symbol.dispose]();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** Waits for one transaction. After an error, the next call resumes the watch. */
  async #receive(): Promise<void> {
    const { transactions, login } = (this.#stream ??= await this.#connect());
    try {
      const next = await transactions.next();
      if (next.done) throw new TroupeError("unavailable", "the stream of changes has ended");
      this.#events = next.value.events.reverse();
      this.#after = next.value.zxid;
    } catch (error) {
      this.#stream = undefined;
      if (hasCode(error, "auth_failed") && this.#connection.transport.login.renew(login)) {
        throw new TroupeError("unavailable", "the token file has a new token");
      }
      throw error;
    }
  }

  async #connect(): Promise<{ transactions: AsyncGenerator<Transaction>; login: string }> {
    const { stream, login, route } = await this.#connection.send({
      method: "GET",
      isStream: true,
      signals: [this.#ending.signal],
      target: this.#target + (this.#after === undefined ? "" : `&after=${this.#after}`),
    });
    if (!stream) throw problemFrom("", 200);
    const forget = onAbort([this.#ending.signal, route.silence.signal], () => stream.destroy());
    stream.on("close", forget);
    if (this.#ending.signal.aborted) stream.destroy();
    const onSilence = () => {
      this.#connection.transport.members.failOver(route, true);
      stream.destroy();
    };
    return { transactions: transactionsIn(this.#chunksOf(stream, onSilence)), login };
  }

  /** The timer runs only during a read, so a slow consumer is not taken for silence. */
  async *#chunksOf(stream: IncomingMessage, onSilence: () => void): AsyncGenerator<string> {
    const limit = MAX_SILENCE_MS + this.#connection.transport.timeoutMs;
    let timer = setTimeout(onSilence, limit);
    try {
      for await (const chunk of stream.setEncoding("utf8")) {
        clearTimeout(timer);
        yield chunk as string;
        timer = setTimeout(onSilence, limit);
      }
    } catch (error) {
      throw new TroupeError("unavailable", `the stream of changes has ended: ${messageOf(error)}`);
    } finally {
      clearTimeout(timer);
    }
  }
}
