/** What a file adds up to, and what its columns hold (docs/reference/reconciliation.md). */
import type { ComponentProps, JSX } from 'preact';
import * as format from '../../core/format';
import { sentences, textOf, texts } from '../../core/texts';
import { namespaceName } from '../../core/words';
import { Badge, type Column, Table } from '../../ui/data';
import { Card } from '../../ui/layout';
import type { Tone } from '../../ui/states';
import { ExpectedNotes } from './Expected';
import { meaningName, readings } from './meanings';
import type { Findings } from './routes';
import { plain } from './wording';

const t = texts({
  totals: ['Totals', '合计'],
  totalsHint: ['Each row of the file is in one of these.', '文件的每一行都属于且仅属于其中一类。'],
  file: ['The whole file', '整个文件'],
  outcome: ['Outcome', '结果'],
  rows: ['Rows', '行数'],
  money: ['Amount', '金额'],
  events: [
    (n: string) => `The counted rows make ${n} orders or events.`,
    (n: string) => `计入的行共构成 ${n} 笔订单或事件。`,
  ],
  net: [
    (net: string, counted: string, back: string) => `Net amount: ${net} = ${counted} counted − ${back} refunded.`,
    (net: string, counted: string, back: string) => `净额 ${net} = 计入 ${counted} − 退款 ${back}。`,
  ],
  unsigned: ['Refunds are without their minus here.', '此处的退款按正数累计。'],
  walkIns: [
    (n: string, money: string) => `Of these, walk-ins: ${money} in ${n} orders.`,
    (n: string, money: string) => `其中散客订单 ${n} 笔，金额 ${money}。`,
  ],
  footers: [
    (n: string) => `Totals and footers among the rows that are left out: ${n}.`,
    (n: string) => `不导入的行中有 ${n} 行是合计或表尾。`,
  ],
  sums: ['Columns of money', '金额列'],
  sumsHint: ['Compare them with the whole file’s amount.', '请与整个文件的金额对照。'],
  gap: [
    (name: string, n: string) =>
      `“${name}” and the whole file differ by ${n}. A column adds its cells as they stand. The file’s amount ` +
      'converts currencies (without a rate: 0), counts an order once, and subtracts discounts and returns.',
    (name: string, n: string) =>
      `“${name}”与整个文件相差 ${n}。列合计是单元格直接相加；整个文件的金额已换算外币（无汇率的按 0 计），每单只计一次，并减去优惠和退货。`,
  ],
  column: ['Column', '列'],
  sum: ['Sum', '合计'],
  perOrder: ['Once an order', '每单计一次'],
  statuses: [(column: string) => `Statuses in ${column}`, (column: string) => `“${column}”的状态`],
  value: ['Value', '取值'],
  reading: ['Read as', '识别为'],
  more: ['There are more values.', '还有更多取值。'],
  allRows: ['These include rows that are refused, repeated or left out.', '此表包含被拒绝、重复或不导入的行。'],
  many: ['Various values', '多种取值'],
  unusual: ['Unusual cells', '有格式异常的单元格'],
  blank: ['(empty)', '（空）'],
  skipped: ['Skipped columns that may matter', '被跳过但可能有用的列'],
  skippedHint: [
    'They have money, times or few values, and do not come in.',
    '这些列含有金额、时间或少量取值，不会被导入。',
  ],
  holds: ['Content', '内容'],
  range: [(a: string, b: string) => `${a} to ${b}`, (a: string, b: string) => `${a} 至 ${b}`],
  empty: [(n: string) => `${n} empty`, (n: string) => `${n} 行为空`],
  odd: [
    (text: string, line: number) => `Unusual: ${text} in row ${line}`,
    (text: string, line: number) => `格式异常：第 ${line} 行 ${text}`,
  ],
  groups: ['Largest groups', '行数最多的识别号'],
  groupsHint: ['The rows of one identity become one person.', '识别号相同的行会归为同一个人。'],
  identity: ['Identity', '识别号'],
  people: ['People', '涉及人数'],
  fresh: ['New values', '新的取值'],
  freshHint: ['Nobody in the cluster has them yet.', '集群中还没有客户使用这些取值。'],
  translate: ['Import as', '导入为'],
  refusals: ['Rows that would be refused', '将被拒绝的行'],
  firstOf: [
    (n: string) => `Rows in all: ${n}. An order is listed once, and the list ends at ten.`,
    (n: string) => `共 ${n} 行。同一订单的多行只列一条，最多列出 10 条。`,
  ],
  line: ['Row', '行号'],
  reason: ['Reason', '原因'],
  mapped: ['Values of the imported columns', '已对应各列的取值'],
});

const outcomes = texts({
  counted: ['Counted', '计入'],
  duplicate: ['Repeated in the file', '文件内重复'],
  cancelled: ['Cancelled', '已取消'],
  unpaid: ['Not paid yet', '未付款'],
  left_out: ['Left out', '不导入'],
  refunds: ['Refunds', '退款'],
  refused: ['Refused', '被拒绝'],
});

