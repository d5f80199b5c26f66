// A job's tasks by its runs: one square for each task in each run.

import type { Child, Context, Tone } from "troupe/console";
import { JobDetails, Run, Task, runHref, runLabel, toneOf, words } from "./model";

const MAX_RUNS = 25;
const MAX_TASKS = 200;
const SQUARE = 18;
const PITCH = 22;
const BAR_HEIGHT = 48;
const START_TIME_HEIGHT = 108;
const CHARACTER_WIDTH = 7.3;
const MAX_NAME_LENGTH = 32;

interface Cell {
  task: string;
  tone: Tone;
  description: string;
}

interface GridColumn {
  run: Run;
  cells: Cell[];
}

/** A fanned-out task is one cell, which summarises its items. */
function cellsOf(tasks: Task[]): Cell[] {
  const items = new Map<string, Task[]>();
  for (const task of tasks) {
    const [name, item] = task.task.split("~");
    if (!items.has(name)) items.set(name, []);
    if (item !== undefined) items.get(name)?.push(task);
  }
  return tasks.filter(({ task }) => items.has(task)).map(({ task, state, attempts }) => {
    const own = items.get(task) ?? [];
    const attempt = attempts[attempts.length - 1]?.attempt ?? 0;
    const succeeded = own.filter(item => item.state === "succeeded").length;
    return {
      task,
      tone: own.some(item => toneOf(item.state) === "info") ? "info" : toneOf(state),
      description: words(state) + (own.length > 0 ? `, ${succeeded} of ${own.length} succeeded`
        : attempt > 1 ? `, attempt ${attempt}` : ""),
    };
  });
}

/** Returns a function that loads the grid. It reads a run that has ended only once. */
function gridLoader(context: Context, job: string) {
  let known: GridColumn[] = [];
  return async () => {
    const { summary, definition } = await context.call<JobDetails>("describe_job", { job });
    const columns: GridColumn[] = [];
    for (const run of summary.runs.slice(0, MAX_RUNS).reverse()) {
      if (context.signal.aborted) break;
      const same = known.find(column => column.run.run === run.run &&
        run.state !== "active" && column.run.ended_ms === run.ended_ms);
      columns.push(same ?? { run, cells: cellsOf(await loadTasks(context, job, run.run)) });
    }
    known = columns;
    // Earlier revisions of the job may have had other tasks.
    const names = new Set([...definition.tasks.map(({ name }) => name),
      ...columns.flatMap(({ cells }) => cells.map(({ task }) => task))]);
    return { columns, names: [...names] };
  };
}

async function loadTasks(context: Context, job: string, run: string): Promise<Task[]> {
  try {
    return (await context.call<{ tasks?: Task[] }>("describe_run", { job, run })).tasks ?? [];
  } catch (error) {
    if (context.ui.isError(error, "no_node")) return [];  // The run was deleted a moment ago.
    throw error;
  }
}

const rowTop = (row: number) => BAR_HEIGHT + 10 + row * PITCH;
const duration = ({ started_ms, ended_ms }: Run) => Math.max(0, ended_ms - started_ms);

function drawRowLabels({ ui }: Context, names: string[], longestMs: number): Child {
  const labels = names.map(name =>
    (name.length > MAX_NAME_LENGTH ? `${name.slice(0, MAX_NAME_LENGTH - 1)}…` : name));
  const scale = longestMs > 0 ? `up to ${ui.format.duration(longestMs)}` : "";
  const caption = (text: string, y: number) => ui.svg("text", { class: "muted", y }, text);
  return ui.svg("svg", {
    width: CHARACTER_WIDTH * Math.max(8, scale.length, ...labels.map(text => text.length)) + 16,
    height: rowTop(names.length) + START_TIME_HEIGHT,
  },
  caption("Duration", BAR_HEIGHT - 18), caption(scale, BAR_HEIGHT - 3),
  labels.map((text, row) => ui.svg("text", { class: "mono", y: rowTop(row) + 13 }, text,
    ui.svg("title", null, names[row]))),
  caption("Started", rowTop(names.length) + 15));
}

function drawGrid(context: Context, job: string, names: string[], columns: GridColumn[]): Child {
  const { ui } = context;
  const longestMs = Math.max(...columns.map(({ run }) => duration(run)));
  const shape = (href: string, text: string, tone: Tone, y: number, height: number, mark?: Child) =>
    ui.svg("a", { href, "aria-label": text }, ui.svg("rect",
      { class: `tone-${tone}`, y, width: SQUARE, height, rx: 3 }, ui.svg("title", null, text)),
    mark);
  // A cross marks a failure for users who cannot tell red from green.
  const cross = (y: number) => ui.svg("path", { class: "mark", d: `M5 ${y + 5}l8 8m0-8-8 8` });
  const drawColumn = ({ run, cells }: GridColumn, index: number): Child => {
    const height = Math.max(6, BAR_HEIGHT * duration(run) / (longestMs || 1));
    const summary = `${runLabel(run)}: ${run.state}` +
      (run.ended_ms > 0 ? ` after ${ui.format.duration(duration(run))}` : "");
    return ui.svg("g", { transform: `translate(${index * PITCH})` },
      shape(runHref(context, job, run.run), summary, toneOf(run.state), BAR_HEIGHT - height,
        height),
      cells.filter(({ task }) => names.includes(task)).map(({ task, tone, description }) => {
        const y = rowTop(names.indexOf(task));
        return shape(runHref(context, job, run.run, task),
          `${task} in ${runLabel(run)}: ${description}`, tone, y, SQUARE,
          tone === "bad" && cross(y));
      }),
      ui.svg("text", { class: "muted", "text-anchor": "end",
                       transform: `translate(13 ${rowTop(names.length) + 4}) rotate(-90)` },
      run.started_ms > 0 ? ui.format.date(run.started_ms).slice("2026-".length) : "not started"));
  };
  return ui.h("div", { class: "matrix" }, drawRowLabels(context, names, longestMs),
    ui.h("div", { class: "scroll" }, ui.svg("svg", {
      role: "group", "aria-label": "Grid of tasks by runs", width: columns.length * PITCH,
      height: rowTop(names.length) + START_TIME_HEIGHT,
    }, columns.map(drawColumn))));
}

export function runGrid(context: Context, job: string): Child {
  const { ui } = context;
  const legend: [string, Tone][] = [["succeeded", "good"], ["× failed", "bad"],
    ["running", "info"], ["waiting for a worker or a retry", "warn"],
    ["blocked, skipped or cancelled", "neutral"]];
  return context.live(gridLoader(context, job), ({ columns, names }) => {
    if (columns.length === 0) {
      return ui.card(null,
        ui.empty("No runs yet", undefined, `troupe tasks run ${job} --key first`));
    }
    return ui.card("Tasks by runs, the newest on the right", [
      drawGrid(context, job, names.slice(0, MAX_TASKS), columns),
      ui.h("div", { class: "row" }, legend.map(([text, tone]) => ui.badge(text, tone))),
      names.length > MAX_TASKS &&
        ui.h("p", { class: "muted" }, `The first ${MAX_TASKS} of ${names.length} tasks.`),
    ]);
  });
}
