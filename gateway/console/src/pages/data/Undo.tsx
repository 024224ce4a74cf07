/** The question before an undo, and its offer after an import. */
import { LoaderCircle, Undo2 } from 'lucide-preact';
import type { ImportBegun } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError } from '../../core/api';
import * as format from '../../core/format';
import { useAction, useLoad } from '../../core/load';
import { go } from '../../core/route';
import { may } from '../../core/session';
import { useSchema } from '../../core/schema';
import { sentences, texts } from '../../core/texts';
import { Button, Dialog } from '../../ui/controls';
import { Choice } from '../../ui/fields';
import { Failure, Notice } from '../../ui/states';
import { listImports, previewUndo, undo, type OptOuts } from './imports';
import { UndoPreview } from './UndoPreview';
import { forgetRun } from './work';

const t = texts({
  title: ['Undo this import?', '撤销这次导入？'],
  confirm: ['Undo the import', '确认撤销'],
  working: ['Working out what would change…', '正在计算撤销的影响…'],
  checked: [(n: string) => `People so far: ${n}`, (n: string) => `已检查 ${n} 位客户`],
  final: [
    'All other data stays. An undo cannot be stopped, but you can import the file again.',
    '其他数据不受影响。撤销开始后无法中止，但可以重新导入该文件。',
  ],
  optOuts: ['The opt-outs of this import', '本次导入中的退订'],
  choose: ['Choose…', '请选择…'],
  keep: ['Keep them: they are true. These people stay', '保留：退订属实，这些客户也会保留'],
  remove: ['Remove them: they are wrong', '移除：退订有误'],
  undone: ['This import was undone already.', '这次导入已被撤销。'],
  too_old: ['This import can no longer be undone.', '这次导入已超过可撤销的期限。'],
  offer: ['Undo this import…', '撤销这次导入…'],
  until: [
    (day: string) => `If something is wrong, you can undo this import until ${day}.`,
    (day: string) => `如果导入有误，可在 ${day} 当天及之前撤销。`,
  ],
  ask: [
    (day: string, id: string) => `If something is wrong, an operator can undo import ${id} until ${day}.`,
    (day: string, id: string) => `如果导入有误，可在 ${day} 当天及之前请运维人员撤销（导入编号 ${id}）。`,
  ],
  parts: [
    'The file came in several parts. Each is listed under “Past imports”, and is undone by itself.',
    '该文件分多次导入，每次都列在“导入记录”中，需要分别撤销。',
  ],
});

/** The text for an error that no further attempt changes. */
const finalOf = (error?: Error): string | undefined =>
  error instanceof ApiError && (error.code === 'undone' || error.code === 'too_old') ? t[error.code] : undefined;

/** Once the undo is decided, it opens the page that follows it. */
export function UndoDialog({ id, name, onClose }: { id: string; name: string; onClose: () => void }): JSX.Element {
  const [checked, setChecked] = useState(0);
  const preview = useLoad((signal) => previewUndo(id, setChecked, signal), [id]);
  const imports = useLoad(preview.data?.copying_imports.length ? listImports : null, []);
  const [optOuts, setOptOuts] = useState<OptOuts | ''>('');
  const needsChoice = (preview.data?.lost_withdrawals ?? 0) > 0;
  const decide = useAction(async () => {
    await undo(id, optOuts || 'remove');
    onClose();
    go('data', 'history', id);
    forgetRun(id);
  });
  const schema = useSchema();
  const shown = (schema.data ?? schema.error) && preview.data;
  const final = finalOf(preview.error ?? decide.error);
  const confirm = { ...decide, text: t.confirm, danger: true, disabled: !shown || (needsChoice && !optOuts) };
  return (
    <Dialog title={t.title} confirm={final ? undefined : confirm} onClose={onClose}>
      <strong class="data-identity">{name}</strong>
      {final ? (
        <Notice tone="warn">{final}</Notice>
      ) : shown ? (
        <>
          <UndoPreview preview={shown} imports={imports.data ?? []} stepEvent={schema.data?.step_event} />
          {needsChoice && (
            <Choice<OptOuts | ''>
              label={t.optOuts}
              value={optOuts}
              choices={[
                ['', t.choose],
                ['keep', t.keep],
                ['remove', t.remove],
              ]}
              onChange={setOptOuts}
            />
          )}
          <p>{t.final}</p>
        </>
      ) : preview.error ? (
        <Failure error={preview.error} onRetry={preview.reload} />
      ) : (
        <p class="row" role="status" aria-busy="true">
          <LoaderCircle size={16} class="spin" />
          {t.working}
          {checked > 0 && <span class="muted">{t.checked(format.number(checked))}</span>}
        </p>
      )}
    </Dialog>
  );
}

export function UndoOffer(props: { begun: NonNullable<ImportBegun>; name: string; isPart: boolean }): JSX.Element {
  const { id, undo_until } = props.begun;
  const [isAsking, setAsking] = useState(false);
  return (
    <div class="data-bar data-offer">
      <p class="muted">
        {may('undo') ? sentences(t.until(undo_until), props.isPart && t.parts) : t.ask(undo_until, id)}
      </p>
      {may('undo') && (
        <Button icon={Undo2} onClick={() => setAsking(true)}>
          {t.offer}
        </Button>
      )}
      {isAsking && <UndoDialog id={id} name={props.name} onClose={() => setAsking(false)} />}
    </div>
  );
}
