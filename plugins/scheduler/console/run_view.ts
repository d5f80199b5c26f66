// One run: its graph, timeline and tasks.

import type { Child, Context } from "troupe/console";
import { priorityButton, runButton, taskButtons } from "./actions";
import { runGraph } from "./dag";
import { Attempt, JobDetails, Run, Task, TaskDefinition, elapsed, runHref, runLabel, shownState,
  stateBadge, toneOf, words } from "./model";
import { placementEntries } from "./placement";
import { loadTask, taskCard } from "./task_card";
import { LogReader, loadTail, logHref } from "./task_log";
import { timeline } from "./timeline";

const MAX_ROWS = 200;

interface Outcome {
  text: string;
  summary?: Run;
  tasks?: Task[];
  waiting?: string;
  runs_ahead?: number;
  parameters?: string;
  parameters_base64?: string;
}

/** Shows what the run was started with. The server omits parameters that the user may not read. */
function requestCard(context: Context, { run, key, tenant, priority, placement }: Run,
                     { parameters, parameters_base64 }: Partial<Outcome>): Child {
  const { ui } = context;
  const entries: (readonly [string, Child])[] = [
    ["Key", key && ui.h("span", { class: "mono" }, key)],
    ["Name", key && !run.startsWith("k-") && ui.h("span", { class: "mono" }, run)],
    ["Tenant", tenant],
    ["Priority", priority >= 0 && `${priority}`],
    ...placementEntries(context, placement),
    ["Parameters", parameters && ui.code(parameters)],
    ["Parameters (base64)", parameters_base64 && ui.code(parameters_base64)],
  ];
  const given = entries.filter(([, value]) => value);
  return given.length > 0 && ui.card("Request", ui.properties(given));
}

/** The server gives -1 unless the run is in line. */
function positionText({ ui }: Context, ahead = -1): string {
  if (ahead < 0) return "";
  if (ahead === 0) return "It is next in its job. ";
  return `About ${ui.format.count(ahead)} ${ahead === 1 ? "run is" : "runs are"} ahead of it. `;
}

/** Returns null if the revision is no longer kept, or the caller may not read it. */
async function loadDefinition(context: Context, job: string, revision: number) {
  try {
    return (await context.call<JobDetails>("describe_job", { job, revision })).definition.tasks;
  } catch (error) {
    if (context.ui.isError(error, "no_node", "no_auth")) return null;
    throw error;
  }
}

function taskTable(context: Context, tasks: Task[], href: (task: string) => string,
                   buttons: (task: Task) => Child): Child {
  const { ui } = context;
  const last = (cell: (attempt: Attempt) => Child) => ({ attempts }: Task): Child =>
    attempts.length > 0 ? cell(attempts[attempts.length - 1]) : "–";
  const isDone = (task: Task) => Number(task.state === "succeeded");
  const shown = tasks.length <= MAX_ROWS ? tasks
    : [...tasks].sort((left, right) => isDone(left) - isDone(right)).slice(0, MAX_ROWS);
  const title = shown === tasks ? "Tasks" : `${MAX_ROWS} tasks, the succeeded ones last`;
  return ui.card(title, ui.table([
    ["Task", ({ task }) => ui.link(href(task), task)],
    ["State", task => stateBadge(context, task)],
    ["Worker", last(attempt => attempt.worker)],
    ["Error", last(attempt => attempt.error || "–")],
    ["Attempts", last(attempt => attempt.attempt), "right"],
    ["Duration", last(attempt => elapsed(context, attempt.assigned_ms, attempt.ended_ms)), "right"],
    ["", task => task.state === "dead" && buttons(task), "right"],
  ], shown));
}

/** The server sorts by name, which hides the flow and puts item 10 before item 2. */
function inDefinitionOrder(tasks: Task[], definition: TaskDefinition[]): Task[] {
  const positions = new Map(definition.map(({ name }, index) => [name, index]));
  const position = ({ task }: Task) => positions.get(task.split("~")[0]) ?? 0;
  const item = ({ task }: Task) => Number(task.split("~")[1] ?? -1);
  return [...tasks].sort((left, right) =>
    position(left) - position(right) || item(left) - item(right));
}

