/** All names of the schema as one list, and their labels. */
import type { Label, Labels } from 'openapi';
import { call, get } from '../../core/api';
import { labels as shownLabels } from '../../core/labels';
import { type Lines, useSavePart } from '../../core/saving';
import { declaredEvents, readSchema, type Schema } from '../../core/schema';
import { texts } from '../../core/texts';
import { columnName, consentName, fieldName, namespaceName, tableName } from '../../core/words';
import { words } from './words';

export const kinds = texts({
  trait: ['Trait', '会员属性'],
  field: ['Field of an event', '事件字段'],
  line: ['Field of an item', '商品明细字段'],
  event: ['Event', '事件'],
  identity: ['Identity', '识别号'],
  consent: ['Consent', '授权'],
  table: ['Table, or its column', '资料表及其列'],
});

export const types = texts({
  enum: ['One of a few values', '枚举（可分组统计）'],
  string: ['Text', '文本'],
  text: ['Text', '文本'],
  date: ['Date', '日期'],
  number: ['Number', '数值'],
  counter: ['Counter, like points', '计数（如积分）'],
  list: ['List of codes', '编码列表'],
  set: ['Several values', '多值'],
  none: ['As it is sent', '原样保存'],
  lower: ['In lower case', '不区分大小写'],
  phone: ['Phone', '手机号'],
  email: ['E-mail', '邮箱'],
});

export interface Declared {
  kind: keyof typeof kinds;
  /** Of its label. */
  key: string;
  shown: string;
  type?: string;
}

export function declaredBy(schema: Schema): Declared[] {
  const fields = (kind: Declared['kind'], prefix: string, all: { name: string; type?: string }[]): Declared[] =>
    all.map(({ name, type }) => ({ kind, key: prefix + name, shown: fieldName(prefix + name), type }));
  return [
    ...fields('trait', '', schema.traits),
    ...eventsOf(schema).flatMap((event) => [
      ...fields('event', '', [event]),
      ...fields('field', `${event.name}.`, event.fields),
      ...fields('line', `${event.name}.line.`, event.lines),
    ]),
    ...schema.identities.map(
      ({ name, normalize }): Declared => ({ kind: 'identity', key: name, shown: namespaceName(name), type: normalize }),
    ),
    ...(schema.consents ?? []).map((key): Declared => ({ kind: 'consent', key, shown: consentName(key) })),
    ...(schema.tables ?? []).flatMap(({ name: of, columns }): Declared[] => [
      { kind: 'table', key: of, shown: tableName(of) },
      ...columns.map(
        ({ name, type }): Declared => ({ kind: 'table', key: `${of}.${name}`, shown: columnName(of, name), type }),
      ),
    ]),
  ];
}

/** Without refunds and voids, which follow from their event. */
export const eventsOf = (schema: Schema): Schema['events'] =>
  declaredEvents(schema).filter(({ name }) => !name.includes('.'));

export async function readDeclared(signal: AbortSignal): Promise<{ schema: Schema; labels: Map<string, Label> }> {
  const [schema, { labels }] = await Promise.all([
    readSchema(signal),
    get<Labels>('/v1/labels', signal),
  ]);
  return { schema, labels: new Map(Object.entries(labels)) };
}

type All = Labels['labels'];

const trimmed = ({ zh = '', en = '' }: Label = {}): Label | null =>
  (zh + en).trim() ? { zh: zh.trim() || undefined, en: en.trim() || undefined } : null;

/** A label without any text is deleted. Each must still be as `seen` has it, or have the new text. */
export async function saveLabels(changes: All, seen = shownLabels.value): Promise<void> {
  const each = (labelOf: (key: string) => Label | null): object =>
    Object.fromEntries(Object.keys(changes).map((key) => [key, labelOf(key)]));
  const body = { labels: each((key) => trimmed(changes[key])), replaces: each((key) => seen[key] ?? null) };
  const saved = await call<Labels>('PUT', '/v1/labels', body).catch(async (error: unknown) => {
    const now = await get<Labels>('/v1/labels');
    if (JSON.stringify(each((key) => trimmed(now.labels[key]))) !== JSON.stringify(body.labels)) throw error;
    return now;
  });
  shownLabels.set(saved.labels);
}

/** For an editor of labels, which has opened them as `opened`. */
export function useLabelsSave(opened: All, changes: All): () => Promise<unknown> {
  const keys = Object.keys(changes);
  const linesOf = (all: All): Lines => keys.flatMap((key) => (['zh', 'en'] as const).map((tongue): Lines[0] =>
    [keys[1] ? `${words[tongue]} · ${key}` : words[tongue], trimmed(all[key])?.[tongue] ?? '']));
  const read = async (): Promise<All> => {
    shownLabels.set((await get<Labels>('/v1/labels')).labels);
    return shownLabels.value;
  };
  const save = useSavePart({ opened, read, linesOf });
  return () => save(linesOf(changes), (now) => saveLabels(changes, now));
}
