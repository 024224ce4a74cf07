/** The form Earning rules: each rule as a sentence, and the dialog that writes one. */
import { Plus } from 'lucide-preact';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { dateBefore } from '../../core/days';
import { isBirthday } from '../../core/guesses';
import { common, texts } from '../../core/texts';
import { fieldName } from '../../core/words';
import { Button, Dialog } from '../../ui/controls';
import { Check, Checks, Choice, type Choices } from '../../ui/fields';
import { lacksLength, LengthInputs } from '../../ui/gifts';
import { Card } from '../../ui/layout';
import { Notice } from '../../ui/states';
import * as drafts from './draft';
import { Day, Figure, FirstRule, type FormProps, Tests } from './inputs';
import * as words from './sentences';
import { isUnfinished } from './where';

const { w } = words;
const t = texts({
  hint: ['Rules add up: double points are a second rule.', '各条规则叠加计算。如需会员日双倍积分，再加一条规则即可。'],
  add: ['New rule', '新建规则'],
  end: ['End today', '今日结束'],
  begun: [
    (day: string) => `The changed rule begins on ${day}, and the old one holds until the day before.`,
    (day: string) => `修改后的规则自 ${day} 起生效，此前仍按原规则。`,
  ],
  moved: ['Stored orders keep their points until they change.', '已有订单的积分在订单更新之前保持不变。'],
  zero: ['Amounts and numbers must be greater than 0.', '金额和数量须大于 0。'],
  event: ['Event', '事件'],
  counter: ['It gives', '发放'],
  of: ['It earns on', '按什么计算'],
  fixed: ['Each event', '每笔固定数量'],
  per: ['For each full (optional)', '每满多少（可不填）'],
  gain: ['How many', '发放数量'],
  from: ['First day', '开始日期'],
  until: ['Last day (optional)', '结束日期（可不填）'],
  when: ['Members’ day', '会员日'],
  any: ['Any day', '不限'],
  days: ['Days of the month', '每月指定日期'],
  weekdays: ['Days of the week', '每周指定日期'],
  level: ['Only these levels (optional)', '仅限这些等级（可不选）'],
  card: ['Only with these cards (optional)', '仅限持有这些会员卡（可不选）'],
  better: [
    'Of the rules by level and those by card, a member gets the greater sum.',
    '等级加成与会员卡加成不叠加，取较高者。',
  ],
  least: ['Least amount after refunds (optional)', '扣除退款后至少（可不填）'],
  coupon: ['Coupon', '优惠券'],
  lasts: ['Valid for', '有效期'],
  since: ['For orders from', '适用订单的起始日期'],
  ratedHint: [
    'Late orders, refunds and linked accounts then correct the points of later orders. Stored orders keep theirs.',
    '订单迟到、退款或账号合并后，自动更正其后订单的积分。已有的订单不受影响。',
  ],
  full: ['An event has at most 128 rules. Delete some that have ended.', '每个事件最多 128 条规则，请先删除已结束的规则。'],
  if: ['Conditions on the member', '会员条件'],
});

const RULES_MAX = 128;
const DAYS = Array.from({ length: 31 }, (_, i) => String(i + 1));
const named = (names: string[], nameOf: (name: string) => string): Choices =>
  [...new Set(names)].map((name) => [name, nameOf(name)]);

function basesOf(draft: drafts.Draft, event: string, chosen?: string): Choices {
  const { fields = {}, lines = {}, spread } = drafts.eventOf(draft, event);
  const numbers = (all: typeof fields): string[] => Object.keys(all).filter((n) => drafts.isNumber(all[n]));
  const ofLines = numbers(lines).concat(spread ?? []).map((name) => `line.${name}`);
  return named(numbers(fields).concat(ofLines, chosen ?? []), (name) => words.pathName(`${event}.${name}`));
}

type Gift = Pick<drafts.Rule, 'counter' | 'coupon' | 'grant'>;

/** The same for each length of a grant. */
const keyOf = ({ counter, coupon, grant }: Gift): string => [counter, coupon, grant?.card, grant?.level].join();

/** Only an event with a key can give more than counters. */
function giftsOf({ draft, kinds }: FormProps, isKeyed: boolean, chosen: Gift): Map<string, Gift> {
  const counters = draft.traits.filter(({ type }) => type === 'counter').map(({ name }) => name);
  const others = [
    ...kinds.map((coupon) => ({ coupon })),
    ...(draft.levels?.cards ?? []).map((card) => ({ grant: { card, months: 12 } })),
    ...drafts.levelsOf(draft).map((level) => ({ grant: { level, months: 12 } })),
  ];
  const all = [...[drafts.pointsOf(draft), ...counters].map((counter) => ({ counter })), ...(isKeyed ? others : [])];
  return new Map([...all, chosen].map((gift) => [keyOf(gift), gift]));
}