type Described = Findings['columns'][number] | Findings['skipped'][number];
type Translate = (column: string, cell: string, to: string) => void;

/** So many of a column's values are named. */
const NAMED = 6;
/** The gateway tells no more people apart. */
const PEOPLE_MAX = 4;
const TONES: Record<string, Tone> = { stands: 'accent', unknown: 'bad' };

function figuresOf<R extends { rows: number; money: number }>({ totals }: Findings): Column<R>[] {
  const rows: Column<R> = { title: t.rows, number: true, cell: (row) => format.number(row.rows) };
  const money: Column<R> = { title: t.money, number: true, cell: (row) => format.number(row.money) };
  return totals.has_money ? [rows, money] : [rows];
}

export const reasonColumns = (): Column<Findings['refusals'][number]>[] => [
  { title: t.line, cell: ({ line }) => line },
  { title: t.reason, cell: ({ reason, reason_parts }) => plain(reason, reason_parts) },
];

export type Frame = { title: string } & Pick<ComponentProps<typeof Card>, 'hint' | 'actions'>;
interface ListProps<R> extends Frame {
  foot?: string;
  rows: R[];
  columns: Column<R>[];
}

export function List<R>({ foot, rows, columns, ...frame }: ListProps<R>): JSX.Element | null {
  if (!rows.length) return null;
  return (
    <Card flush {...frame}>
      <Table label={frame.title} rows={rows} columns={columns} />
      {foot && <p class="data-foot muted small">{foot}</p>}
    </Card>
  );
}

/** Beside sales, refunds are shown with a minus, as a till adds them up. */
const returnsOf = ({ totals }: Findings): number => (totals.counted.rows > 0 ? totals.refunds.money : 0);

/** That also holds for the refunds that are refused or left out. */
function signedTotals(found: Findings): Findings['totals'] {
  const { totals } = found;
  if (totals.counted.rows === 0) return totals;
  const { refused_refunds: refused = 0, left_out_refunds: leftOut = 0 } = totals;
  const signed = (sum: typeof totals.file, returns: number) => ({ ...sum, money: sum.money - 2 * returns });
  return {
    ...totals,
    refunds: signed(totals.refunds, returnsOf(found)),
    refused: signed(totals.refused, refused),
    left_out: signed(totals.left_out, leftOut),
    file: signed(totals.file, returnsOf(found) + refused + leftOut),
  };
}

/** A minus is usual in a file with returns. A repeated word for "no card" is in the totals already. */
export const hasOddCells = (found: Findings): boolean =>
  found.columns.some(({ odd, holds, role }) =>
    odd.some(({ shape, rows }) =>
      role.startsWith('id ')
        ? rows === 1 || shape.includes('9') || found.totals.refused.rows + found.totals.left_out.rows < rows
        : !(holds === 'numbers' && shape.startsWith('-') && found.totals.refunds.rows > 0),
    ),
  );

function Totals({ found }: { found: Findings }): JSX.Element {
  const totals = signedTotals(found);
  const { counted, refunded } = totals;
  const back = returnsOf(found) + refunded;
  const parts = (Object.keys(outcomes) as (keyof typeof outcomes)[])
    .filter((name) => name === 'counted' || totals[name].rows > 0 || totals[name].money !== 0)
    .map((name) => ({ name: <>{outcomes[name]}</>, ...totals[name] }));
  const foot = [
    totals.events > 0 && totals.events !== totals.counted.rows && t.events(format.number(totals.events)),
    back !== 0 && t.net(format.number(counted.money - back), format.number(counted.money), format.number(back)),
    found.walk_ins?.orders && t.walkIns(format.number(found.walk_ins.orders), format.number(found.walk_ins.money)),
    totals.footers && t.footers(format.number(totals.footers)),
  ];
  return (
    <List
      title={t.totals}
      hint={t.totalsHint}
      foot={sentences(...foot)}
      rows={[...parts, { name: <strong>{t.file}</strong>, ...totals.file }]}
      columns={[{ title: t.outcome, cell: ({ name }) => name }, ...figuresOf(found)]}
    />
  );
}

const Named = ({ name, below }: { name: string; below: string }): JSX.Element => (
  <>
    {name}
    <div class="muted small">{below}</div>
  </>
);

function Content({ of }: { of: Described }): JSX.Element {
  const { least, greatest, values, empty } = of;
  const named = values.slice(0, NAMED).map(({ value, rows }) => `${value || t.blank} ×${format.number(rows)}`);
  const parts = [
    ...(least && greatest ? [least === greatest ? least : t.range(least, greatest)] : named),
    !least && (of.more_values || values.length > NAMED) && (values.length ? '…' : t.many),
    of.sum !== undefined && `${t.sum} ${format.number(of.sum)}`,
    empty > 0 && t.empty(format.number(empty)),
  ];
  return (
    <>
      {parts.filter(Boolean).join(' · ')}
      {'odd' in of &&
        of.odd.map(({ shape, example, line, rows }) => (
          <div key={shape} class="data-odd small">
            {t.odd(example, line)}
            {rows > 1 && ` (×${format.number(rows)})`}
          </div>
        ))}
    </>
  );
}

