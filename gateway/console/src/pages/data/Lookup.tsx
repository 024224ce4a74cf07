/** The tab of one look-up table, such as the products: its rows, and the keys in use that lack one. */
import { Download, FileUp, Pencil, Plus } from 'lucide-preact';
import type { LookupPage, LookupRow, Table as Report } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { download, get, post, send } from '../../core/api';
import { withHeads } from '../../core/csv';
import * as format from '../../core/format';
import { useAction, useLoad, useSettled } from '../../core/load';
import type { Schema } from '../../core/schema';
import { isScoped, may } from '../../core/session';
import { language } from '../../core/settings';
import { forgetNames, type Lookup, tableOf } from '../../core/tables';
import { common, texts } from '../../core/texts';
import { columnName, menuName, tableName, valueLabel } from '../../core/words';
import { quoted, quotedPath } from '../../editor/tokens';
import { forgetValues } from '../../editor/vocabulary';
import { Button } from '../../ui/controls';
import { type Column, Table } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Empty, Failure, Loaded } from '../../ui/states';
import { Pager, Search, TYPING_MS, useTrail } from '../settings/inputs';
import { columnsOf, RowDialog } from './LookupRow';
import { UploadDialog } from './LookupUpload';

const t = texts({
  search: ['Search codes and names', '搜索编码或名称'],
  add: ['Add a row', '新增'],
  edit: [(key: string) => `Edit ${key}`, (key: string) => `编辑 ${key}`],
  upload: ['Upload a file', '上传文件'],
  download: ['Download', '下载'],
  total: [(n: string) => `Rows: ${n}`, (n: string) => `共 ${n} 条`],
  empty: ['This table has no rows yet.', '还没有资料。'],
  unfound: ['No row matches.', '没有匹配的资料。'],
  lacking: [(field: string) => `Codes without a row: ${field}`, (field: string) => `缺少资料的编码：${field}`],
  hint: [
    'This includes rows with only a name. In reports they have no value. These are the most frequent.',
    '包括只有名称的编码。报表按没有取值统计。这里列出最常见的。',
  ],
  uses: [(days: number) => `Uses in ${days} days`, (days: number) => `近 ${days} 天出现次数`],
  fill: [(key: string) => `Add ${key}`, (key: string) => `补充 ${key}`],
});

const PAGE_ROWS = 50;
const LACKING_MAX = 20;
const LACKING_DAYS = 90;
const HEAD_BYTES = 8192;
const RENEWAL_MS = 5000;
const UNSEEN_MS = 15_000;
/** Of the last write. It outlasts a change of tabs. */
let writtenAt = 0;

/** The cluster's pages may be short, or empty, before the end. */
async function readPage(table: string, q: string, cursor: string, signal: AbortSignal): Promise<LookupPage> {
  const rows: LookupRow[] = [];
  for (let next = cursor; ;) {
    const limit = `${PAGE_ROWS - rows.length}`;
    const query = new URLSearchParams({ limit, ...(q && { q }), ...(next && { cursor: next }) });
    const page = await get<LookupPage>(`/v1/tables/${table}/rows?${query}`, signal);
    rows.push(...page.rows);
    if (!page.cursor || rows.length >= PAGE_ROWS) return { ...page, rows };
    next = page.cursor;
  }
}

function cellText(path: string, value: unknown): string {
  if (typeof value === 'number') return format.number(value, 6);
  if (Array.isArray(value)) return value.map((item: unknown) => String([item].flat()[0])).join(', ');
  return typeof value === 'string' ? valueLabel(path, value) : '';
}

interface LackingProps {
  schema: Schema;
  table: Lookup;
  /** Of a bound trait or field. */
  path: string;
  /** It changes with each write. */
  round: number;
  onAdd?: (key: string) => void;
}

/** Queries see a write some seconds later, but a read of the rows sees it at once. */
async function withoutFilled(table: Lookup, report: Report, signal: AbortSignal): Promise<Report> {
  const keys = report.rows.map(([key]) => String(key));
  if (keys.length === 0 || Date.now() > writtenAt + UNSEEN_MS) return report;
  const { rows } = await post<LookupPage>(`/v1/tables/${table.name}/read`, { keys }, signal);
  const hasValue = (row: LookupRow): boolean => table.columns.some(({ name }) => (row[name] ?? null) !== null);
  const filled = rows.filter((row) => table.columns.length === 0 || hasValue(row)).map(({ key }) => key);
  return { ...report, rows: report.rows.filter(([key]) => !filled.includes(String(key))) };
}

/** The guess knows the Chinese heads, so the file can be uploaded again. */
async function inOwnWords(table: Lookup, file: Blob): Promise<Blob> {
  if (language.value !== 'zh') return file;
  const [head = ''] = (await file.slice(0, HEAD_BYTES).text()).split('\n');
  return withHeads(file, (head.match(/\w+/g) ?? []).map((name) => columnName(table.name, name)));
}

