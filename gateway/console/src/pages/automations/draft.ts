/** A definition while it is edited. Values are kept as they were typed. */
import type { TemplateDefinition } from 'openapi';
import { time, today } from '../../core/format';
import { isCoupon, type Schema } from '../../core/schema';
import { texts } from '../../core/texts';
import { type Grant, lacksLength } from '../../ui/gifts';
import { hasBlank } from '../audiences/tree';
import type { Definition, Step } from './answers';
import { isName, nameFrom } from './naming';
import { allSteps } from './tree';

const t = texts({
  title: ['Enter a name.', '请填写名称。'],
  name: [
    'Enter a name of up to 40 letters, digits and _, without spaces.',
    '请填写名称：最多 13 个汉字或 40 个字母、数字、下划线，不含空格。',
  ],
  taken: ['This name is in use. Choose another.', '该名称已被使用，请换一个。'],
  when: ['Add a rule that says who enters.', '请添加进入规则。'],
  blank: ['Complete the rules that have a dashed frame, and remove empty groups.', '请补全虚线框中的规则，并删除空的规则组。'],
  control: ['The control group is a whole percentage below 100.', '对照组比例须为小于 100 的整数。'],
  budget: ['A budget is a whole number above 0.', '预算须为正整数。'],
  unused: ['No step gives anything, so leave the budget empty.', '没有发放积分、优惠券或权益的步骤，请将预算留空。'],
  steps: ['Add a step.', '请添加步骤。'],
  both: ['One edit can add steps or remove steps, but not both.', '一次修改不能同时添加和删除步骤，请分两次保存。'],
  step: [(name: string, fault: string) => `${name}: ${fault}`, (name: string, fault: string) => `${name}：${fault}`],
  send: ['Choose a template.', '请选择消息模板。'],
  branch: ['Add a rule that says who takes “Yes”.', '请添加规则，说明哪些会员走“是”。'],
  shares: ['The shares are whole numbers that add up to 100.', '各组比例须为整数，且合计为 100。'],
  lanes: ['Add a step to one of its paths.', '请至少在一条路径中添加步骤。'],
  wait: ['The wait is a whole number above 0.', '等待时长须为正整数。'],
  rate: ['The rate is a whole number above 0.', '每批人数须为正整数。'],
  days: ['A number of days is a whole number above 0.', '天数须为正整数。'],
  weekdays: ['Choose at least one day of the week.', '请至少选择一周中的一天。'],
  rest: ['The rest is a whole number above 0.', '间隔须为正整数。'],
  brake: ['The brake is a whole number above 0.', '每日进入上限须为正整数。'],
  changes: ['Add a change.', '请添加操作。'],
  change: ['Complete each change.', '请补全每项操作。'],
  amount: ['The amount is a whole number above 0.', '数量须为正整数。'],
  dates: ['Choose days that are not past.', '请选择活动日期，且不能早于今天。'],
  past: ['This time has passed. Choose a later one.', '该时间已过，请选择之后的时间。'],
  order: ['The last day is before the first.', '截止日期不能早于开始日期。'],
  param: [
    'The console cannot keep the order of numbered variables. Ask your operator to edit this.',
    '控制台无法保持以数字命名的变量的顺序，请联系运维人员修改。',
  ],
  gifts: ['A step gives at most one coupon, and one level or card.', '每个步骤最多发放一张优惠券，以及一个等级或一张会员卡。'],
  twice: ['Change each trait or tag only once.', '同一属性或标签只能修改一次。'],
});

export const CHANGES = ['add', 'coupon', 'level', 'card', 'tag', 'untag', 'set', 'unset'] as const;

export interface Change {
  kind: (typeof CHANGES)[number];
  name: string;
  /** Of `add` and `set`. */
  value: string;
  /** The length of a `level` or a `card`. */
  grant?: Grant;
  /** The user has typed the amount, so it stays when the counter changes. */
  isTyped?: boolean;
  /** The amount before the counter changed between points and a coupon. */
  before?: string;
}

export const amountFor = (schema: Schema, counter: string): string => (isCoupon(schema, counter) ? '1' : '100');

/** An amount that was proposed for points must not become as many coupons. */
export function withName(change: Change, name: string, schema: Schema): Change {
  const keeps = change.kind !== 'add' || change.isTyped || isCoupon(schema, name) === isCoupon(schema, change.name);
  return { ...change, name, ...(!keeps && { value: change.before ?? amountFor(schema, name), before: change.value }) };
}

