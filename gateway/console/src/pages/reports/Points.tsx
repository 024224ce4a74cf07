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
import { Button } from '../../ui/controls';
import { Progress, Table } from '../../ui/data';
import { Choice } from '../../ui/fields';
import { Card } from '../../ui/layout';
import { Empty, Loaded, Notes, Notice } from '../../ui/states';
import { AudienceInput, exprOf } from './inputs';
import { More, type QuestionProps } from './Question';
import { words } from './words';

const t = texts({
  counter: ['Points or coupon', '积分或优惠券'],
  run: ['Add up', '开始统计'],
  lacks: ['This needs a counter with a ledger, and the right to export.', '需要记录明细的积分，以及导出权限。'],
  hint: [
    'Owed is the total at the month’s end, with pending points, so its months do not add up. ' +
      'Carried has opening balances and older entries. ' +
      'A later refund, undo or erase changes earlier months, so keep each month’s file.',
    '结余为月末累计，含待生效部分，各月不能相加。结转包括期初余额和较早的记录。之后的退款、撤销导入或删除会员会改变以往月份，请按月保存文件。',
  ],
  merging: [
    (n: number) => `People were merging, so up to ${n} may be missing or included twice. Add up again.`,
    (n: number) => `统计时有会员正在合并，最多 ${n} 人可能被遗漏或重复计算。请重新统计。`,
  ],
  carried: ['Carried', '结转'],
  given: ['Given', '发放'],
  spent: ['Spent', '使用'],
  expired: ['Expired', '过期'],
  adjusted: ['Adjusted', '人工调整'],
  pending: ['Pending', '待生效'],
  owed: ['Owed', '结余'],
});

const FIGURES = ['carried', 'given', 'spent', 'expired', 'adjusted', 'pending', 'owed'] as const;
const ROWS_SHOWN = 500;
type Row = (string | number)[];

function Answer({ report, by }: { report: PointsReport; by: string }): JSX.Element {
  const keys = by ? [words.monthColumn, menuName(by)] : [words.monthColumn];
  const heads = [...keys, ...FIGURES.map((name) => t[name])];
  const rows = (report.rows ?? []).map((row) =>
    row.map((cell, i) => (i > 0 && typeof cell === 'string' ? valueName(by, cell) : (cell ?? '—'))),
  );
  const sum = (name: (typeof FIGURES)[number]): number =>
    name === 'owed'
      ? sum('carried') + sum('given') - sum('spent') - sum('expired') + sum('adjusted')
      : rows.reduce((all, row) => all + Number(row[keys.length + FIGURES.indexOf(name)]), 0);
  const total = [...keys.map((_, i) => (i ? '' : words.total)), ...FIGURES.map(sum)];
  const columns = heads.map((title, i) => ({
    title,
    number: i >= keys.length,
    cell: (row: Row) => (i < keys.length ? row[i] : format.number(Number(row[i]))),
  }));
  const save = <Button onClick={() => download(csvFile([heads, ...rows]), 'points.csv')}>CSV</Button>;
  return (
    <Card flush title={words.table} hint={t.hint} actions={save}>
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
  const [asked, setAsked] = useState<{ text: string }>();
  const [done, setDone] = useState<PointsReport>();
  const query = { expr: exprOf(props.audience), counter, by: by ? ['month', by] : ['month'], progress: true };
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
  const optionOf = (name: string): [string, string] => [name, name ? menuName(name) : words.whole];
  return (
    <div class="reports-question wide">
      <Card>
        <div class="stack reports-inputs">
          <AudienceInput catalogue={props.catalogue} value={props.audience} onChange={props.onAudience} />
          <Choice label={t.counter} choices={counters.map(optionOf)} value={counter} onChange={setCounter} />
          <Choice label={words.by} choices={['', ...keys].map(optionOf)} value={by} onChange={setBy} />
          <Button kind="primary" busy={load.isLoading} onClick={() => setAsked({ text })}>
            {t.run}
          </Button>
        </div>
      </Card>
      <div class="stack reports-answer">
        {load.isLoading && <Progress label={t.run} done={done?.read ?? 0} all={done?.count ?? 0} />}
        <Loaded load={load}>{(report) => <Answer report={report} by={by} />}</Loaded>
      </div>
    </div>
  );
}
