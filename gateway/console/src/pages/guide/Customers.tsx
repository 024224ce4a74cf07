/** A guide's customers, birthdays, sleepers and tasks. Top lists hold no listing, which all accounts would share. */
import { ChevronLeft, ChevronRight, UserPlus, Users } from 'lucide-preact';
import type { Count, Tasks } from 'openapi';
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { get, post } from '../../core/api';
import * as format from '../../core/format';
import { countedOrderOf, isBirthday, moneyOf } from '../../core/guesses';
import { useKept } from '../../core/kept';
import { type Load, useAction, useLoad } from '../../core/load';
import { go } from '../../core/route';
import { ANY_ORDER, readTop, type Top, TOP_MAX } from '../../core/sample';
import type { Schema } from '../../core/schema';
import { may } from '../../core/session';
import { texts } from '../../core/texts';
import { quoted } from '../../editor/tokens';
import { Button, Tabs } from '../../ui/controls';
import { Page } from '../../ui/layout';
import { Empty, Failure, Loaded, Loading, toast } from '../../ui/states';
import { mayAdjust } from '../person/adjust/rights';
import { Allowances } from '../person/Allowances';
import type { Parts } from '../person/answers';
import { Brief } from '../person/Brief';
import { useRequestId } from '../person/changes/repeats';
import { finishTask, mayFinish, taskTexts } from '../person/Tasks';
import { isNote, NOTE } from '../person/Timeline';
import { money, ordersOf, TASK, taskName } from '../person/words';
import { dateAfter } from '../reports/dates';
import { EnrolDialog } from './EnrolDialog';
import { CONTACTS, type Filter, Filters, seesTags } from './Filters';
import './guide.css';

const PAGE = 20;
/** The task that a greeting finishes. */
const BIRTHDAY = 'birthday';

const t = texts({
  title: ['My customers', '我的客户'],
  enrol: ['Enrol', '录入会员'],
  all: ['All', '全部'],
  birthdays: ['Birthdays', '近期生日'],
  sleepers: ['Sleepers', '沉睡客户'],
  task: [(name: string) => `Task: ${name}`, (name: string) => `待办：${name}`],
  nobody: ['No customers here', '暂无客户'],
  never: ['No order yet', '尚未购买'],
  last: [(day: string) => `Last order ${day}`, (day: string) => `最近购买 ${day}`],
  spent: [(sum: string) => `${sum} in all`, (sum: string) => `累计 ${sum}`],
  birthday: [
    (days: number, date: string) => `Birthday ${['today', 'tomorrow'][days] ?? `in ${days} days`}, ${date}`,
    (days: number, date: string) => `${date} · ${['今天', '明天'][days] ?? `${days} 天后`}生日`,
  ],
  past: ['The birthday is over', '生日已过'],
  noted: [(name: string) => `${name} is marked as contacted.`, (name: string) => `已将${name}标记为已联系。`],
  contacted: [(day: string) => `Contacted ${day}`, (day: string) => `已联系 ${day}`],
  mark: ['Mark as contacted', '标记已联系'],
  marked: ['Contacted', '已联系'],
  note: ['Contacted.', '已联系。'],
  previous: ['Previous page', '上一页'],
  next: ['Next page', '下一页'],
});

const hints = texts({
  all: ['The latest buyers come first.', '最近购买的排在前面。'],
  birthdays: ['Today and in the next 6 days.', '今天起 7 天内过生日的客户。'],
  sleepers: ['Bought before, but not in the last 90 days. The best come first.', '买过，但近 90 天未购买，消费多的排在前面。'],
  task: ['“Mark as contacted” finishes the task.', '点击“标记已联系”即完成任务。'],
});

export interface View {
  name: string;
  title: string;
  hint?: string;
  top: Omit<Top, 'limit'>;
  /** It is sorted by the days until the birthday. */
  isByBirthday?: boolean;
  /** The task that a contact finishes. */
  task?: string;
}

/** A page stays open all day, while campaigns add tasks. */
const REFRESH = { every: 300_000 };

export const useTasks = (): Load<Tasks> =>
  useLoad(seesTags() ? (signal) => get<Tasks>('/v1/tasks', signal) : null, [], REFRESH);

function lastOrderOf(schema: Schema): string {
  const order = countedOrderOf(schema);
  return order ? `last(${quoted(order.name)})` : ANY_ORDER;
}

export function birthdaysOf(schema: Schema, tasks: string[] = []): View | undefined {
  const birth = schema.traits.find((trait) => trait.type === 'date' && isBirthday(trait));
  if (!birth) return undefined;
  const sort = `anniversary(${quoted(birth.name)})`;
  const top = { expr: `${sort} < 7`, sort, ascending: true };
  const task = tasks.find((name) => name === BIRTHDAY);
  return { name: 'birthdays', title: t.birthdays, hint: hints.birthdays, top, isByBirthday: true, task };
}

