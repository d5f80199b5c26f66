// Arranges a directed graph in layers from left to right, after Sugiyama. It touches no element.

export interface Box {
  x: number;
  /** The vertical centre. */
  y: number;
  width: number;
  height: number;
}

export interface Route {
  /** The edge's two nodes and the waypoints between them, from left to right. */
  boxes: Box[];
  /** The edge points to the left, because it closes a cycle. */
  reversed: boolean;
}

interface Slot extends Box {
  layer: number;
  left: Slot[];
  right: Slot[];
}

const rowGap = 14;
const maxLayerGap = 170;

/** Returns each node's layer. A cycle is broken at the node that is most like a source. */
function assignLayers(count: number, edges: [number, number][]): number[] {
  const targets = Array.from({ length: count }, (): number[] => []);
  const sources = Array.from({ length: count }, (): number[] => []);
  const waiting = new Array<number>(count).fill(0);
  for (const [from, to] of edges.filter(([a, b]) => a !== b)) {
    targets[from].push(to);
    sources[to].push(from);
    waiting[to]++;
  }
  const layers = new Array<number>(count).fill(0);
  const unplaced = new Set(layers.keys());
  const ready = [...unplaced].filter(node => waiting[node] === 0);
  const inflow = (node: number): number => waiting[node] - targets[node].length;
  while (unplaced.size > 0) {
    const node = ready.pop() ?? [...unplaced].reduce((a, b) => (inflow(b) < inflow(a) ? b : a));
    unplaced.delete(node);
    // The edges from these sources will point to the left.
    for (const source of sources[node].filter(other => unplaced.has(other)))
      layers[source] = Math.max(layers[source], layers[node] + 1);
    for (const target of targets[node].filter(other => unplaced.has(other))) {
      layers[target] = Math.max(layers[target], layers[node] + 1);
      if (--waiting[target] === 0) ready.push(target);
    }
  }
  return layers;
}

/** Moves each slot towards the mean height of its neighbours, as far as the others leave room. */
function align(layer: Slot[], neighbours: (slot: Slot) => Slot[]): void {
  const wanted = new Map(layer.map(slot => {
    const others = neighbours(slot);
    const sum = others.reduce((total, other) => total + other.y, 0);
    return [slot, others.length > 0 ? sum / others.length : slot.y];
  }));
  const goal = (slot: Slot): number => wanted.get(slot) ?? 0;
  layer.sort((a, b) => goal(a) - goal(b));
  // Slots that would overlap form a block, which sits at the mean of its members' goals.
  const blocks: { slots: Slot[]; height: number; top: number }[] = [];
  for (const slot of layer) {
    let block = { slots: [slot], height: slot.height + rowGap, top: goal(slot) - slot.height / 2 };
    for (let last = blocks[blocks.length - 1]; last && last.top + last.height > block.top;
      last = blocks[blocks.length - 1]) {
      const slots = last.slots.concat(block.slots);
      const top = (last.top * last.slots.length + (block.top - last.height) * block.slots.length) /
        slots.length;
      block = { slots, height: last.height + block.height, top };
      blocks.pop();
    }
    blocks.push(block);
  }
  for (const block of blocks) {
    for (const slot of block.slots) {
      slot.y = block.top + slot.height / 2;
      block.top += slot.height + rowGap;
    }
  }
}

/** `edges` hold indexes of `sizes`. The result has one box per size and one route per edge. */
export function layOut(sizes: { width: number; height: number }[], edges: [number, number][],
                       layerGap: number): { boxes: Box[]; routes: Route[] } {
  const layers: Slot[][] = [];
  const addSlot = (layer: number, width: number, height: number): Slot => {
    const slot = { x: 0, y: 0, width, height, layer, left: [], right: [] };
    (layers[layer] ??= []).push(slot);
    return slot;
  };
  const boxes = assignLayers(sizes.length, edges)
    .map((layer, node) => addSlot(layer, sizes[node].width, sizes[node].height));

  // Long edges to the same node share their waypoints, which keeps a dense graph readable.
  const waypoints = new Map<string, Slot>();
  const routes = edges.map(([from, to]) => {
    const reversed = boxes[from].layer > boxes[to].layer;
    const [first, last] = reversed ? [boxes[to], boxes[from]] : [boxes[from], boxes[to]];
    const path = [first];
    for (let layer = first.layer + 1; layer < last.layer; layer++) {
      const key = `${to} ${layer}`;
      const waypoint = waypoints.get(key) ?? addSlot(layer, 0, 0);
      waypoints.set(key, waypoint);
      path.push(waypoint);
    }
    if (last !== first) path.push(last);
    path.slice(1).forEach((slot, index) => {
      slot.left.push(path[index]);
      path[index].right.push(slot);
    });
    return { boxes: path, reversed };
  });

  layers.forEach(layer => align(layer, () => []));
  for (let sweep = 0; sweep < 4; sweep++) {
    layers.forEach(layer => align(layer, slot => slot.left));
    [...layers].reverse().forEach(layer => align(layer, slot => slot.right));
  }
  layers.forEach(layer => align(layer, slot => [...slot.left, ...slot.right]));

  const top = layers.flat().reduce((y, slot) => Math.min(y, slot.y - slot.height / 2), Infinity);
  let x = 0;
  for (const layer of layers) {
    const width = layer.reduce((widest, slot) => Math.max(widest, slot.width), 0);
    layer.forEach(slot => Object.assign(slot, { x, width, y: slot.y - top }));
    // Steep edges need more room to be told apart.
    const rise = layer.flatMap(slot => slot.right.map(next => Math.abs(next.y - top - slot.y)))
      .reduce((steepest, height) => Math.max(steepest, height), 0);
    x += width + Math.max(layerGap, Math.min(maxLayerGap, rise / 2));
  }
  return { boxes, routes };
}
