// The list of jobs, and one job with its runs.

import type { Child, Column, Context } from "troupe/console";
import { jobButtons, runButton } from "./actions";
import { jobGraph } from "./dag";
import { Job, JobDetails, elapsed, runHref, stateBadge, toneOf } from "./model";

const DEFINE = "echo '{ name: hello, tasks: [ { name: greet, command: echo hi } ] }' |\n" +
  "  troupe tasks define -";
const SQUARE = 14;
const SQUARE_PITCH = 17;

function schedule({ ui }: Context, job: Job): Child {
  if (!job.schedule) return ui.h("span", { class: "muted" }, "none");
  return [ui.h("span", { class: "mono" }, job.schedule),
    job.timezone && [" ", ui.h("span", { class: "muted" }, job.timezone)]];
}

function jobState({ ui }: Context, job: Job): Child {
  if (job.quarantined) return ui.badge("quarantined", "bad");
  if (job.paused) return ui.badge("paused", "warn");
  return job.active_runs > 0 ? ui.badge(`${job.active_runs} active`, "info") : ui.badge("idle");
}

/** One square per run, the newest on the right. */
function recentRuns(context: Context, { job, runs }: Job): Child {
  const { ui } = context;
  if (runs.length === 0) return "–";
  return ui.svg("svg", { width: runs.length * SQUARE_PITCH, height: SQUARE },
    [...runs].reverse().map(({ run, state }, index) =>
      ui.svg("a", { href: runHref(context, job, run), "aria-label": `${run}: ${state}` },
        ui.svg("rect", {
          class: `tone-${toneOf(state)}`, x: index * SQUARE_PITCH,
          width: SQUARE, height: SQUARE, rx: 3,
        }, ui.svg("title", null, `${run}: ${state}`)))));
}

export function jobList(context: Context, after: string): Child {
  const { ui } = context;
  const columns: Column<Job>[] = [
    ["Job", ({ job }) => ui.link(context.href("job", job), job)],
    ["State", job => jobState(context, job)],
    ["Schedule", job => schedule(context, job)],
    ["Next run", job => ui.time(job.paused ? 0 : job.next_ms)],
    ["Recent runs", job => recentRuns(context, job)],
    ["", job => !job.quarantined && jobButtons(context, job), "right"],
  ];
  const load = () =>
    context.call<{ jobs: Job[]; next: string; all_paused: boolean }>("list_jobs", { after });
  return context.live(load, ({ jobs, next, all_paused }) => [
    all_paused && ui.notice("warn", "All jobs are paused. ",
      ui.button("Resume all", () => context.call("control", { action: "resume_all" }))),
    ui.card(null, ui.table(columns, jobs, ui.empty(after ? "No more jobs" : "No jobs yet",
      "A job is a set of tasks with dependencies, and an optional schedule.", DEFINE))),
    ui.h("div", { class: "row" }, after && ui.link(context.href(), "First page"),
      next && ui.link(context.href("after", next), "Next page")),
  ]);
}

function runTable(context: Context, { job, runs }: Job): Child {
  const { ui } = context;
  return ui.card("Latest runs", ui.table([
    ["Run", ({ run }) => ui.link(runHref(context, job, run), run)],
    ["State", run => stateBadge(context, run)],
    ["Started", run => ui.time(run.started_ms)],
    ["Duration", run => elapsed(context, run.started_ms, run.ended_ms), "right"],
    ["Tasks", run => run.tasks, "right"],
    ["", run => runButton(context, job, run), "right"],
  ], runs, ui.empty("No runs yet", undefined, `troupe tasks run ${job} --key first`)));
}

export function jobView(context: Context, job: string): Child {
  const { ui } = context;
  const load = () => context.call<JobDetails>("describe_job", { job });
  return [
    ui.header(job, { trail: [["Jobs", context.href()]] }),
    context.live(load, ({ summary, definition }) => [
      ui.card("Definition", ui.properties([
        ["State", jobState(context, summary)],
        ["Schedule", schedule(context, summary)],
        ["Next run", ui.time(summary.paused ? 0 : summary.next_ms)],
        ["Overlap", definition.overlap],
        ...definition.follows.map(other =>
          ["Follows", ui.link(context.href("job", other), other)] as const),
        ["Revision", summary.revision],
      ]), jobButtons(context, summary)),
      ui.card("Graph", jobGraph(context, definition.tasks)),
      runTable(context, summary),
    ]),
  ];
}
