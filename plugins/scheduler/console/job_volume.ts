// A job's submitted work: its rates, the tenants of its backlog, and the search by key.

import type { Child, Context } from "troupe/console";
import { deleteBacklogButton } from "./actions";
import { Job, Run } from "./model";

/** Without `tenant`, it is the list of all runs. An empty one stands for the runs without a tenant. */
export function backlogHref(context: Context, job: string, tenant?: string, after = ""): string {
  const page = after ? [after] : [];
  return tenant === undefined ? context.href("backlog", job, ...page)
    : context.href("backlog", job, `tenant=${tenant}`, ...page);
}

export function tenantLink(context: Context, job: string, tenant = ""): Child {
  const { ui } = context;
  return ui.link(backlogHref(context, job, tenant),
    tenant || ui.h("span", { class: "muted" }, "no tenant"));
}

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
  const { backlog, recently_succeeded: succeeded, recently_failed: failed } = job;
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
      ["Postponed", ui.format.count(backlog.postponed)] as const,
      ["Oldest in line", ui.time(backlog.oldest_ms)] as const,
    ] : [],
    ...backlog?.deleting ? [["Being removed", ui.format.count(backlog.deleting)] as const] : [],
  ]);
}

export function tenantCard(context: Context, { job, backlog }: Job): Child {
  const { ui } = context;
  return backlog && backlog.tenants.some(({ name }) => name) &&
    ui.card("Largest tenants in the backlog", ui.table([
      ["Tenant", ({ name }) => tenantLink(context, job, name)],
      ["Share", ({ amount }) => ui.meter(amount, backlog.runs, "info")],
      ["Runs", ({ amount }) => ui.format.count(amount), "right"],
      ["", ({ name }) => deleteBacklogButton(context, job, name), "right"],
    ], backlog.tenants));
}