export function taskViewOf(schema: Schema, task: string): View {
  const birthdays = task === BIRTHDAY ? birthdaysOf(schema) : undefined;
  const top = { sort: lastOrderOf(schema), ...birthdays?.top, expr: `tag(${quoted(TASK + task)})` };
  const hint = mayFinish(task) ? hints.task : undefined;
  return { ...birthdays, name: TASK + task, title: t.task(taskName(task)), hint, top, task };
}

function viewsOf(schema: Schema, open?: Tasks): [View, ...View[]] {
  const tasks = open?.tasks.map(({ name }) => name) ?? [];
  const [order, last, birthdays] = [countedOrderOf(schema), lastOrderOf(schema), birthdaysOf(schema, tasks)];
  const views: [View, ...View[]] = [
    { name: 'all', title: t.all, hint: order && hints.all, top: { expr: 'true', sort: last } },
  ];
  if (birthdays) views.push(birthdays);
  if (order) {
    const [event, amount] = [quoted(order.name), moneyOf(order)];
    const sort = amount ? `sum(${event}.${quoted(amount)}, ever)` : `count(${event}, ever)`;
    const top = { expr: `${last} <= 90d ago`, sort };
    views.push({ name: 'sleepers', title: t.sleepers, hint: hints.sleepers, top });
  }
  for (const name of tasks) views.push(taskViewOf(schema, name));
  return views;
}

function purchasesOf(person: Parts, schema: Schema): string[] {
  const [order, orders] = [countedOrderOf(schema), ordersOf(person)];
  if (!order) return [];
  if (!orders?.count) return [t.never];
  const spent = orders.sums[moneyOf(order) ?? ''];
  return [t.last(format.day(orders.last)), ...(spent ? [t.spent(money(spent, schema.currency))] : [])];
}

function contactOf({ metrics }: Parts): string[] {
  const last = Math.max(...CONTACTS.map((event) => metrics?.[event]?.last ?? 0));
  return last ? [t.contacted(format.day(last))] : [];
}

/** A task can outlast the birthday, whose next one is then most of a year away. */
function dueOf(days: unknown, today: string): string | undefined {
  if (typeof days !== 'number') return undefined;
  return days > 300 ? t.past : t.birthday(days, format.dayOf(dateAfter(today, days)));
}

export interface Mark {
  oneId: string;
  list: string;
}

/** Lists that finish the same task share their marks. */
const listOf = (view: View): string => view.task ?? view.name;

interface Marking {
  schema: Schema;
  view: View;
  /** The marks in all lists of the page. */
  marked: Mark[];
  onMarked: (mark: Mark) => void;
}

/** The mark finishes the list's task. Where none is open it is a note, whose id is the day, so a second writes none. */
function Customer(props: Marking & { oneId: string; due?: string }): JSX.Element {
  const { oneId, schema, view, due, marked, onMarked } = props;
  const list = listOf(view);
  const [round, setRound] = useState(0);
  const requestId = useRequestId(view.name);
  const keepsTasks = schema.events.some(({ name }) => name === 'task');
  const task = keepsTasks && view.task && mayFinish(view.task) ? view.task : undefined;
  const mayNote = schema.events.some(isNote) && mayAdjust('event', NOTE);
  const mark = useAction(async (name: string) => {
    const isFinished = task !== undefined && (await finishTask(oneId, task, requestId));
    if (!isFinished && mayNote)
      await post('/v1/people/adjust', { key: oneId, request_id: `contact-${format.today()}`, note: t.note });
    toast((isFinished || !mayNote ? taskTexts.finished : t.noted)(name));
    setRound(round + 1); // only this row may grow, so none above it moves the list
    onMarked({ oneId, list });
  });
  const factsOf = (person: Parts): string[] => [...purchasesOf(person, schema), ...contactOf(person)];
  const mayMark = mayNote || (task !== undefined && view.name !== 'birthdays');
  const isMarked = marked.some((one) => one.oneId === oneId && one.list === list);
  const button = (name: string): JSX.Element => (
    <Button disabled={isMarked} busy={mark.isBusy} onClick={() => mark.run(name)}>
      {isMarked ? t.marked : t.mark}
    </Button>
  );
  return (
    <div class="guide-customer person-row">
      <Brief oneId={oneId} version={round} facts={factsOf} after={mayMark ? button : undefined}>
        {due && <span class="guide-due small">{due}</span>}
      </Brief>
      {mark.error && <Failure error={mark.error} />}
    </div>
  );
}

interface ListProps extends Marking {
  expr: string;
  size?: number;
  empty?: JSX.Element;
}

