/** The one form that makes or edits a kind. It edits the definition itself, so a key without an input stays. */
import { Plus, X } from 'lucide-preact';
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { call, get } from '../../core/api';
import * as format from '../../core/format';
import { orderOf } from '../../core/guesses';
import { type Definition, type Kind, readKinds, validityOf, worthOf } from '../../core/kinds';
import { useAction, useLoad } from '../../core/load';
import { atField, FieldError, type Lines, useSave } from '../../core/saving';
import { columnsAfter } from '../../core/tables';
import { common, texts } from '../../core/texts';
import { columnsFirst } from '../../core/unsent';
import { fieldName } from '../../core/words';
import { joinedFields, type Listing, type Names } from '../../editor/names';
import { quotedPath } from '../../editor/tokens';
import { codesOf } from '../../editor/values';
import { readNames } from '../../editor/vocabulary';
import { Button, Dialog, Field } from '../../ui/controls';
import { Check, Choice, Entry } from '../../ui/fields';
import { Loaded, Notice, toast } from '../../ui/states';
import { useUses } from '../../ui/Uses';
import { type Choices, ManyPicker } from '../audiences/Picker';
import { hasBlank } from '../audiences/tree';
import { Condition } from '../automations/Condition';
import { bytesOf } from '../automations/naming';
import { claimOf } from './words';

const t = texts({
  new: ['New coupon', '新建优惠券'],
  edit: ['Edit the coupon', '编辑优惠券'],
  title: ['Title', '券名'],
  titleHint: ['Members read it.', '会员会看到这个名称。'],
  name: ['Code', '编号'],
  nameHint: ['For tills and automations: a to z first, then also digits and _.', '供收银和自动化引用，以小写字母开头，可含数字和下划线。'],
  text: ['Terms (optional)', '使用说明（选填）'],
  worth: ['Benefit', '优惠方式'],
  off: ['Amount off', '减免金额'],
  percent: ['Percent off', '折扣（减免百分比）'],
  gift: ['Gift', '赠品'],
  minSpend: ['Minimum spend', '最低消费'],
  valid: ['Valid', '有效期'],
  relative: ['For some days after its issue', '发放后若干天'],
  dates: ['On fixed dates', '固定日期'],
  days: ['Days', '天数'],
  daysHint: ['7 days from 10 March end with 17 March.', '3 月 10 日发放、7 天有效，则用到 3 月 17 日。'],
  from: ['First day', '开始日期'],
  until: ['Last day', '结束日期'],
  fixed: [
    'It has been given, so its benefit and its days are fixed. Other changes also apply to the issued coupons.',
    '已有券发出，优惠方式和有效期不能再改。其他修改对已发出的券同样生效。',
  ],
  shops: ['Only in these shops', '限定店铺'],
  products: ['Only for some products', '限定商品'],
  only: [(field: string) => `Only ${field}`, (field: string) => `限定${field}`],
  field: ['Field', '字段'],
  remove: ['Remove the limit', '取消限定'],
  paste: ['Paste a list', '粘贴列表'],
  lines: ['One code or name on each line.', '每行一个编码或名称。'],
  claim: ['Members can claim it', '会员可以领取或兑换'],
  claimHint: ['These limits are for claims. They do not limit gifts.', '以下限制只针对领取，不限制自动化或客服发放。'],
  price: ['Price', '兑换所需'],
  counter: ['Paid in', '扣除'],
  free: ['Free', '免费'],
  each: ['Claims for each member', '每人限领'],
  eachHint: ['Coupons that a campaign or staff give do not count.', '只限制领取，活动和人工赠送的券不计入。'],
  stock: ['Stock', '库存'],
  unlimited: ['No limit', '不限'],
  claimUntil: ['Last day to claim', '领取截止日期'],
  who: ['Who may claim it', '领取条件'],
  everybody: ['All members', '全部会员'],
  saved: ['Saved.', '已保存。'],
  follows: ['They give the changed coupon from now on.', '它们今后发放的是修改后的优惠券。'],
  words: ['Enter some words, and at most 200 letters or 66 Chinese characters.', '请填写内容，最多 66 个汉字或 200 个字母。'],
  sameTitle: ['Another open coupon has this title. Choose one that tells them apart.', '已有一张未停发的优惠券使用该券名，请换一个以便区分。'],
  taken: ['Another coupon has this code. Choose another.', '该编号已被其他优惠券使用，请换一个。'],
  range: [(most: string) => `It must be above 0, and at most ${most}.`, (most: string) => `须大于 0，且不超过 ${most}。`],
  overMinimum: [
    'It is more than the minimum spend. Lower it, or raise or clear the minimum.',
    '减免金额大于最低消费。请调低金额，或调高、清空最低消费。',
  ],
  order: ['The last day is before the first day.', '结束日期不能早于开始日期。'],
  past: ['This day has passed.', '该日期已经过去。'],
});