export function runView(context: Context, job: string, run: string, selected?: string): Child {
  const { ui } = context;
  const href = (task: string) => runHref(context, job, run, task);
  let definition: TaskDefinition[] | null = null;
  let revision: number | undefined;
  const log = new LogReader(context, job, run, selected ?? "");
  const header = (name: string) =>
    ui.header(name, { trail: [["Jobs", context.href()], [job, context.href("job", job)]] });
  let title = run;
  let heading = header(title);
  const load = async () => {
    const { text, summary, tasks = [], ...status } =
      await context.call<Outcome>("describe_run", { job, run });
    if (summary && runLabel(summary) !== title && !context.signal.aborted) {
      const named = header(title = runLabel(summary));
      heading.replaceWith(named);
      heading = named;
    }
    if (summary && !summary.in_backlog && summary.revision !== revision) {
      definition = await loadDefinition(context, job, summary.revision);
      revision = summary.revision;
    }
    const task = tasks.find(one => one.task === selected);
    return {
      summary, task, status,
      tasks: definition ? inDefinitionOrder(tasks, definition) : tasks,
      explanation: summary ? "" : text,
      details: task && await loadTask(context, job, run, task.task),
      tail: task && task.attempts.length > 0 ? await loadTail(context, log) : null,
      nowMs: summary?.state === "active" ? Date.now() : 0,
    };
  };
  return [
    heading,
    context.live(load, ({ summary, status, tasks, task, explanation, details, tail, nowMs }) => {
      if (!summary) return ui.card(null, ui.empty("There is no such run", explanation));
      const runButtons =
        [priorityButton(context, job, summary), " ", runButton(context, job, summary)];
      if (summary.in_backlog) {
        return [ui.notice("info", `This run has not started: ${summary.waiting}. `,
          positionText(context, status.runs_ahead), runButtons),
        requestCard(context, summary, status)];
      }
      const succeeded = tasks.filter(one => one.state === "succeeded").length;
      const buttons = (subject: Task) => taskButtons(context, job, summary, subject);
      const startedMs = summary.waiting ? 0 : summary.started_ms;
      return [
        ui.stats([
          ["State", words(shownState(summary)), toneOf(shownState(summary))],
          ["Tasks succeeded", `${succeeded} of ${summary.tasks}`],
          ["Started", ui.time(startedMs)],
          ["Duration", elapsed(context, startedMs, summary.ended_ms || nowMs),
            summary.overdue ? "warn" : undefined],
          ...summary.started_by ? [["Started by", summary.started_by] as const] : [],
          ...summary.repaired_by ? [["Repaired by", summary.repaired_by] as const] : [],
          ["Revision", definition && summary.revision
            ? ui.link(context.href("definition", job, `${summary.revision}`), summary.revision)
            : summary.revision || "–"],
        ]),
        summary.waiting && ui.notice("info", `This run waits its turn: ${summary.waiting}.`),
        !summary.waiting && status.waiting &&
          ui.notice("info", `This run waits: ${status.waiting}.`),
        summary.archived && ui.notice("info",
          "This run is in the history, which keeps only a summary. It cannot be repaired."),
        tasks.length < summary.tasks && ui.notice("info",
          `This run is large, so the page covers only its first ${tasks.length} tasks.`),
        ui.card("Graph", definition ? runGraph(context, definition, tasks, href, selected)
          : ui.empty(`Revision ${summary.revision} of the job is not available`),
        runButtons),
        task && details ? taskCard(context, task, details, tail,
          attempt => logHref(context, job, run, task.task, attempt), buttons(task))
          : selected && ui.notice("warn", `This run has no task ${selected}.`),
        requestCard(context, summary, status),
        ui.card("Timeline", timeline(context, summary, tasks, nowMs)),
        taskTable(context, tasks, href, buttons),
      ];
    }, 1000),
  ];
}
