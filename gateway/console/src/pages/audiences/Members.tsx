/** An audience's members, page by page. It reads One-IDs and single profiles, as every account may: it is no export. */
import { ChevronLeft, ChevronRight, UserX } from 'lucide-preact';
import type { Profile } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, post } from '../../core/api';
import * as format from '../../core/format';
import { countedOrderOf, moneyOf } from '../../core/guesses';
import { useLoad } from '../../core/load';
import { href } from '../../core/route';
import { ANY_ORDER, readTop } from '../../core/sample';
import type { Schema } from '../../core/schema';
import { texts } from '../../core/texts';
import { fieldName, valueName } from '../../core/words';
import { quoted } from '../../editor/tokens';
import { Button } from '../../ui/controls';
import { Badge, type Column, Table } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Empty, Loaded } from '../../ui/states';
import type { InsightProps } from './Insight';

const t = texts({
  title: ['Members', '会员列表'],
  member: ['Member', '会员'],
  level: ['Level', '等级'],
  spend: ['Total spend', '累计消费'],
  orders: ['Orders', '累计订单'],
  last: ['Last order', '最近购买'],
  previous: ['Previous page', '上一页'],
  next: ['Next page', '下一页'],
  place: [
    (from: string, to: string, all: string) => `${from}–${to} of ${all}`,
    (from: string, to: string, all: string) => `第 ${from}–${to} 位，共 ${all} 位`,
  ],
  nobody: ['No member matches.', '没有符合条件的会员。'],
  waits: ['This follows once the condition is complete.', '条件完整后即可显示。'],
});

const PAGE = 10;
/** Of a top list. */
const MEMBERS_MAX = 10_000;
const NAME = /^(name|full_name|real_name|member_name|nickname|nick|姓名|昵称)$/i;

type Order = { sort: string; ascending: boolean };
type Figure = [name: 'spend' | 'orders' | 'last', measure: string];

function figuresOf(schema: Schema): Figure[] {
  const order = countedOrderOf(schema);
  if (!order) return [];
  const [event, money] = [quoted(order.name), moneyOf(order)];
  const spend: Figure[] = money ? [['spend', `sum(${event}.${quoted(money)}, ever)`]] : [];
  return [...spend, ['orders', `count(${event}, ever)`], ['last', `last(${event})`]];
}

/** An export begins with these too. */
export function columnsOf(schema: Schema) {
  const figures = figuresOf(schema);
  const naming = schema.traits.filter(({ name }) => NAME.test(name)).map(({ name }) => name);
  const enums = schema.traits.filter(({ name, type }) => type === 'enum' && !NAME.test(name));
  const details = enums.slice(0, 1).map(({ name }) => name);
  const levels = schema.levels.length > 0 ? ['level'] : [];
  const fields = [...naming, ...details, ...levels, ...figures.map(([, measure]) => measure)];
  return { figures, naming, details, levels, fields, heads: new Map(figures.map(([name, of]) => [of, t[name]])) };
}

/** Profiles are read in turn, so the count finds a free connection. */
async function readPage(expr: string, order: Order, from: number, fields: string[], signal: AbortSignal) {
  const { oneIds, count, partial } = await readTop({ expr, ...order, limit: from + PAGE }, signal);
  const rows: Profile[] = [];
  for (const key of oneIds.slice(from)) {
    try {
      rows.push(fields.length > 0 ? await post<Profile>('/v1/profiles', { key, fields }, signal) : { one_id: key });
    } catch (error) {
      if (!(error instanceof ApiError && error.status === 404)) throw error;
    }
  }
  return { rows, from, to: oneIds.length, count, partial };
}

const textOf = (member: Profile, wanted: string[]): string | undefined =>
  wanted.map((name) => member.traits?.[name]).find((value) => typeof value === 'string');

function figureOf(member: Profile, [name, measure]: Figure): string {
  const value = member.measures?.[measure] ?? '–';
  if (typeof value !== 'number') return String(value);
  return name === 'spend' ? format.money(value) : format.number(value);
}

export function Members({ expr, members, isOld, round, names: { schema } }: InsightProps): JSX.Element {
  const { figures, naming, details, levels, fields } = columnsOf(schema);
  const [order, setOrder] = useState<Order>({ sort: figures[0]?.[1] ?? ANY_ORDER, ascending: false });
  const [place, setPlace] = useState({ expr, order, from: 0 });
  const from = place.expr === expr && place.order === order && place.from < members ? place.from : 0;
  const read = expr ? (signal: AbortSignal) => readPage(expr, order, from, fields, signal) : null;
  const load = useLoad(read, [expr, order, from, round], { keep: true });

  const columns: Column<Profile>[] = [
    {
      title: t.member,
      cell: (m) => <a href={href('person', m.one_id)}>{textOf(m, naming) ?? <span class="mono">{m.one_id}</span>}</a>,
    },
    ...details.map((name) => ({
      title: fieldName(name),
      wideOnly: true,
      cell: (m: Profile) => valueName(name, textOf(m, [name]) ?? ''),
    })),
    ...levels.map(() => ({
      title: t.level,
      wideOnly: true,
      cell: (m: Profile) => m.level && <Badge>{valueName('level', m.level)}</Badge>,
    })),
    ...figures.map(([name, sort]): Column<Profile> => ({
      title: t[name],
      number: true,
      wideOnly: name === 'orders',
      cell: (m) => figureOf(m, [name, sort]),
      sort: {
        order: order.sort !== sort ? undefined : order.ascending ? 'ascending' : 'descending',
        run: () => setOrder({ sort, ascending: order.sort === sort && !order.ascending }),
      },
    })),
  ];
  const page = load.data;
  const turn = (to: number) => ({
    disabled: to < 0 || to >= Math.min(members, MEMBERS_MAX),
    onClick: () => setPlace({ expr, order, from: to }),
  });
  const pager = members > 0 && (
    <>
      {page && page.to > page.from && (
        <span class="muted small">
          {t.place(format.number(page.from + 1), format.number(page.to), format.number(page.count))}
        </span>
      )}
      <Button little icon={ChevronLeft} label={t.previous} {...turn(from - PAGE)} />
      <Button little icon={ChevronRight} label={t.next} {...turn(from + PAGE)} />
    </>
  );
  return (
    <Card title={t.title} actions={pager}>
      <div class={`stack tight ${isOld || load.isLoading ? 'audiences-old' : ''}`} aria-busy={load.isLoading}>
        {!expr && <p class="muted">{t.waits}</p>}
        <Loaded load={load}>
          {({ rows }) =>
            rows.length === 0 ? (
              <Empty icon={UserX} title={t.nobody} />
            ) : (
              <div class="audiences-bleed audiences-members">
                <Table label={t.title} columns={columns} rows={rows} />
              </div>
            )
          }
        </Loaded>
      </div>
    </Card>
  );
}
