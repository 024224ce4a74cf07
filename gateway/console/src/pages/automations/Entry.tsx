/** The settings of a journey's first card: who enters, when, how often, and within which budget. */
import type { JSX } from 'preact';
import * as format from '../../core/format';
import { session } from '../../core/session';
import { texts } from '../../core/texts';
import { valueName } from '../../core/words';
import type { Names } from '../../editor/names';
import { quoted } from '../../editor/tokens';
import { Field } from '../../ui/controls';
import { Choice, type Choices, Entry } from '../../ui/fields';
import { Card } from '../../ui/layout';
import { Sentence } from '../../ui/Sentence';
import { NumberInput, Select } from '../audiences/inputs';
import { Condition } from './Condition';
import { budgetedCounter, budgetedCoupon, type Draft, givenBy, mostBudget, takeBackOf } from './draft';
import { entryTitle } from './Journey';
import { countedName, froms, isGift, onces, words } from './parts';
import { HALF_HOURS, Quantity } from './times';

const t = texts({
  begins: ['It begins', '开始方式'],
  time: ['Time', '时间'],
  later: ['On a date', '指定日期'],
  datesHint: [
    'Those who join the audience after the last day get nothing. A message waits for its step’s hours.',
    '截止日期之后才加入人群的会员不会收到。消息只在步骤限定的时段内发送。',
  ],
  who: ['Send to', '发给谁'],
  rules: ['By rules', '自定义规则'],
  drawn: [
    'The audience is drawn once, at the start. Until then, it follows the saved audience.',
    '名单在活动开始时确定，之后不再变化；开始之前，随已保存的人群变化。',
  ],
  whenHint: ['A member enters as soon as this holds.', '会员一旦符合条件即进入。'],
  whenEmpty: ['Add a rule that says who enters.', '请添加进入规则。'],
  settings: ['Settings', '基本设置'],
  again: ['Those who still match enter again when the next period begins.', '下一周期开始时，仍符合条件的会员会再次进入。'],
  restHint: ['Since a member’s last step. Empty: none.', '从会员的上一个步骤算起；留空表示不限。'],
  brakeHint: [
    'It pauses before more would enter, as after a large import. Empty: no limit.',
    '即将超出上限时自动暂停（如大批量导入后）；留空表示不限。',
  ],
  control: ['Control group, in percent', '对照组比例（%）'],
  controlHint: [
    'They get nothing, so that you can measure the effect. 0: reach all.',
    '随机留出一部分人什么都不发，才能算出多卖了多少。0 表示全部发送。',
  ],
  budget: ['Budget of points', '积分预算'],
  budgetHint: ['It pauses before it would give more. Empty: no limit.', '即将超出预算时自动暂停；留空表示不限。'],
  couponBudget: [(name: string) => `Budget of the coupon “${name}”`, (name: string) => `“${name}”预算（张）`],
  coupons: ['Budget of coupons', '优惠券预算（张）'],
  grants: ['Budget of levels and cards', '等级和会员卡预算（次）'],
  counted: ['The budget counts', '预算对象'],
  takeBackHint: [
    'If a refund means that a member would not have entered, unused gifts are taken back. Empty: never.',
    '退款后若不再符合进入条件，则收回尚未使用的赠礼；留空表示不收回。',
  ],
  apart: [
    'Your budget must cover all gifts. Give them in one step, or in separate automations.',
    '预算须覆盖所有赠礼。请把它们放在同一个步骤中，或分别建立自动化。',
  ],
  ownBudget: [
    (most: string) => `It pauses before it would give more. Empty: your limit of ${most}.`,
    (most: string) => `即将超出预算时自动暂停；留空则按您的上限 ${most}。`,
  ],
  noBudget: [
    (name: string) => `Your account cannot give “${name}”. Remove that change, or ask an admin for a budget.`,
    (name: string) => `您的账号不能发放“${name}”。请删除该操作，或向管理员申请预算。`,
  ],
});

/** A marketer's limit for what the draft gives. */
export const ownLimit = (draft: Draft): number => mostBudget(draft, session.value?.budget);

function budgetHint(draft: Draft): string {
  const [counter, most] = [budgetedCounter(draft), ownLimit(draft)];
  if (!counter || session.value?.role !== 'marketer') return t.budgetHint;
  const lacking = givenBy(draft).find((name) => !session.value?.budget?.[name]);
  return lacking ? t.noBudget(countedName(lacking)) : most ? t.ownBudget(format.number(most)) : t.apart;
}

const choicesOf = <K extends string>(table: Record<K, string>): [K, string][] => Object.entries(table) as [K, string][];

interface Props {
  draft: Draft;
  /** Members may have entered. */
  hasBegun: boolean;
  names: Names;
  timeFault?: string;
  set: (part: Partial<Draft>) => void;
}

