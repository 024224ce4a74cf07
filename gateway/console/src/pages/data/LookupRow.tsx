/** Adds, edits or deletes one row of a look-up table. */
import { Trash2 } from 'lucide-preact';
import type { LookupPage, LookupRow } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, post } from '../../core/api';
import { useAction } from '../../core/load';
import { argsOf, hasCode } from '../../core/parts';
import { FieldError, type Lines, useSavePart } from '../../core/saving';
import type { Lookup, LookupColumn } from '../../core/tables';
import { common, texts } from '../../core/texts';
import { columnName, tableName } from '../../core/words';
import { quotedPath } from '../../editor/tokens';
import { Button, Dialog } from '../../ui/controls';
import { Entry } from '../../ui/fields';
import { toast } from '../../ui/states';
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
  exists: ['A row with this code exists already.', '该编码已存在。'],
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

/** A new row has the version 0. Only the edited cells are sent, so a colleague's edit of other cells stays. */
export function RowDialog({ table, row, onWritten, onClose }: LookupProps & { row: LookupRow }): JSX.Element {
  const [edits, setEdits] = useState<Record<string, string>>({});
  const [isDeleting, setDeleting] = useState(false);
  const path = `/v1/tables/${table.name}`;
  const key = (edits.key ?? row.key).trim();
  const fault = (name: string, words: (label: string) => string): Error =>
    new FieldError(columnName(table.name, name), words(columnName(table.name, name)));
  const cellOf = (name: string, text: string): unknown => {
    if (!text.trim()) return null;
    try {
      return table.columns.some((one) => one.name === name && one.type === 'list') ? JSON.parse(text) : text;
    } catch {
      throw fault(name, t.badList);
    }
  };
  const linesOf = (cells: Record<string, unknown>): Lines =>
    columnsOf(table).filter(({ name }) => isDeleting || name in edits).map(({ name, type }) => {
      const text = textOfCell(cells[name] ?? '').trim();
      return [columnName(table.name, name), type === 'number' && text ? String(Number(text)) : text];
    });
  const save = useSavePart({
    opened: row,
    read: async () => (await post<LookupPage>(`${path}/read`, { keys: [key] })).rows[0] ?? { key, version: 0 },
    linesOf: (stored) => (stored.version ? linesOf(stored) : null),
    taken: () => fault('key', () => t.exists),
  });
  const write = useAction(async () => {
    const cells = isDeleting ? null : Object.fromEntries(Object.entries(edits).map(([at, to]) => [at, cellOf(at, to)]));
    await save(cells && linesOf(cells), ({ version }) => {
      // A row that a colleague has deleted returns with all its cells.
      const whole = !version && { ...row, version: undefined, updated: undefined };
      const change = cells ? { ...whole, ...cells } : { delete: true };
      return post(`${path}/rows`, { rows: [{ ...change, key, if_version: version }] });
    }).catch((error: unknown) => {
      if (!(error instanceof ApiError && hasCode(error.parts, 'table_needs_number'))) throw error;
      throw fault(argsOf(error.parts, 'in_table_column')?.[0] ?? '', t.badNumber);
    });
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
      {isDeleting ? <p>{t.deleting}</p> : <div class="settings-grid data-row">{inputs}</div>}
      {table.copied && <p class="muted small">{words.effect}</p>}
      {row.version > 0 && !isDeleting && (
        <div><Button little icon={Trash2} onClick={() => setDeleting(true)}>{common.delete}</Button></div>
      )}
    </Dialog>
  );
}
