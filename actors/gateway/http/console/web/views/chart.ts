// A small line chart of recent samples.
import type { Tone } from "troupe/console";
import { h, svg } from "../toolkit/dom";
import { ui } from "../toolkit/index";
import { Measure, Sample } from "./metrics";

export type Series = [label: string, measure: Measure];

const tones: Tone[] = ["info", "good"];
const minWindowMs = 10000;
/** Samples that are further apart enclose a time in which the page was not looking. */
const maxStepMs = 5000;

/** Returns the next of 1, 2, 5, 10, 20 and so on, which also goes below 1. */
function roundUp(value: number): number {
  if (!(value > 0)) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  return ([1, 2, 5].find(step => step * power >= value) ?? 10) * power;
}

/** Splits the points at their gaps. */
function runsOf(points: number[][]): number[][][] {
  const runs: number[][][] = [[]];
  for (const point of points) {
    if (Number.isFinite(point[1])) runs[runs.length - 1].push(point);
    else runs.push([]);
  }
  return runs.filter(run => run.length > 0);
}

export function chart(title: string, samples: Sample[], series: Series[],
                      label: (value: number) => string): HTMLElement {
  const now = samples[samples.length - 1].atMs;
  const windowMs = Math.max(minWindowMs, now - (samples[1]?.atMs ?? now));
  const values = series.map(([, measure]) => samples.slice(1).map((sample, index) =>
    (sample.atMs - samples[index].atMs > maxStepMs ? NaN : measure(samples[index], sample))));
  const known = values.flat().filter(Number.isFinite);
  const top = roundUp(Math.max(0, ...known));
  const lines = values.map((line, index) => svg("g", { class: `series tone-${tones[index]}` },
    runsOf(line.map((value, at) =>
      [100 - 100 * (now - samples[at + 1].atMs) / windowMs, 100 - 100 * value / top]))
      .map(run => [
        svg("path", { class: "area", d: `M${run[0][0]} 100L${run.join(" ")}V100z` }),
        svg("path", { d: `M${run.join(" ")}h0` })])));
  const legend = series.map(([name], index) => {
    const latest = values[index].slice(-10).filter(Number.isFinite).pop();
    return h("span", { class: `legend tone-${tones[index]}` }, name, " ",
      h("strong", null, latest === undefined ? "–" : label(latest)));
  });
  return ui.card(title, h("div", { class: "chart" },
    h("div", { class: "row" }, legend),
    h("small", null, known.length > 0 ? label(top) : "No activity yet"),
    svg("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none", role: "img",
                 "aria-label": `Chart of ${title}` },
    svg("path", { class: "gridline", d: "M0 0h100M0 50h100M0 100h100" }), lines),
    h("div", { class: "axis" },
      h("small", null, `${ui.format.duration(Math.round(windowMs / 1000) * 1000)} ago`),
      h("small", null, "now"))));
}
