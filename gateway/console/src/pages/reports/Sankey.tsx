/** The stages of an earlier day on the left, those of today on the right, and a band for each move. */
import { sankey, type SankeyGraph, sankeyLinkHorizontal, type SankeyNode } from 'd3-sankey';
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import * as format from '../../core/format';
import { colourOf } from '../../ui/chart';
import type { Flow, Move } from './moves';

interface Stage {
  place: number;
  isToday: boolean;
}

const NODE_WIDTH = 12;
/** A line of text fits between two stages, so labels never overlap. */
const GAP = 20;
const idOf = ({ place, isToday }: Stage): number => 2 * place + Number(isToday);

function layoutOf({ stages, moves }: Flow, width: number, height: number): SankeyGraph<Stage, Move> {
  const nodes = [false, true]
    .flatMap((isToday) => stages.map((_, place) => ({ place, isToday })))
    .filter(({ place, isToday }) => moves.some((move) => (isToday ? move.to : move.from) === place));
  const links = moves.map((move) => ({
    ...move,
    source: idOf({ place: move.from, isToday: false }),
    target: idOf({ place: move.to, isToday: true }),
    value: move.members,
  }));
  return sankey<Stage, Move>()
    .nodeId(idOf)
    .nodeSort(null)
    .nodeWidth(NODE_WIDTH)
    .nodePadding(GAP)
    .extent([
      [0, GAP / 2],
      [width, height - GAP / 2],
    ])({ nodes, links });
}

function Node({ node, name, letters }: { node: SankeyNode<Stage, Move>; name: string; letters: number }): JSX.Element {
  const { x0 = 0, x1 = 0, y0 = 0, y1 = 0, value = 0, isToday } = node;
  const all = [...name];
  return (
    <g>
      <title>{name}</title>
      <rect x={x0} y={y0} width={x1 - x0} height={Math.max(1, y1 - y0)} rx={2} style={{ fill: colourOf(node.place) }} />
      <text x={isToday ? x0 - 8 : x1 + 8} y={(y0 + y1) / 2} dy="0.35em" text-anchor={isToday ? 'end' : 'start'}>
        {all.length > letters ? `${all.slice(0, letters - 1).join('')}…` : name}
        <tspan dx={6}>{format.number(value)}</tspan>
      </text>
    </g>
  );
}

/** The flow has at least one move. */
export function Sankey({ label, flow }: { label: string; flow: Flow }): JSX.Element {
  const frame = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const sizes = new ResizeObserver(() => setWidth(frame.current?.clientWidth ?? 0));
    if (frame.current) sizes.observe(frame.current);
    return () => sizes.disconnect();
  }, []);
  const height = 280 + GAP * flow.stages.length;
  const { nodes, links } = layoutOf(flow, Math.max(width, 3 * NODE_WIDTH), height);
  const pathOf = sankeyLinkHorizontal<Stage, Move>();
  const letters = Math.max(12, Math.floor(width / 32));
  return (
    <div ref={frame} class="reports-sankey">
      <svg role="img" aria-label={label} width="100%" height={height}>
        {links.map((link) => (
          <path
            key={`${link.from} ${link.to}`}
            class={link.from === link.to ? 'stays' : undefined}
            d={pathOf(link) ?? ''}
            style={{ stroke: colourOf(link.from), strokeWidth: `${Math.max(1, link.width ?? 0)}px` }}
          >
            <title>{`${flow.stages[link.from]} → ${flow.stages[link.to]}: ${format.number(link.members)}`}</title>
          </path>
        ))}
        {nodes.map((node) => (
          <Node key={idOf(node)} node={node} name={flow.stages[node.place] ?? ''} letters={letters} />
        ))}
      </svg>
    </div>
  );
}