const VALUES = ['off', 'percent', 'gift'] as const;
/** A longer list opens as a text. */
const CHIPS_MAX = 30;

interface AmountProps {
  label: string;
  hint?: string;
  value?: number;
  /** It takes decimals. */
  isMoney?: boolean;
  required?: boolean;
  placeholder?: string;
  onChange: (value?: number) => void;
}

/** The element keeps what is typed, such as 9.0 on the way to 9.05. */
const Amount = ({ label, hint, value, isMoney, onChange, ...rest }: AmountProps): JSX.Element => (
  <Field label={label} hint={hint}>
    <input type="number" min={0} step={isMoney ? 0.01 : 1} defaultValue={`${value ?? ''}`} {...rest}
      onInput={({ currentTarget: input }) => onChange(input.value ? Number(input.value) : undefined)} />
  </Field>
);

interface ListProps {
  label: string;
  choices: Choices;
  values: string[];
  onChange: (values: string[]) => void;
  children?: ComponentChildren;
}

function List({ children, ...props }: ListProps): JSX.Element {
  const { label, values, onChange } = props;
  const [isText, setText] = useState(values.length > CHIPS_MAX);
  const type = (text: string): void => onChange([...new Set(text.split('\n').map((s) => s.trim()).filter(Boolean))]);
  return (
    <div class="field">
      <span class="field-label">{label}</span>
      <div class="row">
        {children}
        {!isText && <ManyPicker {...props} />}
        {!isText && <Button little kind="quiet" onClick={() => setText(true)}>{t.paste}</Button>}
      </div>
      {isText && (
        <textarea rows={4} aria-label={label} placeholder={t.lines} defaultValue={values.join('\n')}
          onInput={(event) => type(event.currentTarget.value)} />
      )}
    </div>
  );
}

interface PartProps {
  draft: Definition;
  names: Names;
  set: (part: Partial<Definition>) => void;
}

function Worth({ draft, set, isFixed }: PartProps & { isFixed: boolean }): JSX.Element {
  const [value, setValue] = useState(VALUES.find((key) => key in draft) ?? 'off');
  const { valid } = draft;
  const isDays = 'days' in valid;
  const choose = (key: typeof value): void => {
    setValue(key);
    set({ off: undefined, percent: undefined, gift: undefined });
  };
  const setDay = (key: 'from' | 'until') => (day: string) => set({ valid: { ...valid, [key]: day || undefined } });
  return (
    <>
      <div class="coupons-grid">
        <fieldset disabled={isFixed}>
          <Choice label={t.worth} choices={VALUES.map((key) => [key, t[key]])} value={value} onChange={choose} />
          {value === 'gift' ? (
            <Entry required label={t.gift} value={draft.gift ?? ''} onChange={(gift) => set({ gift })} />
          ) : (
            <Amount key={value} required isMoney label={t[value]} hint={worthOf(draft)} value={draft[value]}
              onChange={(n) => set({ [value]: n })} />
          )}
        </fieldset>
        <Amount isMoney label={t.minSpend} placeholder={t.unlimited} value={draft.min_spend}
          onChange={(n) => set({ min_spend: n || undefined })} />
      </div>
      <fieldset class="coupons-grid" disabled={isFixed}>
        <Choice label={t.valid} choices={[['days', t.relative], ['dates', t.dates]]} value={isDays ? 'days' : 'dates'}
          onChange={(way) => set({ valid: way === 'days' ? { days: 7 } : { from: format.today() } })} />
        {isDays && (
          <Amount required label={t.days} hint={t.daysHint} value={valid.days}
            onChange={(days) => set({ valid: { days } })} />
        )}
        {!isDays && <Entry type="date" label={t.from} value={valid.from ?? ''} onChange={setDay('from')} />}
        {!isDays && <Entry required type="date" label={t.until} value={valid.until ?? ''} onChange={setDay('until')} />}
      </fieldset>
    </>
  );
}

