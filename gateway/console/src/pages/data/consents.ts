/** The columns of a list that say whether people want messages. */
import { hasCode } from '../../core/parts';
import { type Mapping, meaningOf, withEvent, withMeaning, withOption } from './mapping';
import type { Column } from './routes';

export const isConsent = ({ role }: Column): boolean => ['consent', 'consent_at', 'optout'].includes(role);

/** The guess makes a tag of such a column, or skips it, if the schema lacks its consent. */
export const isUnrecorded = ({ role, target = '', note_parts }: Column): boolean =>
  role === 'tag'
    ? ['sms', 'newsletter', 'opted_out'].includes(target)
    : role === 'skip' && hasCode(note_parts, 'maybe_consent', 'maybe_declared_consent');

export function channelIn({ name, target }: Column): string {
  if (/微信|wechat/i.test(name)) return 'wechat';
  return !/短信|sms/i.test(name) && (target === 'newsletter' || /邮|mail|newsletter/i.test(name)) ? 'email' : 'sms';
}

/** Takes the consents of a new guess, and keeps all else. */
export function withConsentsOf(mapping: Mapping, guess: Mapping): Mapping {
  let changed = mapping;
  for (const column of guess.columns.filter(isConsent)) {
    if (!mapping.columns.some((old) => old.name === column.name && ['tag', 'skip'].includes(old.role))) continue;
    changed = withMeaning(changed, column.name, meaningOf(column));
  }
  return changed;
}

/** For a list that was imported before. Its old traits must not replace newer ones, nor its old phone be current. */
export function onlyConsents(mapping: Mapping): Mapping {
  let changed = withEvent(mapping, '');
  for (const column of mapping.columns) {
    if (column.role !== 'id' && !isConsent(column)) changed = withMeaning(changed, column.name, 'skip');
    if (column.role === 'grant' && column.target === 'level') {
      changed = withOption(changed, ['accept', `skipped_level ${column.name}`], 'yes');
    }
  }
  const others = Object.entries(mapping.options.joined ?? {}).filter(([, { as }]) => !as.startsWith('id '));
  const gone = others.flatMap(([name]) => [['joined', name], ['values', name]]);
  for (const path of [...gone, ['current'], ['constants'], ['key']]) changed = withOption(changed, path, undefined);
  return { ...changed, isSaved: true };
}
