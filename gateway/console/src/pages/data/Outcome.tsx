/** An import's progress, and then its summary and its refused rows. */
import { ArrowLeft, Download, FileUp, LoaderCircle, Play } from 'lucide-preact';
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { ApiError, download } from '../../core/api';
import * as format from '../../core/format';
import { useAction } from '../../core/load';
import { useSchema } from '../../core/schema';
import { sentences, textOf, texts } from '../../core/texts';
import { Button } from '../../ui/controls';
import { Progress } from '../../ui/data';
import { Card, Stat } from '../../ui/layout';
import { Failure, Notice } from '../../ui/states';
import { Balances } from './Balances';
import { ConsentColumn } from './ConsentColumn';
import { Doubts, Effects, Merges } from './Effects';
import { Details, type Frame, List, reasonColumns } from './Findings';
import { automationsText } from './Questions';
import { refusedFile } from './refusedFile';
import type { Findings, Refusal, Summary } from './routes';
import { UndoOffer } from './Undo';
import { plain } from './wording';
import { cancel, importConsents, isRunning, putAway, type Run, run, start, type Work } from './work';

const t = texts({
  sending: ['Sending and checking the file…', '正在上传并检查文件…'],
  importing: ['Importing…', '正在导入…'],
  done: ['The import is complete', '导入完成'],
  nothing: ['Nothing came in', '没有导入任何数据'],
  cancelled: ['The import is cancelled', '导入已取消'],
  failed: ['The import has stopped', '导入已中断'],
  undone: ['The import was undone while it ran. None of it counts.', '导入在进行中被撤销，所有行均不计入。'],
  earlier: [
    'The rows from before the interruption are another import, and still count.',
    '中断之前导入的行属于另一次导入，仍然有效。',
  ],
  stay: ['Keep this tab open. You may use the other pages.', '请不要关闭此标签页，可以继续使用其他页面。'],
  resume: [
    'The rows so far have come in. If you continue, none counts twice.',
    '已处理的行已经导入。继续导入不会重复计算。',
  ],
  cancel: ['Cancel the import', '取消导入'],
  again: ['Continue', '继续导入'],
  back: ['Back to the columns', '返回字段对应'],
  next: ['Import another file', '导入其他文件'],
  rows: ['Rows so far', '已处理'],
  rate: ['Rows a second', '每秒行数'],
  left: ['Time left', '剩余时间'],
  accepted: ['Imported', '已导入'],
  duplicates: ['Imported before', '此前已导入'],
  once: ['Not counted again', '未重复计算'],
  rejected: ['Refused', '被拒绝'],
  orders: ['Orders, not rows', '按订单计，非行数'],
  sum: [(n: string) => `The file’s ${n} rows = `, (n: string) => `文件共 ${n} 行 = `],
  unsent: ['Unpaid or left out', '未付款或不导入'],
  further: ['Further rows of these orders', '同一订单的其他明细行'],
  unforeseen: [
    'The cluster has refused rows that passed the check. The totals below are the check’s, and lack these refusals.',
    '部分行通过了文件核对，但在写入时被拒绝。下方“合计”是导入前的核对结果，未扣除这些行。',
  ],
  names: ['Names filled in', '补全的名称'],
  different: ['Names unlike the table’s, not taken', '与资料表不一致、未采用的名称'],
  unnamed: ['The rows count, but some names were not saved.', '数据已导入，但部分名称未能写入资料表。'],
  newPeople: ['New people', '新增客户'],
  time: ['Time', '用时'],
  refused: ['Refused rows', '被拒绝的行'],
  refusedHint: ['Download them, correct them, and import that file.', '下载后修改，再导入修改后的文件即可。'],
  download: ['Download the refused rows', '下载被拒绝的行'],
  cells: ['Cells that were left out', '未导入的单元格'],
  cellsHint: ['Their rows came in without them.', '所在行的其他内容已导入。'],
  more: [(n: string) => `and ${n} more`, (n: string) => `另有 ${n} 条`],
  explain: [(n: number, why: string) => `Row ${n}: ${why}`, (n: number, why: string) => `第 ${n} 行：${why}`],
});

