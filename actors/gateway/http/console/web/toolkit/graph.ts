// Draws a graph that layout.ts has arranged.
import type { GraphEdge, GraphNode, Toolkit } from "troupe/console";
import { h, svg } from "./dom";
import { Box, Route, layOut } from "./layout";

const margin = 20;
const maxCharacters = 28;

function shorten(text: string): string {
  return text.length > maxCharacters ? text.slice(0, maxCharacters - 1) + "…" : text;
}

function sizeOf({ label, detail = "" }: GraphNode): { width: number; height: number } {
  const text = Math.max(shorten(label).length * 7.9, shorten(detail).length * 6.2);
  return { width: Math.max(76, Math.ceil(text) + 24), height: detail ? 44 : 34 };
}

function drawNode(node: GraphNode, { x, y, width, height }: Box): SVGElement {
  const centre = x + width / 2;
  return svg(node.href ? "a" : "g",
    { href: node.href, class: `node tone-${node.tone ?? "neutral"}`,
      "aria-current": node.selected && "true" },
    svg("title", null, node.label, node.detail && ` (${node.detail})`),
    svg("rect", { x, y: y - height / 2, width, height, rx: 8 }),
    svg("text", { x: centre, y: y + (node.detail ? -3 : 4.5) }, shorten(node.label)),
    node.detail && svg("text", { x: centre, y: y + 13, class: "detail" }, shorten(node.detail)));
}

function drawEdge(edge: GraphEdge, { boxes, reversed }: Route): SVGElement {
  const [first, last] = [boxes[0], boxes[boxes.length - 1]];
  const attributes = { class: `edge tone-${edge.tone ?? "neutral"}` };
  if (boxes.length === 1) {
    const [x, y] = [first.x + first.width / 2, first.y - first.height / 2];
    return svg("g", attributes, svg("path", { d: `M${x - 12} ${y}c0 -16 24 -16 24 0` }));
  }
  // The offset keeps the two edges of a short cycle apart.
  const offset = reversed ? 12 : 0;
  let path = `M${first.x + first.width} ${first.y + offset}`;
  boxes.slice(1).forEach((box, index) => {
    const middle = (boxes[index].x + boxes[index].width + box.x) / 2;
    path += `C${middle} ${boxes[index].y + offset} ${middle} ${box.y + offset} ` +
      `${box.x - 6} ${box.y + offset}H${box === last ? box.x : box.x + box.width}`;
  });
  const arrow = reversed ? `M${first.x + first.width} ${first.y + offset}l8 -4v8z`
    : `M${last.x} ${last.y}l-8 -4v8z`;
  return svg("g", attributes, svg("path", { d: path }), svg("path", { d: arrow, class: "arrow" }),
    edge.label && svg("text", { x: (first.x + first.width + boxes[1].x) / 2,
                                y: (first.y + boxes[1].y) / 2 + (reversed ? 26 : -6) },
    shorten(edge.label)));
}

export const graph: Toolkit["graph"] = (label, nodes, allEdges) => {
  const indexes = new Map(nodes.map((node, index) => [node.id, index]));
  const edges = allEdges.filter(edge => indexes.has(edge.from) && indexes.has(edge.to));
  const ends = edges.map(({ from, to }): [number, number] =>
    [indexes.get(from) ?? 0, indexes.get(to) ?? 0]);
  const gap = edges.reduce((widest, edge) =>
    Math.max(widest, shorten(edge.label ?? "").length * 6.2 + 32), 56);
  const { boxes, routes } = layOut(nodes.map(sizeOf), ends, gap);

  const all = boxes.concat(routes.flatMap(route => route.boxes));
  const width = all.reduce((x, box) => Math.max(x, box.x + box.width), 0) + 2 * margin;
  const height = all.reduce((y, box) => Math.max(y, box.y + box.height / 2), 0) + 2 * margin;
  const lines = edges.map((edge, index) => drawEdge(edge, routes[index]));
  const edgeLayer = svg("g", null, lines);
  const selected = nodes.findIndex(node => node.selected);
  const highlight = (node: number): void => lines.forEach((line, index) => {
    line.classList.toggle("near", ends[index].includes(node));
    if (ends[index].includes(node)) edgeLayer.append(line);
  });
  const shapes = nodes.map((node, index) => {
    const shape = drawNode(node, boxes[index]);
    shape.addEventListener("pointerenter", () => highlight(index));
    shape.addEventListener("pointerleave", () => highlight(selected));
    return shape;
  });
  highlight(selected);

  const picture = svg("svg", { viewBox: `${-margin} ${-margin} ${width} ${height}`, role: "group",
                               "aria-label": label }, edgeLayer, shapes);
  // The picture shrinks a little to fit, and scrolls beyond that.
  picture.style.maxWidth = `${width}px`;
  picture.style.minWidth = `${width * 0.75}px`;
  return h("div", { class: "scroll graph" }, picture);
};
