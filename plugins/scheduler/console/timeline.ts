// A run's attempts as bars on a time axis.

import type { Child, Context, Tone } from "troupe/console";
import { Attempt, Run, Task, toneOf, words } from "./model";

const MAX_ROWS = 100;
const ROW_HEIGHT = 26;
const BAR_HEIGHT = 14;
const AXIS_HEIGHT = 24;
const MIN_BAR_PERCENT = 0.6;
const MAX_TICKS = 4;
const SECOND = 1000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const TICK_STEPS = [10, 20, 50, 100, 200, 500,
  ...[1, 2, 5, 10, 15, 30].map(count => count * SECOND),
  ...[1, 2, 5, 10, 15, 30].map(count => count * MINUTE),
  ...[1, 2, 6, 12].map(count => count * HOUR)];

function tickStep(spanMs: number): number {
  const day = 24 * HOUR;
  return TICK_STEPS.find(step => spanMs / step <= MAX_TICKS) ??
    Math.ceil(spanMs / MAX_TICKS / day) * day;
}

function attemptTone(task: Task, attempt: Attempt): Tone {
  if (attempt.ended_ms === 0) return toneOf(task.state);
  if (attempt.reason === "completed") return "good";
  return attempt.reason.startsWith("cancel") ? "neutral" : "bad";
}

/** `nowMs` ends the bars of running attempts. */
export function timeline(context: Context, run: Run, tasks: Task[], nowMs: number): Child {
  const { ui } = context;
  const attempted = tasks.filter(task => task.attempts.length > 0)
    .sort((left, right) => left.attempts[0].assigned_ms - right.attempts[0].assigned_ms);
  if (attempted.length === 0) {
    return ui.empty("No task has started", run.state === "active" && "Tasks need a worker.",
      run.state === "active" ? "troupe worker --shell" : undefined);
  }
  const rows = attempted.slice(0, MAX_ROWS);
  // The browser's clock may be behind the leader's.
  const end = Math.max(run.ended_ms || nowMs, ...rows.flatMap(task =>
    task.attempts.map(attempt => attempt.ended_ms || attempt.assigned_ms)));
  const span = Math.max(1, end - run.started_ms);
  const percent = (offsetMs: number) => 100 * Math.max(0, offsetMs) / span;
  const height = rows.length * ROW_HEIGHT;

  const axis: Child[] = [];
  for (let offset = 0; percent(offset) < 88; offset += tickStep(span)) {
    const x = `${percent(offset)}%`;
    axis.push(ui.svg("line", { class: "gridline", x1: x, x2: x, y1: 0, y2: height + AXIS_HEIGHT }),
      ui.svg("text", { x, dx: 4, y: height + 17, "font-size": 11 },
        offset === 0 ? "0" : ui.format.duration(offset)));
  }
  const bars = rows.map((task, row) => task.attempts.map(attempt => {
    const length = (attempt.ended_ms || end) - attempt.assigned_ms;
    const width = Math.max(MIN_BAR_PERCENT, percent(length));
    return ui.svg("rect", {
      class: `tone-${attemptTone(task, attempt)}`, rx: 3, height: BAR_HEIGHT, width: `${width}%`,
      x: `${Math.min(percent(attempt.assigned_ms - run.started_ms), 100 - width)}%`,
      y: row * ROW_HEIGHT + (ROW_HEIGHT - BAR_HEIGHT) / 2,
    }, ui.svg("title", null, `${task.task}, attempt ${attempt.attempt} on ${attempt.worker}: ` +
      `${ui.format.duration(length)}, ${attempt.ended_ms ? words(attempt.reason) : task.state}`));
  }));

  // The content security policy forbids style attributes, but not the style property.
  const names = ui.h("div", null, rows.map(({ task }) => {
    const name = ui.h("div", { title: task }, task);
    Object.assign(name.style, { lineHeight: `${ROW_HEIGHT}px`, overflow: "hidden",
      textOverflow: "ellipsis", whiteSpace: "nowrap" });
    return name;
  }));
  const chart = ui.h("div", null, names, ui.svg("svg", {
    role: "img", "aria-label": "Timeline of the attempts", width: "100%",
    height: height + AXIS_HEIGHT,
  }, axis, bars));
  Object.assign(chart.style,
    { display: "grid", gridTemplateColumns: "fit-content(30%) minmax(0, 1fr)", gap: "16px" });
  return [chart, attempted.length > MAX_ROWS &&
    ui.h("p", { class: "muted" }, `The first ${MAX_ROWS} of ${attempted.length} started tasks.`)];
}
