/** The report of points. It reads every member, so it waits for a click and shows its progress. */
import type { Error as Refusal, PointsReport } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, download, linesOf, send } from '../../core/api';
import { csvFile } from '../../core/csv';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { may } from '../../core/session';
import { texts } from '../../core/texts';
import { menuName, valueName } from '../../core/words';
import { Chart } from '../../ui/chart';
import { Button } from '../../ui/controls';
import { Progress, Table } from '../../ui/data';
import { Check, Choice } from '../../ui/fields';
import { Card } from '../../ui/layout';
import { Empty, Loaded, Notes, Notice } from '../../ui/states';
import { daysOf, stepsOf, windowOf } from './dates';
import { Expiring } from './Expiring';
import { AudienceInput, exprOf } from './inputs';
import { More, type QuestionProps } from './Question';
import { RangeInput } from './RangeInput';
import { words } from './words';

const t = texts({
  counter: ['Points', '积分'],
  counterOrCoupon: ['Points or coupon', '积分或优惠券'],
  run: ['Add up', '开始统计'],
  lacks: ['This needs a counter with a ledger, and the right to export.', '需要记录明细的积分，以及导出权限。'],
  some: ['Only some dates', '限定日期'],
  source: ['Sending system', '来源系统'],
  chart: ['By month', '每月变动'],
  hint: [
    'Owed is the total at the month’s end, with pending points, so its months do not add up. ' +
      'Carried has opening balances and older entries. ',
    '结余为月末累计，含待生效部分，各月不能相加。“以往转入”包括导入的原有余额和较早的记录。',
  ],
  bookedHint: [
    'Members can spend Owed plus Debts. A backfill, an undo or an erase changes earlier months.',
    '会员可用的积分为结余加欠分。导入历史数据、撤销导入或删除会员会改变以往月份。',
  ],
  merging: [
    (n: number) => `People were merging, so up to ${n} may be missing or included twice. Add up again.`,
    (n: number) => `统计时有会员正在合并，最多 ${n} 人可能被遗漏或重复计算。请重新统计。`,
  ],
  carried: ['Carried', '以往转入'],
  given: ['Given', '发放'],
  spent: ['Spent', '使用'],
  expired: ['Expired', '过期'],
  adjusted: ['Adjusted', '人工调整'],
  pending: ['Pending', '待生效'],
  owed: ['Owed', '结余'],
  written_off: ['Written off', '免于扣回'],
  debts: ['Debts', '欠分'],
});

const DRAWN = ['given', 'spent', 'expired'] as const;
const FIGURES = ['carried', ...DRAWN, 'adjusted', 'pending', 'owed', 'written_off', 'debts'] as const;
const ROWS_SHOWN = 500;
type Row = (string | number)[];

/** The rows are sorted by month. A month without a change has no row, but it has a step. */
function Months({ report: { columns = [], rows = [] } }: { report: PointsReport }): JSX.Element | null {
  const dated = rows.filter(([month]) => month !== null);
  if (!dated.length) return null;
  const days = { from: `${dated[0]?.[0]}-01`, to: `${dated.at(-1)?.[0]}-01` };
  const steps = stepsOf(days, 'month').map(({ name }) => name);
  const series = DRAWN.map((name) => {
    const [sums, at] = [new Map<unknown, number>(), columns.lastIndexOf(name)];
    for (const row of dated) sums.set(row[0], (sums.get(row[0]) ?? 0) + Number(row[at]));
    return { name: t[name], values: steps.map((month) => sums.get(month) ?? 0) };
  });
  return (
    <Card title={t.chart}>
      <Chart label={t.chart} kind="lines" steps={steps} series={series} />
    </Card>
  );
}

