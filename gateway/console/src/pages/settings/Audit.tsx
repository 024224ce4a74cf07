/** The tab Audit log. Each look is logged too, so it does not refresh by itself. */
import { RefreshCw } from 'lucide-preact';
import type { AuditPage } from 'openapi';
import type { JSX } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { get } from '../../core/api';
import * as format from '../../core/format';
import { useLoad, useSettled } from '../../core/load';
import { serverText } from '../../core/refusals';
import { common, texts } from '../../core/texts';
import { Button } from '../../ui/controls';
import { Badge, type Column, Table } from '../../ui/data';
import { Check } from '../../ui/fields';
import { Card } from '../../ui/layout';
import { useSentence } from '../../ui/Sentence';
import { Empty, Loaded, Loading, Notice, type Tone } from '../../ui/states';
import { carriedOn, rowsOf } from './auditJobs';
import { actionOf, detailsOf, isFound, type Line, outcomeOf, type Say } from './auditWords';
import { Pager, Search, TYPING_MS, useTrail } from './inputs';
import { actorOf, words } from './words';

const t = texts({
  hint: ['The newest line is first.', '最新的记录在最前。'],
  search: ['Account, action or One-ID', '搜索账号、操作或 One-ID'],
  reads: ['With reads', '包含查询记录'],
  refresh: ['Refresh', '刷新'],
  action: ['Action', '操作'],
  further: ['Nothing in this part. The next page searches older lines.', '这一段没有匹配的记录，可点“下一页”继续查找更早的记录。'],
  missing: [(n: number) => `The lines of router ${n} are missing.`, (n: number) => `缺少路由 ${n} 的记录。`],
  damaged: [(n: number) => `Damaged lines left out: ${n}.`, (n: number) => `有 ${n} 条记录已损坏，未显示。`],
});

const PAGE_ROWS = 50;
/** The search knows the page's words, so it runs here, on as many lines as one answer has. */
const SEARCHED_LINES = 10_000;

const TONES: Record<string, Tone> = {
  OK: 'good',
  SUMMARY: 'plain',
  TIMEOUT: 'warn',
  UNFINISHED: 'warn',
  INCOMPLETE: 'warn',
};

const timeCell = ({ time }: Line): JSX.Element => (
  <>
    <span class="settings-whole">{format.day(Date.parse(time))}</span> {format.clock(Date.parse(time))}
  </>
);

const actionCell = (line: Line, say: Say): JSX.Element => (
  <div class="settings-text">
    {actionOf(line)} <Badge tone={TONES[line.outcome] ?? 'bad'}>{outcomeOf(line)}</Badge>
    <div class="muted small">{detailsOf(line, say)}</div>
  </div>
);

const linesOf = ({ lines }: AuditPage): Line[] => lines.map(({ line, changes_parts }) => ({ ...line, changes_parts }));

interface LinesProps {
  page: AuditPage;
  newer: Line[];
  search: string;
  say: Say;
  onSkip: (cursor: string) => void;
}

function Lines({ page, newer, search, say, onSkip }: LinesProps): JSX.Element {
  const { cursor, missing, damaged } = page;
  const [most, setMost] = useState(PAGE_ROWS);
  const rows = rowsOf(linesOf(page), newer).filter((line) => !search || isFound(line, search, say));
  // An answer covers only a megabyte of each log, so the search goes on by itself.
  const skip = !rows.length && !missing.length && cursor;
  useEffect(() => {
    if (skip) onSkip(skip);
  }, [skip]);
  if (skip) return <Loading />;
  const columns: Column<Line>[] = [
    { title: words.time, cell: timeCell },
    { title: words.author, cell: ({ source, name }) => actorOf(source, name) },
    { title: t.action, cell: (line) => actionCell(line, say) },
  ];
  return (
    <>
      {missing.map(({ router, reason, reason_parts }) => (
        <Notice key={router} tone="warn">
          {t.missing(router)} <span class="muted small">{serverText(reason, reason_parts)}</span>
        </Notice>
      ))}
      {damaged > 0 && <Notice tone="warn">{t.damaged(damaged)}</Notice>}
      {rows.length ? (
        <Table label={words.audit} columns={columns} rows={rows.slice(0, most)} />
      ) : (
        <Empty title={cursor ? t.further : words.nothing} />
      )}
      {rows.length > most && (
        <div class="row settings-foot">
          <Button little onClick={() => setMost(most + PAGE_ROWS)}>
            {common.more}
          </Button>
        </div>
      )}
    </>
  );
}

/** It keeps the typed text, so that a keystroke does not search. */
function Finder({ onSearch }: { onSearch: (text: string) => void }): JSX.Element {
  const [typed, setTyped] = useState('');
  const text = useSettled(typed.trim(), TYPING_MS);
  useEffect(() => onSearch(text), [text]);
  return <Search label={t.search} value={typed} onChange={setTyped} />;
}

export function Audit(): JSX.Element {
  const [search, setSearch] = useState('');
  const [reads, setReads] = useState(false);
  const question = `limit=${search ? SEARCHED_LINES : PAGE_ROWS}&reads=${String(reads)}`;
  const trail = useTrail(`${question} ${search}`);
  const say = useSentence();
  const newerAt = useMemo(() => new Map<unknown, Line[]>(), [question]);
  const cursor = trail.cursors.at(-1);
  const path = `/v1/audit?by_job=true&${question}${cursor ? `&cursor=${encodeURIComponent(cursor)}` : ''}`;
  const page = useLoad((signal) => get<AuditPage>(path, signal), [path]);
  const newer = newerAt.get(cursor) ?? [];
  if (page.data) newerAt.set(page.data.cursor, carriedOn([...newer, ...linesOf(page.data)]));
  const skip = (next: string): void => trail.set([...trail.cursors.slice(0, -1), next]);
  const controls = (
    <>
      <Check label={t.reads} checked={reads} onChange={setReads} />
      <Finder onSearch={setSearch} />
      <Button icon={RefreshCw} label={t.refresh} onClick={cursor ? () => trail.set([]) : page.reload} />
    </>
  );
  return (
    <Card flush title={words.audit} hint={t.hint} actions={controls}>
      <Loaded load={page}>
        {(data) => <Lines page={data} newer={newer} search={search} say={say} onSkip={skip} />}
      </Loaded>
      <Pager trail={trail} next={page.data?.cursor} />
    </Card>
  );
}
