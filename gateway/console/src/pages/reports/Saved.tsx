/** Saves a report's question in the cluster, and opens one. Each reader runs it with their own permissions. */
import { Pin, PinOff, Save, Trash2 } from 'lucide-preact';
import type { SavedReport, SavedReports } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { get, send } from '../../core/api';
import { type Load, useAction, useLoad } from '../../core/load';
import { type Lines, useSave } from '../../core/saving';
import { may } from '../../core/session';
import { Store, useStore } from '../../core/store';
import { common, textOf, texts } from '../../core/texts';
import { fieldName } from '../../core/words';
import { Button, Dialog, Field } from '../../ui/controls';
import { Deletion } from '../../ui/Deletion';
import { Check } from '../../ui/fields';
import { Empty, Failure, Loaded, Notice, toast } from '../../ui/states';
import { tabNames } from './words';

const t = texts({
  list: ['Saved reports', '已保存的报表'],
  none: ['No report has been saved yet.', '还没有保存任何报表。'],
  save: ['Save the report', '保存报表'],
  shared: [
    'All accounts can open it. Each sees the present figures, within their own permissions.',
    '所有账号都可以打开，并按各自的权限查看最新数据。',
  ],
  kind: ['Report', '报表'],
  options: ['Settings', '设置'],
  replace: ['Replace', '覆盖'],
  exists: ['A report of this name exists.', '已有同名报表。'],
  saved: [(name: string) => `Saved “${name}”`, (name: string) => `已保存“${name}”`],
  opened: [(name: string) => `Opened “${name}”`, (name: string) => `已打开“${name}”`],
  delete: [(name: string) => `Delete “${name}”`, (name: string) => `删除“${name}”`],
  lost: ['It is deleted for all accounts.', '删除后，所有账号都将无法再打开。'],
  pinned: ['Show on the dashboard', '放到看板'],
  pin: [(name: string) => `Show “${name}” on the dashboard`, (name: string) => `把“${name}”放到看板`],
});

export const savedWords = texts({
  unpin: [(name: string) => `Take “${name}” off the dashboard`, (name: string) => `把“${name}”移出看板`],
  unknown: ['This console cannot show that kind of report.', '当前控制台无法显示此类报表。'],
});

type Entry = SavedReports['reports'][number];

const pathOf = (name: string): string => `/v1/reports/${encodeURIComponent(name)}`;
export const readSaved = (name: string, signal?: AbortSignal): Promise<SavedReport> => get(pathOf(name), signal);

async function readList(signal?: AbortSignal): Promise<Entry[]> {
  const { reports } = await get<SavedReports>('/v1/reports', signal);
  return reports.sort((a, b) => a.name.localeCompare(b.name, 'zh', { numeric: true }));
}

/** Counts this page's changes, so that the list and the dashboard behind it both follow them. */
const changes = new Store(0);
export const useSavedList = (): Load<Entry[]> => useLoad(readList, [useStore(changes)], { keep: true });

const noteChange = (): void => changes.set(changes.value + 1);
const put = (name: string, report: SavedReport, version = 0): Promise<unknown> =>
  send('PUT', `${pathOf(name)}?version=${version}`, report);

export async function setPinned(name: string, pinned: boolean): Promise<void> {
  const { version, ...report } = await readSaved(name);
  if (Boolean(report.pinned) === pinned) noteChange();
  else await put(name, { ...report, pinned }, version).finally(noteChange);
}

/** The values of a tab's inputs, in the order of their keys. */
const valuesIn = (options: unknown): string[] =>
  typeof options === 'object'
    ? Object.entries(options ?? {}).sort(([a], [b]) => a.localeCompare(b)).flatMap(([, inner]) => valuesIn(inner))
    : typeof options === 'string' ? [fieldName(options)] : [JSON.stringify(options)];

const linesOf = ({ kind, expr, options, pinned }: SavedReport): Lines => [
  [t.kind, textOf(tabNames, kind)],
  [common.members, expr === 'true' ? '' : expr],
  [t.options, valuesIn(options).filter(Boolean).join(' · ')],
  [t.pinned, pinned ? common.yes : ''],
];