const notes = texts({
  balances_opened: ['Opening balances that were set', '已设置原有余额'],
  balances_kept: ['Balances left alone, because the person has one', '客户已有余额，未做改动'],
  balances_opened_before: ['Of these, opened by an earlier list or row', '其中此前已计入原有余额'],
  rows_added: ['Events that changed points or other counters', '变动了积分等累计值的事件'],
  refused_links: ['Identities that were not linked: see “Refused links”', '未能关联的识别号，详见“未关联的身份”'],
  tags_withheld: ['Tags not given again to people who have lost them', '客户已移除、未重新添加的标签'],
  consents_withheld: ['Consents not given, because the person has said no', '客户此前已拒绝、未重新生效的授权'],
  erased: ['Rows left out, because the person was erased', '客户已被删除、未导入的行'],
  moved_orders: ['Orders that now count only for their newer buyer', '已更正买家、只计入新买家的订单'],
  unchecked_orders: ['Orders that were not compared with those of other people', '未能与其他客户的订单比对的订单'],
  unpaid: ['Unpaid orders, left out until a file says they are paid', '未付款订单，付款后再次导入即可计入'],
  refunds_not_made: ['Refunds left out until they are made', '尚未完成的退款，暂不计入'],
  rows_unsplit: ['Rows whose list may have another separator', '列表中可能含有其他分隔符的行'],
  cells_left_out: ['Cells that could not be read', '无法读取的单元格'],
});

const SHOWN = 20;

function Running({ now: { stage, progress, begunAt }, size }: { now: Run; size: number }): JSX.Element {
  const ms = performance.now() - begunAt;
  const isKnown = stage === 'importing' && progress.bytes > 0 && progress.rows > 0;
  const left = Math.max(1000, (ms * (size - progress.bytes)) / progress.bytes);
  return (
    <div class="stats">
      <Stat label={t.rows}>{format.number(progress.rows)}</Stat>
      <Stat label={t.rejected}>{format.number(progress.rejected)}</Stat>
      <Stat label={t.rate}>{isKnown ? format.number((1000 * progress.rows) / ms, 0) : '–'}</Stat>
      <Stat label={t.left}>{isKnown ? format.duration(left) : '–'}</Stat>
    </div>
  );
}

/** The summary counts an order of several rows as one, and the totals count its rows. */
const hasLongOrders = ({ events, counted, refused }: Findings['totals'], rejected: number): boolean =>
  events < counted.rows || rejected < refused.rows;

function sumOf(summary: Summary, { file, left_out }: Findings['totals']): string {
  const { accepted, duplicates, rejected, unpaid, refunds_not_made, erased = 0 } = summary;
  const unsent = unpaid + refunds_not_made + erased + left_out.rows;
  const further = file.rows - accepted - duplicates - rejected - unsent;
  const parts = Object.entries({ accepted, duplicates, rejected, unsent, further }).filter(([, n]) => n !== 0);
  return t.sum(format.number(file.rows)) + parts.map(([key, n]) => `${textOf(t, key)} ${format.number(n)}`).join(' + ');
}

function Counts({ summary }: { summary: Summary }): JSX.Element {
  const others = (Object.keys(notes) as (keyof typeof notes)[]).filter((name) => summary[name]);
  const totals = summary.reconciliation?.totals;
  const unit = totals && hasLongOrders(totals, summary.rejected) && t.orders;
  const { names } = summary;
  const newPeople = summary.effects?.people.new ?? 0;
  return (
    <>
      <div class="stats">
        <Stat label={t.accepted} hint={unit}>
          {format.number(summary.accepted)}
        </Stat>
        <Stat label={t.duplicates} hint={summary.duplicates > 0 && t.once}>
          {format.number(summary.duplicates)}
        </Stat>
        <Stat label={t.rejected} hint={summary.rejected > 0 && unit}>
          {format.number(summary.rejected)}
        </Stat>
        {newPeople > 0 && <Stat label={t.newPeople}>{format.number(newPeople)}</Stat>}
        {!!names?.filled && <Stat label={t.names}>{format.number(names.filled)}</Stat>}
        {!!names?.different && <Stat label={t.different}>{format.number(names.different)}</Stat>}
        <Stat label={t.time}>{format.duration(Math.max(1, summary.seconds) * 1000)}</Stat>
      </div>
      {summary.complete && totals && totals.file.rows > summary.accepted && (
        <p class="muted">{sumOf(summary, totals)}</p>
      )}
      {totals && summary.rejected > totals.refused.rows && <Notice tone="warn">{t.unforeseen}</Notice>}
      {names?.problem && <Notice tone="warn">{sentences(t.unnamed, plain(names.problem, names.problem_parts))}</Notice>}
      {others.length > 0 && (
        <Card>
          <dl class="data-counts">
            {others.map((name) => (
              <div key={name}>
                <dt>{textOf(notes, name)}</dt>
                <dd>{format.number(summary[name] ?? 0)}</dd>
              </div>
            ))}
          </dl>
        </Card>
      )}
    </>
  );
}

