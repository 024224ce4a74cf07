/** The period's sales against those of the period before, and new against returning buyers. It takes two reports. */
import type { JSX } from 'preact';
import { needsUpgrade, post } from '../../core/api';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { href } from '../../core/route';
import { columnsOf, headlineOf, orderFigures, salesWords, valuesOf, written } from '../../core/sales';
import type { SchemaEvent } from '../../core/schema';
import { texts } from '../../core/texts';
import { quoted } from '../../editor/tokens';
import { colourOf, Swatch } from '../../ui/chart';
import { type Column, Table } from '../../ui/data';
import { Drill } from '../../ui/Drill';
import { Card } from '../../ui/layout';
import { Failure, Loading, Notice, PartialNotice } from '../../ui/states';
import { Change, Headline } from './Headlines';
import { words } from './words';

const t = texts({
  hint: ['A new buyer’s first order lies in this period', '首单发生在本时段内的为新客'],
  kind: ['Kind of buyer', '客户类型'],
  more: ['Sales report', '销售报表'],
  short: [
    (days: number) => `Orders are kept for ${days} days, so the sales cover only these.`,
    (days: number) => `订单只保留 ${days} 天，销售数据仅统计这些天。`,
  ],
});

const KINDS = ['new', 'returning'] as const;
type Kind = (typeof KINDS)[number];
type Values = (number | null)[];

interface Sold extends Record<Kind | 'now', Values> {
  days: number;
  /** Absent if its orders are not kept. */
  before?: Values;
  partial: boolean;
}

async function readSold(order: SchemaEvent, days: number, signal: AbortSignal): Promise<Sold> {
  const [of, figures] = [quoted(order.name), orderFigures(order)];
  const isComparable = 2 * days <= order.keep_days;
  const split = async (day: string, length: number) => {
    const body = { expr: 'true', of, during: `${length}d`, by: `${day} > ${days}d ago`, measure: columnsOf(figures) };
    const { rows, partial } = await post<{ rows: Values[]; partial: boolean }>('/v1/segments/report', body, signal);
    const [within, earlier] = [1, 0].map((key) => rows.find((row) => row[0] === key));
    return { within: valuesOf(figures, within), earlier: valuesOf(figures, earlier), partial };
  };
  const [orders, buyers] = await Promise.all([
    split(`${of}.day`, isComparable ? 2 * days : days),
    split(`first(${of})`, days),
  ]);
  return {
    days,
    now: orders.within,
    before: isComparable ? orders.earlier : undefined,
    new: buyers.within,
    returning: buyers.earlier,
    partial: orders.partial || buyers.partial,
  };
}

function Buyers({ order, sold }: { order: SchemaEvent; sold: Sold }): JSX.Element {
  const [event, figures] = [quoted(order.name), orderFigures(order)];
  const buyers = figures.findIndex(({ name }) => name === 'buyers');
  const membersOf = (kind: Kind): string =>
    `count(${event}, ${sold.days}d) >= 1 and first(${event}) ${kind === 'new' ? '>' : '<='} ${sold.days}d ago`;
  const nameOf = (kind: Kind, i: number): JSX.Element => (
    <>
      <Swatch index={i} />
      {salesWords[kind]}
    </>
  );
  const columns = figures.map((figure, i): Column<Kind> => ({
    title: salesWords[figure.name],
    number: true,
    wideOnly: figure.name === 'orders' || figure.name === 'average',
    cell: (kind) => (
      <>
        <Drill names={[words.days(sold.days), salesWords[kind]]} expr={membersOf(kind)}>
          {written(figure, sold[kind][i])}
        </Drill>
        {figure.name !== 'average' && (
          <span class="overview-share muted small wide-only">
            {format.percent(sold[kind][i] ?? 0, sold.now[i] ?? 0)}
          </span>
        )}
      </>
    ),
  }));
  return (
    <>
      <div class="overview-parts" title={salesWords.buyers}>
        {KINDS.map((kind, i) => (
          <div key={kind} style={{ flexGrow: String(sold[kind][buyers]), background: colourOf(i) }} />
        ))}
      </div>
      <Table label={salesWords.newness} columns={[{ title: t.kind, cell: nameOf }, ...columns]} rows={[...KINDS]} />
    </>
  );
}

/** `isWarned`: the page says already that a shard is away. */
export function Sales({ order, ...props }: { order: SchemaEvent; days: number; isWarned: boolean }): JSX.Element {
  const days = Math.min(props.days, order.keep_days);
  const load = useLoad((signal) => readSold(order, days, signal), [days], { every: 60_000, keep: true });
  const sold = load.data;
  if (needsUpgrade(load.error)) return <Notice tone="accent">{salesWords.needsUpgrade}</Notice>;
  const headlines = orderFigures(order).map((figure, i) => {
    const [now, before] = [sold?.now[i], sold?.before?.[i]];
    const hint = sold && (sold.before ? words.before(headlineOf(figure, before), sold.days) : words.noComparison);
    const text = headlineOf(figure, now);
    return (
      <Headline key={figure.name} label={salesWords[figure.name]} hint={hint} value={now} text={text}>
        <Change now={now} before={before} />
      </Headline>
    );
  });
  return (
    <div class="stack overview-sales" aria-busy={load.isLoading}>
      {load.error && <Failure error={load.error} onRetry={load.reload} />}
      {sold?.partial && !props.isWarned && <PartialNotice />}
      {days < props.days && <Notice tone="plain">{t.short(days)}</Notice>}
      <div class="stats">{headlines}</div>
      {(sold || !load.error) && (
        <Card flush title={salesWords.newness} hint={t.hint} actions={<a href={href('reports', 'sales')}>{t.more}</a>}>
          {sold ? <Buyers order={order} sold={sold} /> : <Loading />}
        </Card>
      )}
    </div>
  );
}
