/** Adds a field to the schema for a column that has none. The column's head becomes its label. */
import type { SchemaEdit, SchemaPreview } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { post } from '../../core/api';
import { useAction, useLoad, useSettled } from '../../core/load';
import { serverText } from '../../core/refusals';
import type { SchemaEvent } from '../../core/schema';
import { common, textOf, texts } from '../../core/texts';
import { Dialog, Field } from '../../ui/controls';
import { Choice } from '../../ui/fields';
import { Loaded, Notes, Notice, toast } from '../../ui/states';
import { applyEdit } from '../settings/applying';
import { saveLabels, types } from '../settings/declared';
import { JOINING } from './mapping';
import { roles } from './meanings';
import type { Column } from './routes';

const t = texts({
  title: [(head: string) => `A new field for “${head}”`, (head: string) => `为“${head}”新建字段`],
  nameHint: [
    'Lower-case letters, digits and _, such as first_store. Conditions and applications use it.',
    '由小写字母、数字和下划线组成，例如 first_store。筛选条件和接口使用此名称。',
  ],
  type: ['Type', '类型'],
  lasts: ['The type cannot be changed once the field has values.', '字段有数据后，类型不能再修改。'],
  add: ['Add the field', '添加字段'],
  added: ['The field is added.', '已添加字段。'],
  unlabelled: ['The field is added, but its label was not saved.', '已添加字段，但显示名称未能保存。'],
});

const TYPING_MS = 300;
const NAME = /^[a-z][a-z0-9_]*$/;

/** Each is a role of the mapping and a type of the schema. */
const kindsOf = (event?: SchemaEvent): string[] => [
  ...(event ? ['field enum', 'field number'] : []),
  ...(event?.history_days ? ['field text'] : []),
  ...(event?.lines.length ? ['line enum', 'line number', 'line text'] : []),
  ...['enum', 'string', 'date', 'number', 'set'].map((type) => `trait ${type}`),
];

function choiceOf(kind: string): [string, string] {
  const [role = '', type = ''] = kind.split(' ');
  return [kind, `${textOf(roles, role)} · ${textOf(types, type)}`];
}

/** `key` is that of its label. */
function declare(kind: string, name: string, event = ''): { add: SchemaEdit['add']; key: string; meaning: string } {
  const [role = '', type] = kind.split(' ');
  const meaning = `${role} ${name}`;
  if (role === 'trait') return { add: { traits: [{ name, type }] }, key: name, meaning };
  const key = role === 'line' ? `${event}.line.${name}` : `${event}.${name}`;
  return { add: { events: { [event]: { [`${role}s`]: { [name]: type } } } }, key, meaning };
}

interface Props {
  column: Column;
  /** Absent: each row is a person. */
  event?: SchemaEvent;
  onAdded: (meaning: string) => void;
  onClose: () => void;
}

export function NewField({ column, event, onAdded, onClose }: Props): JSX.Element {
  const head = column.name.replace(/\s+/g, ' ').trim();
  const proposal = JOINING.test(head) ? 'joined' : head.toLowerCase().replaceAll(' ', '_');
  const kinds = kindsOf(event);
  const [typed, setTyped] = useState(NAME.test(proposal) ? proposal : '');
  const [kind, setKind] = useState(proposal === 'joined' ? 'trait date' : (kinds[0] ?? ''));
  const name = useSettled(typed, TYPING_MS);
  const { add, key, meaning } = declare(kind, name, event?.name);
  const ask = (signal: AbortSignal): Promise<SchemaPreview> => post('/v1/schema/preview', { add }, signal);
  const preview = useLoad(NAME.test(name) ? ask : null, [name, kind]);
  const save = useAction(async () => {
    await applyEdit({ add }, preview.data, preview.reload);
    const label = { [/\p{Script=Han}/u.test(head) ? 'zh' : 'en']: head };
    toast(await saveLabels({ [key]: label }).then(() => t.added, () => t.unlabelled));
    onAdded(meaning);
    onClose();
  });
  const disabled = typed !== name || preview.data?.refused.length !== 0;
  return (
    <Dialog title={t.title(head)} onClose={onClose} confirm={{ ...save, text: t.add, disabled }}>
      <p class="muted small">{column.values.join(' · ')}</p>
      <Field label={common.name} hint={t.nameHint}>
        <input
          value={typed}
          maxLength={64}
          autocapitalize="none"
          aria-invalid={typed !== '' && !NAME.test(typed)}
          onInput={({ currentTarget }) => setTyped(currentTarget.value)}
        />
      </Field>
      <Choice label={t.type} value={kind} choices={kinds.map(choiceOf)} onChange={setKind} />
      <p class="muted small">{t.lasts}</p>
      <Loaded load={preview}>
        {({ refused, refused_parts, notes, notes_parts }) =>
          refused.length ? (
            <Notice tone="bad">{refused.map((text, i) => serverText(text, refused_parts?.[i])).join(' ')}</Notice>
          ) : (
            <Notes notes={notes} parts={notes_parts} />
          )
        }
      </Loaded>
    </Dialog>
  );
}