/** The fields that can limit a kind. */
function limitsOf(names: Names) {
  const order = orderOf(names.schema.events);
  const event = order?.name ?? 'order';
  const shop = ['shop', 'store'].find((name) => order?.fields.some((field) => field.name === name));
  const own = order?.lines ?? [];
  const lines = [...own, ...joinedFields({ path: `${event}.line`, fields: own }, /enum/)];
  const fields = [...lines, ...(order?.fields ?? [])].filter(
    ({ name, type }) => /enum|text/.test(type) && name !== shop && name !== order?.key,
  );
  const pathOf = (name: string): string => (lines.some((f) => f.name === name) ? `${event}.line` : event);
  const choicesOf = (name: string): Listing => ({ by: `${pathOf(name)}.${quotedPath(name)}` });
  return { event, shop, fields, pathOf, choicesOf };
}

function Limits({ draft, names, set }: PartProps): JSX.Element {
  const { event, shop, fields, pathOf, choicesOf } = limitsOf(names);
  const nameOf = (name: string): string => fieldName(`${pathOf(name)}.${name}`);
  const products = Object.entries(draft.products ?? {});
  const menu = columnsFirst([...new Set(fields.map(({ name }) => name))], (name) => `${pathOf(name)}.${name}`);
  const free = menu.filter((name) => !draft.products?.[name]);
  const replace = (at: number, ...by: typeof products): void =>
    set({ products: Object.fromEntries([...products.slice(0, at), ...by, ...products.slice(at + 1)]) });
  const [next] = free;
  return (
    <>
      {(shop ?? draft.shops) && (
        <List label={t.shops} choices={choicesOf(shop ?? 'shop')} values={draft.shops ?? []}
          onChange={(shops) => set({ shops })} />
      )}
      {columnsAfter(`${event}.${shop}`, /enum/).map(({ name }) => (
        <List key={name} label={t.only(nameOf(`${shop}.${name}`))} choices={choicesOf(`${shop}.${name}`)}
          values={draft.shop_columns?.[name] ?? []}
          onChange={(all) => set({ shop_columns: { ...draft.shop_columns, [name]: all } })} />
      ))}
      {products.map(([name, values], i) => (
        <List key={name} label={t.only(nameOf(name))} choices={choicesOf(name)} values={values}
          onChange={(all) => replace(i, [name, all])}>
          <Button little kind="quiet" icon={X} label={t.remove} onClick={() => replace(i)} />
          <select aria-label={t.field} value={name} onChange={(e) => replace(i, [e.currentTarget.value, []])}>
            {[name, ...free].map((other) => <option key={other} value={other}>{nameOf(other)}</option>)}
          </select>
        </List>
      ))}
      {next && (
        <div>
          <Button little icon={Plus} onClick={() => replace(products.length, [next, []])}>{t.products}</Button>
        </div>
      )}
    </>
  );
}

