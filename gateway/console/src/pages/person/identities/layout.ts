/** Places the boxes of a graph, at once and always alike: d3-force has its own seeded random numbers. */
import { forceCollide, forceLink, forceManyBody, forceSimulation, forceX, forceY } from 'd3-force';

export const BOX = { width: 156, height: 44 };
const MARGIN = 12;
/** The forces work on circles of this diameter, which are then stretched to CELL. */
const UNIT = 100;
const CELL = { width: 226, height: 96 };
const TICKS = 120;
const TRIES = 10;

export interface Point {
  x: number;
  y: number;
}

export interface Layout {
  /** The centres of the boxes. */
  points: Point[];
  width: number;
  height: number;
}

type Pair = { a: number; b: number };

export const isNear = (p: Point, q: Point, width: number, height: number): boolean =>
  Math.abs(p.x - q.x) < width && Math.abs(p.y - q.y) < height;

function simulate(count: number, pairs: Pair[], attempt: number): Point[] {
  const reach = UNIT * (count > 10 ? 1.55 : 1.15);
  const nodes = Array.from({ length: count }, (_, i) => {
    const angle = i * (2.4 + attempt) + attempt;
    return { x: UNIT * Math.sqrt(i) * Math.cos(angle), y: UNIT * Math.sqrt(i) * Math.sin(angle) };
  });
  const simulation = forceSimulation(nodes)
    .stop()
    .alphaDecay(0.04)
    .force(
      'links',
      forceLink(pairs.map(({ a, b }) => ({ source: a, target: b })))
        .distance(UNIT)
        .iterations(2),
    )
    .force('apart', forceManyBody().strength(-350))
    .force('x', forceX().strength(0.03))
    .force('y', forceY().strength(0.06));
  for (let tick = 0; tick < TICKS; tick++) {
    // The boxes first pass through each other, so that the graph can untangle.
    if (tick === TICKS / 3) simulation.force('solid', forceCollide(UNIT / 2).iterations(3));
    simulation.tick();
    if (tick >= TICKS / 3) for (const node of nodes) node.x = Math.max(-reach, Math.min(reach, node.x));
  }
  return nodes.map(({ x, y }) => ({ x: (x * CELL.width) / UNIT, y: (y * CELL.height) / UNIT }));
}

/** Forces only approach their goal, so a box that still touches another moves down. */
function framed(points: Point[]): Layout {
  const placed: Point[] = [];
  for (const point of [...points].sort((p, q) => p.y - q.y)) {
    while (placed.some((other) => isNear(point, other, BOX.width + MARGIN, BOX.height + MARGIN))) point.y += 2;
    placed.push(point);
  }
  const [xs, ys] = [points.map(({ x }) => x), points.map(({ y }) => y)];
  const [left, top] = [Math.min(...xs) - BOX.width / 2 - MARGIN, Math.min(...ys) - BOX.height / 2 - MARGIN];
  return {
    points: points.map(({ x, y }) => ({ x: Math.round(x - left), y: Math.round(y - top) })),
    width: Math.ceil(Math.max(...xs) - left + BOX.width / 2 + MARGIN),
    height: Math.ceil(Math.max(...ys) - top + BOX.height / 2 + MARGIN),
  };
}

const sideOf = (p: Point, q: Point, r: Point): number =>
  Math.sign((q.x - p.x) * (r.y - p.y) - (q.y - p.y) * (r.x - p.x));

const crosses = (p: Point, q: Point, r: Point, s: Point): boolean =>
  sideOf(p, q, r) * sideOf(p, q, s) < 0 && sideOf(r, s, p) * sideOf(r, s, q) < 0;

/** A line beneath a box suggests a link that does not exist, so it costs more than a crossing or height. */
function costOf({ points, height }: Layout, pairs: Pair[]): number {
  const lines = pairs.flatMap(({ a, b }) => (points[a] && points[b] ? [[points[a], points[b]] as const] : []));
  const corner = ({ x, y }: Point, right: number, down: number): Point => ({
    x: x + (right * BOX.width) / 2,
    y: y + (down * BOX.height) / 2,
  });
  let cost = Math.max(0, height / CELL.height - 4);
  for (const [p, q] of lines) {
    const isOver = (box: Point): boolean =>
      box !== p && box !== q && [1, -1].some((down) => crosses(p, q, corner(box, -1, -down), corner(box, 1, down)));
    cost += 6 * points.filter(isOver).length + lines.filter(([r, s]) => crosses(p, q, r, s)).length;
  }
  return cost;
}

export function layOut(count: number, pairs: Pair[]): Layout {
  const tries = Array.from({ length: TRIES }, (_, attempt) => framed(simulate(count, pairs, attempt)));
  return tries.reduce((best, layout) => (costOf(layout, pairs) < costOf(best, pairs) ? layout : best));
}
