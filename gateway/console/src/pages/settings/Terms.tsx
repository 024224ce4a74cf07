/** The restrictions that accounts and sources share. */
import type { AccountForm } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useKinds } from '../../core/kinds';
import { kindTitles } from '../../core/labels';
import type { Lines } from '../../core/saving';
import type { Schema } from '../../core/schema';
import { texts } from '../../core/texts';
import { consentName, menuName, menuNamespace, valueName } from '../../core/words';
import { quoted } from '../../editor/tokens';
import { Button } from '../../ui/controls';
import { Check, type Choices } from '../../ui/fields';
import { Sentence } from '../../ui/Sentence';
import { Notice } from '../../ui/states';
import { eventsOf } from './declared';
import { Adder, type Bind, choicesOf, enumsAmong, namesOf, Pairs } from './inputs';
import { Matches, Scope, scopeOf } from './Scope';
import { permissionName, words } from './words';

const t = texts({
  scope: ['Scope', '数据范围'],
  assign: ['Traits of enrolled customers', '新客归属'],
  assignHint: ['They must put the customer into the scope.', '录入会员时自动写入，须符合数据范围。'],
  daily: ['Daily allowances', '每日额度'],
  dailyHint: [
    'Adjusting points, giving coupons or levels, and claiming members need an allowance.',
    '未设置额度时，不能调整积分、发券、赠送等级或认领会员。',
  ],
  budget: ['Budget of each automation', '单个自动化的预算上限'],
  budgetHint: [
    'A gift without a budget cannot be given. It is not a total, and running automations keep theirs.',
    '未设置预算的积分、优惠券和等级不能发放。此上限不是总额，调低后不影响运行中的自动化。',
  ],
  monthly: ['Monthly allowance of her campaigns', '活动的每月额度'],
  monthlyHint: ['A campaign that could exceed it does not start.', '可能超出额度的活动不会启动。'],
  lists: ['Permissions for fields', '字段权限'],
  fields: ['Sees only', '仅可查看'],
  mask: ['Never sees', '不可查看'],
  write: ['Writes only', '仅可写入'],
  watch: ['Watches only', '仅可订阅'],
  commas: ['Names with commas between them', '名称之间用英文逗号分隔'],
  corrects: ['Allow changing name, gender, birthday and consent', '允许修改姓名、性别、生日和营销授权'],
  noCoupons: ['This account cannot give coupons or levels yet.', '该账号还不能发放优惠券或赠送等级。'],
  usual: ['Add the usual limits', '添加常用额度'],
  messages: ['Messages sent', '消息条数'],
  none: ['nothing', '无'],
});

const gifts = texts({
  coupons: ['Coupons given', '发券张数'],
  grants: ['Levels and cards given', '赠送等级和会员卡次数'],
});

const allowances = texts({
  redeem: ['Coupons used or claimed', '核销与代客兑换次数'],
  enrol: ['Enrolments', '录入会员次数'],
  claim: ['Claims', '认领会员次数'],
  reveal: ['Revealed phones', '查看完整号码次数'],
  people: ['Customers seen', '查看客户人数'],
});

/** What a role needs for its work with coupons. */
const USUAL: Record<string, [Paired, Record<string, string>]> = {
  desk: ['daily', { coupons: '20', grants: '5', redeem: '200' }],
  marketer: ['budget', { coupons: '10000', grants: '1000' }],
};

/** A list of what a guide writes replaces her usual rights, so it must repeat them. */
const CORRECTS = /^(id:(phone|member)|trait:(name|gender|birth)|tags|event:(note|task)|consent:marketing.*)$/;
const LISTS = ['fields', 'mask', 'write', 'watch'] as const;
type List = (typeof LISTS)[number];
type Paired = 'assign' | 'daily' | 'budget' | 'monthly';
type Terms = Pick<AccountForm, List | Paired | 'scope'>;

/** An absent list restricts nothing, whereas an empty one allows nothing. */
type Draft = Partial<Record<List, string>> & Record<Paired, Record<string, string>> & { scope: string };

const mapped = <A, B>(all: Record<string, A>, map: (value: A) => B): Record<string, B> =>
  Object.fromEntries(Object.entries(all).map(([name, value]) => [name, map(value)]));
