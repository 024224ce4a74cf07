/** Revenue, orders and buyers by shop, product or kind of buyer, and over time. */
import type { JSX } from 'preact';
import type { Catalogue } from '../../core/catalogue';
import { headlineOf, type SalesFigure, salesWords, written } from '../../core/sales';
import { texts } from '../../core/texts';
import { Chart } from '../../ui/chart';
import { Field } from '../../ui/controls';
import { Bars, type Column, Table } from '../../ui/data';
import { Drill } from '../../ui/Drill';
import { Card, Stat } from '../../ui/layout';
import { daysName, type Unit, UNITS } from './dates';
import { exprOf, MenuInput, Options } from './inputs';
import { useComposed } from './query';
import { More, type OrderProps, Question, TableCard } from './Question';
import { RangeInput } from './RangeInput';
import { buyersOf, dimensionsOf, figuresOf, membersOf, nameOf, readSheet, readSold } from './sold';
import type { SalesGroup, Sold } from './sold';
import { words } from './words';

const t = texts({
  range: ['None', '整个时段'],
  net: ['Net of refunds and cancellations', '已扣除退款和取消的订单'],
  order: ['A buyer may be in several groups, and counts once in a total.', '同一会员可能出现在多个分组，合计已去重。'],
  line: [
    'These are the amounts of the lines, which may differ from those of the orders.',
    '按订单明细统计，合计可能与订单金额不同。',
  ],
  paid: [
    'Each line bears its share of the order’s discount. Charges are on no line.',
    '整单优惠已分摊到各商品，不含运费等附加费用。',
  ],
  entry: [
    'Refunds and cancellations count on their own days, and so do their buyers.',
    '退款和取消计在发生当天，人数也包含这些会员。',
  ],
  member: ['Members are in their groups of today.', '分组以会员当前的情况为准。'],
  newness: [
    'A buyer is new in the interval of the first order. A total goes by the whole range.',
    '首单发生在当期的为新客；合计按整个时段判断。',
  ],
});

const GROUPS_FIRST = 10;
const GROUPS_MORE = 50;
const GROUPS_MAX = 200;
/** With the others, as many as the charts have colours. */
const SERIES = 7;
const STEPS_MAX = 400;

export interface SalesDraft {
  range: string;
  /** Absent: the shop, or else the first choice. */
  by?: string;
  unit?: Unit;
  figure?: SalesFigure['name'];
  most?: number;
}

interface AnswerProps {
  catalogue: Catalogue;
  sold: Sold;
  onChange: (change: Partial<SalesDraft>) => void;
}

/** Without `step`, of the whole range. */
function cellOf(
  { catalogue, sold }: AnswerProps,
  group: SalesGroup,
  place: number,
  step = -1,
  write = written,
): JSX.Element {
  const [days, values] = [sold.steps[step] ?? sold.days, group.steps[step] ?? group.values];
  const figure = figuresOf(sold.order, sold.by)[place];
  const name = group.key === 'total' ? '' : nameOf(catalogue, sold, group.key);
  const expr = buyersOf(sold, values) > 0 ? membersOf(sold, group.key, days) : undefined;
  return (
    <Drill names={[name, daysName(days)]} expr={expr}>
      {figure && write(figure, values[place])}
    </Drill>
  );
}

function Drawing({ catalogue, sold }: AnswerProps): JSX.Element | null {
  const { by, unit, figure, groups } = sold;
  const shown = figuresOf(sold.order, by)[figure];
  if (!shown || (!by && !unit)) return null;
  const title = by ? words.title(salesWords[shown.name], by.label) : salesWords[shown.name];
  const parts = (by ? groups.slice(0, -1) : groups).map((one) => ({ ...one, name: nameOf(catalogue, sold, one.key) }));
  // Entries may be negative, so they are no parts of a whole.
  const hasParts = shown.name !== 'average' && by?.kind !== 'entry';
  const addsUp = hasParts && (shown.name !== 'buyers' || !by?.field);
  return (
    <Card title={title} hint={`${daysName(sold.days)} · ${t.net}`}>
      {unit ? (
        <Chart
          label={title}
          kind={addsUp ? 'bars' : 'lines'}
          steps={sold.steps.map(({ name }) => name)}
          series={parts.map(({ name, steps }) => ({ name, values: steps.map((values) => values[figure] ?? null) }))}
          height={260}
        />
      ) : (
        <Bars
          rows={parts
            .slice(0, GROUPS_FIRST + 1)
            .map(({ name, values }) => ({ label: name, value: values[figure] ?? 0 }))}
          whole={hasParts ? (groups.at(-1)?.values[figure] ?? 0) : undefined}
          write={(value) => written(shown, value)}
        />
      )}
    </Card>
  );
}

