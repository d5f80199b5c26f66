// The failed runs that can still be repaired, even if later runs have succeeded.

import type { Child, Column, Context } from "troupe/console";
import { deleteRunButton, rerunFailedButton, runButton } from "./actions";
import { Run, Task, runHref, runLink } from "./model";

const ROWS_PER_STEP = 20;
const INTERVAL_MS = 5000;

interface FailedRun extends Run {
  job: string;
  cause?: { task: string; error: string };
}

/** Returns those of one job, or else of all jobs, the newest first. */
export async function loadFailedRuns(context: Context, job?: string) {
  const { rows, partial } = await context.ui.collect<FailedRun>(context, "list_runs", "runs",
    { job, state: "failed", limit: 1000, skip_history: true });
  return { runs: rows.sort((left, right) => right.ended_ms - left.ended_ms), partial };
}

async function loadCause(context: Context, { job, run }: FailedRun): Promise<FailedRun["cause"]> {
  try {
    const { tasks = [] } = await context.call<{ tasks?: Task[] }>("describe_run", { job, run });
    const dead = tasks.filter(({ state }) => state === "dead");
    // A fanned-out task has no attempts; its items have the errors.
    const first = dead.find(({ attempts }) => attempts.length > 0) ?? dead[0];
    return first && { task: first.task, error: first.attempts.pop()?.error ?? "" };
  } catch (error) {
    if (context.ui.isError(error, "no_node", "no_auth")) return undefined;
    throw error;
  }
}

function columnsOf(context: Context): Column<FailedRun>[] {
  const { ui } = context;
  return [
    ["Job", ({ job }) => ui.link(context.href("job", job), job)],
    ["Run", run => runLink(context, run.job, run)],
    ["Failed task", ({ job, run, cause }) => (cause ? [
      ui.link(runHref(context, job, run, cause.task), cause.task),
      ui.h("div", { class: "muted" }, cause.error)] : "–")],
    ["Ended", run => ui.time(run.ended_ms)],
    ["", run => [runButton(context, run.job, run), deleteRunButton(context, run.job, run)],
      "right"],
  ];
}

/** Shows the runs of `job`, if it has any, or else of the jobs whose names contain `search()`. */
export function failedRunList(context: Context, job?: string, search = () => ""): Child {
  const { ui } = context;
  const causes = new Map<string, FailedRun["cause"]>();
  const withCause = async (run: FailedRun): Promise<FailedRun> => {
    const key = `${run.job} ${run.run} ${run.ended_ms}`;
    if (!causes.has(key)) causes.set(key, await loadCause(context, run));
    return { ...run, cause: causes.get(key) };
  };
  let limit = ROWS_PER_STEP;
  let loading: ReturnType<typeof loadFailedRuns> | undefined;
  let lastSearch = search();
  const load = async () => {
    // A keystroke filters the runs of the last load.
    if (!loading || lastSearch === search()) loading = loadFailedRuns(context, job);
    const part = (lastSearch = search());
    const { runs, partial } = await loading.catch(error => {
      // The job's own card reports a job that is missing or unreadable.
      if (job && ui.isError(error, "no_node", "no_auth")) return { runs: [], partial: false };
      throw error;
    });
    const found = runs.filter(run => run.job.toLowerCase().includes(part.toLowerCase()));
    const shown = await Promise.all(found.slice(0, limit).map(withCause));
    const jobs = [...new Set(found.map(run => run.job))].sort();
    return { shown, total: found.length, partial, part, jobs };
  };
  return context.live(load, ({ shown, total, partial, part, jobs }) => (total > 0 || !job) && [
    partial && ui.notice("info", "There are too many runs to search them all. " +
      "The page of each job lists its own failed runs."),
    ui.card("Runs to repair", ui.table(columnsOf(context).slice(job ? 1 : 0), shown,
      part ? ui.empty(`No failed run's job has “${part}” in its name`) : ui.empty("No failed runs",
        "A failed run is listed until it is repaired, deleted or moved to the history.")),
    [shown.length < total && [
      ui.h("span", { class: "muted" }, `${shown.length} of ${ui.format.count(total)}`),
      ui.button("Show more", () => (limit += ROWS_PER_STEP))],
    total > 1 && rerunFailedButton(context, jobs)]),
  ], INTERVAL_MS);
}
