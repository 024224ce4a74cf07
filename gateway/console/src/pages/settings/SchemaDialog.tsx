/** Every change of the schema shows its effects first, and replaces only the version that was shown. */
import type { SchemaEdit, SchemaPreview } from 'openapi';
import type { ComponentChildren, JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { post } from '../../core/api';
import { useAction, useLoad, useSettled } from '../../core/load';
import type { Parts } from '../../core/parts';
import { editorText, serverText } from '../../core/refusals';
import { Conflict } from '../../core/saving';
import { texts } from '../../core/texts';
import { Dialog } from '../../ui/controls';
import { Check } from '../../ui/fields';
import { Loaded, Loading, Notice, toast, type Tone } from '../../ui/states';
import { EntrantsNotice } from '../automations/Entrants';
import { applyEdit, isOvertaken } from './applying';
import { TYPING_MS } from './inputs';
import { words } from './words';

const t = texts({
  preview: ['Preview', '变更预览'],
  apply: ['Apply', '确认生效'],
  applied: ['The schema is changed.', '数据模型已更新。'],
  same: ['Nothing changes.', '没有任何变化。'],
  convert: ['Convert the stored values', '转换已有的值'],
  stale: ['Somebody has changed the schema meanwhile, and this would undo that.', '数据模型刚被其他人修改，继续将撤销对方的改动。'],
});

const TEXT_MS = 1000;

const differs = ({ changes, removed, added }: SchemaPreview): boolean => [...changes, ...removed, ...added].length > 0;

function Effects(preview: SchemaPreview & { showsText: boolean }): JSX.Element {
  const { refused, changes, notes, removed, added } = preview;
  const notices = (all: string[], parts: Parts[] | undefined, tone: Tone): JSX.Element[] =>
    all.map((text, i) => (
      <Notice key={text} tone={tone}>
        {(preview.showsText ? editorText : serverText)(text, parts?.[i])}
      </Notice>
    ));
  return (
    <div class="stack tight">
      <h3>{t.preview}</h3>
      {!differs(preview) && !refused.length && <p class="muted">{t.same}</p>}
      {notices(refused, preview.refused_parts, 'bad')}
      {notices(changes, preview.changes_parts, 'accent')}
      {notices(notes, preview.notes_parts, 'warn')}
      {preview.showsText && removed.length + added.length > 0 && (
        <div class="settings-code">
          <div class="bad">{removed.map((line) => `− ${line}\n`)}</div>
          <div class="good">{added.map((line) => `+ ${line}\n`)}</div>
        </div>
      )}
    </div>
  );
}

interface Props {
  title: string;
  /** null: the form is incomplete. `replaces` is the version that a whole text or a return began as. */
  edit: SchemaEdit | null;
  onApplied?: () => Promise<void>;
  onClose: () => void;
  children: ComponentChildren;
}

export function SchemaDialog({ title, edit, onApplied, onClose, children }: Props): JSX.Element {
  const [convert, setConvert] = useState(false);
  const [leavesOut, setLeavesOut] = useState(false);
  const body = edit && { ...edit, convert, replaces: undefined };
  const typed = JSON.stringify(body);
  const isSettled = useSettled(typed, edit?.text ? TEXT_MS : TYPING_MS) === typed;
  const ask = (signal?: AbortSignal): Promise<SchemaPreview> => post('/v1/schema/preview', { ...body }, signal);
  const preview = useLoad(body && isSettled ? ask : null, [typed]);
  const shown = preview.data;
  const opened = useRef(edit?.replaces);
  const apply = useAction(async () => {
    const whole = { ...body, replaces: opened.current, leave_out: shown?.automations && leavesOut };
    await applyEdit(whole, shown, preview.reload).catch(async (error: unknown) => {
      if (!opened.current || !isOvertaken(error)) throw error;
      const { from, removed, added } = await ask();
      const accept = (): void => void (opened.current = from);
      throw new Conflict([[words.schema, removed.join(' ')]], [[words.schema, added.join(' ')]], accept);
    });
    toast(t.applied);
    await onApplied?.();
    onClose();
  });
  const isStale = shown !== undefined && shown.from !== (opened.current ?? shown.from);
  const disabled = !shown || !differs(shown) || shown.refused.length > 0 || preview.isLoading;
  return (
    <Dialog wide title={title} confirm={{ ...apply, text: t.apply, disabled }} onClose={onClose}>
      {children}
      {body && !isSettled && <Loading />}
      {isStale && <Notice tone="warn">{t.stale}</Notice>}
      <Loaded load={preview} ofText={Boolean(edit?.text)}>
        {(data) => <Effects {...data} showsText={!edit?.add} />}
      </Loaded>
      {shown?.automations && (
        <EntrantsNotice entrants={shown.automations} leavesOut={leavesOut} onChange={setLeavesOut} />
      )}
      {(convert || shown?.needs_convert) && <Check label={t.convert} checked={convert} onChange={setConvert} />}
    </Dialog>
  );
}