function ByGroup(props: AnswerProps): JSX.Element {
  const { catalogue, sold, onChange } = props;
  const columns: Column<SalesGroup>[] = [
    { title: sold.by?.label ?? '', cell: ({ key }) => nameOf(catalogue, sold, key) },
    ...figuresOf(sold.order, sold.by).map(({ name }, i): Column<SalesGroup> => ({
      title: salesWords[name],
      number: true,
      cell: (group) => cellOf(props, group, i),
      sort: { order: i === sold.figure ? 'descending' : undefined, run: () => onChange({ figure: name }) },
    })),
  ];
  const most = Math.min(sold.most + GROUPS_MORE, GROUPS_MAX);
  return (
    <>
      <Table label={words.table} columns={columns} rows={sold.groups.slice(0, -1)} total={sold.groups.at(-1)} />
      {sold.groups.some(({ key }) => key === 'others') && (
        <More onMore={most > sold.most ? () => onChange({ most }) : undefined} />
      )}
    </>
  );
}

/** One figure of each group, or without groups all figures. */
function ByStep(props: AnswerProps & { unit: Unit }): JSX.Element {
  const { catalogue, sold } = props;
  const figures = sold.groups.flatMap((group) =>
    figuresOf(sold.order, sold.by).flatMap(({ name }, i) => {
      const title = sold.by ? nameOf(catalogue, sold, group.key) : salesWords[name];
      const cell = (step: number): JSX.Element => cellOf(props, group, i, step);
      return sold.by && i !== sold.figure ? [] : { title, number: true, cell };
    }),
  );
  const time: Column<number> = { title: words[`${props.unit}Column`], cell: (i) => sold.steps[i]?.name ?? words.total };
  const rows = sold.steps.map((_, i) => i).reverse();
  return <Table label={words.table} columns={[time, ...figures]} rows={rows} total={-1} />;
}

function Answer(props: AnswerProps): JSX.Element {
  const { catalogue, sold } = props;
  const total = sold.groups.at(-1);
  return (
    <>
      <div class="stats">
        {figuresOf(sold.order, sold.by).map(({ name }, i) => (
          <Stat key={name} label={salesWords[name]}>
            {total && cellOf(props, total, i, -1, headlineOf)}
          </Stat>
        ))}
      </div>
      <Drawing {...props} />
      <TableCard
        hint={sold.by && t[sold.by.kind === 'line' && sold.order.spread ? 'paid' : sold.by.kind]}
        file={`sales-${sold.days.from}-${sold.days.to}.csv`}
        source={(reader) => readSheet(catalogue, sold, reader)}
      >
        {sold.unit ? <ByStep {...props} unit={sold.unit} /> : <ByGroup {...props} />}
      </TableCard>
    </>
  );
}

export function Sales({ draft, onDraft, order, ...shared }: OrderProps<SalesDraft>): JSX.Element {
  const { catalogue } = shared;
  const { today } = catalogue.schema;
  const dimensions = dimensionsOf(catalogue, order);
  const usual = dimensions.find(({ field }) => /^(shop|store|门店|店铺)$/.test(field ?? '')) ?? dimensions[0];
  const by = draft.by === '' ? undefined : (dimensions.find(({ text }) => text === draft.by) ?? usual);
  const names = figuresOf(order, by).map(({ name }) => name);
  const figure = Math.max(0, names.indexOf(draft.figure ?? 'revenue'));
  const expr = exprOf(shared.audience);
  const load = useComposed(catalogue, expr, [draft, by], (reader) => {
    const days = reader.keptDays(draft.range, today, order.keep_days);
    const unit = draft.unit && reader.unitFor(days, draft.unit, STEPS_MAX);
    return readSold(
      { expr, order, days, by, unit, figure, most: unit ? SERIES : (draft.most ?? GROUPS_FIRST) },
      reader,
    );
  });
  const change = (part: Partial<SalesDraft>): void => onDraft({ ...draft, ...part });
  const inputs = (
    <>
      <RangeInput today={today} value={draft.range} onChange={(range) => change({ range })} />
      <Field label={words.by}>
        <select value={by?.text ?? ''} onChange={(event) => change({ by: event.currentTarget.value, most: undefined })}>
          <option value="">{words.whole}</option>
          <Options choices={dimensions} />
        </select>
      </Field>
      <MenuInput<Unit | ''>
        label={words.unit}
        options={[['', t.range], ...UNITS.map((unit): [Unit, string] => [unit, words[unit]])]}
        value={draft.unit ?? ''}
        onChange={(unit) => change({ unit: unit || undefined })}
      />
      <MenuInput
        label={words.figure}
        options={names.map((name) => [name, salesWords[name]])}
        value={names[figure] ?? 'buyers'}
        onChange={(name) => change({ figure: name })}
      />
    </>
  );
  return (
    <Question {...shared} wide load={load} inputs={inputs} empty={words.noOrder}>
      {(sold) => <Answer catalogue={catalogue} sold={sold} onChange={change} />}
    </Question>
  );
}
