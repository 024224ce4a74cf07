/** A feed that reads SQL: its queries, their totals beside the database's, refused rows and the brake. */
import type { SqlFeed as Feed, SqlFeedMonth as Month, SqlFeedRows } from 'openapi';
import type { SqlFeedSum as Sum, SqlFeedTotals as Totals } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { get, partsOfError, post } from '../../core/api';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { hasCode } from '../../core/parts';
import { operatorText } from '../../core/refusals';
import { hidesFields, isScoped, may } from '../../core/session';
import { texts } from '../../core/texts';
import { Button } from '../../ui/controls';
import { Badge, type Column, Progress, Table } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Failure, Notice, toast } from '../../ui/states';
import { ChangeDialog } from '../settings/changes';

const count = (n: number, noun: string): string => `${format.number(n)} ${noun}${n === 1 ? '' : 's'}`;

const t = texts({
  runs: ['Running', '运行中'],
  unattended: ['Not running', '未运行'],
  fails: ['Failing', '出错'],
  braked: ['Waits for an admin', '待管理员确认'],
  differs: ['Differs', '不一致'],
  not_compared: ['Comparison overdue', '对账逾期'],
  query: ['Query', '查询'],
  progress: ['Progress', '进度'],
  rows: ['Rows', '行数'],
  changed: ['Last change', '最近变更'],
  refused: ['Rows refused', '被拒绝行数'],
  colon: [': ', '：'],
  waits: ['Waiting', '等待中'],
  follows: ['Following changes', '持续同步中'],
  loads: [(n: number) => `First load: ${count(n, 'row')}`, (n: number) => `首次导入：${format.number(n)} 行`],
  compares: [(n: number) => `Comparing: ${count(n, 'row')}`, (n: number) => `正在比对：${format.number(n)} 行`],
  equalAt: [(at: string) => `Equal to the database at ${at}`, (at: string) => `${at} 与数据库一致`],
  inDoubt: ['Not known to be equal', '尚不能确认一致'],
  differsAt: [
    (n: number, at: string) => `${count(n, 'month')} differed at ${at}`,
    (n: number, at: string) => `${at} 有 ${n} 个月不一致`,
  ],
  rowsDiffer: [(n: number) => `Rows that differ: ${format.number(n)}`, (n: number) => `不一致的行：${format.number(n)}`],
  compared: [(at: string) => `Compared at ${at}`, (at: string) => `${at} 已核对`],
  months: ['months', '月份'],
  lines: ['order lines', '商品行'],
  open: ['rows of open members', '未注销会员的行'],
  closed: ['rows of closed members', '已注销会员的行'],
  balances: ['balances', '余额'],
  buyers: ['buyers of orders', '订单归属'],
  moreLines: [
    (n: number, pieces: string) => `Difference in lines: ${n}, in pieces: ${pieces}`,
    (n: number, pieces: string) => `商品行相差 ${n} 行，件数相差 ${pieces}`,
  ],
  differences: [(name: string) => `Differing rows of ${name}`, (name: string) => `${name} 中不一致的行`],
  vanished: [
    (n: number) => `${count(n, 'row')} ${n === 1 ? 'has' : 'have'} vanished from the database.`,
    (n: number) => `有 ${format.number(n)} 行已从数据库中消失。`,
  ],
  vanishedOrders: [
    (n: number) => `${count(n, 'order')} ${n === 1 ? 'has' : 'have'} vanished from the database.`,
    (n: number) => `有 ${format.number(n)} 笔订单已从数据库中消失。`,
  ],
  kept: [
    'oneid keeps them until they are back, or an admin confirms it. ' +
      'Closed accounts and orders without lines count too.',
    '在数据恢复或管理员确认之前，oneid 会保留它们。已注销的账号和没有商品行的订单也计入其中。',
  ],
  confirm: ['Confirm…', '确认…'],
  confirmTitle: [(n: number) => `Remove ${count(n, 'row')}?`, (n: number) => `删除这 ${format.number(n)} 行？`],
  effect: [
    (name: string) =>
      `This takes back only what these rows of the query ${name} have sent. If they are orders, sales fall; if ` +
      'refunds, sales rise. Points are taken back. Members are closed, and lose their consents. ' +
      'If the database or the query is at fault, cancel and have it repaired.',
    (name: string) =>
      `只撤销查询 ${name} 的这些行写入的数据：如果是订单，销售额会减少；如果是退款，销售额会回升；` +
      '如果是积分流水，积分会冲回；如果是会员，会员将被注销，其同意也会撤回。如果是数据库或查询出了问题，请取消并先修复。',
  ],
  confirmed: ['Confirmed. The feed will remove them.', '已确认，数据流将删除这些行。'],
  leaving: [
    (n: number, at: string) => `${count(n, 'row')} will be removed from ${at} on`,
    (n: number, at: string) => `${format.number(n)} 行将从 ${at} 起删除`,
  ],
  largeRefunds: [
    (n: number) => `Orders whose refunds are over twice their amount: ${format.number(n)}. Check the unit.`,
    (n: number) => `有 ${format.number(n)} 笔订单的退款超过订单金额的两倍，请检查金额单位。`,
  ],
  byMonth: [(names: string) => `${names} by month`, (names: string) => `${names} 按月对账`],
  net: ['Orders and revenue after refunds, without cancelled orders.', '订单数和销售额均已扣除退款，不含已取消的订单。'],
  month: ['Month', '月份'],
  database: ['Database', '数据库'],
  oneid: ['oneid', 'oneid'],
  equal: ['Equal', '一致'],
  unsettled: ['Not settled', '待定'],
  orders: [(n: number) => count(n, 'order'), (n: number) => `${format.number(n)} 笔`],
  erased: ['Erased people', '已删除的客户'],
  deleted: ['Deleted, but kept', '已删除但保留'],
  more: ['oneid has more', 'oneid 多'],
  less: ['oneid has less', 'oneid 少'],
  other: ['Difference', '差额'],
  leftOut: ['Unpaid or left out, and on neither side', '未付款或被排除，两边均不计入'],
  outside: ['Older than reports reach, or in the future', '早于报表的保留期，或晚于今天'],
  whyDiffers: [
    'Look for refused rows, or another sender of such orders. The operator can send a month again.',
    '请检查是否有被拒绝的行，或其他来源也在发送这类订单。运维人员可以重新发送某个月的数据。',
  ],
  whyUnsettled: [
    'A month is not settled while rows wait to be removed, or a new difference is checked again. ' +
      'Foreign money may have had another rate.',
    '“待定”表示有行等待删除，或新出现的差异正在复核；外币订单也可能因汇率变化而金额不同。',
  ],
  unmatched: [
    (n: number) => `Refunds without an order, which lower no revenue: ${format.number(n)}.`,
    (n: number) => `有 ${format.number(n)} 笔退款找不到订单，未从销售额中扣除。`,
  ],
  unread: [
    (n: number) => `Refused rows, which are on neither side: ${format.number(n)}.`,
    (n: number) => `有 ${format.number(n)} 行被拒绝，两边均未计入。`,
  ],
  allMonths: [(n: number) => `Show all ${n} months`, (n: number) => `显示全部 ${n} 个月`],
  unlisted: [(n: number) => `Months that are not listed: ${n}.`, (n: number) => `另有 ${n} 个月未列出。`],
  refusals: [(name: string) => `Refused rows of ${name}`, (name: string) => `${name} 中被拒绝的行`],
  retried: [
    (shown: number, n: number) => `${shown} of ${format.number(n)}. Each full pass tries them again.`,
    (shown: number, n: number) => `共 ${format.number(n)} 行，显示 ${shown} 行。每次全量比对都会重试。`,
  ],
  key: ['Key', '主键'],
  reason: ['Reason', '原因'],
});

