/** The buyers of a period on the grid of recency and value, in named groups, with the bounds of the scores. */
import { Sigma } from 'lucide-preact';
import { Fragment, type JSX } from 'preact';
import { useContext, useState } from 'preact/hooks';
import * as format from '../../core/format';
import { quintilesQuery, recencyScore, RFM_GROUPS, rfmCondition, rfmMeasure } from '../../core/rfm';
import { rfmNames } from '../../core/rfmNames';
import { type Band, type Rfm, rfmOf, rfmTerms, type RfmTerms, SCORES, valueScore } from '../../core/rfm';
import { salesWords } from '../../core/sales';
import { allOf } from '../../editor/joins';
import { may } from '../../core/session';
import { texts } from '../../core/texts';
import { forgetValues } from '../../editor/vocabulary';
import { colourOf, Swatch } from '../../ui/chart';
import { Button } from '../../ui/controls';
import { type Column, Table } from '../../ui/data';
import { Drill } from '../../ui/Drill';
import { Card } from '../../ui/layout';
import { movingWindowOf } from './dates';
import { exprOf } from './inputs';
import { type Cell, type Reader, useComposed } from './query';
import { DrawingCard, InTile, type OrderProps, Question, TableCard } from './Question';
import { TraitDialog, type TraitDraft } from './TraitDialog';
import { words } from './words';

const t = texts({
  title: ['RFM grid', 'RFM 矩阵'],
  hint: ['Only the period’s buyers. Click a cell to see its members.', '仅含期内购买的会员。点击格子可查看对应的会员。'],
  recency: ['R: days since the last order', 'R：距最近一次购买的天数'],
  value: ['FM: orders and spend', 'FM：购买频次与金额'],
  groups: ['Groups', '客户分组'],
  group: ['Group', '分组'],
  members: ['Members', '人数'],
  share: ['Share', '占比'],
  bounds: ['Scores', '评分标准'],
  boundsHint: [
    'The bounds are the quintiles of these buyers. Equal values score alike, so a score may be unused. ' +
      'FM is the mean of F and M, rounded down.',
    '按期内购买会员的五分位数划分。数值相同则得分相同，因此有的分值可能空缺。FM 为 F 与 M 的平均分，向下取整。',
  ],
  score: ['Score', '得分'],
  days: ['R: days', 'R：天数'],
  orders: ['F: orders', 'F：订单数'],
  spend: ['M: spend', 'M：金额'],
  define: ['Save as a trait', '保存为计算标签'],
});

/** Of the groups. The last two share grey. */
const COLOURS = [1, 6, 3, 0, 4, 2, 5, 7, 7];

interface Row {
  name: keyof typeof rfmNames | 'total';
  condition: string;
  /** Members, orders and revenue. */
  values: number[];
}

interface Grid {
  expr: string;
  rfm: Rfm;
  count: number;
  /** Recency, value, and the values of a row. */
  cells: Cell[][];
  rows: Row[];
  total: Row;
}

const holds = ([least, most]: Band, score: number): boolean => least <= score && score <= most;

async function readGrid(terms: RfmTerms, expr: string, reader: Reader): Promise<Grid> {
  const measure = `count, ${terms.orders}, ${terms.spend}`;
  const [[quintiles], [all = []]] = await Promise.all([
    reader.rows(quintilesQuery(terms, expr)),
    reader.rows({ expr, measure: `count(${terms.earlier}), count(${terms.never}), ${measure}` }),
  ]);
  const rfm = rfmOf(terms, quintiles);
  const by = `${recencyScore(rfm)}, ${valueScore(rfm)}`;
  const cells = await reader.figures({ expr: allOf(expr, rfm.bought), by, measure });
  const [earlier = 0, never = 0, ...totals] = all.map(Number);
  const rows = RFM_GROUPS.map((group): Row => {
    const own = cells.rows.filter(([r, v]) => holds(group.recency, Number(r)) && holds(group.value, Number(v)));
    const values = totals.map((_, i) => own.reduce((sum, row) => sum + Number(row[i + 2]), 0));
    return { name: group.name, condition: rfmCondition(rfm, group), values };
  });
  rows.push({ name: 'earlier', condition: rfm.earlier, values: [earlier, 0, 0] });
  rows.push({ name: 'never', condition: rfm.never, values: [never, 0, 0] });
  const total: Row = { name: 'total', condition: 'true', values: totals };
  return { expr, rfm, count: cells.count, cells: cells.rows, rows, total };
}

/** The values that get this score. */
function rangeOf({ bounds }: Rfm, part: keyof Rfm['bounds'], score: number): string {
  const fifth = part === 'days' ? 5 - score : score - 1;
  const [above, upTo] = [bounds[part][fifth - 1], bounds[part][fifth]];
  if (above === upTo) return '–';
  if (above === undefined) return `≤ ${format.number(upTo ?? 0)}`;
  if (upTo === undefined) return `> ${format.number(above)}`;
  if (part === 'spend') return `≤ ${format.number(upTo)}`;
  return above + 1 === upTo ? format.number(upTo) : `${format.number(above + 1)}–${format.number(upTo)}`;
}

