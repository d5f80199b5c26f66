// One job with its definition and its runs.

import type { Child, Context } from "troupe/console";
import { jobButtons, runButton, tenantLimitButton } from "./actions";
import { backfill } from "./backfill";
import { BacklogQuery, backlogList, tenantFilter } from "./backlog_list";
import { jobGraph } from "./dag";
import { definitionCards } from "./definition_view";
import { failedRunList } from "./failed_runs";
import { runSearch, tenantCard, volumeFigures } from "./job_volume";
import { Environment, Job, JobDefinition, JobDetails, elapsed, runLink, stateBadge } from "./model";
import { runGrid } from "./run_grid";
import { Waiting } from "./worker_list";

export function schedule({ ui }: Context, job: Job): Child {
  if (!job.schedule) return ui.h("span", { class: "muted" }, "none");
  return [ui.h("span", { class: "mono" }, job.schedule),
    job.timezone && [" ", ui.h("span", { class: "muted" }, job.timezone)]];
}

export function jobState({ ui }: Context, job: Job): Child {
  if (job.quarantined) return ui.badge("quarantined", "bad");
  const activity = job.paused ? ui.badge("paused", "warn")
    : job.active_runs > 0 && ui.badge(`${job.active_runs} active`, "info");
  const badges = [job.failing && ui.badge("failed", "bad"), activity,
    job.backlog && ui.badge(`${ui.format.count(job.backlog.runs)} in the backlog`, "warn"),
  ].filter(Boolean);
  return badges.length > 0 ? badges.map(badge => [badge, " "]) : ui.badge("idle");
}

function lines({ ui }: Context, texts: string[]): Child {
  return texts.length > 0 && texts.map(text => ui.h("div", { class: "mono" }, text));
}

function variables(context: Context, { env }: Environment): Child {
  return lines(context, env.map(({ name, value }) => `${name}=${value}`));
}

function failureAction(context: Context, { on_failure }: JobDefinition): Child {
  const { ui } = context;
  const [kind, target] = Object.entries(on_failure ?? {}).find(([, value]) => value) ?? [];
  return target && [`${kind} `, kind === "job" ? ui.link(context.href("job", target), target)
    : ui.h("span", { class: "mono" }, target)];
}

/** Leaves out the keys that the job does not use. */
function jobProperties(context: Context, { summary, definition }: JobDetails): Child {
  const { ui } = context;
  const { parameters, parameters_base64 } = definition;
  const entries: (readonly [string, Child])[] = [
    ["State", jobState(context, summary)],
    ["Schedule", schedule(context, summary)],
    ["Skipped dates", definition.skip_dates.join(", ")],
    ["Last success", ui.time(summary.last_success_ms)],
    ["Next run", ui.time(summary.paused ? 0 : summary.next_ms)],
    ["Overlap", definition.overlap],
    ["Tenant limit", definition.tenant_limit > 0 && ui.format.count(definition.tenant_limit)],
    ...definition.follows.map(other =>
      ["Follows", ui.link(context.href("job", other), other)] as const),
    ["On failure", failureAction(context, definition)],
    ["Parameters", parameters && ui.code(parameters)],
    ["Parameters (base64)", parameters_base64 && ui.code(parameters_base64)],
    ["Environment", variables(context, definition)],
    ["Secrets", lines(context, definition.secrets)],
    ["Job set", definition.job_set],
    ["Defined by", summary.by_program && "a program"],
    ["Revision", summary.revision],
  ];
  return ui.properties(entries.filter(([, value]) => value));
}

function taskEnvironments(context: Context, definition: JobDefinition): Child {
  const { ui } = context;
  const tasks = definition.tasks.filter(({ env, secrets }) => env.length + secrets.length > 0);
  return tasks.length > 0 && ui.card("Environment of single tasks", ui.table([
    ["Task", task => task.name],
    ["Environment", task => variables(context, task) || "–"],
    ["Secrets", task => lines(context, task.secrets) || "–"],
  ], tasks));
}

function runTable(context: Context, { job, runs }: Job): Child {
  const { ui } = context;
  return ui.card("Latest runs", ui.table([
    ["Run", run => [runLink(context, job, run),
      run.tenant && ui.h("div", { class: "muted" }, `for ${run.tenant}`)]],
    ["State", run => [stateBadge(context, run),
      run.waiting && ui.h("div", { class: "muted" }, run.waiting)]],
    ["Started", run => [ui.time(run.waiting ? 0 : run.started_ms),
      run.started_by && ui.h("div", { class: "muted" }, `by ${run.started_by}`)]],
    ["Duration", run => elapsed(context, run.started_ms, run.ended_ms), "right"],
    ["Tasks", run => run.tasks, "right"],
    ["", run => runButton(context, job, run), "right"],
  ], runs, ui.empty("No runs yet", undefined, `troupe tasks run ${job} --key first`)));
}