const unlessEmpty = <T extends object>(all: T): T | undefined => (Object.keys(all).length ? all : undefined);
const allowanceName = (name: string): string =>
  new Map(Object.entries({ ...gifts, ...allowances, messages: t.messages })).get(name) ??
  kindTitles.get(name) ??
  menuName(name);

export const draftOf = (terms: Terms = {}): Draft => ({
  ...Object.fromEntries(LISTS.map((list) => [list, terms[list]?.join(', ')])),
  scope: terms.scope ?? '',
  assign: terms.assign ?? {},
  daily: mapped(terms.daily ?? {}, String),
  budget: mapped(terms.budget ?? {}, String),
  monthly: mapped(terms.monthly ?? {}, String),
});

export const termsOf = async (draft: Draft, schema: Schema, role?: string): Promise<Terms> => ({
  ...Object.fromEntries(LISTS.map((list) => [list, draft[list] === undefined ? undefined : namesOf(draft[list])])),
  scope: (await scopeOf(draft.scope, schema)) || undefined,
  assign: unlessEmpty(draft.assign),
  daily: unlessEmpty(mapped(draft.daily, Number)),
  budget: role === 'marketer' ? unlessEmpty(mapped(draft.budget, Number)) : undefined,
  monthly: role === 'marketer' ? unlessEmpty(mapped(draft.monthly, Number)) : undefined,
});

/** The text of an absent one is empty. */
const limitLines = (terms: Terms): Lines => [
  ...LISTS.map((list): Lines[0] => [t[list], terms[list] ? terms[list].map(permissionName).join(', ') || t.none : '']),
  ...(['daily', 'budget', 'monthly'] as const).map((key): Lines[0] =>
    [t[key], Object.entries(terms[key] ?? {}).sort().map(([name, n]) => `${allowanceName(name)} ${n}`).join(', ')]),
];

export const termsLines = (terms: Terms): Lines => [
  [t.scope, terms.scope ?? ''],
  [t.assign, Object.entries(terms.assign ?? {}).sort().map(([trait, value]) => valueName(trait, value)).join(', ')],
  ...limitLines(terms),
];

/** The lists and the allowances, in words. */
export const limitsOf = (terms: Terms): string[] =>
  limitLines(terms).filter(([, text]) => text).map((line) => line.join(': '));

export function TermsSummary({ terms }: { terms: Terms }): JSX.Element {
  return (
    <div class="settings-text">
      {terms.scope && <Sentence text={terms.scope} />}
      <div class="muted small">{limitsOf(terms).join(' · ')}</div>
    </div>
  );
}

function permissionsOf(schema: Schema, list: List): Choices {
  const group = (prefix: string, kind: string, all: Choices): Choices =>
    all.map(([name, text]) => [`${prefix}:${name}`, `${kind} · ${text}`]);
  const others = list === 'write' ? (['tags'] as const) : (['tags', 'level', 'channels'] as const);
  const consents = (schema.consents ?? []).filter((name) => list !== 'mask' || !name.includes('.'));
  const builtIn = [schema.coupon_event, schema.grant_event].flatMap((name) => (name ? { name } : []));
  const tables = (schema.tables ?? []).flatMap(({ name, columns }) => [
    { name },
    ...columns.map((column) => ({ name: `${name}.${column.name}` })),
  ]);
  return [
    ...group('id', words.identity, choicesOf(schema.identities, menuNamespace)),
    ...group('trait', words.trait, choicesOf(schema.traits)),
    ...group('event', words.event, choicesOf([...eventsOf(schema), ...builtIn])),
    ...group('consent', words.consent, consents.map((name) => [name, consentName(name)])),
    ...group('table', words.table, choicesOf(tables, (name) => permissionName(`table:${name}`))),
    ...others.map((name): [string, string] => [name, words[name]]),
  ];
}

interface Props {
  schema: Schema;
  bind: Bind<Draft>;
}

