/** Words and small parts that the pages of automations share. */
import { ChevronLeft } from 'lucide-preact';
import type { JSX } from 'preact';
import { titles } from '../../app/pages';
import { today } from '../../core/format';
import { href } from '../../core/route';
import { textOf, texts } from '../../core/texts';
import { consentName, menuName, valueName } from '../../core/words';
import { Badge } from '../../ui/data';
import { lengthText } from '../../ui/gifts';
import type { Tone } from '../../ui/states';
import type { Kind, Saved } from './answers';
import { partsOf, type StepDraft } from './draft';

export const words = texts({
  new: ['New automation', '新建自动化'],
  starts: ['First day', '开始日期'],
  ends: ['Last day to enter', '进入截止日期'],
  when: ['Entry', '进入条件'],
  audience: ['Audience and time', '人群和时间'],
  everybody: ['All members', '全部会员'],
  at: ['Start', '开始时间'],
  now: ['Now', '立即开始'],
  once: ['A member enters', '进入频次'],
  rest: ['Rest between runs', '再次进入的间隔'],
  brake: ['Brake: most entries a day', '每日进入上限'],
  take_back: ['Take gifts back after a refund, within days', '退款时收回赠礼的期限（天）'],
  coupons: ['Coupons', '优惠券'],
  grants: ['Levels and cards', '等级和会员卡'],
  from: ['Members who match already', '已符合条件的会员'],
  exit: ['Exit', '退出条件'],
  control: ['Control group', '对照组'],
});

export const onces = texts({
  ever: ['only once', '仅一次'],
  year: ['once a calendar year', '每个自然年一次'],
  month: ['once a calendar month', '每个自然月一次'],
  day: ['once a day', '每天一次'],
  order: ['once for each order', '每笔订单一次'],
});

export const WEEKDAYS = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'] as const;
export const weekdays = texts({
  mon: ['Mon', '周一'],
  tue: ['Tue', '周二'],
  wed: ['Wed', '周三'],
  thu: ['Thu', '周四'],
  fri: ['Fri', '周五'],
  sat: ['Sat', '周六'],
  sun: ['Sun', '周日'],
});

export const froms = texts({ now: ['are left out', '不进入'], start: ['enter at once', '立即进入'] });

export const units = texts({
  d: ['days', '天'],
  h: ['hours', '小时'],
  min: ['minutes', '分钟'],
  '/s': ['a second', '人/秒'],
  '/min': ['a minute', '人/分钟'],
  '/h': ['an hour', '人/小时'],
});

const t = texts({
  running: ['Running', '运行中'],
  starting: ['Starting', '启动中'],
  paused: ['Paused', '已暂停'],
  scheduled: ['Scheduled', '待开始'],
  draft: ['Draft', '草稿'],
  ended: ['Ended', '已结束'],
  variants: ['A/B test: members are drawn by lot', 'A/B 测试：会员随机分组'],
  branch: [(expr: string) => `${expr}?`, (expr: string) => `是否满足：${expr}`],
  over: ['Entry closed', '已截止'],
  template: [(name: string) => `template ${name}`, (name: string) => `模板 ${name}`],
  if: [(expr: string) => `if ${expr}`, (expr: string) => `仅当 ${expr}`],
  rate: [(rate: string) => `at most ${rate}`, (rate: string) => `最多 ${rate}`],
  post: [(name: string) => `send by ${name}`, (name: string) => `通过 ${name} 发送`],
  consent: [(name: string) => `with consent to ${name}`, (name: string) => `需授权：${name}`],
  tag: [(name: string) => `add the tag ${name}`, (name: string) => `添加标签“${name}”`],
  untag: [(name: string) => `remove the tag ${name}`, (name: string) => `移除标签“${name}”`],
  unset: [(name: string) => `clear ${name}`, (name: string) => `清空${name}`],
  skip: [(time: string) => `skipped if ${time} late`, (time: string) => `错过 ${time}就不再执行`],
  valid: [(time: string) => `points end after ${time}`, (time: string) => `发放 ${time}后到期`],
  give: [(name: string) => `give “${name}”`, (name: string) => `发放“${name}”`],
  comma: [', ', '，'],
});

export function quantityText(quantity: string): string {
  const [amount, unit] = partsOf(quantity);
  return `${amount} ${textOf(units, unit)}`.replace(/^(1 \w+)s$/, '$1');
}

/** Without the wait, which stands above the step's card. */
export function stepText(step: StepDraft, say: (expr: string) => string): string {
  if (step.lanes) return step.branch === undefined ? t.variants : step.branch.trim() && t.branch(say(step.branch));
  const changes = step.changes.filter(({ name }) => name).map(({ kind, name, value, grant = {} }) => {
    if (kind === 'coupon') return t.give(valueName('coupon.kind', name));
    if (kind === 'level' || kind === 'card') return t.give(valueName(kind, name)) + t.comma + lengthText(grant);
    if (kind === 'add') return `${menuName(name)} +${value}`;
    if (kind === 'set') return `${menuName(name)} = ${valueName(name, value)}`;
    return t[kind](kind === 'unset' ? menuName(name) : valueName('tag', name));
  });
  const parts = [
    step.if && t.if(say(step.if)),
    step.hours?.replace('..', '–'),
    step.days?.map((day) => weekdays[day]).join(' '),
    step.skip_after && t.skip(quantityText(step.skip_after)),
    ...changes,
    step.last_day && t.valid(quantityText(step.last_day)),
    step.post && t.post(step.post),
    step.template && t.template(step.template),
    step.consent && t.consent(consentName(step.consent)),
    step.rate && t.rate(quantityText(step.rate)),
  ];
  return parts.filter(Boolean).join(t.comma);
}

export const isGift = (counted?: string): counted is 'coupons' | 'grants' =>
  counted === 'coupons' || counted === 'grants';
/** Of what a budget counts. */
export const countedName = (counted: string): string => (isGift(counted) ? words[counted] : menuName(counted));
export const titleOf = (name: string, title?: string): string => title || valueName('automation', name);
export const stepName = (step: string): string => valueName('step', step);
export const isClosed = ({ definition: { ends } }: Pick<Saved, 'definition'>): boolean =>
  ends !== undefined && ends < today();

export const toneOf = (state: string): Tone =>
  (({ running: 'good', paused: 'warn', scheduled: 'accent' }) as Record<string, Tone>)[state] ?? 'plain';
export const stateName = (state: string): string => textOf(t, state);

export function State(
  { state, definition = {} }: { state: string; definition?: Partial<Saved['definition']> },
): JSX.Element {
  const { starts = '', ends = today() } = definition;
  const shown = state !== 'running' ? state : today() < starts ? 'scheduled' : ends < today() ? 'over' : state;
  return <Badge tone={toneOf(shown)}>{stateName(shown)}</Badge>;
}

export const Back = ({ kind }: { kind: Kind }): JSX.Element => (
  <a class="audiences-back" href={href(kind)}>
    <ChevronLeft size={14} />
    {titles[kind]}
  </a>
);