function Claim({ draft: { claim }, names, set }: PartProps): JSX.Element {
  const counters = names.schema.traits.flatMap(({ name, type, coupon }) => (type === 'counter' && !coupon ? name : []));
  const counter = claim?.counter ?? (counters.includes('points') ? 'points' : counters[0]);
  const change = (part: Definition['claim']): void => set({ claim: { ...claim, ...part } });
  return (
    <>
      <Check label={t.claim} checked={Boolean(claim)} onChange={(on) => set({ claim: on ? { each: 1 } : undefined })} />
      {claim && (
        <>
          <p class="muted small">{t.claimHint}</p>
          <div class="coupons-grid">
            {counter && (
              <Amount label={`${t.price} (${fieldName(counter)})`} placeholder={t.free} value={claim.points}
                onChange={(n) => change(n ? { points: n, counter } : { points: undefined, counter: undefined })} />
            )}
            {counters.length > 1 && counter && claim.points && (
              <Choice label={t.counter} choices={counters.map((name) => [name, fieldName(name)])} value={counter}
                onChange={(name) => change({ counter: name })} />
            )}
            <Amount label={t.each} hint={t.eachHint} placeholder={t.unlimited} value={claim.each}
              onChange={(each) => change({ each })} />
            <Amount label={t.stock} placeholder={t.unlimited} value={claim.stock}
              onChange={(stock) => change({ stock })} />
            <Entry type="date" label={t.claimUntil} value={claim.until ?? ''}
              onChange={(day) => change({ until: day || undefined })} />
          </div>
          <span class="field-label">{t.who}</span>
          <Condition label={t.who} empty={t.everybody} names={names} text={claim.if ?? ''}
            onChange={(text) => change({ if: text.trim() ? text : undefined })} />
        </>
      )}
    </>
  );
}

/** A pasted list may have names. */
async function coded(changes: Partial<Definition>, names: Names): Promise<Partial<Definition>> {
  const { shop = 'shop', choicesOf } = limitsOf(names);
  const result = { ...changes };
  if (changes.shops) result.shops = await codesOf(choicesOf(shop), changes.shops);
  for (const [key, prefix] of [['products', ''], ['shop_columns', `${shop}.`]] as const) {
    for (const [name, values] of Object.entries(changes[key] ?? {})) {
      result[key] = { ...result[key], [name]: await codesOf(choicesOf(prefix + name), values) };
    }
  }
  return result;
}

/** An empty list limits nothing. */
function finished({ shops, products, shop_columns, ...rest }: Definition): Definition {
  const filled = (all: typeof products = {}): typeof products => {
    const lists = Object.entries(all).filter(([, values]) => values.length > 0);
    return lists.length > 0 ? Object.fromEntries(lists) : undefined;
  };
  return { ...rest, ...(shops?.length && { shops }), products: filled(products), shop_columns: filled(shop_columns) };
}

/** A stored kind keeps what it has: its value may be fixed, and programs may have chosen it. */
async function check(name: string, { title, valid, ...kind }: Definition, old?: Definition): Promise<void> {
  const { off = 0, gift, min_spend = Infinity } = kind;
  for (const [label, text] of [[t.title, title], [t.gift, gift]] as const) {
    if (text !== undefined && (!text.trim() || bytesOf(text) > 200)) throw new FieldError(label, t.words);
  }
  for (const [label, n, most] of [[t.off, kind.off, 1e9], [t.percent, kind.percent, 100], [t.days, valid.days, 3660],
    [t.each, kind.claim?.each, 1000]] as const) {
    if (n !== undefined && (n <= 0 || n > most)) throw new FieldError(label, t.range(format.number(most)));
  }
  if (off > min_spend && (off !== old?.off || min_spend !== old.min_spend)) throw new FieldError(t.off, t.overMinimum);
  if ((valid.from ?? '') > (valid.until ?? '')) throw new FieldError(t.until, t.order);
  const others = title === old?.title.trim() ? [] : await readKinds();
  if (others.some((other) => other.name !== name && !other.ended && other.definition.title.trim() === title)) {
    throw new FieldError(t.title, t.sameTitle);
  }
}

