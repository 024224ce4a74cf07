/** The results in money: the answer first, and its caveats afterwards. The gateway computes all figures. */
import type { CampaignResults, Estimate, VariantResults } from 'openapi';
import type { ComponentChildren, JSX } from 'preact';
import * as format from '../../core/format';
import { serverText } from '../../core/refusals';
import { sentences, texts } from '../../core/texts';
import { Badge, Bars, type Column, Table } from '../../ui/data';
import { Card, Stat } from '../../ui/layout';
import { stepName } from './parts';

export const figures = texts({
  sales: ['Sales', '销售额'],
  extra: ['Extra sales', '多卖了'],
  entered: ['Entered', '进入人数'],
  sent: ['Messages sent', '发送条数'],
  delivered: ['Delivered', '送达条数'],
  bought: ['Buyers', '下单人数'],
  coupons: ['Coupons used', '用券张数'],
  cost: ['Cost of messages', '消息费用'],
  soFar: ['So far', '统计中'],
});

const t = texts({
  more: [(sum: string) => `It works: about ${sum} more than without it.`, (sum: string) => `有效果：比不做多卖了约 ${sum}。`],
  less: [(sum: string) => `It sold about ${sum} less than without it.`, (sum: string) => `效果不好：比不做少卖了约 ${sum}。`],
  unclear: ['No clear difference from the control group.', '和对照组相比，没有明显差别。'],
  too_small: ['Too few members to tell if it works.', '人数太少，还看不出是否有效。'],
  too_early: ['It is too early to tell if it works.', '时间还短，暂时看不出是否有效。'],
  sold: [
    (n: string, sum: string) => `Buyers: ${n}, with sales of ${sum}.`,
    (n: string, sum: string) => `${n} 人下单，销售额 ${sum}。`,
  ],
  none: ['needs a control group', '需要设置对照组'],
  range: [
    (low: string, high: string) => `likely ${low} to ${high}`,
    (low: string, high: string) => `很可能在 ${low} 至 ${high} 之间`,
  ],
  rough: ['only a first figure', '初步数字，仅供参考'],
  net: [(sum: string) => `after ${sum} of coupons`, (sum: string) => `已扣除优惠 ${sum}`],
  rate: [(share: string) => `${share} of those who entered`, (share: string) => `下单率 ${share}`],
  messages: [(n: string) => `for ${n} messages`, (n: string) => `共 ${n} 条`],
  perhaps: [(n: string) => `at most, if the ${n} unknown were sent`, (n: string) => `上限，含 ${n} 条可能已发送的消息`],
  unknown: ['Perhaps sent', '可能已发送'],
  treated: ['Target group', '目标组人数'],
  stopped: [
    (n: string) => `The early end stopped ${n} members. They still count, so that the groups stay comparable.`,
    (n: string) => `有 ${n} 位会员因提前结束而未走完流程。为了与对照组可比，他们仍计入统计。`,
  ],
  return: [(n: string) => `${n} times its coupons and messages`, (n: string) => `是优惠和消息费用的 ${n} 倍`],
  funnel: ['From the audience to the order', '从参与到下单'],
  test: [(step: string) => `A/B test “${step}”`, (step: string) => `A/B 测试：${step}`],
  variant: ['Variant', '分组'],
  mean: ['Sales a member', '人均销售额'],
  wins: [
    (one: string, other: string, sum: string) => `${one} beats ${other} by ${sum} a member`,
    (one: string, other: string, sum: string) => `${one} 组胜过 ${other} 组，人均多卖 ${sum}`,
  ],
  even: [
    (one: string, other: string) => `${one} and ${other} do not differ clearly`,
    (one: string, other: string) => `${one} 组和 ${other} 组没有明显差别`,
  ],
  open: [
    (one: string, other: string) => `No winner yet between ${one} and ${other}`,
    (one: string, other: string) => `${one} 组和 ${other} 组暂未分出胜负`,
  ],
  window: [
    (n: number) => `Orders count for ${n} days after each member’s entry, less their refunds.`,
    (n: number) => `统计每位会员进入后 ${n} 天内的订单，已扣除退款。`,
  ],
  running: ['Some of those days are not over, so the figures still change.', '部分会员的观察期未满，数字还会变化。'],
  control: [
    (n: string) => `Extra sales compare with the ${n} members of the control group.`,
    (n: string) => `“多卖了”是与 ${n} 位对照组会员比较得出的。`,
  ],
  sure: ['The range is right 95 times in 100.', '所给范围有 95% 的把握。'],
  noControl: [
    'Without a control group, the sales include what members would have bought anyway.',
    '没有对照组，销售额中包含会员本来就会买的部分。',
  ],
  trial: ['The trial channel has sent nothing, so no member has read these messages.', '消息走的是试用通道，没有真实发给会员。'],
  failed: [(n: string) => `Messages that the provider could not deliver: ${n}.`, (n: string) => `有 ${n} 条消息未能送达。`],
});

