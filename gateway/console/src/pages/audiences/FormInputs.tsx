/** The inputs of one row, by the kind of its form. */
import { ListFilter, X } from 'lucide-preact';
import type { JSX } from 'preact';
import { texts } from '../../core/texts';
import { consentName, menuField, menuName, menuNamespace, valueName } from '../../core/words';
import { type Behaviour, behavioursOf, cardsOf, fieldOf, levelsOf, type Names, traitOf } from '../../editor/names';
import { pathOfKey } from '../../editor/tokens';
import { Button } from '../../ui/controls';
import type { EventForm, Events, Filter, Fold, Form, SequenceForm } from './form';
import { OPERATORS, ORDERS, typeOfFold } from './form';
import { ComparisonInput, DaysInput, Select, WindowInput } from './inputs';
import { Picker } from './Picker';
import { filterable, firstComparison, firstFilter } from './subjects';

const t = texts({
  value: ['Value', '值'],
  when: ['When', '时间'],
  today: ['is today', '在今天'],
  week: ['is this week (7 days from today)', '在今天起 7 天内'],
  month: ['is this month', '在本月'],
  days: ['is within', '在未来'],
  past: ['was within', '在过去'],
  pastUnit: ['days up to today', '天内（含今天）'],
  solarOnly: ['without lunar birthdays', '不含农历生日'],
  daysUnit: ['days from today', '天内（含今天）'],
  this_month: ['this month', '在本月'],
  next_month: ['next month', '在下月'],
  '30d': ['within', '在未来'],
  '': ['on any day', '不限'],
  ends: ['ending', '到期时间'],
  number: ['number', '张数'],
  kind: ['Kind of coupon', '券种'],
  anyKind: ['Any kind', '任意券种'],
  figure: ['Figure', '指标'],
  count: ['how often', '次数'],
  first: ['first time', '首次时间'],
  last: ['last time', '最近一次'],
  sum: [(field: string) => `total ${field}`, (field: string) => `${field}合计`],
  avg: [(field: string) => `average ${field}`, (field: string) => `${field}平均值`],
  addFilter: ['Add a filter', '添加筛选'],
  removeFilter: ['Remove the filter', '移除筛选'],
  field: ['Field', '字段'],
  both: ['(for both A and B)', '（A、B 都只看这段时间）'],
  did: ['has', '有过'],
  event: ['Event A', '行为 A'],
  next: ['Event B', '行为 B'],
  order: ['Sequence', '先后关系'],
  'first <=': ['and on the same or a later day', '当天（不分先后）或以后有'],
  'first <': ['and on a later day', '次日或以后有'],
  'last >': ['and on or after its last day, no', '最后一次的当天及以后没有'],
  'last >=': ['and after its last day, no', '最后一次的次日起没有'],
  where: ['where', '其中'],
  and: ['and', '并且'],
});

interface Props<F> {
  form: F;
  names: Names;
  onChange: (form: F) => void;
}

const nameOf = ({ path }: Behaviour, field: string): string => menuField(`${pathOfKey(path)}.${field}`);

export function Filters<F extends Events>(props: Props<F> & { behaviour: Behaviour }): JSX.Element {
  const { form, behaviour, onChange } = props;
  const replace = (i: number, ...by: Filter[]): void =>
    onChange({ ...form, filters: form.filters.flatMap((filter, n) => (n === i ? by : [filter])) });
  const rows = form.filters.map((filter, i) => {
    const { type = 'text', listing } = fieldOf(behaviour, filter.field) ?? {};
    return (
      <div key={i} class="audiences-filter">
        <span class="muted">{i === 0 ? t.where : t.and}</span>
        <Select
          label={t.field}
          value={filter.field}
          options={filterable(behaviour).map((name) => [name, nameOf(behaviour, name)])}
          onChange={(field) => replace(i, firstFilter(behaviour, field))}
        />
        <ComparisonInput isFixed type={type} choices={listing} value={filter} onChange={(next) => replace(i, next)} />
        <Button kind="quiet" little icon={X} label={t.removeFilter} onClick={() => replace(i)} />
      </div>
    );
  });
  const field = filterable(behaviour).find((name) => fieldOf(behaviour, name)?.listing) ?? filterable(behaviour)[0];
  const addFilter = (name: string): void =>
    onChange({ ...form, filters: [...form.filters, firstFilter(behaviour, name)] });
  return (
    <>
      {rows}
      {field && (
        <Button kind="quiet" little icon={ListFilter} onClick={() => addFilter(field)}>
          {t.addFilter}
        </Button>
      )}
    </>
  );
}

