/** A report: groups and their figures, as bars and as a table. */
import type { JSX } from 'preact';
import type { Catalogue } from '../../core/catalogue';
import * as format from '../../core/format';
import { allOf, noneOf } from '../../editor/joins';
import { sentences, texts } from '../../core/texts';
import { Bars, type Column, Table } from '../../ui/data';
import { Drill } from '../../ui/Drill';
import { Stat } from '../../ui/layout';
import { figureWriter, groupNamer, numberOf } from './cells';
import { keepDaysOf, keysOf, labelOf, measuresOf, usualKey, usualMeasures } from './choices';
import { movingWindowOf } from './dates';
import { binder, exprOf, ListInput } from './inputs';
import { behind, inGroup } from './members';
import { type Cell, type Figures, isRefusal, type Query, type Reader, useComposed } from './query';
import { DrawingCard, More, Question, type QuestionProps, sourceOf, TableCard } from './Question';
import { hasPeriod, partsOf, withAnyPeriod, withPeriod } from './syntax';
import { words } from './words';

const t = texts({
  measures: ['Measures', '指标'],
  typing: ['The window “period” stands for the chosen dates.', '时间窗口写作 period 时，按所选的日期范围统计。'],
  drawn: ['Measure to draw', '图表指标'],
  size: [
    (members: string, groups: string) => `Members: ${members} · Groups: ${groups}.`,
    (members: string, groups: string) => `${members} 位会员，${groups} 个分组。`,
  ],
});

const KEYS_MAX = 4;
const COLUMNS_MAX = 16;
const ROWS_FIRST = 20;
const ROWS_MORE = 100;
const ROWS_MAX = 500;
export const UNSORTED = { order: undefined, most: undefined };
const BARS = ROWS_FIRST + 1;

/** An absent text is the usual one for the schema. */
export interface ReportDraft {
  range: string;
  by?: string;
  measure?: string;
  order?: { sort: string; ascending: boolean };
  most?: number;
}

interface Line {
  /** Absent in a group, which its keys name. */
  name?: 'others' | 'total';
  /** Absent if no condition selects its members. */
  condition?: string;
  cells: Cell[];
}

interface Grouped extends Figures {
  keys: number;
  /** The groups, and then the others. */
  lines: Line[];
  total?: Line;
}

async function readGrouped(catalogue: Catalogue, query: Query, most: number, reader: Reader): Promise<Grouped> {
  const keys = partsOf(query.by ?? '').length;
  let figures = await reader.figures(query, most);
  const isCut = figures.groups > figures.rows.length;
  // Numbers and dates would rise, and the greatest groups might be among the others.
  if (isCut && !query.sort) figures = await reader.figures({ ...query, sort: String(keys + 1) }, most);
  const lines = figures.rows.map((cells): Line => ({ cells, condition: inGroup(catalogue, figures, cells) }));
  const readWhole = async (name: Line['name'], condition: string): Promise<Line> => {
    const [row = []] = await reader.rows({ expr: allOf(query.expr, condition), measure: query.measure });
    return { name, condition, cells: [...Array<Cell>(keys).fill(null), ...row] };
  };
  const conditions = lines.map(({ condition }) => condition);
  const hasOthers = isCut && conditions.every((condition) => condition !== undefined);
  // The conditions of hundreds of groups can pass the bounds of an expression.
  const without = (error: unknown): undefined => {
    if (!isRefusal(error)) throw error;
  };
  const [others, total] = await Promise.all([
    hasOthers ? readWhole('others', noneOf(conditions)).catch(without) : undefined,
    keys > 0 ? readWhole('total', 'true') : undefined,
  ]);
  return { ...figures, keys, lines: others ? [...lines, others] : lines, total };
}

interface AnswerProps {
  catalogue: Catalogue;
  figures: Grouped;
  titles: string[];
  /** One for each key. */
  namesOf: (line: Line) => string[];
  onChange: (change: Partial<ReportDraft>) => void;
}

const drawableOf = ({ columns, rows, keys }: Grouped): number[] =>
  columns.flatMap((_, i) => (i >= keys && rows.some((row) => numberOf(row[i]) !== null) ? [i] : []));

/** The measure that is drawn also chooses the groups. */
function Drawing({ figures, titles, namesOf, onChange }: AnswerProps): JSX.Element | null {
  const { columns, lines, keys } = figures;
  const drawable = drawableOf(figures);
  const drawn = drawable.find((i) => String(i + 1) === figures.query.sort) ?? drawable[0];
  if (drawn === undefined) return null;
  const bars = lines.slice(0, BARS).flatMap((line) => {
    const value = numberOf(line.cells[drawn]);
    return value === null ? [] : [{ label: namesOf(line).join(' · '), value }];
  });
  const choose = (sort: string): void => onChange({ order: { sort, ascending: false } });
  const choice = drawable.length > 1 && (
    <select aria-label={t.drawn} value={drawn + 1} onChange={(event) => choose(event.currentTarget.value)}>
      {drawable.map((i) => (
        <option key={i} value={i + 1}>
          {titles[i]}
        </option>
      ))}
    </select>
  );
  return (
    <DrawingCard
      title={words.title(titles[drawn] ?? '', titles.slice(0, keys).join(' · '))}
      hint={lines.length > BARS && words.first(BARS)}
      actions={choice}
    >
      <Bars rows={bars} whole={columns[drawn] === 'count' ? figures.count : undefined} />
    </DrawingCard>
  );
}