function Answer({ report, by, byName }: { report: PointsReport; by: string; byName: string }): JSX.Element {
  const keys = by ? [words.monthColumn, byName] : [words.monthColumn];
  const figures = FIGURES.slice(0, (report.columns?.length ?? 0) - keys.length);
  const heads = [...keys, ...figures.map((name) => t[name])];
  const rows = (report.rows ?? []).map((row) =>
    row.map((cell, i) => (i > 0 && typeof cell === 'string' ? valueName(by, cell) : (cell ?? '—'))),
  );
  // Owed and Debts run on from month to month, so their totals take each group's last row.
  const lasts = [...new Map(report.rows?.map((row) => [by && row[1], row])).values()];
  const sum = (name: string, i: number): number =>
    (name === 'owed' || name === 'debts' ? lasts : rows).reduce((all, row) => all + Number(row[keys.length + i]), 0);
  const total = [...keys.map((_, i) => (i ? '' : words.total)), ...figures.map(sum)];
  const columns = heads.map((title, i) => ({
    title,
    number: i >= keys.length,
    cell: (row: Row) => (i < keys.length ? row[i] : format.number(Number(row[i]))),
  }));
  const hint = t.hint + t.bookedHint;
  const save = <Button onClick={() => download(csvFile([heads, ...rows]), 'points.csv')}>CSV</Button>;
  return (
    <Card flush title={words.table} hint={hint} actions={save}>
      {!!report.in_flight_merges && <Notice tone="warn">{t.merging(report.in_flight_merges)}</Notice>}
      <Notes notes={report.notes} parts={report.notes_parts} />
      <Table label={words.table} columns={columns} rows={rows.slice(0, ROWS_SHOWN)} total={total} />
      {rows.length > ROWS_SHOWN && <More />}
    </Card>
  );
}

export function Points(props: Omit<QuestionProps<never>, 'draft' | 'onDraft'>): JSX.Element {
  const { traits, events } = props.catalogue.schema;
  const counters = traits.filter(({ ledger }) => ledger).map(({ name }) => name);
  const [counter, setCounter] = useState(counters.includes('points') ? 'points' : (counters[0] ?? ''));
  const [by, setBy] = useState('');
  const [range, setRange] = useState<string>();
  const [asked, setAsked] = useState<{ text: string }>();
  const [done, setDone] = useState<PointsReport>();
  const [expr, today] = [exprOf(props.audience), format.today()];
  const during = range && windowOf(daysOf(range, today));
  const query = { expr, counter, by: by ? ['month', by] : ['month'], during, progress: true };
  const text = JSON.stringify(query);
  const read = async (signal: AbortSignal): Promise<PointsReport> => {
    setDone(undefined);
    for await (const line of linesOf(await send('POST', '/v1/points/report', query, signal))) {
      const { error, ...report } = JSON.parse(line) as PointsReport & Partial<Refusal>;
      if (error) throw new ApiError(400, error.code, error.message, error.message_parts);
      if (report.rows) return report;
      setDone(report);
    }
    throw new ApiError(0, 'network', '');
  };
  const load = useLoad(asked?.text === text ? read : null, [asked]);
  if (!counter || !may('export')) return <Empty title={t.lacks} />;
  const fields = events.flatMap((e) => (e.key ? e.fields.map((f) => ({ ...f, name: `${e.name}.${f.name}` })) : []));
  const keys = [...fields, ...traits].filter(({ type }) => type === 'enum').map(({ name }) => name);
  // A trait with the name `source` hides that key.
  const hasSource = ![...traits, ...props.catalogue.traits].some(({ name }) => name === 'source');
  const nameOf = (name: string): string => (hasSource && name === 'source' ? t.source : menuName(name));
  const optionOf = (name: string): [string, string] => [name, name ? nameOf(name) : words.whole];
  const choices = ['', ...keys, ...(hasSource ? ['source'] : [])].map(optionOf);
  return (
    <div class="reports-question wide">
      <Card>
        <div class="stack reports-inputs">
          <AudienceInput catalogue={props.catalogue} value={props.audience} onChange={props.onAudience} />
          <Choice label={traits.some(({ coupon }) => coupon) ? t.counterOrCoupon : t.counter}
            choices={counters.map(optionOf)} value={counter} onChange={setCounter} />
          <Choice label={words.by} choices={choices} value={by} onChange={setBy} />
          <Check label={t.some} checked={!!range} onChange={(isOn) => setRange(isOn ? '12_month' : undefined)} />
          {range && <RangeInput today={today} value={range} onChange={setRange} />}
          <Button kind="primary" busy={load.isLoading} onClick={() => setAsked({ text })}>
            {t.run}
          </Button>
        </div>
      </Card>
      <div class="stack reports-answer">
        {load.isLoading && <Progress label={t.run} done={done?.read ?? 0} all={done?.count ?? 0} />}
        <Loaded load={load}>
          {(report) => (
            <>
              <Months report={report} />
              <Answer report={report} by={by} byName={nameOf(by)} />
            </>
          )}
        </Loaded>
        <Expiring expr={expr} counter={counter} />
      </div>
    </div>
  );
}