type Query = Feed['queries'][number];

const TONES = {
  runs: 'good',
  not_compared: 'warn',
  differs: 'bad',
  braked: 'bad',
  fails: 'bad',
  unattended: 'bad',
  equal: 'good',
  unsettled: 'warn',
} as const;
const KINDS = { mysql: 'MySQL / MariaDB', postgresql: 'PostgreSQL' };
const COMPARED = ['months', 'lines', 'buyers', 'open', 'closed', 'balances'] as const;
const FIRST_MONTHS = 12;

const pathOf = (feed: string): string => `/v1/feeds/${encodeURIComponent(feed)}`;
const timeOf = (ms: number): string => format.time(ms).replace(`${format.today()} `, '');
const isZero = (sum?: Sum): boolean => !sum || (!sum.orders && !Number(sum.amount));
const sumText = (label: string, orders: number, amount: number): string =>
  `${label}${t.colon}${t.orders(orders)} · ${format.money(amount)}`;

/** What the last comparison of a query has covered, and found. */
function Compared({ totals, read_back: read }: Query): JSX.Element | null {
  const at = timeOf(totals?.compared_ms ?? read?.compared_ms ?? 0);
  const months = totals && totals.equal + totals.differing + totals.unsettled;
  const counts = { ...read, months, lines: totals?.lines };
  const parts = COMPARED.flatMap((part) => (counts[part] ? `${t[part]} ${format.number(counts[part])}` : []));
  if (!parts.length) return null;
  return (
    <div>
      <div class="muted small">{`${t.compared(at)}${t.colon}${parts.join(' · ')}`}</div>
      {!!totals?.differing && <Badge tone="bad">{t.differsAt(totals.differing, at)}</Badge>}
      {!!read?.differing && <Badge tone="bad">{t.rowsDiffer(read.differing)}</Badge>}
    </div>
  );
}

