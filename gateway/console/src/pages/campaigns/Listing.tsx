/** The campaigns with their stored results. Their sales are never added up, because one order may follow two. */
import { FlaskConical, Megaphone, Plus, Send, Ticket } from 'lucide-preact';
import type { CampaignResults, Campaigns } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { titles } from '../../app/pages';
import { get } from '../../core/api';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { go, href } from '../../core/route';
import { may } from '../../core/session';
import { common, texts } from '../../core/texts';
import { Button, Tabs } from '../../ui/controls';
import { type Column, Table } from '../../ui/data';
import { Card, Page } from '../../ui/layout';
import { Empty, Loaded } from '../../ui/states';
import { Select } from '../audiences/inputs';
import type { Campaign } from '../automations/answers';
import { figures, isDecided } from '../automations/Effect';
import { State, stateName, titleOf } from '../automations/parts';
import { AllPauses } from '../automations/Pauses';
import { Calendar } from './Calendar';
import './campaigns.css';

const t = texts({
  hint: ['Reach an audience once, and see what it has sold.', '向一批会员发消息、发券，再看带来了多少销售。'],
  new: ['New campaign', '新建活动'],
  view: ['View', '视图'],
  list: ['List', '列表'],
  calendar: ['Calendar', '日历'],
  state: ['State', '状态'],
  all: ['All states', '全部状态'],
  none: ['No campaigns here yet', '还没有活动'],
  noMatch: ['No campaign is in this state', '没有这个状态的活动'],
  automation: ['was an automation', '原为自动化'],
  unsure: ['not certain', '尚不确定'],
  stored: [
    'These figures are renewed hourly on the first day, and then daily. Open a campaign for the latest.',
    '列表中的数字首日每小时更新，之后每天更新；点开活动可看最新数字。',
  ],
  starters: ['Start from an example', '快速开始'],
  message: ['Send a message', '群发消息'],
  messageHint: ['One SMS or WeChat message', '向会员发一条短信或微信消息'],
  coupon: ['A coupon with a message', '发券并通知'],
  couponHint: ['Give a coupon, and tell the member', '先发优惠券，再发消息告知'],
  messages: ['Compare two messages', 'A/B 测试：两条消息'],
  messagesHint: ['See which text sells more', '看哪条文案卖得更多'],
  coupons: ['Compare two coupons', 'A/B 测试：两张券'],
  couponsHint: ['See which offer sells more', '看哪种优惠卖得更多'],
});

const STATES = ['draft', 'scheduled', 'running', 'paused', 'ended'];
const STARTERS = { message: Send, coupon: Ticket, messages: FlaskConical, coupons: FlaskConical };
const PAGE = 50;

function columnsOf(): Column<Campaign>[] {
  const figure =
    (title: string, cell: (of: CampaignResults) => JSX.Element | string, wideOnly = true): Column<Campaign> =>
    ({ title, number: true, wideOnly, cell: (row) => (row.figures ? cell(row.figures) : '–') });
  const extra = ({ extra_sales, currency }: CampaignResults): JSX.Element | string => {
    if (typeof extra_sales?.value !== 'number') return '–';
    const sum = format.price(extra_sales.value, currency, 0);
    return isDecided(extra_sales) ? <b>{sum}</b> : <span class="muted">{sum}<div class="small">{t.unsure}</div></span>;
  };
  return [
    {
      title: common.name,
      cell: ({ name, title, at, owner, kind }) => (
        <>
          <a class="audiences-name" href={href('campaigns', 'saved', name)}>{titleOf(name, title)}</a>
          <span class="muted small">
            {[at && format.time(Date.parse(at)), owner?.replace(/^\w+:/, ''), kind === 'automation' && t.automation]
              .filter(Boolean).join(' · ')}
          </span>
        </>
      ),
    },
    { title: t.state, cell: ({ state }) => <span class="unbroken"><State state={state} /></span> },
    figure(figures.sent, ({ sent, unknown = 0 }) => format.number(sent - unknown)),
    figure(figures.bought, ({ bought }) => format.number(bought)),
    figure(figures.sales, ({ sales, currency }) => format.price(sales, currency, 0), false),
    figure(figures.extra, extra),
    figure(figures.cost, ({ cost, currency }) => format.price(cost, currency)),
  ];
}

function List({ state, day }: { state: string; day?: string }): JSX.Element {
  const [cursors, setCursors] = useState<string[]>([]);
  const read = async (signal: AbortSignal): Promise<Campaigns> => {
    const pages = await Promise.all(['', ...cursors].map((cursor) => {
      const query = Object.entries({ limit: `${PAGE}`, state, from: day ?? '', to: day ?? '', cursor });
      return get<Campaigns>(`/v1/campaigns?${new URLSearchParams(query.filter(([, value]) => value))}`, signal);
    }));
    return { campaigns: pages.flatMap((page) => page.campaigns), cursor: pages.at(-1)?.cursor };
  };
  const load = useLoad(read, [cursors], { keep: true });
  return (
    <Card flush title={day}>
      <Loaded load={load}>
        {({ campaigns, cursor }) => (
          <>
            {campaigns.length > 0 && <Table label={titles.campaigns} columns={columnsOf()} rows={campaigns} />}
            {campaigns.length === 0 && !cursor && <Empty icon={Megaphone} title={state ? t.noMatch : t.none} />}
            {cursor && (
              <div class="audiences-more">
                <Button kind="quiet" disabled={load.isLoading} onClick={() => setCursors([...cursors, cursor])}>
                  {common.more}
                </Button>
              </div>
            )}
            {campaigns.length > 0 && <p class="settings-foot muted small">{t.stored}</p>}
          </>
        )}
      </Loaded>
    </Card>
  );
}

const Starters = (): JSX.Element => (
  <section class="campaigns-starters" aria-label={t.starters}>
    {(Object.keys(STARTERS) as (keyof typeof STARTERS)[]).map((starter) => {
      const Icon = STARTERS[starter];
      return (
        <div key={starter} class="card automations-template usable">
          <Icon size={34} />
          <div>
            <a class="audiences-name" href={href('campaigns', 'new', starter)}>{t[starter]}</a>
            <p class="muted small">{t[`${starter}Hint`]}</p>
          </div>
        </div>
      );
    })}
  </section>
);

export function Listing({ view, date = '' }: { view: string; date?: string }): JSX.Element {
  const [state, setState] = useState('');
  const isCalendar = view === 'calendar';
  const day = view === 'day' ? date : undefined;
  const add = may('automate') && (
    <Button kind="primary" icon={Plus} onClick={() => go('campaigns', 'new')}>{t.new}</Button>
  );
  const states = STATES.map((one): [string, string] => [one, stateName(one)]);
  return (
    <Page title={titles.campaigns} hint={t.hint} actions={add}>
      <AllPauses />
      {may('automate') && !isCalendar && <Starters />}
      <div class="row">
        <Tabs label={t.view} tabs={[['list', t.list], ['calendar', t.calendar]]} value={isCalendar ? view : 'list'}
          onChange={(to) => go('campaigns', to)} />
        <span class="grow" />
        {!isCalendar && <Select label={t.state} value={state} options={[['', t.all], ...states]} onChange={setState} />}
      </div>
      {isCalendar && <Calendar month={/^\d{4}-(0[1-9]|1[0-2])$/.test(date) ? date : format.today().slice(0, 7)} />}
      {!isCalendar && <List key={`${state}/${day}`} state={state} day={day} />}
    </Page>
  );
}
