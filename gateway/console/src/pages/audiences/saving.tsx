/** Reading, saving and deleting an audience's definition. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { get, unlessMissing } from '../../core/api';
import type { SegmentDefinitions } from '../../core/catalogue';
import { useAction } from '../../core/load';
import { go } from '../../core/route';
import { type Lines, useSave } from '../../core/saving';
import { common, texts } from '../../core/texts';
import { valueName } from '../../core/words';
import { Dialog, Field } from '../../ui/controls';
import { Deletion } from '../../ui/Deletion';
import { Sentence, useSentence } from '../../ui/Sentence';
import { Notice, toast } from '../../ui/states';
import { useUses } from '../../ui/Uses';
import { useEdit } from '../automations/Entrants';

const t = texts({
  title: ['Save the audience', '保存人群'],
  follows: [
    'A saved audience follows the data: members enter and exit by themselves.',
    '已保存的人群随数据实时更新，会员自动进出。',
  ],
  long: ['A name has at most 64 letters, or 21 Chinese characters.', '名称最多 21 个汉字或 64 个字母。'],
  replace: ['Replace', '覆盖'],
  exists: ['An audience of this name exists. This replaces its condition:', '已有同名人群，将覆盖它现在的条件：'],
  change: [
    'They follow the new condition. A campaign that has started keeps its members.',
    '它们将改用新的条件。已开始的活动不受影响。',
  ],
  needed: ['They do not work without it, so change them first.', '删除后它们将无法运行，请先修改它们。'],
  condition: ['Condition', '圈选条件'],
  text: ['As text', '表达式'],
  saved: [(name: string) => `Saved “${name}”`, (name: string) => `已保存“${name}”`],
  delete: [(name: string) => `Delete “${name}”?`, (name: string) => `删除“${name}”？`],
  lost: [
    'Its condition and its daily sizes are deleted. The members stay.',
    '将删除该人群的条件和每日人数记录，会员数据不受影响。',
  ],
  deleted: [(name: string) => `Deleted “${name}”`, (name: string) => `已删除“${name}”`],
});

export type Saved = SegmentDefinitions['segments'][number];

export const pathOf = (name: string): string => `/v1/segments/${encodeURIComponent(name)}`;

/** null: there is none of this name. */
export const readSaved = async (name: string, signal?: AbortSignal): Promise<Saved | null> =>
  (await unlessMissing(get<SegmentDefinitions>(pathOf(name), signal)))?.segments[0] ?? null;

/** For a save onto the version that the workbench has opened. */
function useOpened({ name = '', version = 0 }: Partial<Saved> = {}) {
  const say = useSentence();
  const linesOf = (expr: string): Lines => [[t.condition, say(expr)], [t.text, expr]];
  const read = () => readSaved(name).then((now) => now && { version: now.version ?? 0, lines: linesOf(now.expr) });
  return { version, read, linesOf };
}

interface SaveProps {
  expr: string;
  opened?: Saved;
  proposal?: string;
  onSaved: (name: string) => void;
  onClose: () => void;
}

/** Under another name than that of `opened`, it replaces only the condition that it has shown. */
export function SaveDialog({ expr, opened, proposal = '', onSaved, onClose }: SaveProps): JSX.Element {
  const [typed, setTyped] = useState(proposal);
  const [found, setFound] = useState<Saved>();
  const name = typed.trim();
  const old = found?.name === name ? found : undefined;
  const isLong = new TextEncoder().encode(name).length > 64;
  const edit = useEdit(pathOf(name), { expr });
  const uses = useUses('segments', old?.name, t.change);
  const { linesOf, ...stored } = useOpened(opened);
  const store = useSave(stored);
  const save = useAction(async () => {
    const present = await readSaved(name);
    const isOpened = name === opened?.name && present?.expr !== expr;
    const known = isOpened ? opened : present;
    const replaces = present && present.expr !== expr;
    if (known && replaces && ((await edit.ask()) || known.expr !== old?.expr)) return setFound(known);
    await (isOpened ? store(linesOf(expr), edit.save) : edit.save(present?.version ?? 0));
    toast(t.saved(name));
    return onSaved(name);
  });
  // A browser takes "." and ".." in a path for folders.
  const disabled = isLong || uses.isLoading || /^\.{0,2}$/.test(name);
  const confirm = { ...save, text: old ? t.replace : common.save, danger: old !== undefined, disabled };
  return (
    <Dialog title={t.title} onClose={onClose} confirm={confirm}>
      <Field label={common.name} hint={isLong ? t.long : t.follows}>
        <input
          value={typed}
          onFocus={(event) => event.currentTarget.select()}
          aria-invalid={isLong}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
      </Field>
      {old && (
        <Notice tone="warn">
          <p>{t.exists}</p>
          <Sentence text={old.expr} />
        </Notice>
      )}
      {uses.list}
      {edit.notice}
    </Dialog>
  );
}

export function DeleteDialog({ opened, onClose }: { opened: Saved; onClose: () => void }): JSX.Element {
  const shown = valueName('segment', opened.name);
  const uses = useUses('segments', opened.name, t.needed);
  const { version, read } = useOpened(opened);
  const onDeleted = (): void => {
    toast(t.deleted(shown));
    go('audiences');
  };
  return (
    <Deletion title={t.delete(shown)} path={pathOf(opened.name)} disabled={uses.isLoading}
      {...{ version, read, onDeleted, onClose }}>
      <p>{t.lost}</p>
      {uses.list}
    </Deletion>
  );
}
