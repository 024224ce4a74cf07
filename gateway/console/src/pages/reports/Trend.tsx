/** One measure over days, weeks or months, for all or for each group. */
import type { JSX } from 'preact';
import type { Catalogue } from '../../core/catalogue';
import * as format from '../../core/format';
import { texts } from '../../core/texts';
import { Chart } from '../../ui/chart';
import { Tabs } from '../../ui/controls';
import { type Column, Table } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Notice } from '../../ui/states';
import { figureWriter, groupNamer, numberOf } from './cells';
import { keysOf, labelOf, trendsOf, usualTrend } from './choices';
import { exprOf, OneInput } from './inputs';
import { errorIn, keyCount, useAnswer } from './query';
import { Question, type QuestionProps, TableCard } from './Question';
import { readTrend, STEPS, type TrendFigures, type Unit } from './steps';
import { hasPeriod, partsOf } from './syntax';

const t = texts({
  measure: ['Measure', '指标'],
  typing: [
    'The window “period” stands for each day, week or month. Without it, the measure is taken at the end of each.',
    '时间窗口写作 period 时，按每天、每周或每月分别统计；否则取每期期末的值。',
  ],
  by: ['Split by', '分组对比'],
  whole: ['No split', '不分组'],
  unit: ['Interval', '时间粒度'],
  day: ['Day', '日'],
  week: ['Week', '周'],
  month: ['Month', '月'],
  dayColumn: ['Day', '日期'],
  weekColumn: ['Week from', '周（起始日）'],
  monthColumn: ['Month', '月份'],
  within: ['Within each interval. The last one is not over yet.', '按每期分别统计，最后一期尚未结束。'],
  atEnd: ['At the end of each interval, and today for the last.', '取每期期末的值，最后一期为今天。'],
  today: ['Members are in their groups of today.', '分组以会员当前的情况为准。'],
  short: ['Earlier intervals are left out, because their events are not kept.', '更早的事件已超出保留期，因此未显示。'],
  some: [
    (n: number, all: string) => `The first ${n} of ${all} groups. The CSV file has all.`,
    (n: number, all: string) => `共 ${all} 个分组，仅显示前 ${n} 个。完整数据请下载 CSV。`,
  ],
  table: ['Table', '明细'],
});

const UNITS = ['day', 'week', 'month'] as const;

export interface TrendDraft {
  /** Absent: the usual one for the schema. */
  measure?: string;
  by: string;
  unit: Unit;
}

function Answer({ catalogue, figures }: { catalogue: Catalogue; figures: TrendFigures }): JSX.Element {
  const { steps, rows, unit } = figures;
  const title = labelOf(trendsOf(catalogue), figures.measure);
  const namers = figures.columns.slice(0, keyCount(figures)).map((key) => groupNamer(catalogue, key));
  const lines = rows.map((row) => ({
    name: namers.map((name, i) => name(row[i])).join(' · ') || title,
    cells: row.slice(-steps.length),
  }));
  const write = figureWriter(lines.flatMap(({ cells }) => cells));
  const columns: Column<number>[] = [
    { title: t[`${unit}Column`], cell: (i) => steps[i]?.name },
    ...lines.map(({ name, cells }) => ({ title: name, number: true, cell: (i: number) => write(cells[i]) })),
  ];
  const isWithin = hasPeriod(figures.measure);
  return (
    <>
      {steps.length < STEPS[unit] && <Notice tone="plain">{t.short}</Notice>}
      <Card title={title} hint={`${isWithin ? t.within : t.atEnd} ${namers.length > 0 ? t.today : ''}`}>
        <Chart
          label={title}
          kind={isWithin && lines.length === 1 ? 'bars' : 'lines'}
          steps={steps.map(({ name }) => name)}
          series={lines.map(({ name, cells }) => ({ name, values: cells.map(numberOf) }))}
          height={280}
        />
      </Card>
      <TableCard
        title={t.table}
        hint={figures.groups > rows.length ? t.some(rows.length, format.number(figures.groups)) : undefined}
        figures={figures}
        file={`trend-${catalogue.schema.today}.csv`}
      >
        <Table label={t.table} columns={columns} rows={steps.map((_, i) => i).reverse()} />
      </TableCard>
    </>
  );
}

export function Trend({ draft, onDraft, ...shared }: QuestionProps<TrendDraft>): JSX.Element {
  const { catalogue } = shared;
  const { measure = usualTrend(catalogue), by, unit } = draft;
  const query = { expr: exprOf(shared.audience), by, measure };
  const load = useAnswer(
    partsOf(measure).length === 1 ? (signal) => readTrend(catalogue.schema, query, unit, signal) : null,
    [query, unit, catalogue.version, catalogue.schema.today],
  );
  const inputs = (
    <>
      <OneInput
        label={t.measure}
        choices={trendsOf(catalogue)}
        value={measure}
        onChange={(text) => onDraft({ ...draft, measure: text })}
        error={errorIn(load, 'measure')}
        hint={t.typing}
      />
      <OneInput
        label={t.by}
        choices={keysOf(catalogue)}
        none={t.whole}
        value={by}
        onChange={(text) => onDraft({ ...draft, by: text })}
        error={errorIn(load, 'by')}
      />
      <div class="field">
        <span class="field-label">{t.unit}</span>
        <Tabs
          label={t.unit}
          tabs={UNITS.map((name) => [name, t[name]])}
          value={unit}
          onChange={(name) => onDraft({ ...draft, unit: name })}
        />
      </div>
    </>
  );
  return (
    <Question {...shared} load={load} inputs={inputs}>
      {(figures) => <Answer catalogue={catalogue} figures={figures} />}
    </Question>
  );
}
