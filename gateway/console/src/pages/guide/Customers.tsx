/** A guide's customers, birthdays, sleepers and tasks. Top lists hold no listing, which all accounts would share. */
import { ChevronLeft, ChevronRight, UserPlus, Users } from 'lucide-preact';
import type { Count, Tasks } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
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
import { Empty, Failure, Loaded, Loading } from '../../ui/states';
import { mayAdjust } from '../person/adjust/rights';
import { Allowances } from '../person/Allowances';
import type { Parts } from '../person/answers';
import { Brief } from '../person/Brief';
import { isNote, NOTE } from '../person/Timeline';
import { money, ordersOf, TASK, taskName } from '../person/words';
import { EnrolDialog } from './EnrolDialog';
import { CONTACTS, type Filter, Filters, seesTags } from './Filters';
import './guide.css';

const PAGE = 20;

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
    (days: number) => `Birthday ${['today', 'tomorrow'][days] ?? `in ${days} days`}`,
    (days: number) => `${['今天', '明天'][days] ?? `${days} 天后`}生日`,
  ],
  contacted: [(day: string) => `Contacted ${day}`, (day: string) => `已联系 ${day}`],
  mark: ['Mark as contacted', '标记已联系'],
  note: ['Contacted.', '已联系。'],
  previous: ['Previous page', '上一页'],
  next: ['Next page', '下一页'],
});

const hints = texts({
  all: ['The latest buyers come first.', '最近购买的排在前面。'],
  birthdays: ['Today and in the next 6 days.', '今天起 7 天内过生日的客户。'],
  sleepers: ['Bought before, but not in the last 90 days. The best come first.', '买过，但近 90 天未购买，消费多的排在前面。'],
  task: ['Open a customer to finish the task.', '联系客户后，在客户页点击“完成”。'],
});

interface View {
  name: string;
  title: string;
  hint?: string;
  top: Omit<Top, 'limit'>;
}

function viewsOf(schema: Schema, open?: Tasks): [View, ...View[]] {
  const order = countedOrderOf(schema);
  const birth = schema.traits.find((trait) => trait.type === 'date' && isBirthday(trait));
  const last = order ? `last(${quoted(order.name)})` : ANY_ORDER;
  const views: [View, ...View[]] = [
    { name: 'all', title: t.all, hint: order && hints.all, top: { expr: 'true', sort: last } },
  ];
  if (birth) {
    const sort = `anniversary(${quoted(birth.name)})`;
    const top = { expr: `${sort} < 7`, sort, ascending: true };
    views.push({ name: 'birthdays', title: t.birthdays, hint: hints.birthdays, top });
  }
  if (order) {
    const [event, amount] = [quoted(order.name), moneyOf(order)];
    const sort = amount ? `sum(${event}.${quoted(amount)}, ever)` : `count(${event}, ever)`;
    const top = { expr: `${last} <= 90d ago`, sort };
    views.push({ name: 'sleepers', title: t.sleepers, hint: hints.sleepers, top });
  }
  for (const { name } of open?.tasks ?? []) {
    const [title, top] = [t.task(taskName(name)), { expr: `tag(${quoted(TASK + name)})`, sort: last }];
    views.push({ name: TASK + name, title, hint: hints.task, top });
  }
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

type Marking = { schema: Schema; onMarked: () => void };

/** The mark is a note. Its id is the day, so a second tap writes none. */
function Customer({ oneId, schema, due, onMarked }: Marking & { oneId: string; due: string | false }): JSX.Element {
  const [isMarked, setMarked] = useState(false);
  const mark = useAction(async () => {
    await post('/v1/people/adjust', { key: oneId, request_id: `contact-${format.today()}`, note: t.note });
    setMarked(true);
    onMarked();
  });
  const mayMark = schema.events.some(isNote) && mayAdjust('event', NOTE);
  return (
    <div class="guide-customer">
      <Brief key={isMarked} oneId={oneId} facts={(person) => [...purchasesOf(person, schema), ...contactOf(person)]}>
        {(due || mayMark) && <span class="guide-due small">{due}</span>}
      </Brief>
      {mayMark && <Button little disabled={isMarked} busy={mark.isBusy} onClick={mark.run}>{t.mark}</Button>}
      {mark.error && <Failure error={mark.error} />}
    </div>
  );
}

function List({ view, expr, schema, onMarked }: Marking & { view: View; expr: string }): JSX.Element {
  const [wanted, setWanted] = useKept(`customers.${expr}`, 1);
  const top = useLoad((signal) => readTop({ ...view.top, expr, limit: wanted * PAGE }, signal), [wanted]);
  const reload = (): void => {
    top.reload();
    onMarked();
  };
  const pages = Math.ceil(Math.min(top.data?.count ?? 0, TOP_MAX) / PAGE);
  const page = Math.min(wanted, pages);
  const from = (page - 1) * PAGE;
  return (
    <Loaded load={top}>
      {({ oneIds, values, partial }) => (
        <>
          {pages === 0 && !partial && <Empty icon={Users} title={t.nobody} />}
          <div class="person-briefs">
            {oneIds.slice(from).map((oneId, i) => {
              const due = view.name === 'birthdays' && t.birthday(Number(values[from + i]));
              return <Customer key={oneId} oneId={oneId} schema={schema} due={due} onMarked={reload} />;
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
  const tasks = useLoad(seesTags() ? (signal) => get<Tasks>('/v1/tasks', signal) : null, []);
  const views = viewsOf(schema, tasks.data);
  const [chosen, setChosen] = useKept('customers', 'all');
  const view = views.find(({ name }) => name === chosen) ?? (tasks.isLoading ? undefined : views[0]);
  const counts = useLoad(
    (signal) => Promise.all(views.map(exprOf).map((expr) => post<Count>('/v1/segments/count', { expr }, signal))),
    [filter, views.length],
  );
  const tabs = views.map(({ name, title }, i): [string, string] => {
    const answer = counts.data?.[i];
    return [name, answer && !answer.partial ? `${title} ${format.number(answer.count)}` : title];
  });
  if (!view) return <Loading />;
  return (
    <div class="stack tight guide-views" aria-busy={counts.isLoading || tasks.isLoading}>
      {tasks.error && <Failure error={tasks.error} onRetry={tasks.reload} />}
      <Tabs label={t.title} tabs={tabs} value={view.name} onChange={setChosen} />
      <Filters schema={schema} filter={filter} onChange={setFilter} />
      {view.hint && <p class="muted small">{view.hint}</p>}
      <List key={exprOf(view)} view={view} expr={exprOf(view)} schema={schema} onMarked={counts.reload} />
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