/** The cluster sorts each list. */
function linesOf({ title, text = '', valid, shops = [], shop_columns, products, claim, ...worth }: Definition): Lines {
  const listed = (values: string[]): string => [...new Set(values)].sort().join(', ');
  const lists = (all: typeof products = {}): string =>
    listed(Object.entries(all).map(([name, values]) => `${fieldName(name)}: ${listed(values)}`));
  return [
    [t.title, title],
    [t.text, text],
    [t.worth, worthOf(worth)],
    [t.valid, validityOf(valid)],
    [t.shops, listed(shops) + lists(shop_columns)],
    [t.products, lists(products)],
    [t.claim, claimOf(claim)],
    [t.stock, String(claim?.stock ?? '')],
    [t.who, claim?.if ?? ''],
  ];
}

export const kindPath = (name: string): string => `/v1/coupon-kinds/${name}`;

export async function readKind(name: string, signal?: AbortSignal): Promise<Kind & { lines: Lines }> {
  const kind = await get<Kind>(kindPath(name), signal);
  return { ...kind, lines: linesOf(kind.definition) };
}

interface Props {
  /** Of the kind to edit. */
  name?: string;
  /** The number in a new kind's proposed name. */
  serial?: number;
  onSaved?: () => void;
  onClose: () => void;
}

function Form({ names, stored, serial, onSaved, onClose }: Props & { names: Names; stored?: Kind }): JSX.Element {
  const [name, setName] = useState(stored?.name ?? `c${serial}`);
  const [changes, setChanges] = useState<Partial<Definition>>({});
  const draft: Definition = { title: '', valid: { days: 7 }, ...stored?.definition, ...changes };
  const set = (part: Partial<Definition>): void => setChanges((old) => ({ ...old, ...part }));
  const uses = useUses('coupon-kinds', stored?.name, t.follows);
  const taken = (): Error => new FieldError(t.name, t.taken);
  const store = useSave({ version: stored?.version ?? 0, read: () => readKind(name), taken });
  const save = useAction(async () => {
    const definition = finished({ ...draft, ...(await coded(changes, names)), title: draft.title.trim() });
    await check(name, definition, stored?.definition);
    await store(linesOf(definition), (version) => call('PUT', `${kindPath(name)}?version=${version}`, definition))
      .catch(atField({ coupon_kind_past: [t.until, t.past] }));
    toast(t.saved);
    onSaved?.();
    onClose();
  });
  const confirm = { ...save, text: common.save, disabled: hasBlank(draft.claim?.if ?? '') };
  return (
    <Dialog wide title={stored ? t.edit : t.new} confirm={confirm} onClose={onClose}>
      <div class="stack coupons-form">
        {stored?.fixed && <Notice tone="plain">{t.fixed}</Notice>}
        <div class="coupons-grid">
          <Entry required label={t.title} hint={t.titleHint} value={draft.title} onChange={(title) => set({ title })} />
          <fieldset disabled={Boolean(stored)}>
            <Entry required label={t.name} hint={t.nameHint} pattern="[a-z][a-z0-9_]*"
              value={name} onChange={setName} />
          </fieldset>
          <Entry label={t.text} value={draft.text ?? ''} onChange={(text) => set({ text: text || undefined })} />
        </div>
        <Worth draft={draft} names={names} set={set} isFixed={Boolean(stored?.fixed)} />
        <Limits draft={draft} names={names} set={set} />
        <Claim draft={draft} names={names} set={set} />
        {uses.list}
      </div>
    </Dialog>
  );
}

export function KindDialog(props: Props): JSX.Element {
  const { name, onClose } = props;
  const load = useLoad((signal) => Promise.all([readNames(signal), name ? readKind(name, signal) : undefined]), []);
  if (load.data) return <Form {...props} names={load.data[0]} stored={load.data[1]} />;
  return load.error
    ? <Dialog wide title={name ? t.edit : t.new} onClose={onClose}><Loaded load={load}>{() => null}</Loaded></Dialog>
    : <span aria-busy="true" />;
}
