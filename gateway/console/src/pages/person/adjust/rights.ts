/** The changes that an account is offered. The gateway decides again. */
import type { Schema } from '../../../core/schema';
import { isGuide, may, type Right, session } from '../../../core/session';
import { is, tokensOf } from '../../../editor/tokens';

export type Trait = Schema['traits'][number];
type Kind = 'id' | 'trait' | 'event' | 'tag' | 'consent';

/** Without a name: any of that kind. */
export function mayWrite(kind: Kind, name?: string): boolean {
  const covers = (entry: string): boolean => {
    if (kind === 'tag' && entry === 'tags') return true;
    if (name === undefined) return entry.startsWith(`${kind}:`);
    return entry === name || `${kind}:${name}.`.startsWith(`${entry}.`);
  };
  return session.value?.write?.some(covers) ?? true;
}

export function mayAdjust(kind: Kind, name?: string): boolean {
  const isDefaultGuide = isGuide() && !session.value?.write;
  const isUsual = kind === 'tag' || kind === 'event' || Object.hasOwn(session.value?.daily ?? {}, name ?? '');
  return may('adjust') && (isDefaultGuide ? isUsual : mayWrite(kind, name));
}

/** A change of identities needs one that the account may write. */
export const mayChange = (right: Right, schema?: Schema): boolean =>
  may(right) && (!session.value?.write || (schema?.identities.some(({ name }) => mayWrite('id', name)) ?? false));

export const hasAllowance = (name: string): boolean => may('adjust') && session.value?.daily?.[name] !== undefined;

/** The traits with one value, except those of the account's own scope. */
export function settableTraits(schema?: Schema): Trait[] {
  const tokens = tokensOf(session.value?.scope ?? '');
  const own = tokens.filter((_, i) => is(tokens[i + 1], '=', 'in')).map(({ value }) => value);
  return schema?.traits.filter(({ name, type }) => type !== 'counter' && type !== 'set' && !own.includes(name)) ?? [];
}