function heldNotice(context: Context, { job, held_fire_times: held }: Job): Child {
  const { ui } = context;
  const dismiss = () => ui.form({
    title: `Dismiss the held work of ${job}?`, action: "Dismiss", danger: true,
    body: "No held fire time will start, and all held runs are cancelled.",
  }, [], () => context.call("control", { action: "dismiss_held", job, all_held: true }));
  const release = () => ui.form({
    title: `Release the held runs of ${job}?`, action: "Release",
    body: "Their unfinished tasks execute, even if they ran before the restore.",
  }, [], () => context.call("control", { action: "release_held", job }));
  return held > 0 && ui.notice("warn",
    `${held} held ${held === 1 ? "run" : "runs"} may have run before a restore; see `,
    ui.h("code", null, `troupe tasks explain ${job}`),
    ". Release the runs and backfill the fire times that did not run, and dismiss the rest. ",
    ui.button("Release", release), " ", ui.button("Dismiss", dismiss));
}

function repairNotice({ ui }: Context, { job, repairable_runs: runs }: Job): Child {
  return runs > 0 && ui.notice("warn",
    `${ui.format.count(runs)} failed ${runs === 1 ? "run" : "runs"} can be repaired, here or with `,
    ui.h("code", null, `troupe tasks rerun ${job} --failed`), ".");
}

/** Returns why the job's ready tasks, or the next runs of its backlog, get no worker. */
async function loadObstacles(context: Context, { job, active_runs, backlog, paused }: Job) {
  if ((active_runs === 0 && !backlog) || paused) return [];
  // The names of a job's kinds begin with its own name and a dot.
  const { kinds } = await context.call<{ kinds: Waiting[] }>("list_waiting", { after: `${job}.` });
  return [...new Set(kinds.filter(kind => kind.job === job && kind.reason).map(
    ({ reason, labels }) => reason + (labels.length > 0 ? ` (labels: ${labels.join(", ")})` : "")))];
}

function obstacleNotice(context: Context, obstacles: string[]): Child {
  const { ui } = context;
  return obstacles.length > 0 && ui.notice("warn",
    `The job's tasks wait for a worker: ${obstacles.join("; ")}. `,
    ui.link(context.href("workers"), "Show the workers"));
}

function jobHeader(context: Context, job: string, tab: string): Child {
  const { ui } = context;
  return [
    ui.header(job, { trail: [["Jobs", context.href()]] }),
    ui.tabs([["Details", context.href("job", job)], ["Backlog", context.href("backlog", job)],
      ["Grid", context.href("grid", job)], ["Definition", context.href("definition", job)]], tab),
  ];
}

export function backlogView(context: Context, job: string, query: BacklogQuery): Child {
  return [jobHeader(context, job, "Backlog"),
    context.ui.h("div", { class: "row" }, runSearch(context, job), tenantFilter(context, job, query)),
    backlogList(context, job, query)];
}

export function gridView(context: Context, job: string): Child {
  return [jobHeader(context, job, "Grid"), runGrid(context, job)];
}

export function definitionView(context: Context, job: string, revision: number): Child {
  return [jobHeader(context, job, "Definition"), definitionCards(context, job, revision)];
}

export function jobView(context: Context, job: string): Child {
  const { ui } = context;
  const loadAll = async () => {
    const details = await context.call<JobDetails>("describe_job", { job });
    return { ...details, obstacles: await loadObstacles(context, details.summary) };
  };
  // The two parts around the failed runs share their calls. The second one reports a missing job.
  let loading: ReturnType<typeof loadAll> | undefined;
  const load = () => (loading ??= loadAll().finally(() => (loading = undefined)));
  const loadIfReadable = () => load().catch(error => {
    if (!ui.isError(error, "no_node", "no_auth")) throw error;
    return null;
  });
  return [
    jobHeader(context, job, "Details"),
    runSearch(context, job),
    context.live(loadIfReadable, details => details && [
      volumeFigures(context, details.summary),
      obstacleNotice(context, details.obstacles),
      heldNotice(context, details.summary),
      repairNotice(context, details.summary),
    ]),
    failedRunList(context, job),
    context.live(load, ({ summary, definition }) => [
      tenantCard(context, summary),
      ui.card("Overview", jobProperties(context, { summary, definition }), [
        jobButtons(context, summary),
        tenantLimitButton(context, { summary, definition }),
        (summary.schedule || summary.held_fire_times > 0) &&
          ui.button("Backfill", () => backfill(context, summary)),
      ]),
      ui.card("Graph", jobGraph(context, definition.tasks)),
      taskEnvironments(context, definition),
      runTable(context, summary),
    ]),
  ];
}