function SequenceInputs({ form, names, onChange }: Props<SequenceForm>): JSX.Element {
  const all = behavioursOf(names);
  const options = all.map(({ path }): [string, string] => [path, menuName(path)]);
  const [a, b] = [form, form.next].map(({ name }) => all.find(({ path }) => path === name));
  const keepDays = Math.min(a?.keepDays ?? 0, b?.keepDays ?? 0);
  const orders = ORDERS.map((one): [typeof one, string] => [one, t[one]]);
  const set = (part: Partial<SequenceForm>): void => onChange({ ...form, ...part });
  const step = (label: string, own: Events, setOwn: (own: Events) => void, behaviour?: Behaviour): JSX.Element => (
    <>
      <Select label={label} value={own.name} options={options} onChange={(name) => setOwn({ name, filters: [] })} />
      {behaviour && <Filters form={own} names={names} behaviour={behaviour} onChange={setOwn} />}
    </>
  );
  return (
    <>
      <WindowInput keepDays={keepDays} value={form.window} onChange={(window) => set({ window })} />
      <span class="muted">{t.both}</span>
      <div class="audiences-filter">{t.did} {step(t.event, form, set, a)}</div>
      <div class="audiences-filter">
        <Select label={t.order} value={form.order} options={orders} onChange={(order) => set({ order })} />
        {step(t.next, form.next, (next) => set({ next }), b)}
      </div>
    </>
  );
}

function EventInputs(props: Props<EventForm> & { behaviour: Behaviour }): JSX.Element {
  const { form, behaviour, onChange } = props;
  const type = typeOfFold(form.fold);
  const numbers = behaviour.fields.filter((field) => field.type === 'number').map(({ name }) => name);
  const figures: [string, string][] = [
    ['count.', t.count],
    ...numbers.flatMap((name): [string, string][] => [
      [`sum.${name}`, t.sum(nameOf(behaviour, name))],
      [`avg.${name}`, t.avg(nameOf(behaviour, name))],
    ]),
    ['last.', t.last],
    ['first.', t.first],
  ];
  const setFigure = (figure: string): void => {
    const [fold, field = ''] = figure.split('.') as [Fold, string];
    const reset = typeOfFold(fold) === type ? {} : { window: '', ...firstComparison(typeOfFold(fold)) };
    onChange({ ...form, fold, field, ...reset });
  };
  return (
    <>
      <Select label={t.figure} value={`${form.fold}.${form.field}`} options={figures} onChange={setFigure} />
      {(type === 'number' || form.window) && (
        <WindowInput
          keepDays={behaviour.keepDays}
          open={behaviour.lacksEver ? ['kept'] : ['ever', 'kept']}
          value={form.window}
          onChange={(window) => onChange({ ...form, window })}
        />
      )}
      <ComparisonInput type={type} value={form} onChange={onChange} />
      <Filters {...props} />
    </>
  );
}

interface AheadProps {
  value: string;
  /** It offers no period too. */
  isOptional?: boolean;
  onChange: (value: string) => void;
}

