/** A report: groups and their figures, as bars and as a table. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Catalogue } from '../../core/catalogue';
import * as format from '../../core/format';
import { common, texts } from '../../core/texts';
import { Button } from '../../ui/controls';
import { Bars, type Column, Table } from '../../ui/data';
import { Card, Stat } from '../../ui/layout';
import { figureWriter, groupNamer, numberOf } from './cells';
import { keysOf, labelOf, measuresOf, usualKey, usualMeasures } from './choices';
import { exprOf, ListInput } from './inputs';
import { type Cell, errorIn, type Figures, keyCount, readFigures, useAnswer } from './query';
import { Question, type QuestionProps, TableCard } from './Question';

const t = texts({
  by: ['Group by', '分组维度'],
  measures: ['Measures', '指标'],
  title: [(what: string, by: string) => `${what} by ${by}`, (what: string, by: string) => `${what}（按${by}）`],
  drawn: ['Measure to draw', '图表指标'],
  table: ['Table', '明细'],
  size: [
    (members: string, groups: string) => `Members: ${members} · Groups: ${groups}`,
    (members: string, groups: string) => `${members} 位会员，${groups} 个分组`,
  ],
  first: [(n: number) => `The first ${n} rows of the table.`, (n: number) => `仅显示明细中的前 ${n} 行。`],
  rest: ['The CSV file has all rows.', '完整数据请下载 CSV。'],
});

const KEYS_MAX = 4;
const COLUMNS_MAX = 16;
const ROWS_READ = 1000;
const ROWS_FIRST = 20;
const ROWS_MORE = 100;
const BARS = 12;

type Order = { sort: string; ascending: boolean };

/** An absent text is the usual one for the schema. */
export interface ReportDraft {
  by?: string;
  measure?: string;
  order?: Order;
}

interface AnswerProps {
  catalogue: Catalogue;
  figures: Figures;
  titles: string[];
  onOrder: (order: Order) => void;
}

function Drawing({ catalogue, figures, titles }: AnswerProps): JSX.Element | null {
  const { columns, rows } = figures;
  const [wanted, setWanted] = useState('');
  const keys = keyCount(figures);
  const drawable = columns.flatMap((_, i) => (i >= keys && rows.some((row) => numberOf(row[i]) !== null) ? [i] : []));
  const drawn = drawable.find((i) => columns[i] === wanted) ?? drawable[0];
  if (drawn === undefined) return null;
  const namers = columns.slice(0, keys).map((key) => groupNamer(catalogue, key));
  const bars = rows.slice(0, BARS).flatMap((row) => {
    const value = numberOf(row[drawn]);
    return value === null ? [] : [{ label: namers.map((name, i) => name(row[i])).join(' · '), value }];
  });
  const choice = drawable.length > 1 && (
    <select aria-label={t.drawn} value={columns[drawn]} onChange={(event) => setWanted(event.currentTarget.value)}>
      {drawable.map((i) => (
        <option key={i} value={columns[i]}>
          {titles[i]}
        </option>
      ))}
    </select>
  );
  return (
    <Card
      title={t.title(titles[drawn] ?? '', titles.slice(0, keys).join(' · '))}
      hint={rows.length > BARS && t.first(BARS)}
      actions={choice}
    >
      <Bars rows={bars} whole={columns[drawn] === 'count' ? figures.count : undefined} />
    </Card>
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
function Rows({ catalogue, figures, titles, onOrder }: AnswerProps): JSX.Element {
  const { query, rows } = figures;
  const [shown, setShown] = useState(ROWS_FIRST);
  const keys = keyCount(figures);
  const columns = figures.columns.map((text, i): Column<Cell[]> => {
    const write = i < keys ? groupNamer(catalogue, text) : figureWriter(rows.map((row) => row[i]));
    const sort = String(i + 1);
    const order = query.sort !== sort ? undefined : query.ascending ? 'ascending' : 'descending';
    const ascending = order ? !query.ascending : i < keys;
    return {
      title: titles[i] ?? '',
      number: i >= keys,
      cell: (row) => write(row[i]),
      sort: { order, run: () => onOrder({ sort, ascending }) },
    };
  });
  return (
    <TableCard
      title={t.table}
      hint={t.size(format.number(figures.count), format.number(figures.groups))}
      figures={figures}
      file={`report-${catalogue.schema.today}.csv`}
    >
      <Table label={t.table} columns={columns} rows={rows.slice(0, shown)} />
      {shown < figures.groups && (
        <div class="reports-more muted small">
          {shown < rows.length ? (
            <Button little onClick={() => setShown(shown + ROWS_MORE)}>
              {common.more}
            </Button>
          ) : (
            rows.length < figures.groups && t.rest
          )}
        </div>
      )}
    </TableCard>
  );
}

export function Report({ draft, onDraft, ...shared }: QuestionProps<ReportDraft>): JSX.Element {
  const { catalogue } = shared;
  const { by = usualKey(catalogue), measure = usualMeasures(catalogue) } = draft;
  const query = { expr: exprOf(shared.audience), by, measure, ...draft.order };
  const load = useAnswer((signal) => readFigures(query, ROWS_READ, signal), [query, catalogue.version]);
  const keys = keysOf(catalogue);
  const measures = measuresOf(catalogue);
  const inputs = (
    <>
      <ListInput
        label={t.by}
        choices={keys}
        most={KEYS_MAX}
        value={by}
        onChange={(text) => onDraft({ by: text, measure })}
        error={errorIn(load, 'by')}
      />
      <ListInput
        label={t.measures}
        choices={measures}
        most={COLUMNS_MAX}
        value={measure}
        onChange={(text) => onDraft({ by, measure: text })}
        error={errorIn(load, 'measure')}
      />
    </>
  );
  const show = (figures: Figures): JSX.Element => {
    const n = keyCount(figures);
    const titles = figures.columns.map((text, i) => labelOf(i < n ? keys : measures, text));
    const answer = { catalogue, figures, titles, onOrder: (order: Order) => onDraft({ by, measure, order }) };
    return (
      <>
        {n > 0 ? <Drawing {...answer} /> : <Totals {...answer} />}
        <Rows {...answer} />
      </>
    );
  };
  return (
    <Question {...shared} load={load} inputs={inputs}>
      {show}
    </Question>
  );
}