type Opened = [event: string, old?: drafts.Rule];

function RuleDialog({ opened, onClose, ...props }: FormProps & { opened: Opened; onClose: () => void }): JSX.Element {
  const { draft, today, change } = props;
  const [points, order, old] = [drafts.pointsOf(draft), drafts.orderOf(draft), opened[1]];
  const [event, setEvent] = useState(opened[0]);
  const [rule, setRule] = useState(old ?? drafts.plainRule(draft, points, today));
  const { counter, coupon, grant, days, weekdays, birthday } = rule;
  const set = (part: Partial<drafts.Rule>): void => setRule({ ...rule, ...part });
  const gain = rule.rate ?? rule.gives;
  const setGain = (of?: string, per?: number, n?: number): void =>
    set(of && per === undefined ? { of, per, rate: n, gives: undefined } : { of, per, rate: undefined, gives: n });
  const chooseEvent = (name: string): void => {
    setEvent(name);
    setRule({ counter: counter ?? points, gives: 1, from: rule.from });
  };
  const born = drafts.eventOf(draft, event).earn?.find((other) => other.birthday)?.birthday?.of ??
    draft.traits.find(isBirthday)?.name ?? 'birth';
  const hasBegun = old && drafts.hasBegun(props, event, old);
  const isKeyed = event === order || !!draft.events[event]?.key;
  const gifts = giftsOf(props, isKeyed, { counter, coupon, grant });
  const giftName = (gift: Gift): string =>
    (gift.counter ? '' : `${gift.coupon ? t.coupon : gift.grant?.card ? w.card : fieldName('level')} · `) +
    words.giftName(draft, gift);
  /** A rate that was meant for points must not give as many coupons. */
  const chooseGift = (key: string): void => {
    const gift = { counter: undefined, coupon: undefined, grant: undefined, ...gifts.get(key) };
    set({ ...gift, ...(counter && !gift.counter && { of: undefined, per: undefined, rate: undefined, gives: 1 }) });
  };
  const isFull = !old && (drafts.eventOf(draft, event).earn?.length ?? 0) >= RULES_MAX;
  const run = (): void => {
    change((work) => (old ? drafts.replaceRule(work, event, old, rule) : drafts.addRule(work.draft, rule, event)));
    onClose();
  };
  const hasZero = [gain, rule.per, rule.at_least].some((n) => n !== undefined && n <= 0);
  const isMoved = old && drafts.isMoved(old, rule);
  const begins = old && hasBegun && !isMoved ? drafts.successorsDay(today, old, rule) : rule.from;
  const disabled = hasZero || (days ?? weekdays)?.length === 0 || isUnfinished(rule.where) ||
    isUnfinished(rule.if) || lacksLength(grant) || isFull;
  return (
    <Dialog wide title={old ? w.edit : t.add} confirm={{ text: w.ok, run, disabled }} onClose={onClose}>
      <div class="programme-grid">
        {!old && (
          <Choice label={t.event} choices={named([order, ...Object.keys(draft.events)], fieldName)} value={event}
            onChange={chooseEvent} />
        )}
        <Choice label={t.of} choices={[...basesOf(draft, event, rule.of), ['', t.fixed]]} value={rule.of ?? ''}
          onChange={(of) => setGain(of || undefined, undefined, gain)} />
        {rule.of && <Figure step="any" label={t.per} value={rule.per} onChange={(n) => setGain(rule.of, n, gain)} />}
        <Choice label={t.counter} choices={[...gifts].map(([key, gift]) => [key, giftName(gift)])}
          value={keyOf(rule)} onChange={chooseGift} />
        {grant && (
          <div class="field">
            <span class="field-label">{t.lasts}</span>
            <div class="row"><LengthInputs grant={grant} onChange={(next) => set({ grant: next })} /></div>
          </div>
        )}
        <Figure required={!!(counter ?? rule.of)} step={rule.gives ? undefined : 'any'} label={t.gain} value={gain}
          onChange={(n) => setGain(rule.of, rule.per, n)} />
        {drafts.eventOf(draft, event).fields?.amount && (
          <Figure step="any" label={t.least} value={rule.at_least} onChange={(n) => set({ at_least: n })} />
        )}
        <Day required label={t.from} value={rule.from} onChange={(from) => set({ from })} />
        <Day label={t.until} min={hasBegun && isMoved && rule.from <= today ? dateBefore(today, -1) : begins}
          value={rule.until}
          onChange={(until) => set({ until })} />
        <Choice label={t.when} choices={[['', t.any], ['days', t.days], ['weekdays', t.weekdays]]}
          value={days ? 'days' : weekdays ? 'weekdays' : ''}
          onChange={(key) => set({ days: undefined, weekdays: undefined, ...(key && { [key]: [] }) })} />
      </div>
      {days && (
        <Checks title={t.days} options={named(DAYS, String)} values={days.map(String)}
          onChange={(chosen) => set({ days: chosen.map(Number) })} />
      )}
      {weekdays && (
        <Checks title={t.weekdays} options={named(words.WEEKDAYS, words.weekdayName)} values={weekdays}
          onChange={(chosen) => set({ weekdays: chosen })} />
      )}
      {isKeyed && (
        <div class="stack" key={event}>
          {draft.levels && !rule.card && (
            <Checks title={t.level} options={named(drafts.levelsOf(draft), (name) => words.levelName(draft, name))}
              values={rule.level ?? []} onChange={(level) => set({ level: level.length ? level : undefined })} />
          )}
          {draft.levels?.cards && !rule.level && (
            <Checks title={t.card} options={named(draft.levels.cards, (name) => words.cardName(draft, name))}
              values={rule.card ?? []} onChange={(card) => set({ card: card.length ? card : undefined })} />
          )}
          {rule.card && counter && <p class="muted small">{t.better}</p>}
          <div class="row">
            <Check label={w.first} checked={!!rule.first} onChange={(isOn) => set({ first: isOn || undefined })} />
            {(['day', 'month'] as const).map((span) => (
              <Check key={span} label={w[span]} checked={birthday?.in === span}
                onChange={(isOn) => set({ birthday: isOn ? { ...birthday, of: born, in: span } : undefined })} />
            ))}
            {birthday && (
              <Check label={w.once} checked={!!birthday.once}
                onChange={(isOn) => set({ birthday: { ...birthday, once: isOn ? 'year' : undefined } })} />
            )}
          </div>
          <Tests label={t.if} subjects={words.memberSubjects(draft)} value={rule.if} onChange={(v) => set({ if: v })} />
        </div>
      )}
      <Tests key={`${event}.${rule.of}`} label={w.where} subjects={words.eventSubjects(draft, event, rule.of)}
        value={rule.where} onChange={(where) => set({ where })} />
      {!disabled && <Notice tone="accent">{words.ruleWords(draft, event, rule)}</Notice>}
      {isFull && <Notice tone="warn">{t.full}</Notice>}
      {hasZero && <Notice tone="warn">{t.zero}</Notice>}
      {hasBegun && begins && <p class="muted">{isMoved ? t.moved : t.begun(begins)}</p>}
    </Dialog>
  );
}

