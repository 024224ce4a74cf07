/** Reduces a person's graph to few enough boxes to be read, however many identities it has. */
import type { Graph, Identity, Link } from '../answers';
import { namespaceOf } from '../identity';

const MOST_BOXES = 20;
/** So many identities of one kind with the same neighbours share a box. */
const CROWD = 4;

export interface Box {
  namespace: string;
  members: Identity[];
}

/** All links between two boxes, which are given by their indexes. */
export interface Line {
  a: number;
  b: number;
  links: Link[];
}

export function groupBy<T>(items: T[], keyOf: (item: T) => string): Map<string, T[]> {
  const groups = new Map<string, T[]>();
  for (const item of items) {
    const key = keyOf(item);
    if (!groups.get(key)?.push(item)) groups.set(key, [item]);
  }
  return groups;
}

function neighboursOf({ identities, edges }: Graph): Map<string, string[]> {
  const neighbours = new Map(identities.map(({ ref }): [string, string[]] => [ref, []]));
  for (const { from_ref, to_ref } of edges) {
    neighbours.get(from_ref)?.push(to_ref);
    neighbours.get(to_ref)?.push(from_ref);
  }
  return neighbours;
}

/** The number of links between the first identity and each other one. */
export function distancesOf(graph: Graph): Map<string, number> {
  const neighbours = neighboursOf(graph);
  const distances = new Map(graph.identities.slice(0, 1).map(({ ref }) => [ref, 0]));
  for (const [ref, distance] of distances) {
    for (const next of neighbours.get(ref) ?? []) if (!distances.has(next)) distances.set(next, distance + 1);
  }
  return distances;
}

/** Links that join two parts come first, because they may be wrong merges. Those of crowds of leaves come last. */
export function byWeight(graph: Graph, links: Link[]): Link[] {
  const neighbours = neighboursOf(graph);
  const kinds = groupBy(graph.identities, ({ id }) => namespaceOf(id));
  const rankOf = (ref: string, id: string): number =>
    (neighbours.get(ref)?.length ?? 0) > 1 ? 0 : (kinds.get(namespaceOf(id))?.length ?? 0);
  const ranked = links.map((link) => ({ link, rank: rankOf(link.from_ref, link.from) + rankOf(link.to_ref, link.to) }));
  return ranked.sort((a, b) => a.rank - b.rank || b.link.ts - a.link.ts).map(({ link }) => link);
}

export function boxesOf(graph: Graph): Box[] {
  const neighbours = neighboursOf(graph);
  const kinds = [...groupBy(graph.identities, ({ id }) => namespaceOf(id))].map(([namespace, all]) => {
    const alike = groupBy(all, ({ ref }) => neighbours.get(ref)?.sort().join() ?? '');
    const groups = [...alike.values()].flatMap((some) => (some.length >= CROWD ? [some] : some.map((one) => [one])));
    return { namespace, all, groups };
  });
  for (const kind of [...kinds].sort((a, b) => b.groups.length - a.groups.length)) {
    if (kinds.reduce((sum, { groups }) => sum + groups.length, 0) > MOST_BOXES) kind.groups = [kind.all];
  }
  return kinds.flatMap(({ namespace, groups }) => groups.map((members) => ({ namespace, members })));
}

export function linesOf(boxes: Box[], links: Link[]): Line[] {
  const boxOf = new Map(boxes.flatMap(({ members }, i) => members.map(({ ref }): [string, number] => [ref, i])));
  const lines = new Map<string, Line>();
  for (const link of links) {
    const [a, b] = [boxOf.get(link.from_ref), boxOf.get(link.to_ref)];
    if (a === undefined || b === undefined || a === b) continue;
    const key = `${Math.min(a, b)} ${Math.max(a, b)}`;
    if (!lines.get(key)?.links.push(link)) lines.set(key, { a, b, links: [link] });
  }
  return [...lines.values()];
}
