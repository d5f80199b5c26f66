// A job's submitted work: its rates, its backlog with the tenants, and the search by key.

import type { Child, Column, Context } from "troupe/console";
import { deleteBacklogButton, runButton } from "./actions";
import { Job, JobDetails, Run, runLink } from "./model";

const PAGE_SIZE = 100;

const tenantName = ({ ui }: Context, name?: string): Child =>
  name || ui.h("span", { class: "muted" }, "no tenant");

/** Returns the name of the run that `text` is the key or the name of, or null. */
async function findRun(context: Context, job: string, text: string): Promise<string | null> {
  for (const run of new Set([`k-${text}`, `k-${text.trim()}`, text.trim()])) {
    try {
      const { summary } = await context.call<{ summary?: Run }>("describe_run", { job, run });
      if (summary) return summary.run;
    } catch (error) {
      if (!context.ui.isError(error, "no_node", "bad_request")) throw error;
    }
  }
  return null;
}

export function runSearch(context: Context, job: string): Child {
  const { ui } = context;
  const field = ui.h("input", { type: "search", name: "run-key",
                                placeholder: "Find a run by its key…", "aria-label": "Run key" });
  const outcome = ui.h("span", { class: "muted", role: "status" });
  const button = ui.button("Find", async () => {
    const text = field.value;
    if (!text) return;
    const run = await findRun(context, job, text);
    if (run) context.go("job", job, run);
    else outcome.textContent = `No run of ${job} has the key “${text}”.`;
  });
  field.addEventListener("input", () => (outcome.textContent = ""));
  field.addEventListener("keydown", ({ key }) => key === "Enter" && button.click());
  return ui.h("div", { class: "row" }, field, button, outcome);
}

/** A scheduled job shows these figures only while it is busy. */
export function volumeFigures(context: Context, job: Job): Child {
  const { ui } = context;
  const { backlog, recently_succeeded: succeeded = 0, recently_failed: failed = 0 } = job;
  if (job.schedule && !backlog && succeeded + failed < 2) return null;
  const inBacklog = (count: number) =>
    ui.link(context.href("backlog", job.job), ui.format.count(count));
  return ui.stats([
    ["Active runs", ui.format.count(job.active_runs)],
    ["Successes a minute", ui.format.count(succeeded)],
    ["Failures a minute", ui.format.count(failed), failed > 0 ? "bad" : undefined],
    ...backlog ? [
      ["In the backlog", inBacklog(backlog.runs)] as const,
      ["Booked for later", ui.format.count(backlog.scheduled)] as const,
      ["Postponed", ui.format.count(backlog.postponed ?? 0)] as const,
      ["Oldest in line", ui.time(backlog.oldest_ms)] as const,
    ] : [],
    ...backlog?.deleting ? [["Being removed", ui.format.count(backlog.deleting)] as const] : [],
  ]);
}

export function tenantCard(context: Context, { job, backlog }: Job): Child {
  const { ui } = context;
  return backlog && backlog.tenants.some(({ name }) => name) &&
    ui.card("Largest tenants in the backlog", ui.table([
      ["Tenant", ({ name }) => tenantName(context, name)],
      ["Share", ({ amount }) => ui.meter(amount, backlog.runs, "info")],
      ["Runs", ({ amount }) => ui.format.count(amount), "right"],
      ["", ({ name }) => deleteBacklogButton(context, job, name), "right"],
    ], backlog.tenants));
}

export function backlogList(context: Context, job: string, after: string): Child {
  const { ui } = context;
  const columns: Column<Run>[] = [
    ["Run", run => runLink(context, job, run)],
    ["Tenant", ({ tenant }) => tenantName(context, tenant)],
    ["Priority", ({ priority = -1 }) => (priority >= 0 ? priority : "–")],
    ["Due", run => ui.time(run.due_ms)],
    ["", run => runButton(context, job, run), "right"],
  ];
  const load = async () => {
    const { summary } = await context.call<JobDetails>("describe_job", { job });
    const page = summary.backlog ? await context.call<{ runs: Run[]; next: string }>(
      "list_runs", { job, backlog: true, limit: PAGE_SIZE, after }) : { runs: [], next: "" };
    return { summary: { ...summary, runs: [] }, ...page };
  };
  return context.live(load, ({ summary, runs, next }) => [
    volumeFigures(context, summary),
    tenantCard(context, summary),
    Boolean(summary.backlog && !summary.backlog.deleting) &&
      ui.h("div", { class: "row" }, deleteBacklogButton(context, job)),
    ui.card(null, ui.table(columns, runs,
      ui.empty(after ? "No more runs" : "The backlog is empty",
        "A run waits here for its start time, or for room if the job has a backlog."))),
    ui.pages(after && context.href("backlog", job), next && context.href("backlog", job, next)),
  ]);
}
