// The top of the overview, which says whether the applications' work is all right.
import type { Child, Tone } from "troupe/console";
import { Finding, Health } from "../health";
import { Recipe } from "../recipes";
import { h } from "../toolkit/dom";
import { muted } from "../toolkit/widgets";
import { Visit } from "../visit";
import { concernsWork, serverFinding, toneOf, workFinding } from "./findings";
import { RecipeTile, TileLoader, tileCard, troubleOf } from "./tiles";

/** The view only looks at values that are loaded elsewhere, so it can do that often. */
const redrawMs = 200;

interface Work {
  /** The server's status. It is undefined before the first answer, as are the tiles. */
  status?: string;
  isAlone: boolean;
  findings: Finding[];
  tiles?: RecipeTile[];
}

const isProblem = (finding: Finding): boolean =>
  concernsWork(finding) && toneOf(finding) !== "info";

function needsAttention(tile: RecipeTile, findings: Finding[]): boolean {
  return tile.figures.some(troubleOf) ||
    findings.some(finding => isProblem(finding) && finding.mount === tile.mount);
}

/** The work is all right only if the server and every readable recipe have answered. */
function verdictOf({ status, findings, tiles }: Work): [tone: Tone, title: string, text: string] {
  const titles = (selects: (tile: RecipeTile) => boolean): string =>
    (tiles ?? []).filter(selects).map(({ title }) => title).join(", ");
  if (status === "unreachable" || status === "starting")
    return ["neutral", "The state of your work is unknown", "This server is not serving."];
  if ((status && status !== "serving") || findings.some(finding => toneOf(finding) === "bad"))
    return ["bad", "Your work is at risk", "The servers need attention now."];
  const troubled = titles(tile => needsAttention(tile, findings));
  if (troubled || findings.some(isProblem)) return ["warn", "Your work needs attention", troubled];
  const failed = titles(({ state }) => state === "failed");
  if (failed) return ["warn", "Some of your work cannot be checked", failed];
  if (!status || !tiles || titles(({ state }) => state === "loading"))
    return ["neutral", "Checking your work…", ""];
  if (titles(({ state }) => state === "denied") && !titles(({ figures }) => figures.length > 0))
    return ["neutral", "The state of your work is unknown", "You may not read any recipe."];
  return ["good", "Your work is all right", findings.every(concernsWork) ? ""
    : "The servers have findings, which are listed below."];
}

/** `health` returns null while the server does not answer. */
export function workSummary(visit: Visit, isAdmin: boolean, health: () => Health | null | undefined,
                            recipes: () => Recipe[] | undefined): Child {
  const loader = new TileLoader(visit);
  let lastAnswer: Health | undefined;
  const load = async (): Promise<Work> => {
    const mounted = recipes();
    lastAnswer = health() ?? lastAnswer;
    const findings = lastAnswer?.ensemble_findings ?? [];
    return {
      status: health() === null ? "unreachable" : lastAnswer?.status,
      isAlone: lastAnswer?.mode === "standalone",
      findings,
      tiles: mounted && loader.poll(mounted, findings),
    };
  };
  return visit.live(load, work => {
    const { findings, isAlone, tiles = [] } = work;
    const [tone, title, text] = verdictOf(work);
    const comesFirst = (finding: Finding) => concernsWork(finding) || toneOf(finding) === "bad";
    const draw = (finding: Finding): Child => (concernsWork(finding)
      ? workFinding(visit, finding, recipes() ?? [], isAdmin)
      : serverFinding(finding, isAlone, isAdmin));
    return [
      h("div", { class: `verdict tone-${tone}` }, h("h2", null, title), muted(text)),
      findings.filter(comesFirst).map(draw),
      tiles.length > 0 && h("div", { class: "tiles" },
        tiles.map(tile => tileCard(tile, needsAttention(tile, findings)))),
      h("h2", { class: "section" }, "Servers"),
      findings.filter(finding => !comesFirst(finding)).map(draw),
    ];
  }, redrawMs);
}