function Settings({ draft, hasBegun, names, set }: Props): JSX.Element {
  const [isCampaign, coupon] = [draft.at !== undefined, budgetedCoupon(draft, names.schema)];
  const often = { label: words.once, hint: ['ever', 'order'].includes(draft.once) ? undefined : t.again };
  const [given, counter = ''] = [givenBy(draft), budgetedCounter(draft)];
  const budget = coupon ? t.couponBudget(countedName(coupon)) : t[isGift(counter) ? counter : 'budget'];
  const number = (key: 'brake' | 'control' | 'budget', label: string, hint: string): JSX.Element => (
    <Field label={label} hint={hint}>
      <NumberInput label={label} value={draft[key] ?? ''} onChange={(value) => set({ [key]: value })} />
    </Field>
  );
  return (
    <div class="stack">
      {!isCampaign && (
        <fieldset class="stack" disabled={hasBegun || draft.ends !== undefined}>
          <Choice {...often} value={draft.once} choices={choicesOf(onces)} onChange={(once) => set({ once })} />
          <Choice label={words.from} value={draft.from} choices={choicesOf(froms)} onChange={(from) => set({ from })} />
        </fieldset>
      )}
      {draft.once !== 'ever' && (
        <Field label={words.rest} hint={t.restHint}>
          <div class="row">
            <Quantity
              label={words.rest}
              among={['d', 'h', 'min']}
              value={draft.rest ?? 'd'}
              onChange={(rest) => set({ rest })}
            />
          </div>
        </Field>
      )}
      {!isCampaign && number('brake', words.brake, t.brakeHint)}
      {number('control', t.control, t.controlHint)}
      {!hasBegun && given.length > 1 && (
        <Choice label={t.counted} value={counter} choices={given.map((name) => [name, countedName(name)])}
          onChange={(name) => set({ counter: name })} />
      )}
      {(given.length > 0 || draft.budget) && number('budget', budget, budgetHint(draft))}
      {!isCampaign && (given.length > 0 || draft.take_back) && (
        <Field label={words.take_back} hint={t.takeBackHint}>
          <NumberInput label={words.take_back} value={takeBackOf(draft).slice(0, -1)}
            onChange={(days) => set({ take_back: days && `${days}d` })} />
        </Field>
      )}
    </div>
  );
}

/** Of an automation that has a first or a last day. */
function Dates({ draft: { starts, ends }, set }: Props): JSX.Element {
  const begin = (day: string): void => set({ starts: day, ends: ends === starts ? day : ends });
  return (
    <>
      <div class="row">
        {starts !== undefined && <Entry type="date" label={words.starts} value={starts} onChange={begin} />}
        {ends !== undefined && (
          <Entry type="date" label={words.ends} value={ends} onChange={(to) => set({ ends: to })} />
        )}
      </div>
      <p class="muted small">{t.datesHint}</p>
    </>
  );
}

function Start({ draft: { at = 'now' }, timeFault, set }: Props): JSX.Element {
  const [day = '', time] = at.split('T');
  const tomorrow = `${format.dateBefore(format.today(), -1)}T10:00`;
  return (
    <div class="row">
      <Choice label={t.begins} choices={[['now', words.now], ['later', t.later]]} value={time ? 'later' : 'now'}
        onChange={(kind) => set({ at: kind === 'now' ? kind : tomorrow })} />
      {time && <Entry type="date" label={words.starts} value={day} onChange={(to) => set({ at: `${to}T${time}` })} />}
      {time && (
        <Field label={t.time} fault={timeFault}>
          <Select label={t.time} value={time} options={HALF_HOURS.slice(0, -1)}
            onChange={(to) => set({ at: `${day}T${to}` })} />
        </Field>
      )}
      {time && <span class="muted small">{format.zone()}</span>}
    </div>
  );
}

/** A saved audience takes one choice, and the rules beneath can narrow it. */
function Audience(props: Props): JSX.Element {
  const { draft: { when }, hasBegun, names, set } = props;
  if (hasBegun) return <p>{when ? <Sentence text={when} /> : words.everybody}</p>;
  const saved: Choices = names.segments.map((name) => [`segment(${quoted(name)})`, valueName('segment', name)]);
  const choices: Choices = [['', words.everybody], ...saved];
  if (!choices.some(([text]) => text === when)) choices.push([when, t.rules]);
  const onChange = (text: string): void => set({ when: text });
  return (
    <>
      {saved.length > 0 && <Choice label={t.who} choices={choices} value={when} onChange={onChange} />}
      <Condition takesAll label={words.audience} empty={words.everybody} names={names} text={when}
        onChange={onChange} />
      <Start {...props} />
    </>
  );
}

export function EntryPanel(props: Props): JSX.Element {
  const { draft, names, set } = props;
  const isCampaign = draft.at !== undefined;
  return (
    <>
      <Card title={entryTitle(draft)} hint={isCampaign ? t.drawn : t.whenHint}>
        <div class="stack">
          {isCampaign ? (
            <Audience {...props} />
          ) : (
            <Condition label={words.when} empty={t.whenEmpty} names={names} text={draft.when}
              onChange={(when) => set({ when })} />
          )}
          {(draft.starts ?? draft.ends) !== undefined && <Dates {...props} />}
        </div>
      </Card>
      <Card title={t.settings}>
        <Settings {...props} />
      </Card>
    </>
  );
}