function Lacking({ schema, table, path, round, onAdd }: LackingProps): JSX.Element {
  const [of, field] = [path.split('.').slice(0, -1), quoted(path.replace(/.*\./, ''))];
  const event = schema.events.find(({ name }) => name === of[0]);
  const days = Math.min(LACKING_DAYS, event?.keep_days ?? 0);
  const query = event
    ? { expr: 'true', of: of.map(quoted).join('.'), during: `${days}d`, where: `not exists(${field}.key)` }
    : { expr: `exists(${field}) and not exists(${field}.key)` };
  const body = { ...query, by: quotedPath(path), measure: 'count', sort: '2', limit: LACKING_MAX };
  const read = async (signal: AbortSignal): Promise<Report> =>
    withoutFilled(table, await post<Report>('/v1/segments/report', body, signal), signal);
  const every = Date.now() < writtenAt + UNSEEN_MS ? RENEWAL_MS : undefined;
  const load = useLoad(event?.counted === false ? null : read, [round], { keep: true, every });
  const columns: Column<Report['rows'][number]>[] = [
    { title: columnName('', 'key'), cell: ([key]) => key },
    { title: event ? t.uses(days) : common.members, number: true, cell: ([, n]) => format.number(Number(n)) },
  ];
  if (onAdd) {
    const add = (key: string) => <Button little icon={Plus} label={t.fill(key)} onClick={() => onAdd(key)} />;
    columns.push({ title: '', number: true, cell: ([key]) => add(String(key)) });
  }
  const title = t.lacking(menuName(path));
  return (
    <Loaded load={load}>
      {({ rows }) => rows.length > 0 && (
        <Card flush title={title} hint={t.hint}><Table label={title} columns={columns} rows={rows} /></Card>
      )}
    </Loaded>
  );
}

export function LookupTab({ schema, table }: { schema: Schema; table: Lookup }): JSX.Element {
  const [typed, setTyped] = useState('');
  const q = useSettled(typed.trim(), TYPING_MS);
  const trail = useTrail(q);
  const cursor = trail.cursors.at(-1) ?? '';
  const [round, setRound] = useState(0);
  const load = useLoad((signal) => readPage(table.name, q, cursor, signal), [q, cursor, round], { keep: true });
  const [opened, open] = useState<LookupRow | 'upload'>();
  const save = useAction(async () => {
    const response = await send('GET', `/v1/tables/${table.name}/export?excel=true`);
    download(await inOwnWords(table, await response.blob()), `${table.name}.csv`);
  });
  const onWritten = (): void => {
    writtenAt = Date.now();
    forgetNames();
    forgetValues();
    setRound(round + 1);
  };
  const dialog = { table, onWritten, onClose: () => open(undefined) };
  const [title, writes] = [tableName(table.name), may('write') && !isScoped()];
  const add = (): void => open({ key: '', version: 0 });
  // A file of orders may have given the key a row with only a name.
  const fill = useAction(async (key: string) => {
    const { rows } = await post<LookupPage>(`/v1/tables/${table.name}/read`, { keys: [key] });
    open(rows[0] ?? { key, version: 0 });
  });
  const columns = columnsOf(table).map(({ name, type }): Column<LookupRow> => ({
    title: columnName(table.name, name),
    number: type === 'number',
    cell: (row) => <div class="data-cell">{cellText(type === 'enum' ? `${table.name}.${name}` : '', row[name])}</div>,
  }));
  const edit = (row: LookupRow): JSX.Element => (
    <Button little kind="quiet" icon={Pencil} label={t.edit(row.key)} onClick={() => open(row)} />
  );
  if (writes) columns.push({ title: '', number: true, cell: edit });
  const actions = (
    <>
      <Search label={t.search} value={typed} onChange={setTyped} />
      <Button icon={Download} busy={save.isBusy} onClick={save.run}>{t.download}</Button>
      {writes && <Button icon={Plus} onClick={add}>{t.add}</Button>}
      {may('import') && !isScoped() && (
        <Button kind="primary" icon={FileUp} onClick={() => open('upload')}>{t.upload}</Button>
      )}
    </>
  );
  const show = ({ rows, cursor: next, total = 0 }: LookupPage): JSX.Element => (
    <div aria-busy={load.isLoading || q !== typed.trim()}>
      {rows.length > 0 && <Table label={title} columns={columns} rows={rows} />}
      {rows.length === 0 && <Empty title={total ? t.unfound : t.empty} />}
      {total > 0 && <Pager trail={trail} next={load.isLoading ? null : next} text={t.total(format.number(total))} />}
    </div>
  );
  return (
    <>
      {save.error && <Failure error={save.error} />}
      {fill.error && <Failure error={fill.error} />}
      <Card flush title={title} actions={actions}><Loaded load={load}>{show}</Loaded></Card>
      {table.for.filter(tableOf).map((path) => (
        <Lacking key={path} {...{ schema, table, path, round }} onAdd={writes ? fill.run : undefined} />
      ))}
      {opened && (opened === 'upload' ? <UploadDialog {...dialog} /> : <RowDialog {...dialog} row={opened} />)}
    </>
  );
}