/** A list of steps within a step: `then`, `else` or a variant. */
export interface Lane {
  name: string;
  /** Of a variant. */
  share?: string;
  steps: StepDraft[];
}

type Reshaped = Change['kind'] | 'grant' | 'send' | 'then' | 'else' | 'variants';

export interface StepDraft extends Omit<Step, Reshaped> {
  /** Follows the step when it is renamed or moved. */
  id: string;
  changes: Change[];
  /** The template's name; empty until one is chosen. */
  send?: string;
  /** The template as a saved step has it. */
  copy?: TemplateDefinition;
  lanes?: Lane[];
}

export interface Draft extends Required<Pick<Definition, 'when' | 'once' | 'from' | 'exit'>> {
  /** Empty until it is saved. */
  name: string;
  title: string;
  /** Only a campaign has it: `now`, or a day and a time. */
  at?: string;
  starts?: string;
  ends?: string;
  control: string;
  budget: string;
  /** With its unit, which may stand alone. */
  rest?: string;
  /** Without its unit. */
  brake?: string;
  /** Empty: never. Absent: the usual days, if a step gives something. */
  take_back?: string;
  /** What the budget counts: a counter, `coupons` or `grants`. */
  counter?: string;
  steps: StepDraft[];
}

function lanesOf({ branch, variants, ...step }: Step): Lane[] | undefined {
  const lane = (name: string, steps: Step[] = [], share?: string): Lane =>
    ({ name, share, steps: steps.map(stepDraftOf) });
  if (variants) return Object.entries(variants).map(([name, { share, steps }]) => lane(name, steps, String(share)));
  return branch === undefined ? undefined : [lane('then', step.then), lane('else', step.else)];
}

export function stepDraftOf({ add, coupon, grant, tag, untag, set, unset, send, ...step }: Step): StepDraft {
  const named = (kind: Change['kind'], names: string[] = []): Change[] =>
    names.map((name) => ({ kind, name, value: '' }));
  const valued = (kind: Change['kind'], values: object = {}): Change[] =>
    Object.entries(values).map(([name, value]) => ({ kind, name, value: String(value) }));
  const { level, card, ...length } = grant ?? {};
  const gifts = Object.entries({ coupon, level, card }).flatMap(([kind, name]) =>
    name ? [{ kind, name, value: '', grant: length } as Change] : []);
  const changes = [valued('add', add), gifts, named('tag', tag), named('untag', untag), valued('set', set)].flat();
  const copy = typeof send === 'object' ? (send as unknown as TemplateDefinition & { name: string }) : undefined;
  return {
    ...step,
    ...{ id: step.name, then: undefined, else: undefined, variants: undefined },
    copy: copy && { ...copy, ...{ name: undefined } },
    send: typeof send === 'string' ? send : copy?.name,
    lanes: lanesOf(step),
    changes: [...changes, ...named('unset', unset)],
  };
}

/** Any program may have stored it. */
function formOf(form = '{}'): Partial<Draft> {
  try {
    return { ...(JSON.parse(form) as Partial<Draft>) };
  } catch {
    return {};
  }
}

/** A campaign that is a draft is proposed to start at once. An audience without rules has all members. */
export const draftOf = (name: string, { audience, form, ...definition }: Definition): Draft => ({
  ...definition,
  title: definition.title ?? name,
  when: audience === 'true' ? '' : (audience ?? definition.when ?? ''),
  at: audience === undefined ? undefined : (definition.at ?? 'now'),
  once: definition.once ?? 'ever',
  from: definition.from ?? 'now',
  exit: definition.exit ?? '',
  control: String(definition.control ?? 0),
  budget: String(Object.values(definition.budget ?? {})[0] ?? ''),
  rest: definition.rest,
  brake: definition.brake?.replace('/d', ''),
  counter: Object.keys(definition.budget ?? {})[0],
  steps: definition.steps.map(stepDraftOf),
  ...formOf(form),
  name,
});

/** A key that the form does not know stays. */
export function stepOf({ changes, lanes, ...rest }: StepDraft): Step {
  const step: Step = { ...rest, ...{ id: undefined, copy: undefined }, name: rest.name.trim() };
  // The draft keeps a post's values, so that a change of mind does not lose them.
  if (rest.send !== undefined) step.template = step.params = step.service = undefined;
  for (const { name, share, steps: inner } of lanes ?? []) {
    const steps = inner.length > 0 ? inner.map(stepOf) : undefined;
    if (share === undefined) step[name as 'then' | 'else'] = steps;
    else step.variants = { ...step.variants, [name]: { share: Number(share), steps } };
  }
  step.if = rest.if?.trim() || undefined;
  for (const change of changes) {
    const [kind, key] = [change.kind, change.name.trim()];
    if (kind === 'add') step.add = { ...step.add, [key]: Number(change.value) };
    else if (kind === 'set') step.set = { ...step.set, [key]: change.value };
    else if (kind === 'coupon') step.coupon = key;
    else if (kind === 'level' || kind === 'card') step.grant = { [kind]: key, ...change.grant };
    else step[kind] = [...(step[kind] ?? []), key];
  }
  return step;
}

