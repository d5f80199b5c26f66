// The registered workers, their tasks, and the tasks that wait for a worker.

import type { Child, Column, Context } from "troupe/console";
import { cancelTaskButton, drainButton } from "./actions";
import { runHref } from "./model";

interface Worker {
  worker: string;
  slots: number;
  load: number;
  labels: string[];
  resources: { name: string; amount: number }[];
  draining: boolean;
  drained: boolean;
  session: string;
  since_ms: number;
  tasks: number;
  assignments: string[];
  hung_slots: number;
  hung: string[];
  stalled: boolean;
  /** Set for a drained worker that is offline. */
  error: string;
}

export interface Waiting {
  job: string;
  labels: string[];
  since_ms: number;
  reason: string;
}

/** The name of a run may contain a dot; those of jobs and tasks may not. */
function partsOf(name: string): [string, string, string] {
  const [, job = "", run = "", task = ""] = /^([^.]+)\.(.+)\.([^.]+)$/.exec(name) ?? [];
  return [job, run, task];
}

function stateOf({ ui }: Context, worker: Worker): Child {
  if (worker.error) return ui.badge("drained, offline", "warn");
  if (worker.drained) return ui.badge(worker.tasks > 0 ? "draining" : "drained", "warn");
  if (worker.hung_slots) return ui.badge(`${worker.hung_slots} hung`, "warn");
  if (worker.stalled) return ui.badge("stalled", "warn");
  if (worker.draining) return ui.badge("draining", "warn");
  return worker.tasks > 0 || worker.load > 0 ? ui.badge("busy", "info") : ui.badge("idle");
}

function assignments(context: Context, worker: Worker): Child {
  const { ui } = context;
  const more = worker.tasks - worker.assignments.length;
  const { hung } = worker;
  if (worker.tasks === 0 && hung.length === 0) return "–";
  return ui.h("div", { class: "stack" }, [
    hung.map(name => {
      const [job, run, task] = partsOf(name);
      return ui.h("div", { class: "row" },
        ui.link(runHref(context, job, run, task), `${job} › ${task}`), ui.badge("hung", "warn"));
    }),
    worker.assignments.map(name => {
      const [job, run, task] = partsOf(name);
      return ui.h("div", { class: "row" },
        ui.link(runHref(context, job, run, task), `${job} › ${task}`),
        cancelTaskButton(context, job, run, task));
    }),
    more > 0 && ui.h("div", { class: "muted" }, `${more} not shown`),
  ]);
}

export function workerList(context: Context, after: string): Child {
  const { ui } = context;
  const columns: Column<Worker>[] = [
    ["Worker", ({ worker, session, error }) =>
      error ? worker : ui.link(context.sessionHref(session), worker)],
    ["State", worker => [stateOf(context, worker),
      worker.load > 0 && ui.h("div", { class: "muted" }, `own load ${worker.load}`)]],
    ["Slots", ({ tasks, slots }) => `${tasks} of ${slots}`],
    ["Use", ({ tasks, slots }) => ui.meter(tasks, slots || 1, "info")],
    ["Offers", ({ labels, resources }) =>
      [...labels, ...resources.map(({ name, amount }) => `${name}=${amount}`)].join(", ") || "–"],
    ["Tasks", worker => assignments(context, worker)],
    ["Registered", worker => worker.error ? "–" : ui.time(worker.since_ms)],
    ["", ({ worker, drained }) => drainButton(context, worker, drained), "right"],
  ];
  const load = () => context.call<{ workers: Worker[]; next: string }>("list_workers", { after });
  return context.live(load, ({ workers, next }) => [
    ui.card(null, ui.table(columns, workers, ui.empty(after ? "No more workers" : "No workers",
      "Tasks wait until a worker registers.", "troupe worker --shell --slots 4"))),
    ui.pages(after && context.href("workers"), next && context.href("workers", next)),
  ]);
}

export function waitingTasks(context: Context): Child {
  const { ui } = context;
  const load = () => context.call<{ kinds: Waiting[]; next: string }>("list_waiting");
  return context.live(load, ({ kinds, next }) => kinds.length > 0 &&
    ui.card(`Tasks that wait for a worker${next ? ` (the first ${kinds.length} kinds)` : ""}`,
      ui.table([
        ["Job", ({ job }) => ui.link(context.href("job", job), job)],
        ["Labels", ({ labels }) => labels.join(", ") || "–"],
        ["Reason", ({ reason }) => reason || "–"],
        ["Ready", ({ since_ms }) => ui.time(since_ms), "right"],
      ], kinds)));
}
