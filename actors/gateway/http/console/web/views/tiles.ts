// The recipes' tiles on the overview.
import type { Child, Figure, Tile } from "troupe/console";
import { isError, messageOf } from "../api";
import { Finding } from "../health";
import { recipeEntries } from "../navigation";
import { Recipe, contextFor } from "../recipes";
import { h, icon } from "../toolkit/dom";
import { format } from "../toolkit/format";
import { link, muted } from "../toolkit/widgets";
import { Visit, href } from "../visit";

const minPauseMs = 5000;
const maxPauseMs = 20000;
/** A tile pauses this many times as long as it took to load, so a large mount is read rarely. */
const pauseFactor = 10;

interface Reading extends Tile {
  state: "loading" | "loaded" | "denied" | "failed";
  error?: string;
}

export interface RecipeTile extends Reading {
  title: string;
  iconPath: string;
  href: string;
  mount: string;
}

async function read(recipe: Recipe, visit: Visit): Promise<Reading> {
  try {
    if (recipe.page && !recipe.module) throw new Error("the page could not be loaded");
    const tile = await recipe.module?.tile?.(contextFor(recipe, visit));
    return { state: "loaded", figures: [...tile?.figures ?? []], partial: tile?.partial };
  } catch (error) {
    return { state: isError(error, "no_auth") ? "denied" : "failed", figures: [],
             error: messageOf(error) };
  }
}

/** Loads each tile on its own, so that a slow or failing recipe does not hold up the others. */
export class TileLoader {
  private readonly visit: Visit;
  private readonly readings = new Map<string, Reading>();
  /** Infinity while a tile loads, and after a denial. */
  private readonly dueMs = new Map<string, number>();
  /** The names of each recipe's findings at its last load. */
  private readonly findingNames = new Map<string, string>();

  constructor(visit: Visit) {
    this.visit = visit;
  }

  /** Returns what is known now, and loads the tiles that are due or have other findings. */
  poll(recipes: Recipe[], findings: Finding[]): RecipeTile[] {
    return recipeEntries(recipes).map(({ recipe, title, iconPath }) => {
      const { component, mount } = recipe;
      const names = findings.filter(found => found.mount === mount).map(({ name }) => name).join();
      const dueMs = this.dueMs.get(component) ?? 0;
      const isOutdated = dueMs !== Infinity && names !== this.findingNames.get(component);
      if (isOutdated || dueMs <= performance.now()) {
        this.findingNames.set(component, names);
        this.load(recipe);
      }
      return { title, iconPath, mount, href: href("recipes", component),
               ...this.readings.get(component) ?? { state: "loading", figures: [] } };
    });
  }

  private async load(recipe: Recipe): Promise<void> {
    const startMs = performance.now();
    this.dueMs.set(recipe.component, Infinity);
    const reading = await read(recipe, this.visit);
    this.readings.set(recipe.component, reading);
    // Each denied call is an entry in the audit log.
    if (reading.state === "denied") return;
    const pauseMs = reading.state === "loaded" ? pauseFactor * (performance.now() - startMs) : 0;
    this.dueMs.set(recipe.component,
      performance.now() + Math.min(maxPauseMs, Math.max(minPauseMs, pauseMs)));
  }
}

export function troubleOf({ count, trouble }: Figure): Figure["trouble"] {
  return count > 0 ? trouble : undefined;
}

function noteOf({ state, error, figures, partial, mount }: RecipeTile): string | undefined {
  if (state === "loading") return "Loading…";
  if (state === "denied") return "You may not read this recipe.";
  if (partial) return "There are more objects than these figures cover.";
  return figures.length === 0 ? error ?? mount : undefined;
}

export function tileCard(tile: RecipeTile, needsAttention: boolean): Child {
  const note = noteOf(tile);
  const figureLink = (figure: Figure): Child =>
    h("a", { href: figure.href ?? tile.href, class: troubleOf(figure) && `tone-${figure.trouble}`,
             "aria-label": `${figure.label}: ${figure.count}` },
    h("strong", null, format.count(figure.count)), muted(figure.label));
  return h("section", { class: needsAttention ? "card tile troubled" : "card tile",
                        "aria-label": tile.title },
  h("h3", null, link(tile.href, icon(tile.iconPath), tile.title)),
  h("div", { class: "figures" }, tile.figures.map(figureLink)), note && muted(note));
}
