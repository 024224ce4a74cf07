/** Fills a look-up table from a file, after a preview of what changes and of what reads those columns. */
import type { TableImportPreview } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import * as format from '../../core/format';
import { useAction, useLoad } from '../../core/load';
import type { Lookup } from '../../core/tables';
import { texts } from '../../core/texts';
import { columnName, fieldName, tableName, valueName } from '../../core/words';
import { Dialog } from '../../ui/controls';
import { Check, Choice, type Choices } from '../../ui/fields';
import { Stat } from '../../ui/layout';
import { Loaded, Notice, toast } from '../../ui/states';
import { listed } from '../person/words';
import { columnsOf, type LookupProps, words } from './LookupRow';
import { fileOf, type Mapping, mappingOf, meaningOf, placeOf, withMeaning } from './mapping';
import { roles } from './meanings';
import { sendToTable, type Upload } from './routes';
import { SheetChoice } from './Setup';
import { plain } from './wording';

const t = texts({
  title: [(table: string) => `${table}: upload a file`, (table: string) => `上传${table}资料`],
  file: ['Choose a file', '选择文件'],
  fileHint: [
    'CSV or Excel. Its codes must be those of the orders. To be able to go back, download the table first.',
    '支持 CSV 和 Excel，编码须与订单中的一致。导入不能撤销，可先下载现有资料作为备份。',
  ],
  replace: [
    'Replace: remove the rows that the file lacks, and let empty cells clear their values',
    '整表替换：删除文件中没有的资料，空单元格会清空原值',
  ],
  added: ['New', '新增'],
  changed: ['Changed', '修改'],
  unchanged: ['Unchanged', '不变'],
  removed: ['Removed', '删除'],
  older: ['Older than the stored row', '早于现有资料'],
  left_out: ['Left out', '不导入'],
  columns: [(names: string) => `Changed columns: ${names}`, (names: string) => `有变化的列：${names}`],
  without: [
    (column: string, n: string) => `New rows without a value for ${column}: ${n}`,
    (column: string, n: string) => `有 ${n} 条新增资料的“${column}”为空`,
  ],
  onlyNew: [
    'No code is known from the table or the orders. Unless all are new, choose another column, or restore lost zeros.',
    '文件中的编码与现有资料和订单都对不上。如果并非全是新增，请改用另一列作为编码，或检查开头的 0 是否被 Excel 去掉。',
  ],
  refused: [
    (n: string) => `Nothing can be imported until these rows are corrected (${n}):`,
    (n: string) => `有 ${n} 行无法读取，修正后才能导入：`,
  ],
  line: [(n: number) => `Row ${n}: `, (n: number) => `第 ${n} 行：`],
  readers: ['These read a changed column:', '以下设置用到了有变化的列：'],
  unchecked: [(kinds: string) => `Not checked for your account: ${kinds}`, (kinds: string) => `您的账号无法检查：${kinds}`],
  scope: ['Scope', '数据范围'],
  earn: ['Earning rule', '积分规则'],
  coupon: ['Coupon', '优惠券'],
  automation: ['Automation', '自动化'],
  start: ['Import', '导入'],
});

type Reader = NonNullable<TableImportPreview['readers']>[number];

function readerName({ kind, name }: Reader): string {
  if (kind === 'earn') return name.split('/').map(fieldName).join(' · ');
  return kind === 'scope' ? name : valueName(kind === 'coupon' ? 'coupon.kind' : kind, name);
}

function Effects({ table, preview }: { table: Lookup; preview: TableImportPreview }): JSX.Element {
  const { refused, refusals = [], changed_columns: changed = [], readers = [], unchecked = [] } = preview;
  const named = (columns: string[]): string => listed(columns.map((name) => columnName(table.name, name)));
  if (refused) {
    return (
      <Notice tone="bad">
        {t.refused(format.number(refused))}
        {refusals.map((one, i) => <div key={i}>{t.line(one.line) + plain(one.reason, one.reason_parts)}</div>)}
      </Notice>
    );
  }
  const rare = (['older', 'left_out'] as const).filter((name) => preview[name]);
  return (
    <>
      <div class="stats data-changes">
        {(['added', 'changed', 'unchanged', 'removed', ...rare] as const).map((name) => (
          <Stat key={name} label={t[name]}>{format.number(preview[name] ?? 0)}</Stat>
        ))}
      </div>
      {preview.only_new_keys && <Notice tone="warn">{t.onlyNew}</Notice>}
      {changed.length > 0 && <p>{t.columns(named(changed))}</p>}
      {Object.entries(preview.new_without ?? {}).map(([name, n]) => (
        <p key={name}>{t.without(named([name]), format.number(n))}</p>
      ))}
      {readers.length + unchecked.length > 0 && (
        <Notice tone="warn">
          {readers.length > 0 && t.readers}
          {readers.map((one, i) => (
            <div key={i}>{t[one.kind]} <strong>{readerName(one)}</strong> {named(one.columns)}</div>
          ))}
          {unchecked.length > 0 && <div>{t.unchecked(listed(unchecked.map((kind) => t[kind])))}</div>}
          <div>{words.effect}</div>
        </Notice>
      )}
    </>
  );
}

