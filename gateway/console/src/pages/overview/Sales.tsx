/** The period's sales: their changes, their chart, and new against returning buyers. */
import type { JSX } from 'preact';
import * as format from '../../core/format';
import { keep, keptAs } from '../../core/kept';
import { useLoad } from '../../core/load';
import { href } from '../../core/route';
import { salesWords, valuesOf, WALK_INS, written } from '../../core/sales';
import type { Schema, SchemaEvent } from '../../core/schema';
import { may } from '../../core/session';
import { texts } from '../../core/texts';
import { quoted } from '../../editor/tokens';
import { Chart, colourOf, Swatch } from '../../ui/chart';
import { type Column, Table } from '../../ui/data';
import { Drill } from '../../ui/Drill';
import { Card } from '../../ui/layout';
import { Failure, Loading, Notice, PartialNotice } from '../../ui/states';
import { Totals } from '../reports/Compared';
import { daysName, lengthOf, movingWindowOf } from '../reports/dates';
import { NoPast, Reader } from '../reports/query';
import { buyersOf, countOf, figuresOf, inShops, queryOf, readEarlier, readGrouped, readShare } from '../reports/sold';
import type { Grouped, Share, Values } from '../reports/sold';
import { words as reportWords } from '../reports/words';
import { shareOf } from './Trends';
import { words } from './words';

const t = texts({
  hint: [
    'A new buyer’s first order of all lies in this period. The bar shows the shares of buyers.',
    '首单（不限店铺）发生在本时段内的为新客。色条为购买人数的占比。',
  ],
  kind: ['Kind of buyer', '客户类型'],
  more: ['Sales report', '销售报表'],
});

const KINDS = ['new', 'returning'] as const;
type Kind = (typeof KINDS)[number] | 'walkIns';
type Answer = Grouped & Record<Kind, Values> & { partial: boolean; cutAt?: string; share?: Share };

const BARS_MAX = 92;
/** An account without the right to export gets only so many rows of few people. */
const SMALL_ROWS = 20;

interface Props {
  schema: Schema;
  order: SchemaEvent;
  range: string;
  shops: string[];
  /** The page says already that a shard is away. */
  isWarned: boolean;
}

async function readAnswer({ schema, order, range, shops }: Props, reader: Reader): Promise<Answer> {
  const days = reader.keptDays(range, schema.today, order.keep_days);
  const unit = reader.unitFor(days, 'day', may('export') ? BARS_MAX : SMALL_ROWS);
  const q = { expr: 'true', order, rows: 'order', where: inShops(order, shops), range, days, unit, figure: 0 } as const;
  const [sold, kinds, share] = await Promise.all([
    readGrouped(q, [], reader),
    reader.rows(queryOf(q, `first(${quoted(order.name)}) >= ${days.from}`)),
    readShare(schema, q, reader),
  ]);
  const of = (kind: number | string): Values => valuesOf(figuresOf(q), kinds.find(([key]) => key === kind));
  const { partial, cutAt } = reader;
  return { ...sold, share, new: of(1), returning: of(0), walkIns: of(WALK_INS), partial, cutAt };
}

function Revenue({ sold, shops }: { sold: Grouped; shops: string[] }): JSX.Element {
  const name = salesWords[figuresOf(sold)[0]?.name ?? 'orders'];
  const title = reportWords.title(name, reportWords[sold.unit ?? 'day']);
  const series = [{ name, values: sold.total.parts.map(([value = null]) => value) }];
  const askTheSame = (): void => {
    keep('audience', {});
    keep('drafts', { ...keptAs<object>('drafts'), sales: { range: sold.range } });
  };
  const link = <a href={href('reports', 'sales', ...shops)} onClick={askTheSame}>{t.more}</a>;
  return (
    <Card title={title} hint={reportWords.net} actions={link}>
      <Chart label={title} kind="bars" steps={sold.steps.map((step) => step.name)} series={series} />
    </Card>
  );
}

function Buyers({ sold }: { sold: Answer }): JSX.Element {
  const { range, days } = sold;
  const [period, start] = range.endsWith('d')
    ? [words.days(lengthOf(days)), `${lengthOf(days)}d ago`]
    : [daysName(days), format.dateBefore(days.from, 1)];
  const bought = `${countOf(sold, movingWindowOf(range, days))} >= 1`;
  const membersOf = (kind: Kind): string =>
    `${bought} and first(${quoted(sold.order.name)}) ${kind === 'new' ? '>' : '<='} ${start}`;
  const nameOf = (kind: Kind, i: number): JSX.Element => <Swatch index={i}>{salesWords[kind]}</Swatch>;
  const columns = figuresOf(sold).map((figure, i): Column<Kind> => ({
    title: salesWords[figure.name],
    number: true,
    wideOnly: figure.name === 'orders' || figure.name === 'average',
    cell: (kind) => (
      <>
        <Drill names={[period, salesWords[kind]]} expr={kind === 'walkIns' ? undefined : membersOf(kind)}>
          {written(figure, sold[kind][i])}
        </Drill>
        {figure.name !== 'average' && shareOf(sold[kind][i], sold.total.values[i])}
      </>
    ),
  }));
  const rows: Kind[] = sold.walkIns.some(Boolean) ? [...KINDS, 'walkIns'] : [...KINDS];
  return (
    <Card flush title={salesWords.newness} hint={t.hint}>
      <div class="overview-parts" title={salesWords.buyers}>
        {KINDS.map((kind, i) => (
          <div key={kind} style={{ flexGrow: String(buyersOf(sold, sold[kind])), background: colourOf(i) }} />
        ))}
      </div>
      <Table label={salesWords.newness} columns={[{ title: t.kind, cell: nameOf }, ...columns]} rows={rows} />
    </Card>
  );
}

export function Sales(props: Props): JSX.Element {
  const { schema, order, range, shops } = props;
  // Each reading of a small row is charged to the account's allowance.
  const minute = may('export') ? 60_000 : 0;
  const inputs = [range, JSON.stringify(shops), schema.today];
  const load = useLoad((signal) => readAnswer(props, new Reader(signal)), inputs, { every: minute, keep: true });
  const sold = load.data;
  // Earlier periods seldom change, and the period's own figures do not wait for them.
  const compare = async (q: Grouped, reader: Reader) => ({ ...(await readEarlier(q, schema.today, reader)), reader });
  const read = sold && !load.isLoading ? (signal: AbortSignal) => compare(sold, new Reader(signal)) : null;
  const earlier = useLoad(read, [...inputs, sold?.partial], { every: 10 * minute });
  const { error, reload } = load.error ? load : earlier;
  const cut = <Notice tone="plain">{reportWords.cut(format.dateBefore(schema.today, order.keep_days - 1))}</Notice>;
  if (load.error instanceof NoPast) return cut;
  return (
    <div class="stack overview-sales" aria-busy={load.isLoading}>
      {error ? <Failure error={error} onRetry={reload} /> : !sold && <Loading />}
      {(sold?.partial || earlier.data?.reader.partial) && !props.isWarned && <PartialNotice />}
      {sold?.cutAt && cut}
      {sold && <Totals schema={schema} sold={sold} earlier={earlier.data} />}
      {!!sold?.share?.walkIns && (
        <p class="muted small">
          {reportWords.shares(format.money(sold.share.members), format.money(sold.share.walkIns))}
        </p>
      )}
      {sold && <Revenue sold={sold} shops={shops} />}
      {sold && <Buyers sold={sold} />}
    </div>
  );
}
