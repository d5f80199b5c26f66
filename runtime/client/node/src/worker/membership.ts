import { randomUUID } from "node:crypto";
import { hostname } from "node:os";
import { Server } from "../api/server_gen.ts";
import { Tasks } from "../api/tasks_gen.ts";
import { type Connection, via } from "../core/connection.ts";
import type { Request } from "../core/request.ts";
import { RenewedSession, type Session } from "../core/session.ts";
import { CHECK_MS, sleep } from "../core/time.ts";
import { plainName } from "../core/transport.ts";
import { fieldsOf, hasCode, isInterruption, messageOf, TroupeError } from "../errors.ts";
import type { WorkerSettings } from "./worker.ts";

const MAX_NAMED_TASKS = 8;

/** The parts of a worker's record that change. */
export interface Offer {
  slots: number;
  /** The tasks of the hung handlers, the oldest first. */
  hung: string[];
  load: number;
  isDraining: boolean;
}

function uniqueName(prefix: string): string {
  return `${prefix}-${process.pid}-${randomUUID().slice(0, 6)}`;
}

/** A worker's name, and the session that has it. The name is unique, and outlasts sessions. */
export class Membership {
  name: string;
  /** In which the worker has last registered. */
  session?: Session;
  registrations = 0;
  readonly #connection: Connection;
  readonly #settings: WorkerSettings;
  readonly #own: RenewedSession;
  readonly #closing = new AbortController();
  #record = ""; // As the scheduler knows it.
  #isDraining = false; // Likewise.
  #hasWarned = false;
  #blocked?: Session; // The last one that the log has named.

  constructor(connection: Connection, settings: WorkerSettings) {
    this.name = uniqueName(settings.namePrefix ?? plainName(hostname()));
    this.#connection = connection;
    this.#settings = settings;
    // A lost session would keep the name, and get new tasks, until it expires.
    this.#own = new RenewedSession(connection, true);
  }

  /** The session of the last registration, unless it is lost. */
  get live(): Session | undefined {
    return this.session?.signal.aborted ? undefined : this.session;
  }

  /** Registers if the session or the record has changed. It has one caller. */
  async renew(offer: () => Offer, signal: AbortSignal): Promise<Session> {
    this.#warnIfBlocked();
    const session = await this.#own.get([signal]);
    if (!this.session) await this.#claimName(session, signal);
    const current = offer(),
      record = this.#recordOf(current);
    const isNeeded = session !== this.session || current.isDraining !== this.#isDraining;
    if (!isNeeded && record === this.#record) return session;
    try {
      this.#record = "";
      this.registrations++;
      await this.callIn(session, (tasks) =>
        tasks.register({ worker: this.name, record }, { signal }),
      );
      [this.session, this.#record, this.#isDraining] = [session, record, current.isDraining];
      this.#hasWarned = false;
    } catch (error) {
      if (isNeeded || isInterruption(error) || session.signal.aborted || signal.aborted)
        throw error;
      if (!this.#hasWarned) {
        // For example, a quota is full.
        this.#connection.log(
          `the worker goes on, but cannot update its load or slots: ${messageOf(error)}`,
        );
      }
      this.#hasWarned = true;
    }
    return session;
  }

  async callIn<T>(
    session: Session,
    action: (tasks: Tasks) => Promise<T>,
    wait: Pick<Request, "endWait" | "isIdle"> = {},
  ): Promise<T> {
    const caller = via(session, { ...wait, isUrgent: true, callingTask: undefined });
    try {
      return await action(new Tasks(caller, this.#settings.component));
    } catch (error) {
      // The scheduler also answers no_auth to a session that no longer has the worker's name.
      if (hasCode(error, "no_auth")) await session.confirm();
      throw error;
    }
  }

  /** Repeats a call until it is answered, also in the sessions of later registrations. */
  async call<T>(action: (tasks: Tasks, session: Session) => Promise<T>): Promise<T> {
    for (let hasWarned = false; ;) {
      const session = this.live;
      try {
        if (session) return await this.callIn(session, (tasks) => action(tasks, session));
      } catch (error) {
        if (!isInterruption(error)) throw error;
        // The worker's loop reports an outage, but not a call that the server lacks.
        if (!hasWarned && hasCode(error, "unknown_field", "unknown_method", "unimplemented")) {
          this.#connection.log(`the worker waits until the server accepts: ${messageOf(error)}`);
          hasWarned = true;
        }
      }
      if (!(await sleep(CHECK_MS, [this.#closing.signal]))) {
        throw new TroupeError("closed", "the worker has ended");
      }
    }
  }

  close(): Promise<void> {
    this.#closing.abort();
    return this.#own.close();
  }

  #recordOf({ slots, hung, load, isDraining }: Offer): string {
    const { labels = [], jobs, resources = {}, secretsDir } = this.#settings;
    const lines = [
      `slots: ${slots}`,
      `labels: ${labels.join()}`,
      `jobs: ${jobs.join()}`,
      `load: ${load}`,
      `draining: ${isDraining ? "yes" : "no"}`,
      `features: env${secretsDir ? ",secrets,masking" : ""},no-commands,next-task,brief-polls`,
      ...Object.entries(resources).map(([name, amount]) => `resource-${name}: ${amount}`),
    ];
    if (hung.length > 0) {
      lines.push(`hung-slots: ${hung.length}`, `hung: ${hung.slice(0, MAX_NAMED_TASKS).join()}`);
    }
    return `${lines.join("\n")}\n`;
  }

  /** A team owns only the names that begin with its own, so that is the second choice. */
  async #claimName(session: Session, signal: AbortSignal): Promise<void> {
    const { slots, labels = [], jobs, resources = {}, namePrefix } = this.#settings;
    // The server checks settings more strictly than a record. They lack the features, so the
    // worker takes no task yet.
    const claim = () =>
      this.callIn(session, (tasks) =>
        tasks.register(
          {
            worker: this.name,
            draining: true,
            slots,
            labels: [...labels],
            jobs: [...jobs],
            resources: Object.entries(resources).map(([name, amount]) => ({ name, amount })),
          },
          { signal },
        ),
      );
    try {
      await claim().catch(async (error: unknown) => {
        if (namePrefix || !hasCode(error, "no_auth")) throw error;
        const user = (await new Server(session).identity({ signal })).identities?.find(
          ({ scheme, id }) => scheme === "user" && /^[\w-]{1,40}$/.test(id ?? ""),
        )?.id;
        if (!user) throw error;
        this.name = uniqueName(user);
        await claim();
      });
    } catch (error) {
      if (namePrefix || !hasCode(error, "no_auth")) throw error;
      throw new TroupeError(
        "no_auth",
        `${messageOf(error)}, or set a namePrefix that the user owns`,
        fieldsOf(error),
      );
    }
  }

  #warnIfBlocked(): void {
    const { session } = this;
    if (!session?.signal.aborted || !session.blockedMs || session === this.#blocked) return;
    this.#blocked = session;
    this.#connection.log(
      `the worker ${this.name} has lost its session, because this process was ` +
        `blocked for at least ${session.blockedMs} ms, so its tasks may run again; move long ` +
        "computations to a worker thread, or raise sessionTimeout",
    );
  }
}