function Refusals({ list, all = list.length, ...frame }: Frame & { list: Refusal[]; all?: number }): JSX.Element {
  const first = list.slice(0, SHOWN).sort((a, b) => a.line - b.line);
  const foot = all > SHOWN ? t.more(format.number(all - SHOWN)) : undefined;
  return (
    <div class="data-reasons">
      <List {...frame} foot={foot} rows={first} columns={reasonColumns()} />
    </div>
  );
}

function Actions({ work, now }: { work: Work; now: Run }): JSX.Element {
  const again = useAction(() => start(work, now.mapping));
  if (isRunning(now)) return <Button onClick={cancel}>{t.cancel}</Button>;
  const isDone = now.stage === 'done' || now.stage === 'undone';
  return (
    <>
      <Button icon={ArrowLeft} onClick={() => run.set(null)}>
        {t.back}
      </Button>
      <Button kind="primary" icon={isDone ? FileUp : Play} onClick={isDone ? putAway : again.run}>
        {isDone ? t.next : t.again}
      </Button>
    </>
  );
}

export function Outcome({ work, now }: { work: Work; now: Run }): JSX.Element {
  const { stage, head, summary, refused, leftOut, error } = now;
  const { upload } = work;
  const { file } = upload;
  const schema = useSchema();
  const status = useRef<HTMLSpanElement>(null);
  const isEmpty = stage === 'done' && summary?.accepted === 0 && summary.duplicates === 0 && !summary.opt_outs;
  // An import whose answer was lost has no known id, and shows only by the rows that it has brought.
  const isPart = now.isContinued || (now.followsLoss && Boolean(summary?.duplicates));
  const title = (
    <span ref={status} class="row data-stage" role="status" tabIndex={-1}>
      {isRunning(now) && <LoaderCircle size={16} class="spin" />}
      {isEmpty ? t.nothing : t[stage]}
    </span>
  );
  const save = (): void => {
    if (!head) return;
    const made = refusedFile(head, refused, (row) => t.explain(row.line, plain(row.reason, row.reason_parts)));
    download(made.file, `${file.name.replace(/\.\w+(\.gz)?$/, '')}-refused.${made.ending}`);
  };
  const saver = !isRunning(now) && (
    <Button icon={Download} onClick={save}>
      {t.download}
    </Button>
  );
  const cells = summary?.cells_left_out;
  // The buttons change with this, and one of them may have had the focus.
  useEffect(() => status.current?.focus(), [isRunning(now)]);
  return (
    <>
      <Card
        title={title}
        hint={`${file.name} · ${format.bytes(file.size)}`}
        actions={<Actions work={work} now={now} />}
      >
        <div class="stack tight">
          <Progress label={t.importing} done={stage === 'done' ? file.size : now.progress.bytes} all={file.size} />
          {isRunning(now) && <p class="muted small">{t.stay}</p>}
          {error && <Failure error={new ApiError(error.status, error.code, plain(error.message, error.parts))} />}
          {head && (stage === 'cancelled' || stage === 'failed') && <Notice tone="plain">{t.resume}</Notice>}
          {stage === 'undone' && now.isContinued && <Notice tone="warn">{t.earlier}</Notice>}
          {stage === 'done' && (
            <ConsentColumn isImported {...{ upload, schema }} mapping={now.mapping} onMapped={importConsents} />
          )}
          <Merges effects={summary?.effects} />
          {summary && <Balances summary={summary} />}
          {summary?.automations && summary.accepted > 0 && (
            <Notice tone="plain">{automationsText(summary.automations, summary.backfill ?? false)}</Notice>
          )}
          {head?.import && !isRunning(now) && stage !== 'undone' && !isEmpty && (
            <UndoOffer begun={head.import} name={file.name} isPart={isPart} />
          )}
        </div>
      </Card>
      {isRunning(now) ? <Running now={now} size={file.size} /> : summary && <Counts summary={summary} />}
      {summary && <Doubts summary={summary} />}
      {summary?.effects !== undefined && summary.sent > 0 && <Effects summary={summary} />}
      {refused.length > 0 && <Refusals title={t.refused} hint={t.refusedHint} actions={saver} list={refused} />}
      {leftOut.length > 0 && <Refusals title={t.cells} hint={t.cellsHint} list={leftOut} all={cells} />}
      {summary?.complete && summary.reconciliation && <Details found={summary.reconciliation} />}
    </>
  );
}
