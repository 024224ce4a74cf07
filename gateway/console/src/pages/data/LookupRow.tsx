/** Adds, edits or deletes one row of a look-up table. */
import { Trash2 } from 'lucide-preact';
import type { LookupPage, LookupRow } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, post } from '../../core/api';
import { useAction } from '../../core/load';
import { argsOf, hasCode } from '../../core/parts';
import type { Lookup, LookupColumn } from '../../core/tables';
import { common, texts } from '../../core/texts';
import { columnName, tableName } from '../../core/words';
import { quotedPath } from '../../editor/tokens';
import { Button, Dialog } from '../../ui/controls';
import { Entry } from '../../ui/fields';
import { Notice, toast } from '../../ui/states';
import { Picker } from '../audiences/Picker';

export const words = texts({
  effect: [
    'A change also holds for old orders, and it can make people enter an automation.',
    '修改对历史订单同样生效，并可能使会员进入自动化。',
  ],
  saved: ['Saved. Reports show it within ten seconds.', '已保存，十秒内在报表中生效。'],
});

const t = texts({
  new: [(table: string) => `${table}: a new row`, (table: string) => `新增${table}`],
  keyHint: ['Exactly as the orders have it.', '须与订单中的编码完全一致。'],
  listHint: ['Such as ["N1", ["N2", 0.8]].', '例如 ["N1", ["N2", 0.8]]。'],
  badList: [(name: string) => `“${name}” is no list.`, (name: string) => `“${name}”不是有效的列表。`],
  badNumber: [(name: string) => `“${name}” needs a number, such as 12.5.`, (name: string) => `“${name}”须为数字，如 12.5。`],
  deleting: [
    'Old orders and members keep this code, but lose its name and all its values.',
    '历史订单和会员仍保留该编码，但不再有它的名称和各项资料。',
  ],
  exists: ['A row with this code exists already, so nothing was saved.', '该编码已存在，本次未保存。'],
  overtaken: [
    'Somebody else has written this row meanwhile, so nothing was saved. Here it is, with your changes. Check it.',
    '这条资料已被他人写入，本次未保存。现显示最新内容和您的修改，请核对后再试。',
  ],
});

export const columnsOf = ({ columns }: Lookup): LookupColumn[] => [
  { name: 'key', type: 'text' },
  { name: 'name', type: 'text' },
  ...columns,
];

const textOfCell = (value: unknown): string => (typeof value === 'string' ? value : (JSON.stringify(value) ?? ''));

export interface LookupProps {
  table: Lookup;
  onWritten: () => void;
  onClose: () => void;
}

/** A new row has the version 0. Only the edited cells are sent, and only onto the version that the user has seen. */
export function RowDialog({ table, onWritten, onClose, ...props }: LookupProps & { row: LookupRow }): JSX.Element {
  const [row, setRow] = useState(props.row);
  const [edits, setEdits] = useState<Record<string, string>>({});
  const [isDeleting, setDeleting] = useState(false);
  const path = `/v1/tables/${table.name}`;
  const key = (edits.key ?? row.key).trim();
  const cellOf = (name: string, text: string): unknown => {
    if (!text.trim()) return null;
    try {
      return table.columns.some((one) => one.name === name && one.type === 'list') ? JSON.parse(text) : text;
    } catch {
      throw new ApiError(400, 'invalid', t.badList(columnName(table.name, name)));
    }
  };
  const write = useAction(async () => {
    const cells = (): object => Object.fromEntries(Object.entries(edits).map(([name, to]) => [name, cellOf(name, to)]));
    const change = { ...(isDeleting ? { delete: true } : cells()), key, if_version: row.version };
    try {
      await post(`${path}/rows`, { rows: [change] });
    } catch (error) {
      if (error instanceof ApiError && hasCode(error.parts, 'table_needs_number')) {
        const [column = ''] = argsOf(error.parts, 'in_table_column') ?? [];
        throw new ApiError(400, 'invalid', t.badNumber(columnName(table.name, column)));
      }
      if (!(error instanceof ApiError && error.status === 409)) throw error;
      const [now = { key, version: 0 }] = (await post<LookupPage>(`${path}/read`, { keys: [key] })).rows;
      if (now.version === row.version) throw error;
      if (!row.key) throw new ApiError(400, 'invalid', t.exists);
      setRow(now);
      setDeleting(false);
      onWritten();
      return;
    }
    toast(words.saved);
    onWritten();
    onClose();
  });
  const [bound] = table.for;
  const inputs = columnsOf(table).slice(row.version ? 1 : 0).map(({ name, type }) => {
    const input = { label: columnName(table.name, name), value: edits[name] ?? textOfCell(row[name]) };
    const set = (text: string): void => setEdits({ ...edits, [name]: text });
    const hint = name === 'key' ? t.keyHint : type === 'list' ? t.listHint : undefined;
    return bound && type === 'enum' ? (
      <div key={name} class="field">
        <span class="field-label">{input.label}</span>
        <Picker {...input} choices={{ by: quotedPath(`${bound}.${name}`), isComputed: !bound.includes('.') }}
          onInput={set} />
      </div>
    ) : (
      <Entry key={name} {...input} type={type === 'date' ? type : undefined} required={name === 'key'} hint={hint}
        onChange={set} />
    );
  });
  const title = row.version ? `${tableName(table.name)} · ${row.key}` : t.new(tableName(table.name));
  const confirm = { ...write, text: isDeleting ? common.delete : common.save, danger: isDeleting };
  return (
    <Dialog title={title} confirm={confirm} onClose={onClose}>
      {row !== props.row && <Notice tone="warn">{t.overtaken}</Notice>}
      {isDeleting ? <p>{t.deleting}</p> : <div class="settings-grid data-row">{inputs}</div>}
      {table.copied && <p class="muted small">{words.effect}</p>}
      {row.version > 0 && !isDeleting && (
        <div><Button little icon={Trash2} onClick={() => setDeleting(true)}>{common.delete}</Button></div>
      )}
    </Dialog>
  );
}
