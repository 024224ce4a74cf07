/** Gives a coupon of a kind, a level or a card, or claims a reward for the member. Each uses a daily allowance. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import * as format from '../../../core/format';
import { canBeGiven, type Kind, useKinds, validityOf, worthOf } from '../../../core/kinds';
import { useLoad } from '../../../core/load';
import type { Schema } from '../../../core/schema';
import { isGuide } from '../../../core/session';
import { sentences, texts } from '../../../core/texts';
import { fieldName, valueName } from '../../../core/words';
import { Choice, type Choices, Entry } from '../../../ui/fields';
import { Loaded, Notice } from '../../../ui/states';
import { claimOf, joined } from '../../coupons/words';
import { Left, useAllowances } from '../Allowances';
import type { Reason } from '../changes/reason';
import { readProfile } from '../reads';
import { AdjustDialog, type AdjustProps } from './AdjustDialog';

const t = texts({
  give: ['Give a coupon', '送优惠券'],
  giveOne: ['Give one', '赠送 1 张'],
  claim: ['Claim a reward', '代客兑换'],
  claimOne: ['Claim one', '兑换 1 张'],
  coupon: ['Coupon', '优惠券'],
  noKind: ['No coupon is on offer at present.', '目前没有可选的优惠券。'],
  had: [
    (all: number, unused: number) => `The member has had ${all} of this kind, and holds ${unused} unused.`,
    (all: number, unused: number) => `该会员已得到过 ${all} 张这种券，其中 ${unused} 张未使用。`,
  ],
  unlimited: ['The limit on claims does not stop a gift.', '赠送不受每人限领的限制。'],
  balance: [(of: string, n: string) => `${of}: ${n}`, (of: string, n: string) => `当前${of}：${n}`],
  noAllowance: [
    'Your account has no daily allowance for this. An admin can give it one under Settings.',
    '您的账号没有此项的每日额度。请管理员在“设置”中为账号添加额度。',
  ],
  grant: ['Give a level or a card', '赠送等级或会员卡'],
  grantIt: ['Give it', '确认赠送'],
  what: ['Level or card', '等级或会员卡'],
  length: ['Length', '时长'],
  days: ['Days', '天数'],
  months: ['Months', '月数'],
  until: ['Last day', '截止日期'],
  lasting: ['No end', '长期有效'],
  grantHint: [
    'A card begins after the days that she already has. A given level never lowers a higher one.',
    '会员卡的时长接在已有期限之后。赠送的等级不会降低更高的现有等级。',
  ],
});

const REASONS: Reason[] = ['goodwill', 'missing_order', 'correction', 'customer_request', 'other'];

/** The rest of one allowance, and whether it is known to be too small. */
function useRest(name: string): { note?: JSX.Element; isSpent: boolean; reload: () => void } {
  const { data, reload } = useAllowances();
  const own = data?.find((allowance) => allowance.name === name);
  const note = data && (own ? <Left of={[own]} /> : <Notice tone="warn">{t.noAllowance}</Notice>);
  return { note, isSpent: data !== undefined && !own?.left, reload };
}

/** Titles need not be unique. */
const choicesOf = (kinds: Kind[]): Choices => {
  const titles = kinds.map(({ definition }) => definition.title);
  return kinds.map(({ name, definition: { title } }) => [
    name,
    titles.indexOf(title) === titles.lastIndexOf(title) ? title : `${title} (${name})`,
  ]);
};

const Terms = ({ kind: { definition } }: { kind: Kind }): JSX.Element => (
  <p>{joined(worthOf(definition), validityOf(definition.valid), definition.text)}</p>
);

function Had({ oneId, kind }: { oneId: string; kind: Kind }): JSX.Element | null {
  const { data } = useLoad((signal) => readProfile(oneId, ['coupons(all)'], signal), [oneId]);
  const all = data?.coupons?.filter(({ name, number }) => number && name === kind.name) ?? [];
  if (all.length === 0) return null;
  const unused = all.filter(({ state }) => state === 'unused');
  const text = sentences(t.had(all.length, unused.length), kind.definition.claim?.each && t.unlimited);
  return <Notice tone="warn">{text}</Notice>;
}