/** The kind of the last coupon that these steps give. */
export const couponOf = (steps: StepDraft[]): string | undefined =>
  steps.flatMap(({ changes }) => changes).filter(({ kind }) => kind === 'coupon').at(-1)?.name;

/** What a budget could count. Counters come first, because a marketer's budget must count those. */
export function givenBy(draft: Pick<Draft, 'steps'>): string[] {
  const steps = allSteps(draft.steps).map(stepOf);
  const gifts = (['coupon', 'grant'] as const).filter((key) => steps.some((step) => key in step));
  return [...new Set([...steps.flatMap(({ add = {} }) => Object.keys(add)), ...gifts.map((key) => `${key}s`)])];
}

export const takeBackOf = (draft: Draft): string =>
  draft.take_back ?? (draft.at === undefined && givenBy(draft).length > 0 ? '30d' : '');

export function budgetedCounter({ counter = 'points', steps }: Pick<Draft, 'counter' | 'steps'>): string | undefined {
  const given = givenBy({ steps });
  return given.includes(counter) ? counter : given[0];
}

export const budgetedCoupon = (draft: Draft, { traits }: Schema): string | undefined =>
  traits.find(({ name, coupon }) => coupon && name === budgetedCounter(draft))?.name;

/**
 * The largest budget that a marketer's `limits` allow. A budget of points also limits the coupons and grants of the
 * steps that add these points. It is 0 if another step gives one.
 */
export function mostBudget(draft: Draft, limits: Record<string, number> = {}): number {
  const counter = budgetedCounter(draft) ?? '';
  const bounds = allSteps(draft.steps).map(stepOf).flatMap((step) =>
    (['coupon', 'grant'] as const)
      .filter((key) => key in step && counter !== `${key}s`)
      .map((key) => (limits[`${key}s`] ?? 0) * (step.add?.[counter] ?? Number(counter.slice(0, -1) in step))));
  return Math.min(limits[counter] ?? 0, ...bounds);
}

export const restOf = ({ once, rest = '' }: Pick<Draft, 'once' | 'rest'>): string | undefined =>
  once !== 'ever' && partsOf(rest)[0] ? rest : undefined;

/**
 * An automation is named by its title if that can be a name. A campaign's name is never used again, so it gets the
 * `suffix`.
 */
export function nameOf({ name, title, at }: Draft, suffix: string): string {
  return name || (at === undefined && isName(title.trim()) ? title.trim() : nameFrom(title, suffix));
}

/** A key that the form does not know stays. */
export const definitionOf = (draft: Draft): Definition => ({
  ...draft,
  ...{ name: undefined, counter: undefined },
  ...(draft.at !== undefined &&
    { audience: draft.when.trim() || 'true', when: undefined, once: undefined, from: undefined }),
  title: draft.title.trim() === nameOf(draft, '_') ? undefined : draft.title.trim(),
  take_back: takeBackOf(draft) || undefined,
  rest: restOf(draft),
  brake: draft.brake ? `${draft.brake}/d` : undefined,
  exit: draft.exit.trim() || undefined,
  control: Number(draft.control),
  budget: draft.budget ? { [budgetedCounter(draft) ?? '']: Number(draft.budget) } : undefined,
  steps: draft.steps.map((step, i) => stepOf(i > 0 || canBeLate(draft) ? step : { ...step, skip_after: undefined })),
});

/** A member takes an automation's first step as she enters, unless it has a wait. */
const canBeLate = ({ at, ends, steps }: Draft): boolean => (at ?? ends ?? steps[0]?.wait) !== undefined;

/** A campaign as a draft. Its `form` has the chosen time, or else all inputs, if they are no valid definition yet. */
export function storedDraftOf(draft: Draft, isWhole: boolean): Definition {
  const { title, at } = draft;
  if (!isWhole) return { title: title.trim(), audience: 'false', steps: [], form: JSON.stringify(draft) };
  return { ...definitionOf(draft), at: undefined, form: at === 'now' ? undefined : JSON.stringify({ at }) };
}

