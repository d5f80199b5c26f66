// The buttons that control jobs, runs, tasks and workers.

import type { Child, Context, Field } from "troupe/console";
import { Job, JobDetails, Run, Task, runHref, runLabel } from "./model";
import { PLACEMENT_FIELDS, placementOf } from "./placement";

const ENDED = ["succeeded", "skipped", "cancelled", "dead"];
/** The states in which an operator may decide a task's outcome. */
const DECIDABLE = ["blocked", "scheduled", "ready", "retry_wait", "paused", "dead"];

async function start(context: Context, job: string): Promise<void> {
  const { ui } = context;
  let [run, reused] = ["", false];
  const started = await ui.form({ title: `Run ${job}`, action: "Start" }, [
    { name: "key", label: "Key", value: `manual-${Date.now().toString(36)}`, required: true,
      help: "Any text that names this piece of work. A repeated key starts no second run." },
    { name: "parameters", label: "Parameters", kind: "multiline" },
    ...PLACEMENT_FIELDS,
  ], async ({ key, parameters, ...values }) => {
    const placement = placementOf(values);
    const reply = await context.call<{ run: string; started: boolean; reused_key: boolean }>(
      "start_run", { job, key: key.trim(), parameters, ...placement });
    if (!reply.started) throw new Error(`The run ${reply.run} exists already. Choose another key.`);
    [run, reused] = [reply.run, reply.reused_key];
  });
  if (reused) await ui.show(`Run ${run}`, "An earlier run had this key. All tasks run again.");
  if (started) context.go("job", job, run);
}

export function jobButtons(context: Context, { job, paused }: Job): Child {
  const { ui } = context;
  const action = paused ? "resume_job" : "pause_job";
  return [
    !paused && [ui.button("Run", () => start(context, job)), " "],
    ui.button(paused ? "Resume" : "Pause", () => context.call("control", { action, job })),
  ];
}

export function tenantLimitButton(context: Context, { summary, definition }: JobDetails): Child {
  const { ui } = context;
  const { job } = summary;
  const source = summary.by_program ? "its program defines it again"
    : definition.job_set && "its files are applied again";
  return definition.backlog > 0 && ui.button("Tenant limit", () => ui.form({
    title: `Limit the tenants of ${job}`, action: "Set limit",
    body: "A tenant's further runs wait in the backlog. Active runs continue." +
      (source ? ` The job keeps this limit until ${source}.` : ""),
  }, [{ name: "limit", label: "Active runs for each tenant", kind: "number", required: true,
        value: `${definition.tenant_limit}`, help: "0 means no limit." }], async ({ limit }) => {
    // The page's copy can be old.
    const current = await context.call<JobDetails>("describe_job", { job });
    // The copy has a webhook's URL masked, which the server only accepts with another limit.
    if (current.definition.tenant_limit === Number(limit)) return;
    // Without `by_program`, the job's workers would fail to define it at their next start.
    await context.call("define_job", {
      job: { ...current.definition, tenant_limit: Number(limit) },
      by_program: current.summary.by_program,
    });
  }));
}

interface Repair {
  followers: string[];
}

/** Asks before a repair, and afterwards names the jobs that keep the run's old result. */
async function repair(context: Context, run: string,
                      question: { title: string; body: string; action: string }, fields: Field[],
                      call: (latest: boolean) => Promise<Repair>): Promise<void> {
  const { ui } = context;
  let followers: string[] = [];
  await ui.form(question, fields, async ({ latest }) => {
    followers = (await call(Boolean(latest))).followers;
  });
  if (followers.length === 0) return;
  await ui.show("Other jobs keep the old result", [
    ui.h("p", null, "These jobs have followed this run. Rerun their tasks after the repair."),
    followers.map(job => ui.h("p", null, ui.link(runHref(context, job, run), job))),
  ]);
}

/** Repeats `task` and the tasks below it, or without one, the run's unsuccessful tasks. */
async function rerun(context: Context, job: string, summary: Run, task?: string): Promise<void> {
  const { run, revision } = summary;
  const newest = (await context.call<JobDetails>("describe_job", { job })).summary.revision;
  const fields: Field[] = newest === revision ? [] : [{
    name: "latest", kind: "checkbox", label: `Use the latest definition (revision ${newest})`,
    help: `The job has changed. Without this, the run keeps revision ${revision}.`,
  }];
  await repair(context, run, {
    title: `Rerun: ${job} ${runLabel(summary)}${task ? ` ${task}` : ""}?`, action: "Rerun",
    body: task ? "This task and all tasks below it run again, even if they succeeded."
      : "The tasks that did not succeed run again. The others keep their results.",
  }, fields, latest => context.call("rerun", { job, run, task, latest }));
}