/** `counters` are the coupons on counters that the account may give too. */
export function GiveDialog({ counters, ...props }: AdjustProps & { counters: string[] }): JSX.Element {
  const load = useKinds();
  const kinds = load.data?.filter(canBeGiven) ?? [];
  // No kind's name has a colon.
  const choices = choicesOf(kinds).concat(counters.map((name) => [`:${name}`, fieldName(name)]));
  const [chosen, setChosen] = useState<string>();
  const name = chosen ?? (load.data && choices[0]?.[0]) ?? '';
  const kind = kinds.find((other) => other.name === name);
  const rest = useRest(name.startsWith(':') ? name.slice(1) : 'coupons');
  const gift = kind ? { coupon: name } : { counters: { [name.slice(1)]: 1 } };
  return (
    <AdjustDialog {...props} title={t.give} confirm={t.giveOne} reasons={isGuide() ? [] : REASONS}
      isGift onRefused={rest.reload}
      change={name && !rest.isSpent ? { ...gift, ...(isGuide() && { reason: 'goodwill' }) } : null}>
      <Loaded load={load}>
        {() => (name ? <Choice label={t.coupon} choices={choices} value={name} onChange={setChosen} /> : t.noKind)}
      </Loaded>
      {kind && <Terms kind={kind} />}
      {kind && <Had oneId={props.oneId} kind={kind} />}
      {rest.note}
    </AdjustDialog>
  );
}

export function ClaimDialog({ balances, ...props }: AdjustProps & { balances?: Record<string, number> }): JSX.Element {
  const load = useKinds();
  const today = format.today();
  const kinds = (load.data ?? []).filter(
    (kind) => canBeGiven(kind) && kind.definition.claim && (kind.definition.claim.until ?? today) >= today,
  );
  const [chosen, setChosen] = useState<string>();
  // A refused claim is refused again under its request_id, even after the member has got the points.
  const [round, setRound] = useState(0);
  const kind = kinds.find(({ name }) => name === chosen) ?? kinds[0];
  const { points, counter = 'points' } = kind?.definition.claim ?? {};
  const choices = choicesOf(kinds);
  const rest = useRest('redeem');
  const onRefused = (): void => {
    setRound(round + 1);
    rest.reload();
  };
  return (
    <AdjustDialog {...props} title={t.claim} confirm={t.claimOne} reasons={[]} path="/v1/people/redeem" round={round}
      change={kind && !rest.isSpent ? { coupon: kind.name } : null} isGift onRefused={onRefused}>
      <Loaded load={load}>
        {() => (kind ? <Choice label={t.coupon} choices={choices} value={kind.name} onChange={setChosen} /> : t.noKind)}
      </Loaded>
      {kind && (
        <div class="stack tight">
          <Terms kind={kind} />
          <strong>{claimOf(kind.definition.claim, kind.left)}</strong>
          {points && <p>{t.balance(fieldName(counter), format.number(balances?.[counter] ?? 0))}</p>}
        </div>
      )}
      {rest.note}
    </AdjustDialog>
  );
}

/** As `level:gold` and `card:plus`. */
export const grantChoices = (schema?: Schema): Choices =>
  [
    ...(schema?.levels ?? []).map(({ name }) => ['level', name] as const),
    ...(schema?.level_rules?.cards ?? []).map((name) => ['card', name] as const),
  ].map(([of, name]) => [`${of}:${name}`, valueName(of, name)]);

export function GrantDialog({ choices, ...props }: AdjustProps & { choices: Choices }): JSX.Element {
  const [what, setWhat] = useState(choices[0]?.[0] ?? '');
  const [unit, setUnit] = useState<'days' | 'months' | 'until' | 'lasting'>('days');
  const [typed, setTyped] = useState('30');
  const rest = useRest('grants');
  const [, of = '', name] = /^(\w+):(.*)/.exec(what) ?? [];
  const length = unit === 'lasting' ? {} : { [unit]: unit === 'until' ? typed : Number(typed) };
  const isReady = !rest.isSpent && Object.values(length).every(Boolean);
  const choose = (other: typeof unit): void => {
    setUnit(other);
    setTyped(other === 'days' ? '30' : other === 'months' ? '12' : '');
  };
  return (
    <AdjustDialog {...props} title={t.grant} confirm={t.grantIt} reasons={REASONS} isGift onRefused={rest.reload}
      change={isReady ? { grant: { [of]: name, ...length } } : null}>
      <Choice label={t.what} hint={t.grantHint} choices={choices} value={what} onChange={setWhat} />
      <div class="person-pair">
        <Choice label={t.length} value={unit} onChange={choose}
          choices={(['days', 'months', 'until', 'lasting'] as const).map((one) => [one, t[one]])} />
        {unit !== 'lasting' && (
          <Entry key={unit} label={t[unit]} type={unit === 'until' ? 'date' : 'number'}
            value={typed} onChange={setTyped} />
        )}
      </div>
      {rest.note}
    </AdjustDialog>
  );
}