/** The number and the unit of `7d` or `100/min`. */
export function partsOf(quantity: string): [amount: string, unit: string] {
  const [, amount = quantity, unit = ''] = /^(.*?)(\/?(?:d|h|min|s))$/.exec(quantity) ?? [];
  return [amount, unit];
}

const isCount = (text: string): boolean => /^[1-9]\d*$/.test(text);
const targetOf = ({ kind, name }: Change): string => `${/tag|coupon|level|card/.exec(kind)?.[0]} ${name.trim()}`;

export function faultsOfStep({ changes, lanes, ...step }: StepDraft, earlier: StepDraft[]): string[] {
  const params = step.send === undefined ? Object.keys(step.params ?? {}) : [];
  const shares = lanes?.flatMap(({ share }) => share ?? []) ?? [];
  const sum = shares.reduce((all, share) => all + (/^\d+$/.test(share) ? Number(share) : NaN), 0);
  return [
    !isName(step.name.trim()) && t.name,
    earlier.some(({ name }) => name.trim() === step.name.trim()) && t.taken,
    step.wait !== undefined && !isCount(partsOf(step.wait)[0]) && t.wait,
    step.rate !== undefined && !isCount(partsOf(step.rate)[0]) && t.rate,
    [step.skip_after, step.last_day].some((days) => days !== undefined && !isCount(partsOf(days)[0])) && t.days,
    step.days?.length === 0 && t.weekdays,
    [step.if, step.branch].some((text) => hasBlank(text ?? '')) && t.blank,
    step.branch?.trim() === '' && t.branch,
    shares.length > 0 && sum !== 100 && t.shares,
    Boolean(lanes?.every(({ steps }) => steps.length === 0)) && t.lanes,
    step.send === '' && t.send,
    params.length > 1 && params.some((name) => /^\d+$/.test(name)) && t.param, // an object sorts such names
    (step.post ?? step.send ?? lanes) === undefined && changes.length === 0 && t.changes,
    changes.some(({ kind, name, value, grant }) => !name.trim() || (kind === 'set' && !value) || lacksLength(grant)) &&
      t.change,
    [/coupon/, /level|card/].some((gift) => changes.filter(({ kind }) => gift.test(kind)).length > 1) && t.gifts,
    changes.some(({ kind, value }) => kind === 'add' && !isCount(value.trim())) && t.amount,
    new Set(changes.map(targetOf)).size < changes.length && t.twice,
  ].filter((fault) => fault !== false);
}

/** `kept` is the start that is stored, which an edit may keep. The present minute has not passed. */
export function faultOfTime({ at = 'now' }: Draft, kept?: string): string | undefined {
  if (at === 'now' || at === kept) return undefined;
  return at.startsWith('T') ? t.dates : at.replace('T', ' ') < time(Date.now()) ? t.past : undefined;
}

/** The inputs that cannot be sent yet, in the user's language. The dry run checks all else. `saved` is flat. */
export function faultsOf(draft: Draft, takenNames: string[], saved: StepDraft[], keptAt?: string): string[] {
  const { starts, ends, at } = draft;
  const steps = allSteps(draft.steps);
  const kept = saved.filter((old) => steps.some(({ name }) => name.trim() === old.name)).length;
  return [
    !draft.title.trim() && t.title,
    takenNames.includes(draft.title.trim()) && t.taken,
    at === undefined && !draft.when.trim() && t.when,
    faultOfTime(draft, keptAt),
    [starts, ends].some((one) => one === '' || (one && saved.length === 0 && one < today())) && t.dates,
    Boolean(starts && ends && ends < starts) && t.order,
    (hasBlank(draft.when) || hasBlank(draft.exit)) && t.blank,
    !/^\d{0,2}$/.test(draft.control) && t.control,
    draft.budget !== '' && !isCount(draft.budget) && t.budget,
    draft.budget !== '' && budgetedCounter(draft) === undefined && t.unused,
    !isCount(partsOf(restOf(draft) ?? '1d')[0]) && t.rest,
    !isCount(partsOf(draft.take_back || '1d')[0]) && t.days,
    !isCount(draft.brake || '1') && t.brake,
    steps.length === 0 && t.steps,
    kept < saved.length && kept < steps.length && t.both,
    ...steps.flatMap((step, i) => faultsOfStep(step, steps.slice(0, i)).map((fault) => t.step(step.name, fault))),
  ].filter((fault) => typeof fault === 'string');
}