/** Repairs all failed runs of each of `jobs`. */
export function rerunFailedButton(context: Context, jobs: string[]): Child {
  const { ui } = context;
  const subject = jobs.length === 1 ? jobs[0] : `${jobs.length} jobs`;
  // A second attempt after an error must not repeat the runs that have failed again meanwhile.
  const submitter = (left: string[], repaired = 0) => async (values: Record<string, string>) => {
    for (; left.length > 0; left.shift()) {
      repaired += (await context.call<{ runs: number }>("rerun_failed",
        { job: left[0], latest: Boolean(values.latest) })).runs;
    }
    ui.toast(`Repairing ${ui.format.count(repaired)} ${repaired === 1 ? "run" : "runs"}`, "good");
  };
  return ui.button("Rerun all", () => ui.form({
    title: `Rerun all failed runs of ${subject}?`, action: "Rerun all",
    body: (jobs.length > 1 ? `The jobs are ${jobs.join(", ")}. ` : "") +
      "The tasks that did not succeed run again, as fast as max_active allows.",
  }, [{ name: "latest", kind: "checkbox", label: "Use the latest definition",
        help: "Without this, each run keeps the revision that it started with." }],
  submitter([...jobs])));
}

export function runButton(context: Context, job: string, summary: Run): Child {
  const { ui } = context;
  const { run, state, archived } = summary;
  if (state !== "active") {
    return state !== "succeeded" && !archived &&
      ui.button("Rerun", () => rerun(context, job, summary));
  }
  return ui.button("Cancel run", () => ui.form({
    title: `Cancel run: ${job} ${runLabel(summary)}?`, action: "Cancel run", danger: true,
    body: "Waiting tasks are cancelled, and workers stop the running ones.",
  }, [], () => context.call("control", { action: "cancel_run", job, run })), "danger");
}

export function priorityButton(context: Context, job: string, summary: Run): Child {
  const { ui } = context;
  const { run, state } = summary;
  return state === "active" && ui.button("Change priority", () => ui.form({
    title: `Change the priority of ${job} ${runLabel(summary)}`, action: "Set priority",
    body: "A waiting run keeps its age, and a running task continues.",
  }, [{ name: "priority", label: "Priority", choices: [..."9876543210"],
        value: `${summary.priority}`, help: "9 is the most urgent." }], ({ priority }) =>
    context.call("control", { action: "set_priority", job, run, priority: Number(priority) })));
}

export function drainButton(context: Context, worker: string, isDrained: boolean): Child {
  const { ui } = context;
  if (isDrained)
    return ui.button("End drain", () => context.call("drain_worker", { worker, draining: false }));
  return ui.button("Drain", () => ui.form({
    title: `Drain ${worker}?`, action: "Drain worker",
    body: "The worker finishes what it runs and gets no new tasks, also after a restart.",
  }, [], () => context.call("drain_worker", { worker })));
}

export function deleteRunButton(context: Context, job: string, summary: Run): Child {
  const { ui } = context;
  const { run } = summary;
  return ui.button("Delete", () => ui.form({
    title: `Delete: ${job} ${runLabel(summary)}?`, action: "Delete", danger: true,
    body: "The run is deleted with its results and logs. This cannot be undone.",
  }, [], () => context.call("control", { action: "delete_run", job, run })), "danger");
}

/** Deletes the runs of `tenant` in a job's backlog, or without one, all of them. */
export function deleteBacklogButton(context: Context, job: string, tenant?: string): Child {
  const { ui } = context;
  const subject = tenant === undefined ? "all runs"
    : tenant ? `the runs of “${tenant}”` : "the runs without a tenant";
  return ui.button(tenant === undefined ? "Delete backlog" : "Delete runs", () => ui.form({
    title: `Delete ${subject} in the backlog of ${job}?`, action: "Delete", danger: true,
    body: "They never start, and their keys become free. The job and its executing runs stay. " +
      "This cannot be undone.",
  }, [], async () => {
    const { runs } = await context.call<{ runs: number }>("delete_backlog",
      tenant === undefined ? { job, all_tenants: true } : { job, tenant });
    ui.toast(`Deleted ${ui.format.count(runs)} ${runs === 1 ? "run" : "runs"}`, "good");
  }), "danger");
}

export function cancelTaskButton(context: Context, job: string, run: string, task: string): Child {
  const { ui } = context;
  return ui.button("Cancel task", () => ui.form({
    title: `Cancel task: ${job} ${run} ${task}?`, action: "Cancel task", danger: true,
    body: "The worker stops the task, which frees its slot. The task is not retried.",
  }, [], () => context.call("control", { action: "cancel_task", job, run, task })), "danger");
}

export function taskButtons(context: Context, job: string, summary: Run,
                            { task, state }: Task): Child {
  const { ui } = context;
  const { run, archived } = summary;
  const decide = (label: string, action: string, body: string) => ui.button(label, () =>
    repair(context, run, { title: `${label}: ${job} ${run} ${task}?`, body, action: label }, [],
      () => context.call("control", { action, job, run, task })));
  return !archived && [
    ENDED.includes(state) && ui.button("Rerun task", () => rerun(context, job, summary, task)),
    DECIDABLE.includes(state) && [
      decide("Mark succeeded", "mark_success",
        "The task counts as succeeded without running, and the run goes on."),
      decide("Skip", "skip_task",
        "The task counts as skipped. Each task below it runs only if its rule allows that."),
    ],
  ];
}