const readLines = (name: string): Promise<{ version: number; lines: Lines }> =>
  readSaved(name).then((report) => ({ version: report.version ?? 0, lines: linesOf(report) }));

function SaveDialog({ report, onClose }: { report: SavedReport; onClose: () => void }): JSX.Element {
  const [typed, setTyped] = useState('');
  const [isPinned, setIsPinned] = useState<boolean>();
  const name = typed.trim();
  const list = useLoad(readList, []);
  const old = list.data?.find((entry) => entry.name === name);
  const replaces = old !== undefined;
  const mine = { ...report, pinned: isPinned ?? old?.pinned ?? false };
  const store = useSave({ version: old?.version ?? 0, follows: true, read: () => readLines(name) });
  const save = useAction(async () => {
    await store(linesOf(mine), (version) => put(name, mine, version));
    noteChange();
    toast(t.saved(name));
    onClose();
  });
  // A browser takes "." and ".." in a path for folders.
  const disabled = /^\.{0,2}$/.test(name);
  const confirm = { ...save, text: replaces ? t.replace : common.save, danger: replaces, disabled };
  return (
    <Dialog title={t.save} onClose={onClose} confirm={confirm}>
      <Field label={common.name} hint={t.shared}>
        <input value={typed} maxLength={40} onInput={(event) => setTyped(event.currentTarget.value)} />
      </Field>
      <Check label={t.pinned} checked={mine.pinned} onChange={setIsPinned} />
      {replaces && <Notice tone="warn">{t.exists}</Notice>}
    </Dialog>
  );
}

interface Props {
  /** Absent: the tab has no question. */
  report?: SavedReport;
  /** False: the page cannot show it. */
  onOpen: (report: SavedReport) => boolean;
}

function ListDialog({ onOpen, onClose }: Props & { onClose: () => void }): JSX.Element {
  const [doomed, setDoomed] = useState<Entry>();
  const list = useSavedList();
  const pin = useAction(setPinned);
  const open = useAction(async (name: string) => {
    if (!onOpen(await readSaved(name))) throw new Error(savedWords.unknown);
    toast(t.opened(name));
    onClose();
  });
  const onDeleted = (): void => {
    noteChange();
    setDoomed(undefined);
  };
  const row = ({ name, pinned, version }: Entry): JSX.Element => (
    <div key={name} class="row">
      <div class="grow">
        <Button kind="quiet" onClick={() => open.run(name)}>
          {name}
        </Button>
      </div>
      {may('define') && (
        <Button
          kind="quiet"
          icon={pinned ? PinOff : Pin}
          label={pinned ? savedWords.unpin(name) : t.pin(name)}
          onClick={() => pin.run(name, !pinned)}
        />
      )}
      {may('define') && (
        <Button kind="quiet" icon={Trash2} label={t.delete(name)} onClick={() => setDoomed({ name, version })} />
      )}
    </div>
  );
  return doomed ? (
    <Deletion title={t.delete(doomed.name)} path={pathOf(doomed.name)} read={() => readLines(doomed.name)}
      version={doomed.version} onDeleted={onDeleted} onClose={onClose}>
      <p>{t.lost}</p>
    </Deletion>
  ) : (
    <Dialog title={t.list} onClose={onClose}>
      {open.error && <Failure error={open.error} />}
      {pin.error && <Failure error={pin.error} />}
      <Loaded load={list}>{(all) => (all.length ? <div>{all.map(row)}</div> : <Empty title={t.none} />)}</Loaded>
    </Dialog>
  );
}

export function Saved({ report, onOpen }: Props): JSX.Element {
  const [dialog, setDialog] = useState<'list' | 'save'>();
  const close = (): void => setDialog(undefined);
  return (
    <>
      <Button onClick={() => setDialog('list')}>{t.list}</Button>
      {report && may('define') && (
        <Button icon={Save} onClick={() => setDialog('save')}>
          {t.save}
        </Button>
      )}
      {dialog === 'list' && <ListDialog onOpen={onOpen} onClose={close} />}
      {dialog === 'save' && report && <SaveDialog report={report} onClose={close} />}
    </>
  );
}
