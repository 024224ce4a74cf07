/** Lines, or stacked bars, over days or moments. Pointer and arrow keys show the values. */
import { Fragment, type JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import * as format from '../core/format';
import { language, theme } from '../core/settings';
import './chart.css';

export interface Series {
  name: string;
  /** One for each step; null: unknown. */
  values: (number | null)[];
  /** The number of its colour; by default its place. */
  colour?: number;
}

interface ChartProps {
  label: string;
  kind: 'lines' | 'bars';
  /** The names of the evenly spaced steps, such as 2026-11-11. The axis leaves a year out. */
  steps: string[];
  series: Series[];
  /** A dashed line to compare with, such as last year's figures. */
  base?: Series;
  height?: number;
}

const COLOURS = 12;
export const colourOf = (i: number): string => `var(--chart-${i % COLOURS})`;
const variable = (name: string): string => getComputedStyle(document.documentElement).getPropertyValue(name).trim();

/** Bars are running totals, and the highest is drawn first. */
function dataOf({ kind, steps, series, base }: ChartProps): uPlot.AlignedData {
  const places = steps.map((_, i) => i);
  const over = base ? [base.values] : [];
  if (kind === 'lines') return [places, ...series.map((s) => s.values), ...over];
  const totals = series.map((_, n) =>
    places.map((i) => series.slice(0, n + 1).reduce((sum, s) => sum + (s.values[i] ?? 0), 0)),
  );
  return [places, ...totals.reverse(), ...over];
}

function seriesOf({ kind, series, base }: ChartProps): uPlot.Series[] {
  const drawn = series.map((s, i): uPlot.Series => {
    const colour = variable(`--chart-${(s.colour ?? i) % COLOURS}`);
    if (kind === 'bars')
      return { fill: colour, width: 0, points: { show: false }, paths: uPlot.paths.bars?.({ size: [0.72, 40] }) };
    return {
      stroke: colour,
      width: 2,
      fill: series.length === 1 ? `${colour}1f` : undefined,
      points: { fill: colour },
    };
  });
  const dashed = { stroke: variable('--text'), width: 1.5, dash: [5, 4] };
  return [{}, ...(kind === 'bars' ? drawn.reverse() : drawn), ...(base ? [dashed] : [])];
}

function optionsOf(now: { current: ChartProps }, width: number, onPoint: (step: number | null) => void): uPlot.Options {
  const { kind, height = 220 } = now.current;
  const axis: uPlot.Axis = { stroke: variable('--muted'), font: `11px ${variable('--font')}`, ticks: { show: false } };
  const margin = kind === 'bars' ? 0.5 : 0;
  return {
    width,
    height,
    padding: [8, 20, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, points: kind === 'bars' ? { show: false } : {} },
    series: seriesOf(now.current),
    scales: {
      x: { time: false, range: () => [-margin, Math.max(1, now.current.steps.length - 1 + margin)] },
      y: { range: (_, least, most) => [Math.min(0, least) * 1.05, most > 0 ? most * 1.05 : 1] },
    },
    axes: [
      {
        ...axis,
        size: 26,
        space: 64,
        grid: { show: false },
        incrs: [1, 2, 3, 5, 7, 14, 30, 60, 120, 365],
        values: (_, ticks) => ticks.map((i) => now.current.steps[i]?.replace(/^\d{4}-(?=\d\d-)/, '') ?? ''),
      },
      {
        ...axis,
        size: 48,
        space: 40,
        grid: { stroke: variable('--line'), width: 1 },
        values: (_, ticks) => ticks.map((n) => (Math.abs(n) < 10 ? format.number(n) : format.compact(n))),
      },
    ],
    hooks: { setCursor: [(plot) => onPoint(plot.cursor.idx ?? null)] },
  };
}

export const Swatch = ({ index, children }: { index?: number; children?: string }): JSX.Element => (
  <span>
    {index !== undefined && <span class="swatch" style={{ background: colourOf(index) }} />}
    {children}
  </span>
);

function keyOf(one: Series, i: number, base?: Series): JSX.Element {
  if (one === base) return <span key={i} class="legend-base">{one.name}</span>;
  return <Swatch key={i} index={one.colour ?? i}>{one.name}</Swatch>;
}

function Tip({ steps, series, base, step }: ChartProps & { step: number }): JSX.Element {
  return (
    <div class="card tip" role="status" style={step < steps.length / 2 ? { right: 0 } : { left: '52px' }}>
      <strong>{steps[step]}</strong>
      {series.concat(base ?? []).map((one, i) => {
        const value = one.values[step];
        return (
          <Fragment key={i}>
            {keyOf(one, i, base)}
            <span class="bars-value">{typeof value === 'number' ? format.number(value) : '–'}</span>
          </Fragment>
        );
      })}
    </div>
  );
}

export function Chart(props: ChartProps): JSX.Element {
  const { label, kind, steps, series, base, height } = props;
  const all = series.concat(base ?? []);
  const frame = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const now = useRef(props);
  const [step, setStep] = useState<number | null>(null);
  now.current = props;

  useLayoutEffect(() => {
    const element = frame.current;
    if (!element) return undefined;
    const made = (plot.current = new uPlot(optionsOf(now, element.clientWidth, setStep), dataOf(props), element));
    const sizes = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height: made.height }));
    sizes.observe(element);
    return () => {
      sizes.disconnect();
      made.destroy();
    };
  }, [kind, series.map((s, i) => s.colour ?? i).join(), !base, height, theme.value, language.value]);
  useLayoutEffect(() => plot.current?.setData(dataOf(props)), [JSON.stringify([steps, all])]);

  const onKeyDown = (event: KeyboardEvent): void => {
    const move = event.key === 'ArrowRight' ? 1 : event.key === 'ArrowLeft' ? -1 : 0;
    if (move) setStep(Math.max(0, Math.min(steps.length - 1, step === null ? steps.length - 1 : step + move)));
  };
  return (
    <figure class="chart" aria-label={label} tabIndex={0} onKeyDown={onKeyDown} onBlur={() => setStep(null)}>
      <div ref={frame} />
      {step !== null && <Tip {...props} step={step} />}
      {all.length > 1 && <figcaption class="legend">{all.map((one, i) => keyOf(one, i, base))}</figcaption>}
    </figure>
  );
}
