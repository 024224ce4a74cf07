/** The way from an empty cluster to a first campaign. The cluster's state ticks off each step, whoever has taken it. */
import { Check, Users } from 'lucide-preact';
import type { Campaigns, Channels, Count, Programme } from 'openapi';
import type { JSX } from 'preact';
import { seesAutomations } from '../../app/pages';
import { get, post } from '../../core/api';
import { countedOrderOf } from '../../core/guesses';
import { useLoad } from '../../core/load';
import { href } from '../../core/route';
import { readSchema, type Schema } from '../../core/schema';
import { may } from '../../core/session';
import { firstRun } from '../../core/settings';
import { useStore } from '../../core/store';
import { texts } from '../../core/texts';
import { quoted, quotedPath } from '../../editor/tokens';
import { Button } from '../../ui/controls';
import { Card } from '../../ui/layout';
import { Empty, Loaded } from '../../ui/states';
import type { Draft } from '../programme/draft';
import { PurposeOffer } from '../settings/Safeguards';
import './firstRun.css';

const t = texts({
  title: ['Welcome to oneid', '欢迎使用 oneid'],
  progress: [
    (done: number, all: number) => `${done} of ${all} steps to your first campaign are done. Come back after each.`,
    (done: number, all: number) => `做完这 ${all} 步就能发出第一个活动，已完成 ${done} 步。每做完一步，请回到“概览”继续。`,
  ],
  done: ['Done', '已完成'],
  hide: ['Do not show this again', '不再显示'],
  nobody: ['There are no members yet.', '目前还没有会员。'],
  ask: ['Ask an administrator to import the first file.', '请联系管理员导入第一份文件。'],
  programme: ['Set up points and levels', '设置积分和等级'],
  programmeHow: [
    'Give both their rules before an import, so that members keep their levels.',
    '积分和等级都要先设好规则，导入时才能保留原有等级。',
  ],
  consent: ['Record consents', '记录短信授权'],
  consentHow: ['Messages reach only members who have said yes.', '消息只发给同意接收的会员。'],
  purpose: ['An import then reads a column of yes and no.', '添加后，导入时会读取“是否接收短信”这样的列。'],
  unanswered: ['No member has said yes yet. Import that column.', '还没有会员同意接收，请导入名单中的授权列。'],
  members: ['Import members', '导入会员'],
  membersHow: ['A CSV or Excel file with phones or cards.', 'Excel 或 CSV 均可，有手机号或卡号就行。'],
  orders: ['Import orders', '导入订单'],
  ordersHow: ['They give the sales, and the results of campaigns.', '有了订单，才能看销售额和活动效果。'],
  channel: ['Add a channel', '开通消息通道'],
  channelHow: ['SMS, WeChat, or a trial that sends nothing.', '短信或微信；也可以先用不真实发送的试用通道。'],
  campaign: ['Send a campaign', '发起第一个活动'],
  campaignHow: ['Send two texts, and see which sells more.', '发两条不同的文案，看哪条卖得更多。'],
});

const PLACES = {
  programme: ['programme'],
  consent: ['data', 'import', 'consents'],
  members: ['data', 'import', 'new'],
  orders: ['data', 'import', 'new'],
  channel: ['messages'],
  campaign: ['campaigns', 'new', 'messages'],
};

type Step = keyof typeof PLACES;
const STEPS = Object.keys(PLACES) as Step[];

interface State {
  schema: Schema;
  /** The consents of marketing, by any channel. */
  consents: string[];
  done: Record<Step, boolean>;
}

async function read(hasMembers: boolean, signal: AbortSignal): Promise<State> {
  const schema = await readSchema(signal);
  const order = countedOrderOf(schema);
  const consents = (schema.consents ?? []).filter((name) => /^marketing|\.(sms|wechat)$/.test(name));
  const anybody = async (expr?: string): Promise<boolean> =>
    !!expr && (await post<Count>('/v1/segments/count', { expr }, signal)).count > 0;
  const [{ programme }, hasYes, orders, { channels }, { campaigns }] = await Promise.all([
    get<Programme>('/v1/schema/programme', signal),
    anybody(consents.map((name) => `consent(${quotedPath(name)})`).join(' or ')),
    anybody(order && `count(${quoted(order.name)}, ever) >= 1`),
    get<Channels>('/v1/channels', signal),
    get<Campaigns>('/v1/campaigns', signal),
  ]);
  const { events = {}, levels } = programme as Partial<Draft>;
  const earned = Object.values(events).flatMap(({ earn = [] }) => earn.map(({ counter }) => counter));
  const done = {
    // Once there are members, their levels may come from another system.
    programme: earned.length > 0 && (hasMembers || !levels || earned.includes(levels.by)),
    consent: consents.length > 0 && (!hasMembers || hasYes),
    members: hasMembers,
    orders,
    channel: channels.length > 0,
    campaign: campaigns.some(({ state }) => state !== 'draft'),
  };
  return { schema, consents, done };
}

interface ListProps extends State {
  isEmpty: boolean;
  reload: () => void;
}

function List({ schema, consents, done, isEmpty, reload }: ListProps): JSX.Element | null {
  const next = STEPS.find((step) => !done[step]);
  if (!next) return null;
  const row = (step: Step, i: number): JSX.Element => {
    const offers = step === 'consent' && consents.length === 0;
    const lacksYes = step === 'consent' && !offers && !done.consent;
    return (
      <li key={step} class={done[step] ? 'done' : ''} aria-current={step === next ? 'step' : undefined}>
        <span class="first-run-mark">{done[step] ? <Check size={14} role="img" aria-label={t.done} /> : i + 1}</span>
        <div class="stack tight">
          <h3>{offers ? t[step] : <a href={href(...PLACES[step])}>{t[step]}</a>}</h3>
          {!done[step] && <p class="muted small">{lacksYes ? t.unanswered : t[`${step}How`]}</p>}
          {offers && <PurposeOffer schema={schema} channel="sms" effects={t.purpose} onAdded={reload} />}
        </div>
      </li>
    );
  };
  const hint = t.progress(STEPS.filter((step) => done[step]).length, STEPS.length);
  const hide = !isEmpty && <Button kind="quiet" little onClick={() => firstRun.set('hidden')}>{t.hide}</Button>;
  return <Card title={t.title} hint={hint} actions={hide}><ol class="first-run">{STEPS.map(row)}</ol></Card>;
}

/** Above a cluster's figures, a failed read shows nothing. */
export function FirstRun({ isEmpty, people }: { isEmpty: boolean; people: number }): JSX.Element | null {
  // A single person is the sample that `oneidctl init` suggests.
  const hasMembers = people > 1;
  const leads = may('manage') && seesAutomations();
  const isShown = useStore(firstRun) === 'shown' || isEmpty;
  const load = useLoad(leads && isShown ? (signal) => read(hasMembers, signal) : null, [hasMembers], { keep: true });
  const list = (state: State): JSX.Element => <List {...state} isEmpty={isEmpty} reload={load.reload} />;
  if (!isEmpty) return isShown && load.data ? list(load.data) : null;
  if (!leads) return <Card><Empty icon={Users} title={t.nobody}>{t.ask}</Empty></Card>;
  return <Loaded load={load}>{list}</Loaded>;
}