const meaningOfColumn = (name: string): string => (name === 'key' || name === 'name' ? name : `column ${name}`);

function Meanings(props: { table: Lookup; mapping: Mapping; onChange: (mapping: Mapping) => void }): JSX.Element {
  const { table, mapping, onChange } = props;
  const choices: Choices = [
    ['skip', roles.skip],
    ...columnsOf(table).map(({ name }): Choices[number] => [meaningOfColumn(name), columnName(table.name, name)]),
    ['updated', roles.updated],
  ];
  return (
    <div class="settings-grid">
      {mapping.columns.map((column) => (
        <Choice key={column.name} label={column.name} choices={choices} value={meaningOf(column)}
          hint={column.note ? plain(column.note, column.note_parts) : column.values.join(' · ')}
          onChange={(meaning) => onChange(withMeaning(mapping, column.name, meaning))} />
      ))}
    </div>
  );
}

export function UploadDialog({ table, onWritten, onClose }: LookupProps): JSX.Element {
  /** Without a mapping, the gateway guesses one. */
  const [{ upload, edited }, setWork] = useState<{ upload?: Upload; edited?: Mapping }>({});
  const [replace, setReplace] = useState(false);
  const text = edited ? fileOf({ ...edited, options: { ...edited.options, into: table.name } }) : '';
  const path = `${table.name}/imports`;
  const read = upload && ((signal: AbortSignal) => sendToTable(`${path}/preview`, upload, text, replace, signal));
  const load = useLoad(read ?? null, [upload, text, replace]);
  const preview = load.data;
  const mapping = edited ?? (preview && mappingOf(preview));
  const start = useAction(async () => {
    if (!upload) return;
    // An import that fails may have written a part.
    await sendToTable(path, upload, text || (preview?.mapping ?? ''), replace).finally(onWritten);
    toast(words.saved);
    onClose();
  });
  const choose = (file?: File): void => file && setWork({ upload: { file, sheet: '', encoding: '', expected: '' } });
  /** The same file may be chosen again, once it is corrected. */
  const take = (input: HTMLInputElement): void => {
    choose(input.files?.[0]);
    input.value = '';
  };
  const onDrag = (event: DragEvent): void => {
    event.preventDefault();
    if (event.type === 'drop') choose(event.dataTransfer?.files[0]);
  };
  const disabled = preview?.added === undefined || Boolean(preview.problem);
  const confirm = { ...start, text: t.start, disabled, danger: Boolean(preview?.removed) };
  const show = (answer: TableImportPreview): JSX.Element => {
    const { problem, problem_parts: parts, notes, notes_parts } = answer;
    const place = problem && placeOf(problem, parts, mappingOf(answer));
    return (
      <>
        {notes.map((note, i) => <Notice key={note} tone="plain">{plain(note, notes_parts?.[i])}</Notice>)}
        {place ? <Notice tone="bad">{plain(place.text, parts)}</Notice> : <Effects table={table} preview={answer} />}
      </>
    );
  };
  return (
    <Dialog wide title={t.title(tableName(table.name))} confirm={confirm} staysOpen={start.isBusy} onClose={onClose}>
      <label class="data-drop little" onDragOver={onDrag} onDrop={onDrag}>
        {upload && <strong>{upload.file.name}</strong>}
        <span class="button">{t.file}</span>
        <span class="muted small">{t.fileHint}</span>
        <input type="file" class="unseen" aria-label={t.file} onChange={(event) => take(event.currentTarget)} />
      </label>
      {upload && preview && (preview.problem ?? (preview.sheets.length > 1 || upload.encoding)) && (
        <SheetChoice upload={upload} sheets={preview.sheets}
          onChange={(part) => setWork({ upload: { ...upload, ...part } })} />
      )}
      {mapping && <Meanings table={table} mapping={mapping} onChange={(to) => setWork({ upload, edited: to })} />}
      <Check label={t.replace} checked={replace} onChange={setReplace} />
      <Loaded load={load}>{show}</Loaded>
    </Dialog>
  );
}