function Cells({ grid: { expr, rfm, cells } }: { grid: Grid }): JSX.Element {
  const most = Math.max(1, ...cells.map((row) => Number(row[2])));
  const cellOf = (r: number, v: number): JSX.Element => {
    const place = RFM_GROUPS.findIndex(({ recency, value }) => holds(recency, r) && holds(value, v));
    const name = rfmNames[RFM_GROUPS[place]?.name ?? 'dormant'];
    const members = Number(cells.find((row) => row[0] === r && row[1] === v)?.[2] ?? 0);
    const condition = allOf(expr, rfmCondition(rfm, { recency: [r, r], value: [v, v] }));
    const style = { '--hue': colourOf(COLOURS[place] ?? 0), '--heat': String(0.2 + (0.8 * members) / most) };
    return (
      <div key={r} class="reports-heat" role="group" aria-label={`R${r} FM${v}`} style={style}>
        <Drill names={[name, `R${r} FM${v}`]} expr={members > 0 ? condition : undefined}>
          <strong>{format.number(members)}</strong>
          <span>{name}</span>
        </Drill>
      </div>
    );
  };
  return (
    <div class="stack tight">
      <span class="muted small">↑ {t.value}</span>
      <div class="reports-rfm">
        {[...SCORES].reverse().map((v) => (
          <Fragment key={v}>
            <span class="muted small">{v}</span>
            {SCORES.map((r) => cellOf(r, v))}
          </Fragment>
        ))}
        <span />
        {SCORES.map((r) => (
          <span key={r} class="muted small">
            R{r}
            <br />
            {rangeOf(rfm, 'days', r)}
          </span>
        ))}
      </div>
      <span class="muted small reports-axis">{t.recency}</span>
    </div>
  );
}

function Groups({ grid, today }: { grid: Grid & { partial: boolean }; today: string }): JSX.Element {
  const { expr, rows, total } = grid;
  const nameOf = ({ name }: Row): string => (name === 'total' ? words.total : rfmNames[name]);
  const figure = (title: string, i: number, write: (value: number) => string): Column<Row> => ({
    title,
    number: true,
    cell: (row) => {
      const condition = row === total && i > 0 ? grid.rfm.bought : row.condition;
      return (
        <Drill names={[nameOf(row)]} expr={row.values[i] ? allOf(expr, condition) : undefined}>
          {write(row.values[i] ?? 0)}
        </Drill>
      );
    },
  });
  const columns = [
    { title: t.group, cell: (row: Row, i: number) => <Swatch index={COLOURS[i]}>{nameOf(row)}</Swatch> },
    figure(t.members, 0, format.number),
    { ...figure(t.share, 0, (members) => format.percent(members, total.values[0] ?? 0)), wideOnly: true },
    { ...figure(salesWords.orders, 1, format.number), wideOnly: true },
    figure(salesWords.revenue, 2, format.money),
  ];
  const sheet = [
    [t.group, t.members, salesWords.orders, salesWords.revenue],
    ...[...rows, total].map((row) => [nameOf(row), ...row.values]),
  ];
  return (
    <TableCard title={t.groups} file={`rfm-${today}.csv`} source={!grid.partial && sheet}>
      <Table label={t.groups} columns={columns} rows={rows} total={total} />
    </TableCard>
  );
}

function Bounds({ rfm }: { rfm: Rfm }): JSX.Element | null {
  if (useContext(InTile)) return null;
  const parts = (['days', 'orders', 'spend'] as const).map((part): Column<number> => ({
    title: t[part],
    number: true,
    cell: (score) => rangeOf(rfm, part, score),
  }));
  return (
    <Card flush title={t.bounds} hint={t.boundsHint}>
      <Table label={t.bounds} columns={[{ title: t.score, cell: String }, ...parts]} rows={[...SCORES].reverse()} />
    </Card>
  );
}

/** The orders have money. */
export function RfmGrid(props: OrderProps<{ range: string }> & { onDefined: () => void }): JSX.Element {
  const { catalogue, draft, order, onDefined } = props;
  const { today } = catalogue.schema;
  const [trait, setTrait] = useState<TraitDraft>();
  const expr = exprOf(props.audience);
  const load = useComposed(catalogue, expr, [draft], (reader) => {
    const days = reader.keptDays(draft.range, today, order.keep_days);
    const window = movingWindowOf(draft.range, days);
    return readGrid(rfmTerms(order, { window, end: window.includes('..') ? days.to : 'today' }), expr, reader);
  });
  const defined = (): void => {
    setTrait(undefined);
    forgetValues();
    onDefined();
  };
  const defineOf = (rfm: Rfm): JSX.Element => (
    <Button
      little
      icon={Sigma}
      onClick={() => setTrait({ name: 'rfm', measure: rfmMeasure(rfm, rfmNames), version: 0 })}
    >
      {t.define}
    </Button>
  );
  return (
    <>
      <Question {...props} load={load} empty={words.noOrder}>
        {(grid) => (
          <>
            <DrawingCard title={t.title} hint={t.hint} actions={may('define') && !grid.partial && defineOf(grid.rfm)}>
              <Cells grid={grid} />
            </DrawingCard>
            <Groups grid={grid} today={today} />
            <Bounds rfm={grid.rfm} />
          </>
        )}
      </Question>
      {trait && (
        <TraitDialog catalogue={catalogue} draft={trait} onSaved={defined} onClose={() => setTrait(undefined)} />
      )}
    </>
  );
}