type Row = [oneId: string, value: unknown];

/** A marked customer keeps her place, or a double tap would mark the next one. */
export function List({ view, expr, schema, marked, onMarked, size = PAGE, empty }: ListProps): JSX.Element {
  const [wanted, setWanted] = useKept(`customers.${size}.${expr}`, 1);
  const top = useLoad((signal) => readTop({ ...view.top, expr, limit: wanted * size }, signal), [wanted], REFRESH);
  const shown = useRef<Row[]>([]);
  const isDone = ([oneId]: Row, i: number): boolean =>
    i < wanted * size && marked.some((one) => one.oneId === oneId && one.list === listOf(view));
  const held = shown.current.filter(isDone).map(([oneId]) => oneId);
  const fresh = top.data?.oneIds.map((oneId, i): Row => [oneId, top.data?.values[i]]) ?? [];
  const rows = fresh.filter(([oneId]) => !held.includes(oneId));
  shown.current.forEach((row, i) => isDone(row, i) && rows.splice(i, 0, row));
  if (top.data) shown.current = rows;
  const pages = Math.ceil(Math.min((top.data?.count ?? 0) + rows.length - fresh.length, TOP_MAX) / size);
  const page = Math.min(wanted, pages);
  const from = (page - 1) * size;
  return (
    <Loaded load={top}>
      {({ partial }) => (
        <>
          {pages === 0 && !partial && (empty ?? <Empty icon={Users} title={t.nobody} />)}
          <div class="person-briefs">
            {rows.slice(from, from + size).map(([oneId, value]) => {
              const due = view.isByBirthday ? dueOf(value, schema.today) : undefined;
              return <Customer key={oneId} {...{ oneId, schema, view, due, marked, onMarked }} />;
            })}
          </div>
          {pages > 1 && (
            <div class="row guide-pager">
              <Button icon={ChevronLeft} label={t.previous} disabled={page === 1} onClick={() => setWanted(page - 1)} />
              {page} / {pages}
              <Button icon={ChevronRight} label={t.next} disabled={page >= pages} onClick={() => setWanted(page + 1)} />
            </div>
          )}
        </>
      )}
    </Loaded>
  );
}

function Views({ schema }: { schema: Schema }): JSX.Element {
  const [filter, setFilter] = useKept<Filter>('customers-filter', {});
  const exprOf = ({ top }: View): string => [top.expr, ...Object.values(filter)].filter(Boolean).join(' and ');
  const tasks = useTasks();
  const [marked, setMarked] = useState<Mark[]>([]);
  const views = viewsOf(schema, tasks.data);
  const [chosen, setChosen] = useKept('customers', 'all');
  const view = views.find(({ name }) => name === chosen) ?? (tasks.isLoading ? undefined : views[0]);
  const counts = useLoad(
    (signal) => Promise.all(views.map(exprOf).map((expr) => post<Count>('/v1/segments/count', { expr }, signal))),
    [filter, views.map(({ name }) => name).join()],
    REFRESH,
  );
  const tabs = views.map(({ name, title }, i): [string, string] => {
    const answer = counts.data?.[i];
    return [name, answer && !answer.partial ? `${title} ${format.number(answer.count)}` : title];
  });
  const onMarked = (mark: Mark): void => {
    setMarked((old) => [...old, mark]);
    counts.reload();
  };
  if (!view) return <Loading />;
  return (
    <div class="stack tight guide-views" aria-busy={counts.isLoading || tasks.isLoading}>
      {tasks.error && <Failure error={tasks.error} onRetry={tasks.reload} />}
      <Tabs label={t.title} tabs={tabs} value={view.name} onChange={setChosen} />
      <Filters schema={schema} filter={filter} onChange={setFilter} />
      {view.hint && <p class="muted small">{view.hint}</p>}
      <List key={exprOf(view)} {...{ view, schema, marked, onMarked }} expr={exprOf(view)} />
    </div>
  );
}

export function Customers({ schema, search }: { schema: Load<Schema>; search: JSX.Element }): JSX.Element {
  const [isEnrolling, setEnrolling] = useState(false);
  const enrol = may('enrol') && (
    <Button kind="primary" icon={UserPlus} disabled={!schema.data} onClick={() => setEnrolling(true)}>
      {t.enrol}
    </Button>
  );
  return (
    <Page title={t.title} actions={enrol}>
      {search}
      <Loaded load={schema}>{(data) => <Views schema={data} />}</Loaded>
      {isEnrolling && schema.data ? (
        <EnrolDialog schema={schema.data} onOpen={(oneId) => go('person', oneId)} onClose={() => setEnrolling(false)} />
      ) : (
        <Allowances />
      )}
    </Page>
  );
}