function progressOf({ step, done, rows }: Query): JSX.Element {
  if (step === 'waits' || step === 'follows') return <>{t[step]}</>;
  return (
    <>
      {t[step](done)}
      {step === 'compares' && <Progress label={t.progress} done={Math.min(done, rows)} all={rows} />}
    </>
  );
}

const Side = ({ orders, amount }: Sum): JSX.Element => (
  <>
    {format.money(Number(amount))}
    <div class="muted small">{t.orders(orders)}</div>
  </>
);

const Note = ({ label, sum }: { label: string; sum?: Sum }): JSX.Element | null =>
  sum && !isZero(sum) ? <div class="muted small">{sumText(label, sum.orders, Number(sum.amount))}</div> : null;

function Result({ month, state, difference, erased, kept, more_lines = 0, more_pieces = '0' }: Month): JSX.Element {
  const { orders } = difference;
  const amount = Number(difference.amount);
  const isLess = orders <= 0 && amount <= 0;
  const label = isLess ? t.less : orders >= 0 && amount >= 0 ? t.more : t.other;
  return (
    <>
      <div class="row">
        <span class="unbroken">{month}</span>
        <Badge tone={TONES[state]}>{t[state]}</Badge>
      </div>
      {state !== 'equal' && !isZero(difference) && (
        <div class="small">
          {isLess ? sumText(label, Math.abs(orders), Math.abs(amount)) : sumText(label, orders, amount)}
        </div>
      )}
      {(more_lines !== 0 || more_pieces !== '0') && <div class="small">{t.moreLines(more_lines, more_pieces)}</div>}
      <Note label={t.erased} sum={erased} />
      <Note label={t.deleted} sum={kept} />
    </>
  );
}

function Months(totals: Totals): JSX.Element {
  const [isWhole, setWhole] = useState(false);
  const { months = [], queries, equal, differing, unsettled, unread, unmatched_refunds: unmatched } = totals;
  const shown = months.filter(({ state }, i) => isWhole || i < FIRST_MONTHS || state !== 'equal');
  const unlisted = equal + differing + unsettled - months.length;
  const title = t.byMonth(queries.join(' + '));
  const columns: Column<Month>[] = [
    { title: t.month, cell: (month) => <Result {...month} /> },
    { title: t.database, cell: ({ database }) => <Side {...database} />, number: true },
    { title: t.oneid, cell: ({ oneid }) => <Side {...oneid} />, number: true },
  ];
  return (
    <Card title={title} hint={t.net} flush>
      <Table label={title} rows={shown} columns={columns} />
      <div class="feed-notes stack tight">
        {differing > 0 && <Notice tone="warn">{t.whyDiffers}</Notice>}
        {unmatched > 0 && <Notice tone="warn">{t.unmatched(unmatched)}</Notice>}
        {totals.large_refunds !== undefined && <Notice tone="warn">{t.largeRefunds(totals.large_refunds)}</Notice>}
        {unread > 0 && <Notice tone="warn">{t.unread(unread)}</Notice>}
        {unsettled > 0 && <div class="muted small">{t.whyUnsettled}</div>}
        <Note label={t.leftOut} sum={totals.left_out} />
        <Note label={t.outside} sum={totals.outside} />
        {unlisted > 0 && <div class="muted small">{t.unlisted(unlisted)}</div>}
        {shown.length < months.length && (
          <div>
            <Button little onClick={() => setWhole(true)}>
              {t.allMonths(months.length)}
            </Button>
          </div>
        )}
      </div>
    </Card>
  );
}

function Rows({ title, hint, rows = [] }: { title: string; hint?: string; rows?: SqlFeedRows }): JSX.Element | null {
  if (!rows.length) return null;
  return (
    <Card title={title} hint={hint} flush>
      <Table
        label={title}
        rows={rows}
        columns={[
          { title: t.key, cell: ({ key }) => <span class="mono">{key}</span> },
          { title: t.reason, cell: ({ reason = '', reason_parts }) => operatorText(reason, reason_parts) },
        ]}
      />
    </Card>
  );
}

