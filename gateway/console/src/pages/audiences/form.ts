/** The terms that the builder has a form for, and their texts. Values are kept as they were typed. */
import { NEVER } from '../../editor/joins';
import { type Behaviour, behavioursOf, fieldOf, type Names, traitOf, type ValueType } from '../../editor/names';
import { PATTERNS } from '../../editor/phrases';
import { inQuotes, quoted, quotedPath } from '../../editor/tokens';
import { BLANK } from './tree';

/** `holds`: a computed condition that stands alone. */
export type Operator =
  | '=' | '!=' | '<' | '<=' | '>' | '>=' | 'in' | 'not in' | 'between' | 'not between' | 'exists' | 'holds'
  | keyof typeof PATTERNS;

export interface Comparison {
  op: Operator;
  /** A day is a date, `today`, `yesterday` or `30d ago`. */
  values: string[];
}

export interface Filter extends Comparison {
  field: string;
}

export type Fold = 'count' | 'sum' | 'avg' | 'first' | 'last';

export interface Events {
  /** The path of a behaviour. */
  name: string;
  filters: Filter[];
}

/** How the first or last day of one event compares with the last day of the next. */
export const ORDERS = ['first <=', 'first <', 'last >', 'last >='] as const;

export interface SequenceForm extends Events {
  kind: 'sequence';
  order: (typeof ORDERS)[number];
  next: Events;
  window: string;
}

export interface EventForm extends Events, Comparison {
  kind: 'event';
  fold: Fold;
  /** Of `sum` and `avg`. */
  field: string;
  /** As it is written; empty: all that is kept. */
  window: string;
}

export type Form =
  | { kind: 'tag' | 'segment' | 'has' | 'consent' | 'card'; name: string }
  | { kind: 'channel'; name: string; window: string }
  | ({ kind: 'trait' | 'level' | 'pending' | 'age' | 'card_until'; name: string } & Comparison)
  | ({ kind: 'expiring'; name: string; window: string } & Comparison)
  /** Unused coupons of the kind `name` that end in the window. Each is empty for any. */
  | ({ kind: 'coupon'; name: string; window: string } & Comparison)
  | { kind: 'birthday'; name: string; when: 'today' | 'week' | 'month' | 'days' | 'past'; days: string }
  | SequenceForm
  | EventForm;

const TEXT_OPERATORS: Operator[] = ['=', '!=', 'in', 'not in'];

export const OPERATORS: Record<ValueType, Operator[]> = {
  text: [...TEXT_OPERATORS, 'starts', 'ends', 'contains', 'lacks'],
  set: TEXT_OPERATORS,
  level: [...TEXT_OPERATORS, '>=', '>', '<=', '<'],
  number: ['>=', '>', '<=', '<', '=', '!=', 'between', 'not between'],
  date: ['>', '>=', '<', '<=', '=', '!=', 'between', 'not between'],
  boolean: ['holds'],
};

export const typeOfFold = (fold: Fold): ValueType => (fold === 'first' || fold === 'last' ? 'date' : 'number');
export const isList = (op: Operator): boolean => op === 'in' || op === 'not in';
export const isPattern = (op: Operator): op is keyof typeof PATTERNS => op in PATTERNS;
export const isRange = (op: Operator): boolean => op === 'between' || op === 'not between';

const NUMBER = /^-?\d+(\.\d+)?$/;
const DAY = /^(\d{4}-\d\d-\d\d|\d+d ago|today|yesterday)$/;
export const WINDOW =
  /^(\d+d|\d{4}-\d\d-\d\d\.\.\d{4}-\d\d-\d\d|today|yesterday|(this|last)_(week|month|quarter|year)|ever)$/;
export const AHEAD = /^(\d+d|this_month|next_month)$/;

const checked = (value: string, pattern: RegExp): string => (pattern.test(value) ? value : BLANK);
const nameText = (name: string): string => (name ? quoted(name) : BLANK);
const windowText = (window: string): string => window && `, ${checked(window, WINDOW)}`;

function comparisonText(left: string, type: ValueType | undefined, { op, values }: Comparison): string {
  const text = (value = ''): string =>
    type === 'number' ? checked(value.trim(), NUMBER) : type === 'date' ? checked(value, DAY) : nameText(value);
  if (op === 'exists') return `exists(${left})`;
  if (op === 'holds') return left;
  if (isPattern(op)) {
    const pattern = (stars: string): string => (values[0] ? inQuotes(stars.split('.').join(values[0])) : BLANK);
    return `${left} ${PATTERNS[op].replace(/\S+$/, pattern)}`;
  }
  if (isList(op)) return `${left} ${op} (${values.map((value) => text(value)).join(', ') || BLANK})`;
  return `${left} ${op} ${text(values[0])}${isRange(op) ? ` and ${text(values[1])}` : ''}`;
}

/** Such as ` where shop = s01`, or nothing. */
export function whereOf(filters: Filter[], behaviour?: Behaviour): string {
  const tests = filters.map((filter) =>
    comparisonText(quotedPath(filter.field), behaviour && fieldOf(behaviour, filter.field)?.type, filter),
  );
  return tests.length > 0 ? ` where ${tests.join(' and ')}` : '';
}

function foldText(form: Events & { fold: string; field?: string; window: string }, names: Names): string {
  const behaviour = behavioursOf(names).find(({ path }) => path === form.name);
  const path = form.field ? `${form.name}.${quoted(form.field)}` : form.name;
  return `${form.fold}(${path}${whereOf(form.filters, behaviour)}${windowText(form.window)})`;
}

export function textOfForm(form: Form, names: Names): string {
  switch (form.kind) {
    case 'channel':
      return `channel(${nameText(form.name)}${windowText(form.window)})`;
    case 'consent':
      return `consent(${form.name ? quotedPath(form.name) : BLANK})`;
    case 'pending':
    case 'age':
      return comparisonText(`${form.kind}(${quoted(form.name)})`, 'number', form);
    case 'expiring':
      return comparisonText(`expiring(${quoted(form.name)}, ${checked(form.window, AHEAD)})`, 'number', form);
    case 'coupon': {
      const of = `${names.schema.coupon_event}.unused${form.name && ` where kind = ${quoted(form.name)}`}`;
      const call = form.window ? `expiring(${of}, ${checked(form.window, AHEAD)})` : `count(${of})`;
      return comparisonText(call, 'number', form);
    }
    case 'card_until':
      return comparisonText(`card_until(${nameText(form.name)})`, 'date', form);
    case 'level':
      return comparisonText('level', 'level', form);
    case 'trait': {
      const trait = traitOf(names, form.name);
      return comparisonText(trait?.joined ?? quoted(form.name), trait?.type, form);
    }
    case 'birthday': {
      if (form.when === 'month') return `month(${quoted(form.name)}) = month(today)`;
      const ends = { today: '= 0', week: '< 7', days: `< ${checked(form.days.trim(), /^\d+$/)}` };
      if (form.when === 'past') return `since_anniversary(${quoted(form.name)}) ${ends.days}`;
      return `anniversary(${quoted(form.name)}) ${ends[form.when]}`;
    }
    case 'event':
      return comparisonText(foldText(form, names), typeOfFold(form.fold), form);
    case 'sequence': {
      const [fold = '', op] = form.order.split(' ');
      const next = foldText({ ...form, ...form.next, fold: 'last' }, names);
      return `${foldText({ ...form, fold }, names)} ${op} ${fold === 'last' ? `coalesce(${next}, ${NEVER})` : next}`;
    }
    default:
      return `${form.kind}(${nameText(form.name)})`;
  }
}
