/** Whether a file may be imported like this, and a menu for each of its stops. */
import { LoaderCircle, RefreshCw } from 'lucide-preact';
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import * as format from '../../core/format';
import { sentences, texts } from '../../core/texts';
import { Button } from '../../ui/controls';
import { Badge } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Failure, Notice, type Tone } from '../../ui/states';
import type { Check } from './check';
import { isUnrecorded } from './consents';
import { type Decision, idOf, isSettledIn } from './decisions';
import { hasOddCells } from './Findings';
import { isSkippedJoining, type Mapping, placeOf } from './mapping';
import type { Preview, Stop, StopChoice } from './routes';
import { adviceOf, causeOf, choiceName, isMendedBy, reasonOf, subjectOf } from './stops';
import { plain } from './wording';

const t = texts({
  title: ['Check of the whole file', '全文件核对'],
  unsent: ['Nothing is imported yet.', '尚未导入任何数据。'],
  all: [(n: string) => `All ${n} rows were checked.`, (n: string) => `已检查全部 ${n} 行。`],
  checking: ['Checking…', '正在核对…'],
  stale: ['Not checked since the last change', '修改后尚未核对'],
  again: ['Check the file again', '重新核对文件'],
  large: [
    'This file is large. Make all your choices, and then check it once.',
    '文件较大，请完成所有选择后再统一核对。',
  ],
  unchecked: ['Not checked', '未能核对'],
  stops: [(n: string) => `${n} to settle`, (n: string) => `${n} 项待确认`],
  refused: [(n: string) => `${n} would be refused`, (n: string) => `${n} 行将被拒绝`],
  partial: ['Checked in part', '仅核对了一部分'],
  nothing: ['No row would count', '没有可计入的行'],
  remarks: ['See the notes in the preview', '请查看预览中的提示'],
  odd: ['Some cells look unusual', '部分单元格格式异常'],
  clean: ['No problems', '未发现问题'],
  unread: ['The file cannot be read to its end.', '文件无法完整读取。'],
  tooMany: [
    'The file has more people or orders than the gateway can compare. Split it to have all checked.',
    '文件中的客户或订单过多，网关无法全部比对。拆分文件后可完整核对。',
  ],
  formats: [
    'The formatted numbers could not be looked up. If the cluster has the plain numbers, they may be added twice.',
    '未能在集群中核对带格式的编号。如果集群中已有不带格式的原始数字，可能会重复导入。',
  ],
  joining: [
    'It is skipped, so the day of joining is lost. To keep it, choose a trait or “A new field…” under “Columns”.',
    '该列被跳过，会员的入会日期不会保留。如需保留，请在“字段对应”中为它选择属性或“新建字段…”。',
  ],
  choose: ['Choose…', '请选择…'],
  open: ['Open', '待确认'],
  note: ['Please check', '请留意'],
  chosen: ['Chosen', '已选择'],
  settled: ['Settled', '已确认'],
  mended: ['It is read as you chose', '将按您的选择导入'],
  rows: [(n: string) => `Rows: ${n}`, (n: string) => `行数：${n}`],
  money: [(n: string) => `Amount: ${n} in these rows`, (n: string) => `这些行的订单金额：${n}`],
  sum: [(n: string) => `Sum of the column: ${n}`, (n: string) => `该列合计：${n}`],
  excess: [(n: string) => `Difference: ${n}`, (n: string) => `差额：${n}`],
  line: [(n: number) => `First in row ${n}`, (n: number) => `首次出现在第 ${n} 行`],
  settleFirst: ['Settle the open items above first.', '请先处理上方待确认的事项。'],
  checkFirst: ['Check the file again first.', '请先重新核对文件。'],
});

const isCurrent = ({ whole, isStale }: Check): boolean => !isStale && !whole.isLoading && !whole.error;

/** Why the import cannot start: undefined if it can, and empty if the page shows the reason already. */
export function obstacleOf(check: Check): string | undefined {
  const { rows, whole, isStale } = check;
  if (rows.isLoading || rows.error || rows.data?.problem) return '';
  if (!isStale && whole.data?.reconciliation?.expected?.matches === false) return t.settleFirst;
  if (isStale) return t.checkFirst;
  if (whole.data?.unread || !whole.data?.reconciliation) return t.unread;
  return whole.data.reconciliation.stops.length ? t.settleFirst : undefined;
}

const hasRemarks = ({ notes, rows }: Preview): boolean =>
  notes.length > 0 || rows.some(({ ids }) => ids?.some(({ problem }) => problem));

/** Green only if none of the others applies. */
function badgesOf(check: Check, base: Mapping): [Tone, string][] {
  const { data } = check.whole;
  const found = data?.reconciliation;
  if (check.isStale) return [['warn', t.stale]];
  if (!isCurrent(check) || !data || !found) return [['bad', t.unchecked]];
  const { counted, cancelled, refunds, refused } = found.totals;
  const stops = found.stops.length;
  const losesColumn = base.columns.some((one) => isSkippedJoining(base, one) || isUnrecorded(one));
  const all: [applies: boolean, Tone, string][] = [
    [stops > 0, 'bad', t.stops(format.number(stops))],
    [losesColumn, 'warn', t.note],
    [refused.rows > 0, 'bad', t.refused(format.number(refused.rows))],
    [!found.whole || found.partial || Boolean(found.unchecked_formats), 'warn', t.partial],
    [counted.rows + cancelled.rows + refunds.rows === 0, 'warn', t.nothing],
    [hasOddCells(found), 'warn', t.odd],
    [hasRemarks(data), 'warn', t.remarks],
  ];
  const open = all.flatMap(([applies, tone, text]): [Tone, string][] => (applies ? [[tone, text]] : []));
  return open.length ? open : [['good', t.clean]];
}

