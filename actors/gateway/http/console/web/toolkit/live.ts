// Elements that keep themselves current by polling.
import type { Child } from "troupe/console";
import { isOutage } from "../api";
import { h, redraw } from "./dom";
import { errorNotice } from "./widgets";

const refreshers = new Set<() => void>();

export function refreshAll(): void {
  refreshers.forEach(refresh => refresh());
}

/** A redraw would swallow the click or drop the selection that the user is making. */
function isInUse(element: HTMLElement): boolean {
  const selection = getSelection();
  return element.matches(":active") ||
    (selection !== null && !selection.isCollapsed && element.contains(selection.anchorNode));
}

function fingerprintOf(value: unknown): string {
  return String(JSON.stringify(value, (_, item) => {
    if (item instanceof Map || item instanceof Set) return [...item];
    return item instanceof Uint8Array || typeof item === "bigint" ? item.toString() : item;
  }));
}

export function live<Value>(signal: AbortSignal, load: () => Promise<Value>,
                            draw: (value: Value) => Child, intervalMs = 2000): HTMLElement {
  const element = h("div", { class: "live" }, h("p", { class: "loading" }, "Loading…"));
  let shown: string | undefined;
  let timer = 0;
  /** Only the newest load may draw, because an older one may finish later. */
  let newest = 0;
  let wasConnected = false;

  function stop(): void {
    clearTimeout(timer);
    refreshers.delete(refresh);
    newest++;
  }

  function show(fingerprint: string, content: () => Child, forced: boolean): void {
    element.classList.remove("stale");
    if (fingerprint === shown || (!forced && isInUse(element))) return;
    redraw(element, content());
    shown = fingerprint;
  }

  async function update(forced: boolean): Promise<void> {
    clearTimeout(timer);
    if (wasConnected && !element.isConnected) return stop();
    wasConnected = element.isConnected;
    const number = ++newest;
    try {
      if (!document.hidden || shown === undefined) {
        const value = await load();
        if (number === newest) show(fingerprintOf(value), () => draw(value), forced);
      }
    } catch (error) {
      if (number !== newest) return;
      if (!isOutage(error)) show(`error ${error}`, () => errorNotice(error), forced);
      else if (shown !== undefined) element.classList.add("stale");
      else redraw(element, h("p", { class: "loading" }, "Waiting for the server…"));
      if (error instanceof TypeError) console.error(error);
    }
    if (number === newest) timer = setTimeout(() => update(false), intervalMs);
  }

  function refresh(): void {
    update(true);
  }

  if (signal.aborted) return element;
  signal.addEventListener("abort", stop);
  refreshers.add(refresh);
  refresh();
  return element;
}