function ListInput({ schema, bind, list }: Props & { list: List }): JSX.Element {
  const { value, onChange } = bind(list);
  const add = (name: string): void => onChange([...new Set([...namesOf(value ?? ''), name])].join(', '));
  return (
    <div class="row">
      <Check label={t[list]} checked={value !== undefined} onChange={(is) => onChange(is ? '' : undefined)} />
      {value !== undefined && (
        <>
          <input
            class="grow"
            aria-label={t[list]}
            placeholder={t.commas}
            value={value}
            onInput={(event) => onChange(event.currentTarget.value)}
          />
          {list !== 'watch' && <Adder label={t[list]} choices={permissionsOf(schema, list)} onAdd={add} />}
        </>
      )}
    </div>
  );
}

function Monthly({ schema, bind }: Props): JSX.Element {
  const kinds = useKinds().data?.filter(({ ended }) => !ended) ?? [];
  const names = [...kinds, ...schema.traits.filter(({ type }) => type === 'counter')].map(({ name }) => name);
  const choices: Choices = ['messages', 'grants', ...names].map((name) => [name, allowanceName(name)]);
  return <Pairs label={t.monthly} hint={t.monthlyHint} type="number" choices={choices} {...bind('monthly')} />;
}

export function TermsInputs({ schema, bind, role }: Props & { role?: string }): JSX.Element {
  const [hadLists] = useState(LISTS.some((list) => bind(list).value !== undefined));
  const traits = (...types: string[]): Choices => choicesOf(schema.traits.filter(({ type }) => types.includes(type)));
  const given = [...traits('counter'), ...Object.entries(gifts)];
  const limited = [...given, ...Object.entries(allowances)];
  const assign = { ...bind('assign'), choices: traits('enum', 'string'), listingOf: enumsAmong(schema.traits) };
  const pairs = Object.entries(assign.value).filter(([, value]) => value);
  const assigned = pairs.map((pair) => pair.map(quoted).join(' = ')).join(' and ');
  /** A guide's new customers must fall into the scope. */
  const follow = (trait: string, values: string[]): void => {
    if (role !== 'guide' || !schema.traits.some(({ name, latest }) => name === trait && latest)) return;
    const { [trait]: old = '', ...others } = assign.value;
    if (!values.includes(old)) assign.onChange(values[0] ? { ...others, [trait]: values[0] } : others);
  };
  const daily = new Map([[`event:${schema.coupon_event}`, 'coupons'], [`event:${schema.grant_event}`, 'grants']]);
  const isNeeded = (name: string): boolean =>
    CORRECTS.test(name) || (daily.get(name) ?? name.replace(/^trait:/, '')) in bind('daily').value;
  const needed = permissionsOf(schema, 'write').map(([name]) => name).filter(isNeeded);
  const allow = (): void => bind('write').onChange(needed.join(', '));
  const [key = 'daily', usual] = USUAL[role ?? ''] ?? [];
  const addUsual = (): void => bind(key).onChange({ ...usual, ...bind(key).value });
  return (
    <>
      {usual && !('coupons' in bind(key).value) && (
        <Notice tone="accent" action={<Button little onClick={addUsual}>{t.usual}</Button>}>{t.noCoupons}</Notice>
      )}
      {role === 'marketer' && (
        <Pairs label={t.budget} hint={t.budgetHint} type="number" choices={given} {...bind('budget')} />
      )}
      {role === 'marketer' && <Monthly schema={schema} bind={bind} />}
      <Scope schema={schema} onPick={follow} required={role === 'guide'} {...bind('scope')} />
      <div class="settings-grid">
        <div class="field">
          <Pairs label={t.assign} hint={t.assignHint} {...assign} />
          {assigned !== bind('scope').value && <Matches text={assigned} schema={schema} />}
        </div>
        <Pairs label={t.daily} hint={t.dailyHint} type="number" choices={limited} {...bind('daily')} />
      </div>
      <details class="settings-more" open={hadLists}>
        <summary>{t.lists}</summary>
        {role === 'guide' && !bind('write').value && <Button little onClick={allow}>{t.corrects}</Button>}
        <div class="stack tight">
          {LISTS.map((list) => (
            <ListInput key={list} schema={schema} bind={bind} list={list} />
          ))}
        </div>
      </details>
    </>
  );
}