function Totals({ figures: { rows }, titles }: AnswerProps): JSX.Element {
  return (
    <div class="stats reports-totals">
      {rows[0]?.map((value, i) => (
        <Stat key={i} label={titles[i] ?? ''}>
          {figureWriter([value])(value)}
        </Stat>
      ))}
    </div>
  );
}

/** The cluster sorts, because the page may have only the first of the groups. */
function Rows({ catalogue, figures, titles, namesOf, onChange }: AnswerProps): JSX.Element {
  const { query, rows, lines, total, keys } = figures;
  const columns = figures.columns.map((text, i): Column<Line> => {
    const write = figureWriter([...lines, total].map((line) => line?.cells[i]));
    const counted = behind(catalogue, text);
    const figureOf = (line: Line): JSX.Element => (
      <Drill names={namesOf(line)} expr={line.condition && allOf(query.expr, line.condition, counted)}>
        {write(line.cells[i])}
      </Drill>
    );
    const sort = String(i + 1);
    const order = query.sort !== sort ? undefined : query.ascending ? 'ascending' : 'descending';
    const ascending = order ? !query.ascending : i < keys;
    return {
      title: titles[i] ?? '',
      number: i >= keys,
      cell: i < keys ? (line) => namesOf(line)[i] : figureOf,
      sort: { order, run: () => onChange({ order: { sort, ascending } }) },
    };
  });
  const most = Math.min(rows.length + ROWS_MORE, ROWS_MAX);
  return (
    <TableCard
      isDrawing={keys > 0 && drawableOf(figures).length === 0}
      hint={sentences(t.size(format.number(figures.count), format.number(figures.groups)), total && words.once)}
      source={sourceOf(query, titles, (cells) => namesOf({ cells }).slice(0, keys))}
      file={`report-${catalogue.schema.today}.csv`}
    >
      <Table label={words.table} columns={columns} rows={lines} total={total} />
      {rows.length < figures.groups && <More onMore={most > rows.length ? () => onChange({ most }) : undefined} />}
    </TableCard>
  );
}

export function Report(props: QuestionProps<ReportDraft>): JSX.Element {
  const { catalogue, draft, onDraft } = props;
  const { today } = catalogue.schema;
  const { by = usualKey(catalogue), measure = usualMeasures(catalogue), range, most = ROWS_FIRST } = draft;
  const expr = exprOf(props.audience);
  const load = useComposed(catalogue, { expr, by, measure: withAnyPeriod(measure) }, [draft], async (reader) => {
    const days = hasPeriod(measure) && reader.keptDays(range, today, keepDaysOf(catalogue, measure));
    const window = days ? movingWindowOf(range, days) : '';
    const query = { expr, by, measure: withPeriod(measure, window), ...draft.order };
    return { ...(await readGrouped(catalogue, query, most, reader)), window };
  });
  const bind = binder(load, (change) => onDraft({ by, measure, ...UNSORTED, ...change }), t.typing);
  const keys = keysOf(catalogue);
  const measures = measuresOf(catalogue);
  const inputs = (
    <>
      <ListInput label={words.by} choices={keys} most={KEYS_MAX} value={by} {...bind('by')} />
      <ListInput label={t.measures} choices={measures} most={COLUMNS_MAX} value={measure} {...bind('measure')} />
    </>
  );
  const show = (figures: Grouped & { window: string }): JSX.Element => {
    const n = figures.keys;
    const dated = measures.map((choice) => ({ ...choice, text: withPeriod(choice.text, figures.window) }));
    const titles = (figures.heads ?? figures.columns).map((text, i) => labelOf(i < n ? keys : dated, text));
    const namers = figures.columns.slice(0, n).map((key) => groupNamer(catalogue, key));
    const namesOf = ({ name, cells }: Line): string[] =>
      name || n === 0 ? [words[name ?? 'total']] : namers.map((namer, i) => namer(cells[i]));
    const answer = { catalogue, figures, titles, namesOf, onChange: onDraft };
    return (
      <>
        {n > 0 ? <Drawing {...answer} /> : <Totals {...answer} />}
        <Rows {...answer} />
      </>
    );
  };
  return (
    <Question {...props} load={load} dates={hasPeriod(measure) && undefined} inputs={inputs}>
      {show}
    </Question>
  );
}
