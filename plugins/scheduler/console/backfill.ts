// The dialog that starts the runs of past fire times, and its report.

import type { Child, Context } from "troupe/console";
import { Job, Run, runHref, stateBadge } from "./model";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

interface Backfill {
  fire_times: number;
  existing: Run[];
  more: boolean;
  left_out: number;
  left_out_until_ms: number;
}

/** Returns a function that gives the date of a moment in `zone`, as that date's midnight in UTC. */
function calendarOf(zone: string): (unixMs: number) => number {
  const format = new Intl.DateTimeFormat("en-US",
    { timeZone: zone, year: "numeric", month: "numeric", day: "numeric" });
  return unixMs => {
    const parts = format.formatToParts(unixMs);
    const part = (type: string) => Number(parts.find(found => found.type === type)?.value);
    return Date.UTC(part("year"), part("month") - 1, part("day"));
  };
}

/** Searches for the date's first minute, because some days have no 00:00 or two of them. */
function startOfDay(date: number, zone: string): number {
  const dateAt = calendarOf(zone);
  let [before, start] = [date - DAY_MS, date + DAY_MS];
  while (start - before > MINUTE_MS) {
    const middle = before + Math.floor((start - before) / 2 / MINUTE_MS) * MINUTE_MS;
    if (dateAt(middle) < date) before = middle;
    else start = middle;
  }
  return start;
}

const dateText = (date: number): string => new Date(date).toISOString().slice(0, 10);

function parseDate(text: string): number {
  const date = Date.parse(`${text.trim()}T00:00:00Z`);
  if (Number.isNaN(date) || dateText(date) !== text.trim())
    throw new Error(`“${text}” is not a date. Write YYYY-MM-DD, such as 2026-11-22.`);
  return date;
}

async function report(context: Context,
                      range: { job: string; from_ms: number; until_ms: number }): Promise<Child> {
  const [{ ui }, { job }] = [context, range];
  const { fire_times, existing, more, left_out, left_out_until_ms } =
    await context.call<Backfill>("check_backfill", range);
  const omitted = more && left_out_until_ms > 0 ? "some" : left_out;
  return [
    ui.stats([["Fire times", ui.format.count(fire_times)],
      ["New runs", ui.format.count(fire_times - existing.length - left_out)],
      ["Existing runs", ui.format.count(existing.length)]]),
    omitted !== 0 && ui.notice("warn", `Left out: ${omitted} of the fire times may have run, but ` +
      "their history was evicted or lost in a restore. " +
      "“troupe tasks backfill --force” starts them."),
    more && ui.notice("info",
      "The range has further fire times. The backfill covers them, but these counts do not."),
    existing.length > 0 && ui.card("These runs exist and are not repeated", ui.table([
      ["Run", ({ run }) => ui.link(runHref(context, job, run), run)],
      ["State", run => stateBadge(context, run)],
    ], existing)),
  ];
}

export async function backfill(context: Context, { job, timezone }: Job): Promise<void> {
  const { ui } = context;
  const zone = timezone || "UTC";
  const yesterday = dateText(calendarOf(zone)(Date.now()) - DAY_MS);
  let outcome: Child;
  const started = await ui.form({
    title: `Backfill ${job}`, action: "Start",
    body: `Starts a run for each past fire time that has none. Dates are in ${zone}.`,
  }, [
    { name: "from", label: "First date", value: yesterday, required: true },
    { name: "until", label: "Last date", value: yesterday, required: true },
    { name: "max_active", label: "Runs at a time", kind: "number", value: "1", required: true },
  ], async ({ from, until, max_active }) => {
    const range = {
      job, from_ms: startOfDay(parseDate(from), zone),
      until_ms: startOfDay(parseDate(until) + DAY_MS, zone) - 1,
    };
    outcome = await report(context, range);
    await context.call("backfill", { ...range, max_active: Number(max_active) });
  });
  if (started) await ui.show(`Backfill of ${job}`, outcome);
}