function Rated({ draft, change }: FormProps): JSX.Element | null {
  const { rated } = drafts.eventOf(draft);
  const set = (from: string): void => change((work) => {
    drafts.declareOrder(work.draft).rated = { from };
  });
  if (!rated) return null;
  return (
    <div class="stack tight">
      <b>{w.rated}</b>
      <p class="muted small">{t.ratedHint}</p>
      <div class="programme-grid">
        <Day required label={t.since} value={rated.from} onChange={(from) => from && set(from)} />
      </div>
    </div>
  );
}

export function Rules(props: FormProps): JSX.Element {
  const { draft, today, change } = props;
  const [opened, open] = useState<Opened>();
  const rows = drafts.rulesOf(draft).map(([event, rule], i) => {
    const hasBegun = drafts.hasBegun(props, event, rule);
    const isOver = hasBegun && rule.until !== undefined && rule.until <= today;
    const sentence = words.ruleWords(draft, event, rule);
    return (
      <div key={i} class={`row programme-item ${isOver ? 'muted' : ''}`} role="group" aria-label={sentence}>
        <div class="grow">{sentence}<p class="muted small">{words.spanWords(rule)}</p></div>
        {!isOver && <Button little onClick={() => open([event, rule])}>{w.edit}</Button>}
        {!(isOver && rule.until === today && rule.from < today) && (
          <Button little onClick={() => change((work) => drafts.replaceRule(work, event, rule))}>
            {hasBegun && !isOver ? t.end : common.delete}
          </Button>
        )}
      </div>
    );
  });
  const add = <Button icon={Plus} onClick={() => open([drafts.orderOf(draft)])}>{t.add}</Button>;
  return (
    <Card title={w.rules} hint={t.hint} actions={add}>
      <FirstRule {...props} counter={drafts.pointsOf(draft)} />
      <Rated {...props} />
      {rows}
      {opened && <RuleDialog {...props} opened={opened} onClose={() => open(undefined)} />}
    </Card>
  );
}