interface Deciding {
  check: Check;
  /** The mapping without the decisions. */
  base: Mapping;
  decisions: Decision[];
  onDecide: (stop: Stop, choice?: StopChoice) => void;
}

/** A settled stop stays in the list, so that its choice can be changed. */
function listOf({ check, base, decisions }: Deciding): (Decision & { isFound: boolean })[] {
  const found = check.whole.data?.reconciliation?.stops ?? [];
  const ids = new Set(found.map(idOf));
  const decided = new Set(decisions.map(({ stop }) => idOf(stop)));
  const isNow = isCurrent(check) && !check.whole.data?.problem;
  return [
    ...decisions.filter(({ stop, choice }) => choice !== undefined || !isNow || ids.has(idOf(stop))),
    ...found
      .filter((stop) => !decided.has(idOf(stop)) && (isNow || !isSettledIn(base, stop)))
      .map((stop) => ({ stop })),
  ]
    .map((one) => ({ ...one, isFound: ids.has(idOf(one.stop)) }))
    .sort((a, b) => a.stop.line - b.stop.line || idOf(a.stop).localeCompare(idOf(b.stop)));
}

function Stops(props: Deciding): JSX.Element | null {
  const isNow = isCurrent(props.check) && !props.check.whole.data?.problem;
  const list = listOf(props);
  // Each keeps its first place, because a menu that moves loses the focus.
  const places = useRef(new Set<string>()).current;
  for (const { stop } of list) places.add(idOf(stop));
  const named = list.find(({ stop }) => stop.kind === 'display_names' && !props.decisions.some((d) => d.stop === stop));
  useEffect(() => {
    const choice = named?.stop.choices.find(({ code }) => code === 'translate');
    if (named && choice && !props.base.isSaved) props.onDecide(named.stop, choice);
  }, [named?.stop]);
  if (!list.length) return null;
  const found = props.check.whole.data?.reconciliation;
  return (
    <ul class="data-stops">
      {[...places].map((id) => {
        const { stop, choice, isFound } = list.find((one) => idOf(one.stop) === id) ?? {};
        if (!stop) return null;
        const sum = found?.totals.columns.find(({ column }) => column === stop.column)?.sum;
        const [tone, state]: [Tone, string] =
          !choice || (isNow && isFound) ? ['bad', t.open] : isNow ? ['good', t.settled] : ['plain', t.chosen];
        const figures = [
          stop.rows > 0 && t.rows(format.number(stop.rows)),
          stop.money !== 0 && t[stop.kind === 'unexpected_total' ? 'excess' : 'money'](format.number(stop.money)),
          sum !== undefined && t.sum(format.number(sum)),
          stop.line > 0 && t.line(stop.line),
        ];
        return (
          <li key={id}>
            <div>
              <Badge tone={tone}>{state}</Badge> <strong>{subjectOf(stop)}</strong>
              {stop.column && ' · '}
              {choice && !(isNow && isFound) && isMendedBy(stop, choice) ? t.mended : causeOf(stop)}
              <div class="muted small">{figures.filter(Boolean).join(' · ')}</div>
              <div class="small">{reasonOf(stop) || adviceOf(stop)}</div>
            </div>
            <select
              aria-label={`${subjectOf(stop)} ${causeOf(stop)}`.trim()}
              disabled={stop.choices.length === 0}
              value={choice ? stop.choices.indexOf(choice) : -1}
              onChange={(event) => props.onDecide(stop, stop.choices[Number(event.currentTarget.value)])}
            >
              <option value={-1}>{t.choose}</option>
              {stop.choices.map((one, i) => (
                <option key={i} value={i}>
                  {choiceName(one, stop)}
                </option>
              ))}
            </select>
          </li>
        );
      })}
    </ul>
  );
}

export function Verdict(props: Deciding): JSX.Element {
  const { check, base } = props;
  const { data, error, isLoading, reload } = check.whole;
  const now = isCurrent(check) ? data : undefined;
  const found = now?.reconciliation;
  const checked = found?.whole ? t.all(format.number(found.totals.file.rows)) : '';
  const joining = base.columns.find((one) => isSkippedJoining(base, one));
  const badges = (
    <span class="row" role="status">
      {isLoading && !check.isStale ? (
        <span class="row muted" aria-busy="true">
          <LoaderCircle size={16} class="spin" /> {t.checking}
        </span>
      ) : (
        badgesOf(check, base).map(([tone, text]) => (
          <Badge key={text} tone={tone}>
            {text}
          </Badge>
        ))
      )}
    </span>
  );
  return (
    <Card title={t.title} hint={sentences(checked, t.unsent)} actions={badges}>
      <div class="stack tight data-verdict">
        {error && <Failure error={error} onRetry={reload} />}
        {now?.problem && (
          <Notice tone="bad">{plain(placeOf(now.problem, now.problem_parts, base).text, now.problem_parts)}</Notice>
        )}
        {now?.unread && (
          <Notice tone="bad">
            <div>{t.unread}</div>
            <div class="muted small">{plain(now.unread, now.unread_parts)}</div>
          </Notice>
        )}
        {found?.partial && <Notice tone="warn">{t.tooMany}</Notice>}
        {found?.unchecked_formats && <Notice tone="warn">{t.formats}</Notice>}
        {joining && <Notice tone="warn">{`${joining.name} · ${t.joining}`}</Notice>}
        <Stops {...props} />
        {check.isLarge && (
          <div class="row">
            <Button kind={check.isStale ? 'primary' : undefined} icon={RefreshCw} onClick={check.again}>
              {t.again}
            </Button>
            <span class="muted small">{t.large}</span>
          </div>
        )}
      </div>
    </Card>
  );
}
