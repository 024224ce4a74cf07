/** Revenue, orders and buyers by shop, product or kind of buyer, and over time. */
import { EyeOff } from 'lucide-preact';
import type { JSX } from 'preact';
import { useContext } from 'preact/hooks';
import type { Catalogue } from '../../core/catalogue';
import * as format from '../../core/format';
import { type SalesFigure, salesWords, written } from '../../core/sales';
import { sentences, texts } from '../../core/texts';
import { unsentWarning } from '../../core/unsent';
import { valueName } from '../../core/words';
import { quoted } from '../../editor/tokens';
import { Chart } from '../../ui/chart';
import { Field } from '../../ui/controls';
import { Bars, type Column, Progress, Table } from '../../ui/data';
import { Drill } from '../../ui/Drill';
import { Check, Choice } from '../../ui/fields';
import { Stat } from '../../ui/layout';
import { Empty, Notice } from '../../ui/states';
import { Change, Totals } from './Compared';
import { COMPARISONS, daysName, type Unit, UNITS } from './dates';
import { exprOf, Options, worded } from './inputs';
import { useComposed } from './query';
import { DrawingCard, InTile, More, type OrderProps, Question, TableCard } from './Question';
import { ShopInput, type Shops } from './ShopInput';
import { buyersOf, dimensionsOf, figuresOf, inShops, membersOf, nameOf, narrowed, readSheet, readSold } from './sold';
import { type Bases, type Dimension, readShare, rowsOf, type SalesGroup, shopOf, type Sold, type Values } from './sold';
import { words } from './words';

