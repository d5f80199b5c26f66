// The list of jobs, with the failed ones first.

import type { Child, Column, Context } from "troupe/console";
import { jobButtons } from "./actions";
import { failedRunList } from "./failed_runs";
import { jobState, schedule } from "./job_views";
import { Job, runHref, runLabel, toneOf } from "./model";

const DEFINE = "echo '{ name: hello, tasks: [ { name: greet, command: echo hi } ] }' |\n" +
  "  troupe tasks define -";
const SQUARE = 14;
const SQUARE_PITCH = 17;
const PAGE_SIZE = 100;

export interface JobQuery {
  failing: boolean;
  search: string;
  after: string;
}

interface JobPage {
  jobs: Job[];
  next: string;
  all_paused: boolean;
}

/** One square per run, the newest on the right. */
function recentRuns(context: Context, { job, runs }: Job): Child {
  const { ui } = context;
  if (runs.length === 0) return "–";
  return ui.svg("svg", { width: runs.length * SQUARE_PITCH, height: SQUARE },
    [...runs].reverse().map((run, index) => {
      const label = `${runLabel(run)}: ${run.state}`;
      return ui.svg("a", { href: runHref(context, job, run.run), "aria-label": label },
        ui.svg("rect", {
          class: `tone-${toneOf(run.state)}`, x: index * SQUARE_PITCH,
          width: SQUARE, height: SQUARE, rx: 3,
        }, ui.svg("title", null, label)));
    }));
}

/** Each call looks at a limited number of jobs, so a page of matches can take several calls. */
async function loadPage(context: Context, { failing, search, after }: JobQuery): Promise<JobPage> {
  const read = (from: string) => context.call<JobPage>("list_jobs",
    { search: search || undefined, failing: failing || undefined, after: from });
  const minJobs = failing ? PAGE_SIZE : 1;
  let page = await read(after);
  const jobs = [...page.jobs];
  while (jobs.length < minJobs && page.next && !context.signal.aborted) {
    page = await read(page.next);
    jobs.push(...page.jobs);
  }
  return { ...page, jobs };
}

/** The first page of all jobs begins with the failed ones, also those of later pages. */
async function loadJobs(context: Context, query: JobQuery) {
  const [page, failed] = await Promise.all([loadPage(context, query),
    query.failing || query.after ? null : loadPage(context, { ...query, failing: true })]);
  const first = failed?.jobs ?? [];
  const names = new Set(first.map(({ job }) => job));
  return {
    ...page, query,
    jobs: [...first, ...page.jobs.filter(({ job }) => !names.has(job))],
    moreFailed: first.length > 0 && Boolean(failed?.next),
  };
}

function listHref(context: Context, { failing, search, after }: JobQuery): string {
  return context.href(...failing ? ["failed"] : [],
    ...search ? ["search", search] : after ? ["after"] : [], ...after ? [after] : []);
}

/** The inverse of `listHref`. Returns null if the route is not a list of jobs. */
export function queryOf(route: readonly string[]): JobQuery | null {
  const failing = route[0] === "failed";
  const [view, first = "", second = ""] = route.slice(Number(failing));
  if (view === "search") return { failing, search: first, after: second };
  return view === undefined || view === "after" ? { failing, search: "", after: first } : null;
}

function noJobs({ ui }: Context, { search, after }: JobQuery): Child {
  if (search) return ui.empty(`No job's name contains “${search}”`);
  if (after) return ui.empty("No more jobs");
  return ui.empty("No jobs yet",
    "A job is a set of tasks with dependencies, and an optional schedule.", DEFINE);
}

export function jobList(context: Context, initial: JobQuery): Child {
  const { ui } = context;
  const columns: Column<Job>[] = [
    ["Job", ({ job }) => ui.link(context.href("job", job), job)],
    ["State", job => jobState(context, job)],
    ["Schedule", job => schedule(context, job)],
    ["Last success", job => ui.time(job.last_success_ms)],
    ["Next run", job => ui.time(job.paused ? 0 : job.next_ms)],
    ["Recent runs", job => recentRuns(context, job)],
    ["", job => !job.quarantined && jobButtons(context, job), "right"],
  ];
  let wanted = initial;
  const field = ui.h("input", { type: "search", name: "search", value: initial.search,
                                placeholder: "Search by name…", "aria-label": "Search by name" });
  field.addEventListener("input", () => {
    wanted = { ...wanted, search: field.value.trim(), after: "" };
    history.replaceState(null, "", listHref(context, wanted));
    context.refresh();
  });
  const load = () => loadJobs(context, wanted);
  return [
    ui.h("div", { class: "row" }, field),
    initial.failing && failedRunList(context, undefined, () => wanted.search),
    context.live(load, ({ query, jobs, next, all_paused, moreFailed }) => [
      all_paused && ui.notice("warn", "All jobs are paused. ",
        ui.button("Resume all", () => context.call("control", { action: "resume_all" }))),
      moreFailed && ui.notice("warn", "This page has no room for further failed jobs. ",
        ui.link(listHref(context, { ...query, failing: true }), "Show all failed jobs")),
      query.failing
        ? jobs.length > 0 && ui.card("Jobs that are still failing", ui.table(columns, jobs))
        : ui.card(null, ui.table(columns, jobs, noJobs(context, query))),
      ui.pages(query.after && listHref(context, { ...query, after: "" }),
        next && listHref(context, { ...query, after: next })),
    ]),
  ];
}
