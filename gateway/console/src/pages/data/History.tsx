/** The tab Past imports: the cluster's list, and the undos that run. #/data/history/ID follows one to its end. */
import { LoaderCircle, Undo2 } from 'lucide-preact';
import type { ImportEntry } from 'openapi';
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { place } from '../../core/route';
import { useStore } from '../../core/store';
import { common, sentences, textOf, texts } from '../../core/texts';
import { Button } from '../../ui/controls';
import { Badge, Table } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Empty, Failure, Loaded, Notice, type Tone } from '../../ui/states';
import { fileName, importName, listImports, readImport } from './imports';
import { UndoDialog } from './Undo';

const t = texts({
  title: ['Past imports', '导入记录'],
  hint: ['An import can be undone until its last day.', '每次导入在撤销期限当天及之前都可以撤销。'],
  none: ['No imports are listed', '暂无导入记录'],
  noneHint: ['Imports that can be undone appear here.', '可撤销的导入会显示在这里。'],
  file: ['File', '文件'],
  time: ['Time', '时间'],
  sender: ['Sent by', '导入者'],
  account: [(name: string) => `Account ${name}`, (name: string) => `账号 ${name}`],
  rows: ['Rows', '行数'],
  rowsOf: [(n: string) => `Rows: ${n}`, (n: string) => `${n} 行`],
  unended: ['Running, or cut off', '进行中或已中断'],
  incomplete: ['Stopped early', '未导入完整'],
  state: ['State', '状态'],
  lastDay: ['Last day', '撤销期限'],
  until: [(day: string) => `Last day: ${day}`, (day: string) => `撤销期限：${day}`],
  undo: ['Undo…', '撤销…'],
  undoOf: [(name: string) => `Undo ${name}`, (name: string) => `撤销 ${name}`],
  undoing: ['The import is being undone…', '正在撤销导入…'],
  left: [(n: string) => `People left: about ${n}.`, (n: string) => `约剩 ${n} 位客户。`],
  leave: ['It goes on if you close this page.', '关闭此页面不影响撤销。'],
  over: ['The import is undone', '导入已撤销'],
});

const states = texts({
  open: ['Can be undone', '可撤销'],
  closed: ['Final', '已过撤销期限'],
  undoing: ['Being undone', '撤销中'],
  undone: ['Undone', '已撤销'],
});

const TONES: Record<string, Tone> = { open: 'accent', undoing: 'warn' };
const STEP = 20;
const ACCOUNT = 'account:';

const senderName = (name: string): string => (name.startsWith(ACCOUNT) ? t.account(name.slice(ACCOUNT.length)) : name);

/** `onChange`: the list has another state than the import. */
function Progress(props: { listed: ImportEntry; isChosen: boolean; onChange: () => void }): JSX.Element | null {
  const { listed, isChosen, onChange } = props;
  const isOver = listed.state === 'undone' || listed.state === 'closed';
  const load = useLoad(isOver ? null : (signal) => readImport(listed.id, signal), [listed.id], { every: 1000 });
  const { state, people_left } = load.data ?? listed;
  const isShown = state === 'undoing' || state === 'undone';
  const frame = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (state !== listed.state) onChange();
  }, [state]);
  // The button that had the focus is gone.
  useEffect(() => {
    if (isChosen) frame.current?.focus();
  }, [isChosen, isShown]);
  if (!isShown) return null;
  return (
    <div ref={frame} class="stack tight data-stage" tabIndex={-1}>
      <Notice
        tone={state === 'undone' ? 'good' : 'accent'}
        action={state === 'undoing' && <LoaderCircle size={16} class="spin" />}
      >
        <strong>{state === 'undone' ? t.over : t.undoing}</strong>
        <div>{importName(listed)}</div>
        {state === 'undoing' && (
          <div class="muted small">
            {sentences(!!people_left && t.left(format.number(people_left)), t.leave)}
          </div>
        )}
      </Notice>
      {load.error && <Failure error={load.error} />}
    </div>
  );
}

function FileCell({ entry }: { entry: ImportEntry }): JSX.Element {
  const { began, sender, rows, complete, state, undo_until } = entry;
  const facts = [
    format.time(began),
    senderName(sender),
    rows !== null && t.rowsOf(format.number(rows)),
    state === 'open' && t.until(undo_until),
  ];
  return (
    <>
      <div>{fileName(entry)}</div>
      <div class="data-narrow muted small">
        {facts.filter(Boolean).map((fact, i) => (
          <div key={i}>{fact}</div>
        ))}
      </div>
      {!complete && <div class="data-odd small">{complete === null ? t.unended : t.incomplete}</div>}
    </>
  );
}

function StateCell({ entry, onUndo }: { entry: ImportEntry; onUndo: () => void }): JSX.Element {
  const { state, undone, undone_by } = entry;
  return (
    <div class="row">
      <Badge tone={TONES[state]}>{textOf(states, state)}</Badge>
      {state === 'open' && (
        <Button little icon={Undo2} label={t.undoOf(importName(entry))} onClick={onUndo}>
          {t.undo}
        </Button>
      )}
      {undone !== null && (
        <div class="muted small">
          <div>{senderName(undone_by ?? '')}</div>
          <div>{format.time(undone)}</div>
        </div>
      )}
    </div>
  );
}

function Listed({ imports, reload }: { imports: ImportEntry[]; reload: () => void }): JSX.Element {
  const chosen = useStore(place)[2];
  const [asked, setAsked] = useState<ImportEntry>();
  const [shown, setShown] = useState(STEP);
  const followed = imports.filter(({ id, state }) => id === chosen || state === 'undoing');
  if (!imports.length)
    return (
      <Card>
        <Empty title={t.none}>{t.noneHint}</Empty>
      </Card>
    );
  return (
    <>
      {followed.map((entry) => (
        <Progress key={entry.id} listed={entry} isChosen={entry.id === chosen} onChange={reload} />
      ))}
      <Card flush title={t.title} hint={t.hint}>
        <div class="data-history">
          <Table
            label={t.title}
            rows={imports.slice(0, shown)}
            columns={[
              { title: t.file, cell: (entry) => <FileCell entry={entry} /> },
              { title: t.time, cell: ({ began }) => format.time(began), wideOnly: true },
              { title: t.sender, cell: ({ sender }) => senderName(sender) || '–', wideOnly: true },
              {
                title: t.rows,
                cell: ({ rows }) => (rows === null ? '–' : format.number(rows)),
                number: true,
                wideOnly: true,
              },
              { title: t.lastDay, cell: ({ undone, undo_until }) => (undone ? '–' : undo_until), wideOnly: true },
              { title: t.state, cell: (entry) => <StateCell entry={entry} onUndo={() => setAsked(entry)} /> },
            ]}
          />
        </div>
        {imports.length > shown && (
          <div class="data-foot">
            <Button little onClick={() => setShown(shown * 3)}>
              {common.more}
            </Button>
          </div>
        )}
      </Card>
      {asked && <UndoDialog id={asked.id} name={importName(asked)} onClose={() => setAsked(undefined)} />}
    </>
  );
}

export function History(): JSX.Element {
  const list = useLoad(listImports, [], { every: 5000 });
  return <Loaded load={list}>{(imports) => <Listed imports={imports} reload={list.reload} />}</Loaded>;
}