/** The dialog keeps the number that the admin has seen, so a brake that has grown refuses it. */
function Brake({ feed, query, onConfirmed }: { feed: string; query: Query; onConfirmed: () => void }): JSX.Element {
  const [rows, setRows] = useState(0);
  const vanished = query.totals ? t.vanishedOrders : t.vanished;
  const confirm = async (): Promise<void> => {
    try {
      await post(`${pathOf(feed)}/queries/${encodeURIComponent(query.name)}/confirm`, { rows });
      toast(t.confirmed);
    } catch (error) {
      // The rows have gone by an earlier confirmation, or are back.
      if (!hasCode(partsOfError(error), 'brake_holds_nothing')) throw error;
    }
    setRows(0);
    onConfirmed();
  };
  const button = may('manage') && (
    <Button little onClick={() => setRows(query.braked)}>
      {t.confirm}
    </Button>
  );
  return (
    <>
      <Notice tone="bad" action={button}>
        <strong>{`${feed} / ${query.name}`}</strong> · {vanished(query.braked)}
        <div class="muted small">{t.kept}</div>
      </Notice>
      {rows > 0 && (
        <ChangeDialog title={t.confirmTitle(rows)} deletes change={confirm} onClose={() => setRows(0)}>
          <p>{t.effect(query.name)}</p>
        </ChangeDialog>
      )}
    </>
  );
}

function Queries({ name, state, queries }: Feed): JSX.Element {
  const stateOf = (query: Query): JSX.Element => (
    <div class="stack tight">
      <div>{state === 'unattended' ? '–' : progressOf(query)}</div>
      {query.leaving !== undefined && <div class="small">{t.leaving(query.leaving, timeOf(query.leaves_ms ?? 0))}</div>}
      <Compared {...query} />
    </div>
  );
  return (
    <Table
      label={name}
      rows={queries}
      columns={[
        { title: t.query, cell: (query) => query.name },
        { title: t.progress, cell: stateOf },
        { title: t.changed, cell: ({ last_change_ms: ms }) => (ms ? timeOf(ms) : '–') },
        { title: t.rows, cell: ({ rows }) => format.number(rows), number: true, wideOnly: true },
        { title: t.refused, cell: ({ refused }) => format.number(refused), number: true, wideOnly: true },
      ]}
    />
  );
}

/** `listed` lacks money and keys. Only an unrestricted reader gets them, from the feed's own route. */
export function SqlFeed({ listed, onChanged }: { listed: Feed; onChanged: () => void }): JSX.Element {
  const path = pathOf(listed.name);
  const mayRead = may('read') && !isScoped() && !hidesFields();
  const whole = useLoad(mayRead ? (signal) => get<Feed>(path, signal) : null, [path], { every: 5000 });
  const feed = (whole.error ? undefined : whole.data) ?? listed;
  const { name, kind, state, queries } = feed;
  const troubles = [
    { name, text: feed.reason, parts: feed.reason_parts },
    ...queries.flatMap((query) => [
      { name: `${name} / ${query.name}`, text: query.reason, parts: query.reason_parts },
      { name: `${name} / ${query.name}`, text: query.uncompared, parts: query.uncompared_parts },
    ]),
  ];
  const reload = (): void => {
    whole.reload();
    onChanged();
  };
  return (
    <>
      {whole.error && <Failure error={whole.error} onRetry={whole.reload} />}
      {troubles.map(
        (trouble, i) =>
          trouble.text && (
            <Notice key={i} tone="bad">
              <strong>{trouble.name}</strong> · {operatorText(trouble.text, trouble.parts)}
            </Notice>
          ),
      )}
      {queries.map(
        (query) => query.braked > 0 && <Brake key={query.name} feed={name} query={query} onConfirmed={reload} />,
      )}
      <Card title={name} hint={KINDS[kind]} actions={<Badge tone={TONES[state]}>{t[state]}</Badge>} flush>
        <Queries {...feed} />
        <div class="feed-notes">
          {feed.doubt ? (
            <Notice tone="warn">
              {(feed.verdict === 'differs' ? '' : t.inDoubt + t.colon) + operatorText(feed.doubt, feed.doubt_parts)}
            </Notice>
          ) : (
            <Badge tone="good">{t.equalAt(timeOf(feed.compared_ms))}</Badge>
          )}
        </div>
      </Card>
      {queries.map(
        ({ name: own, totals }) => totals?.months && totals.queries[0] === own && <Months key={own} {...totals} />,
      )}
      {queries.map(({ name: own, read_back: read, refusals, refused }) => [
        <Rows key={`${own}/differs`} title={t.differences(own)} rows={read?.differences} />,
        <Rows key={own} title={t.refusals(own)} hint={t.retried(refusals?.length ?? 0, refused)} rows={refusals} />,
      ])}
    </>
  );
}
