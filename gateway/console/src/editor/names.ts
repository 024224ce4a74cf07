/** All that an expression may name, and the type of each name. */
import { isBirthday } from '../core/guesses';
import type { EventField, Schema } from '../core/schema';
import { columnsAfter, tableOf } from '../core/tables';
import { pathOfKey, quoted, quotedPath } from './tokens';

export interface Names {
  schema: Schema;
  computed: { name: string; type: string }[];
  segments: string[];
}

export type ValueType = 'text' | 'set' | 'number' | 'date' | 'level' | 'boolean';

/** Where the values of a name can be listed: by a breakdown, or by a report. */
export interface Listing {
  by: string;
  isComputed?: boolean;
}

export interface Subject {
  name: string;
  type: ValueType;
  isComputed?: boolean;
  listing?: Listing;
  /** Of a table's column, such as store.region: as it is written. */
  joined?: string;
}

const TYPES: Record<string, ValueType> = {
  enum: 'text',
  string: 'text',
  text: 'text',
  set: 'set',
  date: 'date',
  time: 'date',
  boolean: 'boolean',
};

export const textOfSubject = ({ name, joined }: Subject): string => joined ?? quoted(name);

/** Only a report lists the values of a trait's column. */
const columnsOfTrait = ({ name: trait }: { name: string }): Subject[] =>
  columnsAfter(trait).map(({ name, type }) => {
    const joined = `${quoted(trait)}.${quoted(name)}`;
    const listing = type === 'enum' ? { by: joined, isComputed: true } : undefined;
    return { name: `${trait}.${name}`, type: TYPES[type] ?? 'number', listing, joined };
  });

/** The columns that a message or an export can show, and no condition can test, such as store.address. */
export const shownColumnsOf = ({ schema, computed }: Names): Subject[] =>
  [...schema.traits, ...computed].flatMap(({ name: trait }) =>
    [...(tableOf(trait) ? [{ name: 'name' }] : []), ...columnsAfter(trait, /text/)].map(({ name }): Subject => ({
      name: `${trait}.${name}`,
      type: 'text',
      joined: `${quoted(trait)}.${quoted(name)}`,
    })),
  );

/** Traits, computed ones, and their columns. A string has about one value for each member, so it is not listed. */
export const traitsOf = ({ schema, computed }: Names): Subject[] => [
  ...schema.traits.map(({ name, type }) => ({
    name,
    type: TYPES[type] ?? 'number',
    listing: type === 'enum' || type === 'set' ? { by: name } : undefined,
  })),
  ...(schema.level_rules ? [{ name: 'level_until', type: 'date' as const }] : []),
  ...computed.map(({ name, type }) => ({
    name,
    type: TYPES[type] ?? 'number',
    isComputed: true,
    listing: type === 'text' ? { by: quoted(name), isComputed: true } : undefined,
  })),
  ...[...schema.traits, ...computed].flatMap(columnsOfTrait),
];

export const traitOf = (names: Names, name: string): Subject | undefined =>
  traitsOf(names).find((trait) => trait.name === name);

export const levelsOf = ({ schema }: Pick<Names, 'schema'>): string[] =>
  schema.levels.length > 0 ? ['none', ...schema.levels.map((level) => level.name)] : [];

/** The member's own, as there may be a child's too. */
export const birthdayIn = ({ schema: { traits } }: Names): string | undefined =>
  (traits.find(({ name, type }) => type === 'date' && isBirthday({ name })) ?? traits.find((t) => t.birthday))?.name;

export const cardsOf = ({ schema }: Names): string[] => schema.level_rules?.cards ?? [];

/** The counters whose points wait. */
export const pendingOf = ({ schema }: Names): string[] =>
  schema.traits.filter((trait) => trait.pending_days).map(({ name }) => name);

export interface Behaviour {
  /** As it is written: `order`, `order.line`, `order.refund`, `order.void` or `order.entry`. */
  path: string;
  /** Those that expressions can read. */
  fields: EventField[];
  keepDays: number;
  hasHistory: boolean;
  /** It has no totals of all time. */
  lacksEver?: boolean;
}

export const behavioursOf = ({ schema }: Names): Behaviour[] =>
  schema.events.flatMap((event) => {
    const of = (path: string, fields: EventField[]): Behaviour => ({
      path,
      fields: fields.filter((field) => field.type === 'enum' || (field.type === 'number' && field.summed)),
      keepDays: event.keep_days,
      hasHistory: event.history_days > 0,
    });
    const path = quoted(event.name);
    if (event.name === schema.coupon_event) {
      const paid: EventField = { name: 'amount', type: 'number', summed: true };
      return ['', '.use', '.expired', '.taken_back'].map((part) => ({
        ...of(path + part, part === '.use' ? [...event.fields, paid] : event.fields),
        lacksEver: true,
      }));
    }
    const amount = event.fields
      .filter(({ name, type }) => name === 'amount' && type === 'number')
      .map((field) => ({ ...field, summed: true }));
    const carried = event.fields.filter(({ name }) => event.carry?.includes(name));
    const lines: EventField[] = [
      ...event.lines,
      ...(event.spread ? [{ name: event.spread, type: 'number' as const, summed: true }] : []),
      ...carried.filter(({ name }) => !event.lines.some((own) => own.name === name)),
    ];
    const entry: EventField[] = [...amount, { name: 'kind', type: 'enum', summed: false }, ...carried];
    const final = [schema.step_event, schema.campaign_step_event, schema.message_event, schema.grant_event];
    const isCancellable = event.key && ![...final, 'note', 'task'].includes(event.name);
    const undoings = amount.length > 0 || event.lines.length > 0 ? ['refund', 'void'] : ['void'];
    return [
      of(path, event.fields),
      ...(event.lines.length > 0 ? [of(`${path}.line`, lines)] : []),
      ...(isCancellable ? undoings : []).map((kind) => of(`${path}.${kind}`, [...amount, ...carried])),
      ...(event.entries ? [of(`${path}.entry`, entry)] : []),
    ];
  });

/** The columns of its fields, such as sku.brand. */
export const joinedFields = ({ path, fields }: Pick<Behaviour, 'path' | 'fields'>, types?: RegExp) =>
  fields.flatMap((field) =>
    columnsAfter(`${pathOfKey(path)}.${field.name}`, types).map(({ name, type }) => ({
      name: `${field.name}.${name}`,
      type,
    })),
  );

export function fieldOf(behaviour: Behaviour, name: string): Subject | undefined {
  const field = [...behaviour.fields, ...joinedFields(behaviour)].find((other) => other.name === name);
  if (field?.type === 'enum') return { name, type: 'text', listing: { by: `${behaviour.path}.${quotedPath(name)}` } };
  return field && { name, type: field.type === 'date' ? 'date' : 'number' };
}

/** The windows of the calendar, and the days that an event must be kept for each. */
export const CALENDAR = {
  today: 1,
  yesterday: 2,
  this_week: 7,
  last_week: 14,
  this_month: 31,
  last_month: 62,
  this_quarter: 92,
  last_quarter: 184,
  this_year: 366,
  last_year: 731,
};
