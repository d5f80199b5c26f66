// The output of a task's attempts: its end on the run's page, and a view that follows it.

import type { Child, Context } from "troupe/console";
import { Task, runHref, stateBadge } from "./model";

const MAX_CHARACTERS = 1_000_000;
const MAX_PAGES_PER_POLL = 16;
/** A page of so many characters may not be the last. */
const LONG_PAGE = 8192;
const TAIL_LINES = 10;
const POLL_MS = 500;
const ESCAPE = String.fromCharCode(27);
/** Colours and cursor movements, and the start of one that the next page completes. */
const TERMINAL_CODE = new RegExp(`${ESCAPE}\\[[0-9;?]*[@-~]`, "g");
const UNFINISHED = new RegExp(`(${ESCAPE}(\\[[0-9;?]{0,32})?|\r)$`);

interface LogPage {
  attempt: number;
  offset: string;
  text: string;
  next_offset: string;
  complete: boolean;
}

/** A progress bar's carriage returns become lines, and other control characters become visible. */
function printable(text: string): string {
  return text.replace(TERMINAL_CODE, "").replace(/\r\n?/g, "\n")
    .replace(/[^\P{Cc}\n\t]|[\u202a-\u202e\u2066-\u2069]/gu, character =>
      `\\u{${character.charCodeAt(0).toString(16)}}`);
}

/** Reads a log page by page, and keeps its end. */
export class LogReader {
  /** The attempt that `text` belongs to; 0 before the task's first. */
  attempt = 0;
  text = "";
  /** The attempt has ended, and `text` has its end. */
  complete = false;

  private readonly read: (offset: string) => Promise<LogPage>;
  private offset = "0";
  private unfinished = "";
  private polling: Promise<void> | undefined;

  /** Attempt 0 follows the newest attempt, also when the task starts another. */
  constructor(context: Context, job: string, run: string, task: string, attempt = 0) {
    this.read = offset => context.call("read_log", { job, run, task, attempt, offset });
  }

  /** Calls that overlap share one read, which would otherwise append a page twice. */
  poll(): Promise<void> {
    return (this.polling ??= this.catchUp().finally(() => (this.polling = undefined)));
  }

  private async catchUp(): Promise<void> {
    for (let pages = 0; pages < MAX_PAGES_PER_POLL; pages++) {
      const page = await this.read(this.offset);
      if (page.attempt !== this.attempt) {
        const beginsAtZero = this.offset === "0";
        this.restart(page.attempt);
        if (!beginsAtZero) continue;
      }
      this.append(page);
      if (page.text === "" || (!page.complete && page.text.length < LONG_PAGE)) return;
    }
  }

  private restart(attempt: number): void {
    this.attempt = attempt;
    this.offset = "0";
    this.text = this.unfinished = "";
  }

  private append({ offset, text, next_offset, complete }: LogPage): void {
    const lost = Number(offset) - Number(this.offset);
    if (lost > 0) {
      if (this.text !== "" && !this.text.endsWith("\n")) this.text += "\n";
      this.text += `[${lost.toLocaleString("en-US")} bytes are not kept]\n`;
    }
    const raw = this.unfinished + text;
    this.unfinished = UNFINISHED.exec(raw)?.[0] ?? "";
    this.text += printable(raw.slice(0, raw.length - this.unfinished.length));
    if (this.text.length > MAX_CHARACTERS) this.text = this.text.slice(-MAX_CHARACTERS / 2);
    if (Number(next_offset) > Number(this.offset)) this.offset = String(next_offset);
    this.complete = complete && text === "";
  }
}

/** Returns the last lines, or null if the caller may not read them, or they are gone. */
export async function loadTail(context: Context, reader: LogReader): Promise<string | null> {
  try {
    await reader.poll();
  } catch (error) {
    if (context.ui.isError(error, "no_auth", "no_node")) return null;
    throw error;
  }
  return reader.text.replace(/\n$/, "").split("\n").slice(-TAIL_LINES).join("\n");
}

export function logHref(context: Context, job: string, run: string, task: string,
                        attempt?: number): string {
  return context.href("job", job, run, task, "log", ...attempt ? [String(attempt)] : []);
}

/** Appends where it can, which keeps the selection. It follows the end unless the user scrolls. */
function logElement({ ui }: Context): [HTMLElement, (text: string) => void] {
  const element = ui.h("pre", { class: "log", tabindex: 0, "aria-label": "Log", hidden: true });
  let shown = "";
  return [element, text => {
    if (text === shown) return;
    const follows = element.scrollHeight - element.scrollTop - element.clientHeight < 24;
    if (text.startsWith(shown)) element.append(text.slice(shown.length));
    else element.textContent = text;
    shown = text;
    element.hidden = text === "";
    if (follows) element.scrollTop = element.scrollHeight;
  }];
}

/** The output alone does not show a timeout, a signal or a lost worker. */
function failureNotice({ ui }: Context, { attempts }: Task, number: number): Child {
  const shown = number ? attempts.find(one => one.attempt === number) : attempts.slice(-1)[0];
  return shown?.error && ui.notice("bad",
    ui.h("strong", null, `Attempt ${shown.attempt} has failed on ${shown.worker}: `), shown.error);
}

export function logView(context: Context, job: string, run: string, name: string,
                        attempt: number): Child {
  const { ui } = context;
  const reader = new LogReader(context, job, run, name, attempt);
  const [output, show] = logElement(context);
  const loadTask = async () => (await context.call<{ tasks?: Task[] }>(
    "describe_run", { job, run })).tasks?.find(({ task }) => task === name);
  const loadLog = async () => {
    await reader.poll();
    show(reader.text);
    return { number: reader.attempt, complete: reader.complete, isEmpty: reader.text === "" };
  };
  const tab = (number?: number) => [number ? `Attempt ${number}` : "Newest attempt",
    logHref(context, job, run, name, number)] as const;
  return [
    ui.header(`Log of ${name}`, { trail: [["Jobs", context.href()], [job, context.href("job", job)],
      [run, runHref(context, job, run, name)]] }),
    context.live(loadTask, task => task && [
      ui.h("div", { class: "row" }, "State of the task:", stateBadge(context, task)),
      ui.tabs([tab(), ...task.attempts.map(one => tab(one.attempt))], tab(attempt)[0]),
      failureNotice(context, task, attempt),
    ]),
    ui.card(null, [context.live(loadLog, ({ number, complete, isEmpty }) => {
      if (number === 0) return ui.empty(complete ? "The task has not run" : "Waiting for a worker");
      return [
        ui.h("div", { class: "row" }, `Attempt ${number}`,
          complete ? ui.badge("ended") : ui.badge("live", "info")),
        isEmpty && ui.empty(complete ? "No output is stored" : "No output yet"),
      ];
    }, POLL_MS), output]),
  ];
}
