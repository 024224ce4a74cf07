/** One measure over days, weeks or months, for all or for each group. */
import type { JSX } from 'preact';
import type { Catalogue } from '../../core/catalogue';
import type { Sheet } from '../../core/csv';
import { allOf } from '../../editor/joins';
import { sentences, texts } from '../../core/texts';
import { Chart } from '../../ui/chart';
import { Tabs } from '../../ui/controls';
import { type Column, Table } from '../../ui/data';
import { Drill } from '../../ui/Drill';
import { figureWriter, groupNamer, numberOf } from './cells';
import { keepDaysOf, keysOf, labelOf, trendsOf, usualTrend } from './choices';
import { daysName, type Unit, UNITS } from './dates';
import { binder, exprOf, OneInput, worded } from './inputs';
import { type Reader, useComposed } from './query';
import { DrawingCard, Question, type QuestionProps, TableCard } from './Question';
import { behindStep, type Line, readLines, readTrend, STEPS_MAX, type TrendFigures } from './steps';
import { hasPeriod, partsOf, withAnyPeriod } from './syntax';
import { words } from './words';

const t = texts({
  measure: ['Measure', '指标'],
  typing: [
    'The window “period” stands for each day, week or month. Without it, the measure is taken at the end of each.',
    '时间窗口写作 period 时，按每天、每周或每月分别统计；否则取每期期末的值。',
  ],
  by: ['Split by', '分组对比'],
  within: ['Within each interval. The first and the last may be shorter.', '按每期分别统计，首尾两期可能不完整。'],
  atEnd: ['At the end of each interval.', '取每期期末的值。'],
  today: ['Members are in their groups of today.', '分组以会员当前的情况为准。'],
  some: ['These are the greatest groups. The CSV file has all.', '仅列出数值最大的分组，完整数据请下载 CSV。'],
});

export interface TrendDraft {
  /** Absent: the usual one for the schema. */
  measure?: string;
  by: string;
  unit: Unit;
  range: string;
}

function Answer({ catalogue, figures }: { catalogue: Catalogue; figures: TrendFigures }): JSX.Element {
  const { expr, by, measure, steps, lines, unit } = figures;
  const title = labelOf(trendsOf(catalogue), measure);
  const namers = partsOf(by).map((key) => groupNamer(catalogue, key));
  const nameOf = ({ keys }: Line): string => {
    if (namers.length === 0) return title;
    return typeof keys === 'string' ? words[keys] : namers.map((name, i) => name(keys[i])).join(' · ');
  };
  const write = figureWriter(lines.flatMap(({ cells }) => cells));
  const cellOf = (line: Line, i: number): JSX.Element => {
    const days = steps[i] ?? figures.days;
    const members = line.condition && allOf(expr, line.condition, behindStep(catalogue, measure, days));
    return (
      <Drill names={[nameOf(line), daysName(days)]} expr={members}>
        {write(line.cells[i])}
      </Drill>
    );
  };
  const columns: Column<number>[] = [
    { title: words[`${unit}Column`], cell: (i) => steps[i]?.name ?? words.total },
    ...lines.map((line) => ({ title: nameOf(line), number: true, cell: (i: number) => cellOf(line, i) })),
  ];
  const readSheet = async (reader: Reader): Promise<Sheet> => {
    const all = [...(await readLines({ expr, by, measure }, steps, reader)).values()];
    return [[title, ...steps.map(({ name }) => name)], ...all.map((line) => [nameOf(line), ...line.cells])];
  };
  const isWithin = hasPeriod(measure);
  const drawn = lines.length > 1 ? lines.slice(0, -1) : lines;
  return (
    <>
      <DrawingCard title={title} hint={sentences(isWithin ? t.within : t.atEnd, namers.length > 0 && t.today)}>
        <Chart
          label={title}
          kind={isWithin && drawn.length === 1 ? 'bars' : 'lines'}
          steps={steps.map(({ name }) => name)}
          series={drawn.map((line) => ({ name: nameOf(line), values: steps.map((_, i) => numberOf(line.cells[i])) }))}
          height={280}
        />
      </DrawingCard>
      <TableCard
        hint={sentences(words.once, figures.isCut && t.some)}
        endsWithTotal={lines.length > 1}
        source={readSheet}
        file={`trend-${catalogue.schema.today}.csv`}
      >
        <Table
          label={words.table}
          columns={columns}
          rows={steps.map((_, i) => i).reverse()}
          total={isWithin ? steps.length : undefined}
        />
      </TableCard>
    </>
  );
}

export function Trend(props: QuestionProps<TrendDraft>): JSX.Element {
  const { catalogue, draft, onDraft } = props;
  const { measure = usualTrend(catalogue), by, unit, range } = draft;
  const { today } = catalogue.schema;
  const query = { expr: exprOf(props.audience), by, measure };
  const read = (reader: Reader): Promise<TrendFigures> => {
    const days = reader.keptDays(range, today, keepDaysOf(catalogue, measure));
    return readTrend(catalogue, { ...query, days, unit: reader.unitFor(days, unit, STEPS_MAX) }, reader);
  };
  const typed = { ...query, measure: withAnyPeriod(measure) };
  const load = useComposed(catalogue, typed, [draft], partsOf(measure).length === 1 ? read : null);
  const bind = binder(load, onDraft, t.typing);
  const inputs = (
    <>
      <OneInput label={t.measure} choices={trendsOf(catalogue)} value={measure} {...bind('measure')} />
      <OneInput label={t.by} choices={keysOf(catalogue)} none={words.whole} value={by} {...bind('by')} />
      <div class="field">
        <span class="field-label">{words.unit}</span>
        <Tabs label={words.unit} tabs={worded(UNITS, words)} value={unit} onChange={(u) => onDraft({ unit: u })} />
      </div>
    </>
  );
  return (
    <Question {...props} load={load} inputs={inputs}>
      {(figures) => <Answer catalogue={catalogue} figures={figures} />}
    </Question>
  );
}
