/** Narrows a guide's lists. Each choice is a condition. */
import type { JSX } from 'preact';
import { useLoad } from '../../core/load';
import type { Schema } from '../../core/schema';
import { session } from '../../core/session';
import { texts } from '../../core/texts';
import { valueName } from '../../core/words';
import { quoted } from '../../editor/tokens';
import { valuesOf } from '../../editor/vocabulary';
import { Choice, type Choices } from '../../ui/fields';
import { TASK } from '../person/words';

const t = texts({
  any: ['Any', '不限'],
  level: ['Level', '等级'],
  tag: ['Tag', '标签'],
  contact: ['Contact in 7 days', '近 7 天联系'],
  contacted: ['Contacted', '已联系'],
  waiting: ['Not contacted', '未联系'],
});

export type Filter = Partial<Record<'level' | 'tag' | 'contact', string>>;

export const seesTags = (): boolean => session.value?.fields?.includes('tags') ?? true;

/** A note or a finished task counts as a contact. */
export const CONTACTS = ['note', 'task'];

export function Filters(props: { schema: Schema; filter: Filter; onChange: (filter: Filter) => void }): JSX.Element {
  const { schema, filter, onChange } = props;
  const tags = useLoad(seesTags() ? () => valuesOf({ by: 'tags' }) : null, []).data ?? [];
  const events = schema.events.filter(({ name }) => CONTACTS.includes(name));
  const contacted = events.map(({ name }) => `last(${name}) > 7d ago`).join(' or ');
  const menu = (name: keyof Filter, choices: Choices): JSX.Element | false =>
    (choices.length > 0 || Boolean(filter[name])) && (
      <Choice
        label={t[name]}
        choices={[['', t.any], ...choices]}
        value={filter[name] ?? ''}
        onChange={(condition) => onChange({ ...filter, [name]: condition })}
      />
    );
  const used = tags.filter(({ value }) => !value.startsWith(TASK));
  return (
    <div class="guide-filters">
      {menu('level', (schema.levels ?? []).map(({ name }) => [`level = ${quoted(name)}`, valueName('level', name)]))}
      {menu('tag', used.map(({ value }) => [`tag(${quoted(value)})`, valueName('tag', value)]))}
      {menu('contact', contacted ? [[`not (${contacted})`, t.waiting], [`(${contacted})`, t.contacted]] : [])}
    </div>
  );
}
