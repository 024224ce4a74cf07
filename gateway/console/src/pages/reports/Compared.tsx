/** Sales against those of a year ago, and of the period before. */
import { ArrowDownRight, ArrowUpRight } from 'lucide-preact';
import type { ComponentChildren, JSX } from 'preact';
import * as format from '../../core/format';
import { headlineOf, salesWords } from '../../core/sales';
import type { Schema } from '../../core/schema';
import { texts } from '../../core/texts';
import { Badge } from '../../ui/data';
import { Stat } from '../../ui/layout';
import { COMPARISONS, comparedDays, type Days, daysName, lengthOf } from './dates';
import { type Earlier, figuresOf, type Grouped, growthOf } from './sold';
import { words } from './words';

const t = texts({
  up: ['up', '上升'],
  down: ['down', '下降'],
  same: ['No change', '持平'],
  noBase: ['No base', '无基数'],
  year: [(n: string) => `${n} a year before`, (n: string) => `去年同期：${n}`],
  unknown: ['Not comparable', '无法对比'],
  now: ['This period', '本期'],
  length: [(n: number) => ` (${n} ${n === 1 ? 'day' : 'days'})`, (n: number) => `（${n} 天）`],
  noDay: ['has no such date', '没有对应的日期'],
  since: [(day: string) => `, but the kept orders begin on ${day}`, (day: string) => `，但现存订单始于 ${day}`],
});

interface ChangeProps {
  now?: number | null;
  before?: number | null;
  /** More of it is neither good nor bad. */
  isNeutral?: boolean;
}

export function Change({ now, before, isNeutral }: ChangeProps): JSX.Element {
  if (typeof now !== 'number' || before === undefined) return <Badge>{t.unknown}</Badge>;
  const growth = growthOf(now, before);
  if (!growth) return <Badge>{growth === 0 ? t.same : t.noBase}</Badge>;
  const Icon = growth > 0 ? ArrowUpRight : ArrowDownRight;
  return (
    <Badge tone={isNeutral ? 'plain' : growth > 0 ? 'good' : 'warn'}>
      <Icon size={13} />
      <span class="unseen">{growth > 0 ? t.up : t.down}</span>
      {format.percent(Math.abs(growth), 1)}
    </Badge>
  );
}

interface TotalsProps {
  schema: Schema;
  sold: Grouped;
  /** Absent until it is read. */
  earlier?: Earlier;
  wrap?: (text: string) => ComponentChildren;
}

/** Each figure with its changes, and beneath them the compared dates. */
export function Totals({ schema, sold, earlier, wrap = String }: TotalsProps): JSX.Element {
  const { total, days, range, since = '' } = { ...sold, ...earlier };
  const stats = figuresOf(sold).map((figure, i) => {
    const write = (value?: number | null): string => headlineOf(figure, value, schema.currency);
    const changes = COMPARISONS.map((kind, k) => {
      const before = earlier?.bases[k]?.[i];
      const text = kind === 'year' ? t.year(write(before)) : beforeText(write(before), range);
      return (
        <div key={kind} class="reports-change">
          <div>
            {words[kind]} {earlier ? <Change now={total.values[i]} before={before} /> : <Badge>…</Badge>}
          </div>
          {before !== undefined && <div>{text}</div>}
        </div>
      );
    });
    return (
      <Stat key={figure.name} label={salesWords[figure.name]} hint={changes}>
        <span data-value={total.values[i]}>{wrap(write(total.values[i]))}</span>
      </Stat>
    );
  });
  const nameOf = (some?: Days): string => (some ? daysName(some) + t.length(lengthOf(some)) : t.noDay);
  const bases = COMPARISONS.map((kind) => {
    const base = comparedDays(days, range, kind);
    return `${words[kind]} ${nameOf(base)}${base && base.from < since ? t.since(since) : ''}`;
  });
  const notes = [`${t.now} ${nameOf(days)}`, ...bases, ...(days.to === schema.today ? [words.running] : [])];
  return (
    <>
      <div class="stats" aria-busy={!earlier}>{stats}</div>
      <p class="reports-periods muted small">{notes.map((note) => <span key={note}>{note}</span>)}</p>
    </>
  );
}

export const beforeText = (figure: string, range: string): string =>
  range.endsWith('d') ? words.daysBefore(figure, parseInt(range)) : words.periodBefore(figure);