/** An estimate without a verdict is no answer, so lists leave it out or mark it. */
export const isDecided = (estimate?: Estimate): boolean => estimate?.verdict === 'more' || estimate?.verdict === 'less';

function Test({ step, variants, currency }: CampaignResults['variants'][number] & { currency: string }): JSX.Element {
  const money = (n: number): string => format.price(n, currency);
  const first = variants[0]?.name ?? '';
  const columns: Column<VariantResults>[] = [
    { title: t.variant, cell: ({ name }) => <strong>{name}</strong> },
    { title: figures.entered, number: true, wideOnly: true, cell: ({ people }) => format.number(people) },
    { title: figures.bought, number: true, cell: ({ bought }) => format.number(bought) },
    { title: figures.sales, number: true, cell: ({ sales }) => money(sales) },
    { title: t.mean, number: true, cell: ({ mean }) => (mean === null ? '–' : money(mean)) },
  ];
  const verdicts = variants.slice(1).map(({ name, difference }) => {
    const { verdict, value } = difference ?? {};
    const [winner, loser] = verdict === 'less' ? [name, first] : [first, name];
    if (isDecided(difference)) return t.wins(winner, loser, money(Math.abs(value ?? 0)));
    return t[verdict === 'unclear' ? 'even' : 'open'](first, name);
  });
  const title = t.test(stepName(step));
  return (
    <Card flush title={title}>
      {verdicts.map((text) => <p key={text} class="automations-verdict">{text}</p>)}
      <Table label={title} columns={columns} rows={variants} />
    </Card>
  );
}

interface Props {
  results: CampaignResults;
  /** Members who were under way at its end. */
  stopped?: number;
  children: ComponentChildren;
}

export function Effect({ results, stopped, children }: Props): JSX.Element {
  const { extra_sales: extra, sent, unknown = 0, bought, cost, coupon_amount, currency, control } = results;
  const money = (n: number): string => format.price(n, currency, Math.abs(n) < 1000 ? 2 : 0);
  const treated = results.entered - control;
  const { value = null, low = null, high = null, verdict } = extra ?? {};
  const answer =
    verdict === 'more' || verdict === 'less' ? t[verdict](money(Math.abs(value ?? 0))) : verdict && t[verdict];
  const range = low === null || high === null ? value !== null && t.rough : t.range(money(low), money(high));
  const spent = cost + coupon_amount;
  const gain = verdict === 'more' && value && spent > 0 && <div>{t.return(format.number(value / spent, 1))}</div>;
  const funnel: [string, number | undefined][] = [
    [control > 0 ? t.treated : figures.entered, treated],
    [figures.sent, sent > 0 ? sent - unknown : undefined],
    [t.unknown, results.unknown],
    [figures.delivered, results.delivered],
    [figures.bought, bought],
    [figures.coupons, results.coupons_used || undefined],
  ];
  const rows = funnel.flatMap(([label, n]) => (n === undefined ? [] : { label, value: n }));
  const paidFor = unknown > 0 ? t.perhaps(format.number(unknown)) : t.messages(format.number(sent));
  const caveats = [
    results.trial && t.trial,
    !!results.failed && t.failed(format.number(results.failed)),
    !!stopped && t.stopped(format.number(stopped)),
    t.window(results.days),
    results.so_far && t.running,
    extra ? t.control(format.number(control)) : t.noControl,
    low !== null && t.sure,
    ...results.notes.map((note, i) => serverText(note, results.notes_parts?.[i])),
  ];
  return (
    <>
      <p class="automations-answer">
        {sentences(t.sold(format.number(bought), money(results.sales)), answer)}{' '}
        {results.so_far && <Badge tone="accent">{figures.soFar}</Badge>}
      </p>
      <div class="stats">
        <Stat label={figures.sales} hint={coupon_amount > 0 && t.net(money(coupon_amount))}>
          {money(results.sales)}
        </Stat>
        <Stat label={figures.extra} hint={extra ? [range, gain] : t.none}>{value === null ? '–' : money(value)}</Stat>
        <Stat label={figures.bought} hint={t.rate(format.percent(bought, treated))}>{format.number(bought)}</Stat>
        {sent > 0 && <Stat label={figures.cost} hint={paidFor}>{money(cost)}</Stat>}
      </div>
      <div class="columns">
        {results.variants.map((test) => <Test key={test.step} {...test} currency={currency} />)}
        <Card title={t.funnel}><Bars rows={rows} /></Card>
      </div>
      <div class="automations-caveats muted small">
        <p>{sentences(...caveats)}</p>
        {children}
      </div>
    </>
  );
}