function NewValues({ found, onTranslate }: { found: Findings; onTranslate?: Translate }): JSX.Element {
  const rows = found.columns.flatMap(({ column, new_values }) => new_values.map((one) => ({ column, ...one })));
  const input = ({ column, value }: (typeof rows)[number]): JSX.Element => (
    <input
      key={`${column} ${value}`}
      aria-label={`${value}: ${t.translate}`}
      placeholder={value}
      onChange={({ currentTarget }) =>
        currentTarget.value.trim() && onTranslate?.(column, value, currentTarget.value.trim())
      }
    />
  );
  return (
    <List
      title={t.fresh}
      hint={onTranslate && t.freshHint}
      rows={rows}
      columns={[
        { title: t.value, cell: ({ column, value }) => <Named name={value} below={column} /> },
        { title: t.rows, number: true, cell: (row) => format.number(row.rows) },
        ...(onTranslate ? [{ title: t.translate, cell: input }] : []),
      ]}
    />
  );
}

/** `isOld`: they are of an earlier mapping. Without `onTranslate`, the file has been imported. */
export function Details(props: { found: Findings; isOld?: boolean; onTranslate?: Translate }): JSX.Element {
  const { found, isOld, onTranslate } = props;
  const { totals, refusals } = found;
  const hasOrderSums = totals.columns.some(({ sum, sum_per_order }) => sum !== sum_per_order);
  const hasUncounted = totals.refused.rows + totals.duplicate.rows + totals.left_out.rows > (totals.footers ?? 0);
  const own = ['field amount', 'line amount'].flatMap((one) => totals.columns.filter(({ role }) => role === one))[0];
  const whole = signedTotals(found).file.money;
  const gap = own ? Math.abs((own.role === 'line amount' ? own.sum : own.sum_per_order) - whole) : 0;
  const why = own && gap >= 0.005 ? t.gap(own.column, format.number(gap)) : undefined;
  type Sums = (typeof totals.columns)[number];
  const perOrder: Column<Sums> = { title: t.perOrder, number: true, cell: (one) => format.number(one.sum_per_order) };
  return (
    <div class={isOld ? 'stack data-findings old' : 'stack data-findings'}>
      <section class="stack tight data-totals-notes">
        <ExpectedNotes found={found} nameOf={(outcome) => textOf(outcomes, outcome)} />
      </section>
      <div>
        <Totals found={found} />
        {found.statuses.map(({ column, values, more_values }) => (
          <List
            key={column}
            title={t.statuses(column)}
            hint={returnsOf(found) ? t.unsigned : undefined}
            foot={sentences(more_values && t.more, hasUncounted && t.allRows)}
            rows={values}
            columns={[
              { title: t.value, cell: ({ value }) => value || t.blank },
              ...figuresOf(found),
              {
                title: t.reading,
                cell: ({ reading = '' }) => <Badge tone={TONES[reading]}>{textOf(readings, reading)}</Badge>,
              },
            ]}
          />
        ))}
        <List
          title={t.refusals}
          foot={totals.refused.rows > refusals.length ? t.firstOf(format.number(totals.refused.rows)) : undefined}
          rows={onTranslate ? refusals : []}
          columns={reasonColumns()}
        />
        <List
          title={t.sums}
          hint={t.sumsHint}
          foot={why}
          rows={why || totals.columns.length > 1 || !totals.has_money || hasOrderSums ? totals.columns : []}
          columns={[
            { title: t.column, cell: ({ column, role }) => <Named name={column} below={meaningName(role)} /> },
            { title: t.sum, number: true, cell: ({ sum }) => format.number(sum) },
            ...(hasOrderSums ? [perOrder] : []),
          ]}
        />
        <List
          title={t.skipped}
          hint={t.skippedHint}
          rows={found.skipped}
          columns={[
            { title: t.column, cell: ({ column }) => column },
            { title: t.holds, cell: (one) => <Content of={one} /> },
          ]}
        />
        <List
          title={t.groups}
          hint={t.groupsHint}
          rows={found.groups.filter(({ rows }) => rows > 1)}
          columns={[
            { title: t.identity, cell: ({ value, namespace }) => `${namespaceName(namespace)} ${value}` },
            { title: t.rows, number: true, cell: ({ rows }) => format.number(rows) },
            { title: t.people, number: true, cell: ({ people }) => (people < PEOPLE_MAX ? people : `${people}+`) },
          ]}
        />
        <NewValues found={found} onTranslate={onTranslate} />
      </div>
      <details class="card data-more">
        <summary>
          {t.mapped} {hasOddCells(found) && <Badge tone="warn">{t.unusual}</Badge>}
        </summary>
        <Table
          label={t.mapped}
          rows={found.columns}
          columns={[
            { title: t.column, cell: ({ column, role }) => <Named name={column} below={meaningName(role)} /> },
            { title: t.holds, cell: (one) => <Content of={one} /> },
          ]}
        />
      </details>
    </div>
  );
}
