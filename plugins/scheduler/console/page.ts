// The console's page for jobs, runs and workers.

import type { Child, Context, Page, Tile } from "troupe/console";
import { backlogQueryOf } from "./backlog_list";
import { loadFailedRuns } from "./failed_runs";
import { jobList, queryOf } from "./job_list";
import { backlogView, definitionView, gridView, jobView } from "./job_views";
import { Job } from "./model";
import { runView } from "./run_view";
import { logView } from "./task_log";
import { waitingTasks, workerList } from "./worker_list";

const WORKER_FINDINGS = ["scheduler_no_worker", "scheduler_tasks_stalled", "scheduler_worker_hung",
                         "scheduler_slots_deadlocked"];

function withTabs(context: Context, title: string, body: Child): Child {
  const { ui } = context;
  return [
    ui.header(title, { subtitle: context.recipe.mount }),
    ui.tabs([["Jobs", context.href()], ["Failed jobs", context.href("failed")],
      ["Workers", context.href("workers")]], title),
    body,
  ];
}

/** The visits whose user may not list the workers. Each denial is an entry in the audit log. */
const deniedVisits = new WeakSet<AbortSignal>();

async function loadWorkers(context: Context) {
  const { ui, signal } = context;
  try {
    return deniedVisits.has(signal) ? null : await ui.collect(context, "list_workers", "workers");
  } catch (error) {
    if (!ui.isError(error, "no_auth")) throw error;
    deniedVisits.add(signal);
    return null;
  }
}

async function tile(context: Context): Promise<Tile> {
  const [jobs, workers, failed] = await Promise.all([
    context.ui.collect<Job>(context, "list_jobs", "jobs"), loadWorkers(context),
    loadFailedRuns(context)]);
  return { partial: jobs.partial || workers?.partial || failed.partial, figures: [
    { label: "Jobs", count: jobs.rows.length },
    { label: "Active runs", count: jobs.rows.reduce((sum, job) => sum + job.active_runs, 0) },
    ...workers ? [{ label: "Workers", count: workers.rows.length, href: context.href("workers") }]
      : [],
    { label: "Failed runs", count: failed.runs.length, trouble: "bad",
      href: context.href("failed") },
  ] };
}

const page: Page = {
  title: "Jobs",
  icon: "M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18M12 7v5l3.5 2",
  tile,
  repairHref: (context, finding, { name }) =>
    (WORKER_FINDINGS.includes(finding) ? context.href("workers") : context.href("job", name)),
  render(context) {
    const { ui, route: [view, name = "", run, task, part, attempt] } = context;
    const query = queryOf(context.route);
    if (query) {
      return withTabs(context, query.failing ? "Failed jobs" : "Jobs", jobList(context, query));
    }
    if (view === "definition" && name) return definitionView(context, name, Number(run) || 0);
    if (view === "backlog" && name) {
      return backlogView(context, name, backlogQueryOf(context.route.slice(2)));
    }
    if (view === "grid" && name) return gridView(context, name);
    if (view === "job" && part === "log") {
      return logView(context, name, run, task, Number(attempt) || 0);
    }
    if (view === "workers") {
      return withTabs(context, "Workers", [workerList(context, name), waitingTasks(context)]);
    }
    if (view === "job" && name) {
      return run ? runView(context, name, run, task) : jobView(context, name);
    }
    return [ui.header("Jobs"),
      ui.empty("No such page", ui.link(context.href(), "Show all jobs"))];
  },
};
export default page;