function AheadInput({ value, isOptional, onChange }: AheadProps): JSX.Element {
  const isDays = value.endsWith('d');
  const options = (['this_month', 'next_month', '30d'] as const).map((one): [string, string] => [one, t[one]]);
  if (isOptional) options.push(['', t['']]);
  return (
    <>
      <Select label={t.when} value={isDays ? '30d' : value} options={options} onChange={onChange} />
      {isDays && <DaysInput unit={t.daysUnit} value={value.slice(0, -1)} onChange={(n) => onChange(`${n}d`)} />}
    </>
  );
}

export function FormInputs({ form, names, onChange }: Props<Form>): JSX.Element | null {
  const name = { label: t.value, value: form.name };
  const rename = (value: string): void => onChange({ ...form, name: value });
  const menu = (values: string[], say: (value: string) => string): JSX.Element => (
    <Select {...name} options={values.map((value) => [value, say(value)])} onChange={rename} />
  );
  switch (form.kind) {
    case 'tag':
      return <Picker {...name} choices={{ by: 'tags' }} onInput={rename} />;
    case 'segment':
      return <Picker {...name} choices={{ by: 'segment', values: names.segments }} onInput={rename} />;
    case 'has':
      return menu(names.schema.identities.map((ns) => ns.name), menuNamespace);
    case 'consent':
      return menu(names.schema.consents ?? [], consentName);
    case 'card':
    case 'card_until':
      return (
        <>
          {menu(cardsOf(names), (card) => valueName('card', card))}
          {form.kind === 'card_until' && <ComparisonInput type="date" value={form} onChange={onChange} />}
        </>
      );
    case 'coupon':
      return (
        <>
          <Picker label={t.kind} placeholder={t.anyKind} value={form.name} onInput={rename}
            choices={{ by: `${names.schema.coupon_event}.kind` }} />
          <span class="muted">{t.ends}</span>
          <AheadInput isOptional value={form.window} onChange={(window) => onChange({ ...form, window })} />
          <span class="muted">{t.number}</span>
          <ComparisonInput type="number" value={form} onChange={onChange} />
        </>
      );
    case 'sequence':
      return <SequenceInputs form={form} names={names} onChange={onChange} />;
    case 'age':
    case 'pending':
    case 'expiring':
      return (
        <>
          {form.kind === 'expiring' && (
            <AheadInput value={form.window} onChange={(window) => onChange({ ...form, window })} />
          )}
          <ComparisonInput type="number" value={form} onChange={onChange} />
        </>
      );
    case 'channel':
      return (
        <>
          <Picker {...name} choices={{ by: 'channels' }} onInput={rename} />
          <WindowInput open={['any']} value={form.window} onChange={(window) => onChange({ ...form, window })} />
        </>
      );
    case 'birthday': {
      const setDays = (days: string): void => onChange({ ...form, days });
      return (
        <>
          <Select
            label={t.when}
            value={form.when}
            options={(['today', 'week', 'month', 'days', 'past'] as const).map((when) => [when, t[when]])}
            onChange={(when) => onChange({ ...form, when })}
          />
          {form.when === 'month' && names.schema.traits.some((one) => one.name === form.name && one.birthday) && (
            <span class="muted">{t.solarOnly}</span>
          )}
          {(form.when === 'days' || form.when === 'past') && (
            <DaysInput unit={t[`${form.when}Unit`]} value={form.days} onChange={setDays} />
          )}
        </>
      );
    }
    case 'event': {
      const behaviour = behavioursOf(names).find(({ path }) => path === form.name);
      return behaviour ? <EventInputs form={form} names={names} behaviour={behaviour} onChange={onChange} /> : null;
    }
    default: {
      const trait = form.kind === 'trait' ? traitOf(names, form.name) : undefined;
      return (
        <ComparisonInput
          type={trait?.type ?? 'level'}
          operators={trait ? [...OPERATORS[trait.type], 'exists'] : OPERATORS.level}
          choices={trait ? trait.listing : { by: 'level', values: levelsOf(names) }}
          value={form}
          onChange={onChange}
        />
      );
    }
  }
}
