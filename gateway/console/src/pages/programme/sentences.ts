/** The programme in words, and the names of its parts. */
import { ownLabel, labels } from '../../core/labels';
import { language } from '../../core/settings';
import { columnsAfter, joinOf } from '../../core/tables';
import { textOf, texts } from '../../core/texts';
import { fieldName, valueName } from '../../core/words';
import { lengthText } from '../../ui/gifts';
import { amountOf, type Draft, eventOf, isNumber, levelsOf, NEVER, orderOf, type Rule, rulesOf } from './draft';
import type { Trait } from './draft';
import { type Subjects, testsOf } from './where';

export const w = texts({
  points: ['Points', '积分'],
  rules: ['Earning rules', '积分规则'],
  levels: ['Levels', '等级'],
  coupons: ['Coupons on counters', '计数型优惠券'],
  stored: [
    'These settings of release 0.5 keep working. An admin changes them in the schema’s text. Removing one is final.',
    '这些 0.5 版的设置继续有效，可由管理员在数据模型的文本中修改。移除后无法再添加。',
  ],
  card: ['Card', '会员卡'],
  rated: ['Rate each order by the level and cards of its own time', '按下单时的等级和会员卡计算积分'],
  rolling: ['Keep a level for 12 months after each purchase that reaches it', '滚动保级：每次消费达标后，等级保留 12 个月'],
  ok: ['OK', '确定'],
  edit: ['Edit', '编辑'],
  where: ['Conditions on the order', '订单条件'],
  first: ['First order', '首单'],
  day: ['On the birthday', '生日当天'],
  month: ['In the birthday’s month', '生日当月'],
  once: ['Once a year', '每年一次'],
  keep: ['Keep a level until it is reviewed', '保级：有效期内不降级，到期重新评定'],
  given: ['Levels can be imported or given', '允许导入原有等级或手动指定'],
  earned: ['Wait from the day when the order earns', '从订单满足规则（如确认收货）时起算'],
  months: ['Valid for (months)', '有效期（月）'],
  days: ['Valid for (days)', '有效期（天）'],
  pending: ['Pending days', '待生效天数'],
  value: ['Value', '面值'],
  price: ['Price in points', '兑换所需积分'],
  stock: ['Stock', '兑换库存'],
  by: ['Levels go by', '定级依据'],
});
export const signs = texts({ in: ['is', '是'], 'not in': ['is not', '不是'] });
export const ends = texts({
  day: ['Ends on that day', '期满当天到期'],
  month_end: ['Ends with that month', '期满当月月底到期'],
  year_end: ['Ends with that year', '期满当年年底到期'],
});

/** The parts of a sentence have another order in each language. */
export const say = (en: string, zh: string): string => (language.value === 'zh' ? zh : en);
const listed = (all: unknown[] = []): string => all.join(say(', ', '、'));
const joined = (parts: unknown[]): string => parts.filter(Boolean).join(say(' · ', '，'));

export const SIGNS = { '>=': '≥', '>': '>', '<=': '≤', '<': '<', '=': '=', '!=': '≠' };
export const WEEKDAYS = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'];
export const weekdayName = (day: string): string =>
  new Date(2024, 0, 1 + WEEKDAYS.indexOf(day)).toLocaleDateString(language.value, { weekday: 'short' });

export const traitName = (d: Draft, name: string): string => d.labels[name]?.[language.value] ?? fieldName(name);
export const levelName = (d: Draft, name: string, kind = 'level'): string =>
  d.labels[`${kind}.${name}`]?.[language.value] ?? valueName(kind, name);
export const cardName = (d: Draft, name: string): string => levelName(d, name, 'card');
export const pathName = (path: string): string =>
  (path.includes('.line.') && !joinOf(path) ? say('Line: ', '明细') : '') + fieldName(path === 'tag' ? 'tags' : path);

/** A server's sentence in the page's terms. An expression keeps its names, which stand in double quotes. */
export function labelled(d: Draft, saved: Draft, text: string): string {
  const levels = [d, saved].flatMap(levelsOf);
  const counters = d.traits.filter(({ type }) => type === 'counter').map(({ name }) => name);
  const names = [...counters, ...Object.keys(d.events)];
  return text.replace(/"[^"]*"|\w+/g, (word) => {
    if (levels.includes(word)) return levelName(d, word);
    if ([d, saved].some((one) => one.levels?.cards?.includes(word))) return cardName(d, word);
    return names.includes(word) && traitName(d, word).toLowerCase() !== word ? traitName(d, word) : word;
  });
}

/** A generated name says nothing to a reader, so its first label serves both languages. */
export function rename(d: Draft, key: string, text: string): void {
  d.labels[key] = { ...(labels.value[key] ?? (/_\d/.test(key) && { zh: text, en: text })), [language.value]: text };
}

/** A name that has a label was used before, and members may still have it. */
export function freshName(stem: string, taken: string[], n = 1): string {
  const name = `${stem}_${n}`;
  return taken.includes(name) || ownLabel(`${stem}.${name}`) ? freshName(stem, taken, n + 1) : name;
}

const subjects = (prefix: string, fields: [string, string][]): Subjects =>
  Object.fromEntries(fields.map(([name, type]) => [name, { path: prefix + name, isNumber: isNumber(type) }]));

/** With the columns of their tables, such as sku.category. */
function joinedSubjects(prefix: string, fields: [string, string][]): Subjects {
  const columns = fields.flatMap(([field]) =>
    columnsAfter(prefix + field, /enum|number/).map(({ name, type }): [string, string] => [`${field}.${name}`, type]),
  );
  return subjects(prefix, [...fields, ...columns]);
}

