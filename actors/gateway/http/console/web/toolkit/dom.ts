// Builds elements. Nothing in the console parses a string as HTML.
import type { Attributes, Child } from "troupe/console";

function append(parent: Element | DocumentFragment, child: Child): void {
  if (child === false || child === null || child === undefined) return;
  if (child instanceof Node) parent.append(child);
  else if (Array.isArray(child)) child.forEach(item => append(parent, item));
  else parent.append(String(child));
}

function fill<Made extends Element>(element: Made, attributes: Attributes | null | undefined,
                                    children: Child[]): Made {
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (typeof value === "function") element.addEventListener(name.slice("on".length), value);
    else if (value === true) element.setAttribute(name, "");
    else if (value !== false && value !== undefined) element.setAttribute(name, String(value));
  }
  append(element, children);
  return element;
}

export function h<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag, attributes?: Attributes | null, ...children: Child[]): HTMLElementTagNameMap[Tag] {
  return fill(document.createElement(tag), attributes, children);
}

export function svg(tag: string, attributes?: Attributes | null, ...children: Child[]): SVGElement {
  return fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);
}

export function icon(path: string): SVGElement {
  return svg("svg", { class: "icon", viewBox: "0 0 24 24", "aria-hidden": "true" },
    svg("path", { d: path }));
}

/** Replaces the children, and keeps the keyboard focus and the scroll positions in their places. */
export function redraw(parent: Element, content: Child): void {
  const controls = (): HTMLElement[] =>
    [...parent.querySelectorAll<HTMLElement>("a[href], button, summary, [tabindex]")];
  const scrollers = (): Element[] => [...parent.querySelectorAll(".scroll, pre")];
  const focused = controls().findIndex(control => control === document.activeElement);
  const focusedText = document.activeElement?.textContent;
  const positions = scrollers().map(({ scrollLeft, scrollTop }) => [scrollLeft, scrollTop]);
  const fragment = document.createDocumentFragment();
  append(fragment, content);
  parent.replaceChildren(fragment);
  scrollers().forEach((scroller, index) => {
    const [left, top] = positions[index] ?? [];
    if (left || top) scroller.scrollTo(left, top);
  });
  if (focused < 0) return;
  const fresh = controls();
  const same = [fresh[focused], ...fresh].find(control => control?.textContent === focusedText);
  (same ?? fresh[focused])?.focus({ preventScroll: true });
}
