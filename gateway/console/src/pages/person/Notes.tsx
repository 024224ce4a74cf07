/** The notes of guides and agents about a person, newest first. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import * as format from '../../core/format';
import { texts } from '../../core/texts';
import { Field } from '../../ui/controls';
import { Notice } from '../../ui/states';
import { AdjustDialog, type AdjustProps, type CardProps } from './adjust/AdjustDialog';
import { type ItemProps, NOTE, Pages } from './Timeline';
import { operatorName } from './words';

const NOTE_MAX_BYTES = 1024;

const t = texts({
  title: ['Notes', '备注'],
  write: ['Write a note', '写备注'],
  text: ['Note', '备注内容'],
  shared: ['Colleagues can read it, and it cannot be edited.', '同事也能看到，保存后不能修改。'],
  long: [
    (n: number) => `Remove ${n} characters, or write two notes.`,
    (n: number) => `超出 ${n} 个字，请删减或分成两条。`,
  ],
});

export function NoteDialog(props: AdjustProps): JSX.Element {
  const [note, setNote] = useState('');
  const excess = note.length - new TextEncoder().encodeInto(note, new Uint8Array(NOTE_MAX_BYTES)).read;
  return (
    <AdjustDialog {...props} title={t.write} reasons={[]} change={note && !excess ? { note } : null}>
      <Field label={t.text} hint={t.shared}>
        <textarea rows={5} onInput={(event) => setNote(event.currentTarget.value.trim())} />
      </Field>
      {excess > 0 && <Notice tone="warn">{t.long(excess)}</Notice>}
    </AdjustDialog>
  );
}

function Note({ item: { fields, ts, state } }: ItemProps): JSX.Element {
  const author = typeof fields.author === 'string' ? [operatorName(fields.author)] : [];
  return (
    <div class="person-item person-step">
      <p class="person-note">{state === 'void' ? <s>{fields.text}</s> : fields.text}</p>
      <div class="muted small">{[...author, format.time(ts)].join(' · ')}</div>
    </div>
  );
}

export const Notes = ({ oneId, person }: CardProps): JSX.Element => (
  <Pages oneId={oneId} event={NOTE} Row={Note} title={t.title} version={person} />
);
