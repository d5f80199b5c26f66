// The runs in a job's backlog, of all tenants or of one.

import type { Child, Column, Context } from "troupe/console";
import { deleteBacklogButton, priorityButton, runButton } from "./actions";
import { backlogHref, tenantCard, tenantLink, volumeFigures } from "./job_volume";
import { JobDetails, Run, runLink } from "./model";
import { placementEntries } from "./placement";

const PAGE_SIZE = 100;
/** The server searches about 2,000 held or booked runs for a tenant in each call. */
const MAX_CALLS = 10;
const FILTERED_INTERVAL_MS = 5000;
const TENANT_PREFIX = "tenant=";

export interface BacklogQuery {
  tenant?: string;
  after: string;
}

/** Reads the segments that follow the job's name in a `backlogHref`. */
export function backlogQueryOf([first = "", second = ""]: readonly string[]): BacklogQuery {
  return first.startsWith(TENANT_PREFIX)
    ? { tenant: first.slice(TENANT_PREFIX.length), after: second } : { after: first };
}

export function tenantFilter(context: Context, job: string, { tenant }: BacklogQuery): Child {
  const { ui } = context;
  const field = ui.h("input", { type: "search", name: "tenant", placeholder: "Filter by tenant…",
                                "aria-label": "Tenant" });
  field.value = tenant ?? "";
  const button = ui.button("Filter",
    () => context.go("backlog", job, ...field.value ? [TENANT_PREFIX + field.value] : []));
  field.addEventListener("keydown", ({ key }) => key === "Enter" && button.click());
  return ui.h("div", { class: "row" }, field, button,
    tenant !== undefined && ui.link(backlogHref(context, job), "Show all tenants"));
}

async function loadRuns(context: Context, job: string, { tenant, after }: BacklogQuery) {
  const filter = tenant ? { tenant } : tenant === "" ? { without_tenant: true } : {};
  const runs: Run[] = [];
  let next = after;
  for (let calls = 0; calls < MAX_CALLS && runs.length < PAGE_SIZE; ++calls) {
    const page = await context.call<{ runs: Run[]; next: string }>("list_runs",
      { job, backlog: true, limit: PAGE_SIZE - runs.length, after: next, ...filter });
    runs.push(...page.runs);
    next = page.next;
    if (!next) break;
  }
  return { runs, next };
}

function emptyList({ ui }: Context, { tenant, after }: BacklogQuery, next: string): HTMLElement {
  if (next) return ui.empty("No such run so far", "The next page searches further booked runs.");
  if (after) return ui.empty("No more runs");
  if (tenant !== undefined) return ui.empty("No such run waits in the backlog");
  return ui.empty("The backlog is empty",
    "A run waits here for its start time, or for room if the job has a backlog.");
}

export function backlogList(context: Context, job: string, query: BacklogQuery): Child {
  const { ui } = context;
  const { tenant, after } = query;
  const columns: Column<Run>[] = [
    ["Run", run => runLink(context, job, run)],
    ["Tenant", run => tenantLink(context, job, run.tenant)],
    ["Priority", ({ priority }) => (priority >= 0 ? priority : "–")],
    ["Placement", ({ placement }) => placementEntries(context, placement)
      .map(([name, text]) => `${name.toLowerCase()} ${text}`).join("; ") || "–"],
    ["Due", run => ui.time(run.due_ms)],
    ["", run => [priorityButton(context, job, run), " ", runButton(context, job, run)], "right"],
  ];
  const title = tenant === undefined ? null
    : tenant ? `Runs of “${tenant}”` : "Runs without a tenant";
  const load = async () => {
    const { summary } = await context.call<JobDetails>("describe_job", { job });
    const page = summary.backlog ? await loadRuns(context, job, query) : { runs: [], next: "" };
    return { summary: { ...summary, runs: [] }, ...page };
  };
  return context.live(load, ({ summary, runs, next }) => {
    const mayDelete = Boolean(summary.backlog && !summary.backlog.deleting);
    const deletion = mayDelete && deleteBacklogButton(context, job, tenant);
    return [
      volumeFigures(context, summary),
      !title && [tenantCard(context, summary), deletion && ui.h("div", { class: "row" }, deletion)],
      ui.card(title, ui.table(columns, runs, emptyList(context, query, next)),
        Boolean(title) && runs.length > 0 && deletion),
      ui.pages(after && backlogHref(context, job, tenant),
        next && backlogHref(context, job, tenant, next)),
    ];
  }, title ? FILTERED_INTERVAL_MS : undefined);
}
