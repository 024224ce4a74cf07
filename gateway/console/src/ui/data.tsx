/** Tables, lists of facts, badges and bars. */
import { ArrowDown, ArrowUp } from 'lucide-preact';
import { type ComponentChildren, type CSSProperties, Fragment, type JSX } from 'preact';
import * as format from '../core/format';
import { common } from '../core/texts';
import type { Tone } from './states';

export const Badge = (props: { tone?: Tone; children: ComponentChildren }): JSX.Element => (
  <span class={`badge ${props.tone ?? 'plain'}`}>{props.children}</span>
);

export interface Column<R> {
  title: string;
  cell: (row: R, index: number) => ComponentChildren;
  number?: boolean;
  /** It is left out at a phone's width. */
  wideOnly?: boolean;
  /** Makes its title a button. `order`: the rows are sorted by it. */
  sort?: { order?: 'ascending' | 'descending'; run: () => void };
}

interface TableProps<R> {
  label: string;
  columns: Column<R>[];
  rows: R[];
  /** The row beneath all others. */
  total?: R;
}

export function Table<R>({ label, columns, rows, total }: TableProps<R>): JSX.Element {
  const classOf = (c: Column<R>): string => `${c.number ? 'number' : ''} ${c.wideOnly ? 'wide-only' : ''}`;
  const lineOf = (row: R, r: number): JSX.Element => (
    <tr key={r}>
      {columns.map((c, i) => (
        <td key={i} class={classOf(c)}>
          {c.cell(row, r)}
        </td>
      ))}
    </tr>
  );
  return (
    <section class="table-frame" tabIndex={0}>
      <table class="table" aria-label={label}>
        <thead>
          <tr>
            {columns.map((c, i) => (
              <th key={i} scope="col" class={classOf(c)} aria-sort={c.sort?.order}>
                {c.sort ? (
                  <button type="button" class="table-sort" onClick={c.sort.run}>
                    {c.title}
                    {c.sort.order && (c.sort.order === 'ascending' ? <ArrowUp size={12} /> : <ArrowDown size={12} />)}
                  </button>
                ) : (
                  c.title || <span class="unseen">{common.actions}</span>
                )}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{rows.map(lineOf)}</tbody>
        {total !== undefined && <tfoot>{lineOf(total, rows.length)}</tfoot>}
      </table>
    </section>
  );
}

export function Facts({ facts }: { facts: [name: string, value: ComponentChildren][] }): JSX.Element {
  return (
    <dl class="facts">
      {facts.map(([name, value], i) => (
        <Fragment key={i}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </Fragment>
      ))}
    </dl>
  );
}

const widthOf = (part: number, whole: number): CSSProperties => ({
  width: `${whole > 0 ? Math.min(100, (100 * Math.abs(part)) / whole) : 0}%`,
});

export function Progress({ label, done, all }: { label: string; done: number; all: number }): JSX.Element {
  return (
    <div class="meter" role="progressbar" aria-label={label} aria-valuenow={done} aria-valuemax={all}>
      <div style={widthOf(done, all)} />
    </div>
  );
}

interface BarsProps {
  /** A mark stands at `base`, such as last year's figure. */
  rows: { label: string; value: number; base?: number | null }[];
  /** With it, each row also shows its share. */
  whole?: number;
  write?: (value: number) => string;
}

export function Bars({ rows, whole, write = format.number }: BarsProps): JSX.Element {
  const most = Math.max(...rows.flatMap(({ value, base }) => [Math.abs(value), base ?? 0]));
  return (
    <div class="bars">
      {rows.map(({ label, value, base }, i) => (
        <Fragment key={i}>
          <span class="bars-label" title={label}>
            {label}
          </span>
          <div class="meter">
            <div style={widthOf(value, most)} />
            {!!base && base > 0 && <span class="bars-base" title={write(base)} style={widthOf(base, most)} />}
          </div>
          <span class="bars-value">
            {write(value)}
            {whole !== undefined && <span class="muted small"> · {format.percent(value, whole)}</span>}
          </span>
        </Fragment>
      ))}
    </div>
  );
}