const t = texts({
  range: ['None', '整个时段'],
  second: ['Then by', '第二维度'],
  compare: ['Compare each row', '明细显示同比、环比'],
  mark: ['The line marks the figure of a year before', '竖线为去年同期'],
  yearTotal: ['Total a year before', '去年同期合计'],
  stepwise: ['Each row, and the total, is compared with its own earlier period.', '各行与合计分别对比各自的上一期，因此“上期”一列不能相加。'],
  uncarried: [
    'Products cannot be filtered by shop until an administrator lets the order’s lines carry it.',
    '商品明细未记录店铺，筛选店铺时无法按商品分组。可请管理员在数据模型中开启。',
  ],
  share: ['Members’ share of sales', '会员销售占比'],
  order: ['Orders without a value are under “(none)”.', '未填写该项的订单计入“（无）”。'],
  line: [
    'These are the amounts of the lines, which may differ from those of the orders.',
    '按订单明细统计，合计可能与订单金额不同。',
  ],
  paid: [
    'Each line has its share of what was paid. Shipping, and money that fits no line, are “(not assigned)”.',
    '整单优惠已分摊到各商品；运费和无法分摊到商品的金额计入“（未分配）”。',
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

/** In a file's name. */
const SHOPS_NAMED = 3;
const GROUPS_FIRST = 10;
const BARS = GROUPS_FIRST + 1;
const GROUPS_MORE = 50;
const GROUPS_MAX = 200;
const STEPS_MAX = 400;
/** `ranges` takes 100 bounds. */
const COMPARED_MAX = 92;

export interface SalesDraft {
  range: string;
  /** Absent: the shop, or else the first choice. */
  by?: string;
  second?: string;
  unit?: Unit;
  compare?: boolean;
  figure?: SalesFigure['name'];
  most?: number;
}

interface AnswerProps {
  catalogue: Catalogue;
  sold: Sold;
  onChange: (change: Partial<SalesDraft>) => void;
}

/** Without `part`, of the whole group. */
function cellOf({ catalogue, sold }: AnswerProps, group: SalesGroup, place: number, part = -1, text = ''): JSX.Element {
  const [own, values] = [narrowed(sold, part), group.parts[part] ?? group.values];
  const figure = figuresOf(sold)[place];
  const names = [group.key, sold.across?.groups[part]?.key ?? 'total'].map((key, i) =>
    key === 'total' ? '' : nameOf(catalogue, i ? sold.second : sold.by, key),
  );
  const expr = own && buyersOf(sold, values) > 0 ? membersOf(own, group.key) : undefined;
  return (
    <Drill names={[...names, daysName((own ?? sold).days)]} expr={expr}>
      {text || (figure && written(figure, values[place]))}
    </Drill>
  );
}

function changesOf<R>(sold: Sold, of: (row: R) => { values: Values; bases: Bases }): Column<R>[] {
  const figure = figuresOf(sold)[sold.figure];
  if (!sold.compare || !figure) return [];
  return COMPARISONS.flatMap((kind, k): Column<R>[] => {
    const before = (row: R): number | null | undefined => of(row).bases[k]?.[sold.figure];
    const change = (row: R): JSX.Element => <Change now={of(row).values[sold.figure]} before={before(row)} />;
    const title = `${words[`${kind}Base`]} ${salesWords[figure.name]}`;
    return [
      { title, number: true, cell: (row) => written(figure, before(row)) },
      { title: words[kind], number: true, cell: change },
    ];
  });
}

function Drawing({ catalogue, sold }: AnswerProps): JSX.Element | null {
  const { by, unit, figure, total } = sold;
  const shown = figuresOf(sold)[figure];
  if (!shown || (!by && !unit)) return null;
  const title = by ? words.title(salesWords[shown.name], by.label) : salesWords[shown.name];
  const groups = (by ? sold.groups : [total]).map((one) => ({ ...one, name: nameOf(catalogue, by, one.key) }));
  const some = !unit && groups.length > BARS ? [words.first(BARS)] : [];
  // Entries may be negative, so they are no parts of a whole.
  const hasParts = shown.name !== 'average' && by?.kind !== 'entry';
  const addsUp = hasParts && (shown.name !== 'buyers' || !by?.field);
  const ofYear = (bases: Bases): number | null => bases[COMPARISONS.indexOf('year')]?.[figure] ?? null;
  const before = (unit ? sold.stepBases : groups.slice(0, BARS).map(({ bases }) => bases)).map(ofYear);
  const hasYear = before.some((value) => value !== null);
  if (hasYear && !unit) some.push(t.mark);
  return (
    <DrawingCard title={title} hint={[daysName(sold.days), words.net, ...some].join(' · ')}>
      {unit ? (
        <Chart
          label={title}
          kind={addsUp ? 'bars' : 'lines'}
          steps={sold.steps.map(({ name }) => name)}
          series={groups.map(({ name, parts }) => ({ name, values: parts.map((values) => values[figure] ?? null) }))}
          base={hasYear ? { name: by ? t.yearTotal : words.yearBase, values: before } : undefined}
          height={260}
        />
      ) : (
        <Bars
          rows={groups.slice(0, BARS).map((g, i) => ({ label: g.name, value: g.values[figure] ?? 0, base: before[i] }))}
          whole={hasParts ? (total.values[figure] ?? 0) : undefined}
          write={(value) => written(shown, value)}
        />
      )}
    </DrawingCard>
  );
}

/** All figures, or one for each group of the second key. */
function ByGroup(props: AnswerProps): JSX.Element {
  const { catalogue, sold, onChange } = props;
  const { across, most = GROUPS_FIRST } = sold;
  const figures = across
    ? [...across.groups, across.total].map(({ key }, part): Column<SalesGroup> => ({
        title: nameOf(catalogue, sold.second, key),
        number: true,
        cell: (group) => cellOf(props, group, sold.figure, part),
      }))
    : figuresOf(sold).map(({ name }, i): Column<SalesGroup> => ({
        title: salesWords[name],
        number: true,
        cell: (group) => cellOf(props, group, i),
        sort: { order: i === sold.figure ? 'descending' : undefined, run: () => onChange({ figure: name }) },
      }));
  const columns: Column<SalesGroup>[] = [
    { title: sold.by?.label ?? words.whole, cell: ({ key }) => nameOf(catalogue, sold.by, key) },
    ...figures,
    ...changesOf(sold, (group: SalesGroup) => group),
  ];
  const more = (): void => onChange({ most: Math.min(most + GROUPS_MORE, GROUPS_MAX) });
  return (
    <>
      <Table label={words.table} columns={columns} rows={sold.groups} total={sold.total} />
      {sold.groups.some(({ key }) => key === 'others') && <More onMore={most < GROUPS_MAX ? more : undefined} />}
    </>
  );
}

/** One figure of each group, or without groups all figures. */
function ByStep(props: AnswerProps & { unit: Unit }): JSX.Element {
  const { catalogue, sold } = props;
  const figures = [...sold.groups, sold.total].flatMap((group) =>
    figuresOf(sold).flatMap(({ name }, i) => {
      const title = sold.by ? nameOf(catalogue, sold.by, group.key) : salesWords[name];
      const cell = (step: number): JSX.Element => cellOf(props, group, i, step);
      return sold.by && i !== sold.figure ? [] : { title, number: true, cell };
    }),
  );
  const { values, bases, parts } = sold.total;
  const changes = changesOf(sold, (i: number) => ({ values: parts[i] ?? values, bases: sold.stepBases[i] ?? bases }));
  const time: Column<number> = { title: words[`${props.unit}Column`], cell: (i) => sold.steps[i]?.name ?? words.total };
  const rows = sold.steps.map((_, i) => i).reverse();
  return (
    <>
      <Table label={words.table} columns={[time, ...figures, ...changes]} rows={rows} total={-1} />
      {sold.groups.some(({ key }) => key === 'others') && <More />}
    </>
  );
}

function MembersShare({ members, walkIns }: NonNullable<Sold['share']>): JSX.Element {
  return (
    <Stat label={t.share} hint={words.shares(format.money(members), format.money(walkIns))}>
      {members + walkIns > 0 ? format.percent(members, members + walkIns) : '–'}
      <Progress label={t.share} done={members} all={members + walkIns} />
    </Stat>
  );
}

function Answer(props: AnswerProps & { shopNames: string[] }): JSX.Element {
  const { catalogue, sold, shopNames } = props;
  const shops = shopNames.slice(0, SHOPS_NAMED).concat(shopNames.length > SHOPS_NAMED ? `${shopNames.length}` : []);
  const kinds = [sold.by, sold.second].map((by) => by && t[by.kind === 'line' && sold.order.spread ? 'paid' : by.kind]);
  const unsent = unsentWarning(sold.by?.text ?? '') ?? unsentWarning(sold.second?.text ?? '');
  const hasTotals = !useContext(InTile) || (!sold.by && !sold.unit);
  const wrap = (n: string): JSX.Element => cellOf(props, sold.total, 0, -1, n);
  return (
    <>
      {unsent && <Notice tone="warn">{unsent}</Notice>}
      {hasTotals && <Totals schema={catalogue.schema} sold={sold} earlier={sold} wrap={wrap} />}
      {hasTotals && sold.share && <MembersShare {...sold.share} />}
      <Drawing {...props} />
      <TableCard
        hint={sentences(...new Set(kinds), words.once, sold.compare && sold.unit && t.stepwise)}
        endsWithTotal={sold.by && !sold.compare && Boolean(sold.unit ?? sold.second)}
        file={`${['sales', ...shops, sold.days.from, sold.days.to].join('-')}.csv`}
        source={(reader) => readSheet(catalogue, sold, reader)}
      >
        {sold.unit ? <ByStep {...props} unit={sold.unit} /> : <ByGroup {...props} />}
      </TableCard>
    </>
  );
}

export function Sales(props: OrderProps<SalesDraft> & Shops): JSX.Element {
  const { catalogue, draft, order, shops, onDraft: change } = props;
  const { today } = catalogue.schema;
  const { range, compare } = draft;
  const all = dimensionsOf(catalogue, order);
  const ofShop = all.filter(({ field }) => field === quoted(shopOf(order) ?? ''));
  const dimensions = all.filter((one) => shops.length === 0 || ofShop.some(({ kind }) => kind === rowsOf(one)));
  const usual = ofShop[0] ?? dimensions[0];
  const is = (saved?: string) => (one: Dimension) => saved !== undefined && [one.text, one.replaces].includes(saved);
  const first = draft.by === '' ? undefined : (dimensions.find(is(draft.by)) ?? usual);
  // A field of the order is split by products through the copy that its lines carry.
  const copy = first && dimensions.find(({ kind, source }) => kind === 'line' && source === first.text);
  const fits = ({ field, kind, source }: Dimension): boolean =>
    !field || kind === rowsOf(first) || (kind === copy?.kind && !source);
  const seconds = dimensions.filter((one) => first && one !== first && fits(one));
  const second = draft.unit ? undefined : seconds.find(is(draft.second));
  const by = second?.kind === 'line' ? (copy ?? first) : first;
  const rows = rowsOf(by);
  const names = figuresOf({ order, rows }).map(({ name }) => name);
  const figure = Math.max(0, names.indexOf(draft.figure ?? 'revenue'));
  const [expr, where] = [exprOf(props.audience), inShops(order, shops)];
  const load = useComposed(catalogue, expr, [draft, by, where], async (reader): Promise<Sold> => {
    const days = reader.keptDays(range, today, order.keep_days);
    const unit = draft.unit && reader.unitFor(days, draft.unit, compare ? COMPARED_MAX : STEPS_MAX);
    const most = unit ? undefined : (draft.most ?? GROUPS_FIRST);
    const q = { expr, order, rows, where, range, days, by, second, unit, compare, figure, most };
    const [sold, share] = await Promise.all([readSold(q, today, reader), readShare(catalogue.schema, q, reader)]);
    return { ...sold, share };
  });
  // A tile has no menu that would show the usual field in place of the saved one.
  // A draft also keeps a choice that later choices have ruled out, and that field is not hidden.
  const lacks = (saved?: string): boolean => !!saved && !all.some(is(saved));
  const isHidden = first ? lacks(draft.by) || (!draft.unit && lacks(draft.second)) : !!draft.by;
  if (useContext(InTile) && isHidden) return <Empty icon={EyeOff} title={words.hidden} />;
  const menuOf = (label: string, choices: Dimension[], choose: (text: string) => void, chosen?: Dimension) => (
    <Field label={label}>
      <select value={chosen?.text ?? ''} onChange={(event) => choose(event.currentTarget.value)}>
        <option value="">{words.whole}</option>
        <Options choices={choices} />
      </select>
    </Field>
  );
  const inputs = (
    <>
      <ShopInput {...props} />
      {menuOf(words.by, dimensions, (text) => change({ by: text, most: undefined }), first)}
      {by && menuOf(t.second, seconds, (text) => change({ second: text, unit: undefined }), second)}
      <Choice<Unit | ''>
        label={words.unit}
        choices={[['', t.range], ...worded(UNITS, words)]}
        value={draft.unit ?? ''}
        onChange={(unit) => change({ unit: unit || undefined })}
      />
      <Choice
        label={words.figure}
        choices={worded(names, salesWords)}
        value={names[figure] ?? 'buyers'}
        onChange={(name) => change({ figure: name })}
      />
      <Check label={t.compare} checked={compare ?? false} onChange={(isOn) => change({ compare: isOn })} />
      {dimensions.length < all.length && <p class="muted small reports-typed">{t.uncarried}</p>}
    </>
  );
  const shopNames = shops.map((shop) => valueName(`${order.name}.${shopOf(order)}`, shop));
  return (
    <Question {...props} wide {...{ load, inputs, shopNames }} empty={words.noOrder}>
      {(sold) => <Answer catalogue={catalogue} sold={sold} shopNames={shopNames} onChange={change} />}
    </Question>
  );
}