/** In a rule for lines, their fields hide the event's. */
export function eventSubjects(d: Draft, event = orderOf(d), of = ''): Subjects {
  const { fields = {}, lines = {}, key } = eventOf(d, event);
  return {
    ...joinedSubjects(`${event}.`, Object.entries(fields).filter(([name]) => name !== [key].flat().at(-1))),
    ...(of.startsWith('line.') && joinedSubjects(`${event}.line.`, Object.entries(lines))),
  };
}

export function memberSubjects(d: Draft): Subjects {
  const traits = d.traits.filter(({ type }) => type === 'enum' || type === 'number');
  return subjects('', [['tag', ''], ...traits.map(({ name, type }): [string, string] => [name, type])]);
}

export const testWords = (text: string | undefined, all: Subjects): unknown[] =>
  testsOf(text, all)?.map(({ field, sign, values }) => {
    const path = all[field]?.path ?? field;
    return `${pathName(path)} ${textOf({ ...signs, ...SIGNS }, sign)} ${listed(values.map((v) => valueName(path, v)))}`;
  }) ?? [text];

export function giftName(d: Draft, { counter, coupon = '', grant }: Partial<Rule>): string {
  if (grant) return grant.card ? cardName(d, grant.card) : levelName(d, grant.level ?? '');
  return counter ? traitName(d, counter) : valueName('coupon.kind', coupon);
}

function gainWords(d: Draft, event: string, rule: Rule): string {
  const { counter, of, per, rate, gives } = rule;
  const [n, name, title] = [rate ?? gives ?? (counter ? '?' : 1), fieldName(event), giftName(d, rule)];
  const gift = counter ? title : `× “${title}”`;
  const added = counter ? `adds ${n} to “${gift}”` : `gives ${n} ${gift}`;
  const gain = gift === 'Points' ? `earns ${n} ${n === 1 ? 'point' : 'points'}` : added;
  const each = `Each ${name.toLowerCase()} ${gain}`;
  if (!of) return say(each, `每笔${name}得 ${n} ${gift}`);
  const basis = pathName(`${event}.${of}`);
  return say(
    `${each} for every ${per ? `full ${per}` : 1} ${of === amountOf(d) ? 'spent' : `in “${basis}”`}`,
    `${name}${basis}每${per ? `满 ${per}` : ' 1'}${/amount|paid/.test(of) ? ' 元' : ' '}得 ${n} ${gift}`,
  );
}

export function ruleWords(d: Draft, event: string, rule: Rule): string {
  return joined([
    rule.level && say('For ', '') + listed(rule.level.map((level) => levelName(d, level))),
    rule.card && say('With ', '持有') + listed(rule.card.map((card) => cardName(d, card))),
    rule.at_least && say(`From ${rule.at_least} after refunds`, `扣除退款后满 ${rule.at_least} 元`),
    rule.days && say(`On day ${listed(rule.days)} of a month`, `每月 ${listed(rule.days)} 日`),
    listed(rule.weekdays?.map(weekdayName)),
    rule.birthday && textOf(w, rule.birthday.in),
    rule.birthday?.once && w.once,
    rule.first && w.first,
    ...testWords(rule.if, memberSubjects(d)),
    ...testWords(rule.where, eventSubjects(d, event, rule.of)),
    gainWords(d, event, rule),
    rule.grant && lengthText(rule.grant),
  ]);
}

export const spanWords = ({ from, until }: Partial<Rule>): string =>
  until ? `${from} – ${until}` : say(`From ${from}`, `${from} 起`);

export function counterWords(d: Draft, { expires, coupon, ...trait }: Trait): string {
  const { months, days, at = 'day' } = expires ?? {};
  const figures = { value: coupon?.value, price: Object.values(coupon?.price ?? {})[0], stock: coupon?.stock };
  return joined([
    ...testWords(coupon?.where, eventSubjects(d, coupon?.event)),
    days && say(`Valid for ${days} days`, `${days} 天内有效`),
    months === NEVER
      ? say('Never expire', '长期有效')
      : months && joined([say(`Valid for ${months} months`, `有效期 ${months} 个月`), textOf(ends, at)]),
    ...Object.entries({ ...figures, pending: trait.pending_days }).map(
      ([key, figure]) => figure !== undefined && `${textOf(w, key)} ${figure}`,
    ),
    trait.pending_from === 'earned' && w.earned,
  ]);
}

/** The review shows the lines in which two drafts differ. */
export function linesOf(d: Draft): string[] {
  const { by, steps, keep, cards = [], given, paid } = d.levels ?? {};
  return [
    ...d.traits.map((trait) => trait.type === 'counter' && joined([traitName(d, trait.name), counterWords(d, trait)])),
    by && `${w.by}${say(': ', '：')}${traitName(d, by)}`,
    ...Object.entries(steps ?? {}).map(([name, from]) => `${levelName(d, name)} ≥ ${from}`),
    ...Object.keys(paid ?? {}).map((name) => levelName(d, name)),
    ...cards.map((name) => `${w.card}${say(': ', '：')}${cardName(d, name)}`),
    keep && w[keep === 'rolling' ? keep : 'keep'],
    ...Object.values(d.events).map(({ rated }) => rated && joined([w.rated, spanWords(rated)])),
    given && w.given,
    ...rulesOf(d).map(([event, rule]) => joined([ruleWords(d, event, rule), spanWords(rule)])),
  ].flatMap((line) => line || []);
}
