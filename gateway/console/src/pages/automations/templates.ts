/** Definitions to start from, written for the schema and the webhooks at hand. */
import { isBirthday, orderOf, pointsAmong } from '../../core/guesses';
import type { Schema } from '../../core/schema';
import { texts } from '../../core/texts';
import { quoted } from '../../editor/tokens';
import type { Lack } from '../audiences/templates';
import type { Definition, Step, Webhook } from './answers';

export const TEMPLATES = ['welcome', 'birthday', 'win_back', 'expiring', 'level_reached', 'task'] as const;
export type Template = (typeof TEMPLATES)[number];

/** Proposed for automations and their steps. */
export const proposals = texts({
  welcome: ['welcome', '新客欢迎'],
  birthday: ['birthday', '生日关怀'],
  win_back: ['win_back', '流失召回'],
  expiring: ['expiring_points', '积分到期提醒'],
  level_reached: ['level_reached', '升级礼遇'],
  task: ['birthday_task', '导购生日任务'],
  assign: ['assign', '派发'],
  withdraw: ['withdraw', '收回'],
  message: ['message', '消息'],
  gift: ['gift', '送积分'],
  greet: ['greet', '祝福'],
  offer: ['offer', '邀请'],
  remind: ['remind', '提醒'],
  coupon: ['coupon', '发券'],
  branch: ['branch', '分支'],
  variants: ['test', '对比'],
  step: ['step', '步骤'],
});

export const DAYTIME = '09:00..20:00';

export const countersOf = ({ traits }: Schema): string[] =>
  traits.filter(({ type }) => type === 'counter').map(({ name }) => name);

export const pointsOf = (schema: Schema): string | undefined =>
  pointsAmong(schema.traits)?.name ??
  countersOf(schema).find((name) => /point|积分/i.test(name));

/** The channel whose consent a webhook needs, if the schema has none for it. */
export function channelOf({ provider, name }: Pick<Webhook, 'provider' | 'name'>): string {
  const word = /sms|wechat|mail/.exec(provider ?? name)?.[0] ?? 'sms';
  return word === 'mail' ? 'email' : word;
}

/** A new message asks for the consent that is named like its provider or webhook, and is not sent at night. */
export function postingOf({ consents = [] }: Schema, webhook: Webhook): Pick<Step, 'post' | 'consent' | 'hours'> {
  const channel = webhook.provider ? channelOf(webhook) : webhook.name;
  const wanted = [`marketing.${channel}`, ...consents.filter((name) => name.endsWith(`.${channel}`)), 'marketing'];
  const consent = webhook.consent ? undefined : wanted.find((name) => consents.includes(name));
  return { post: webhook.name, consent, hours: DAYTIME };
}

/** A new message takes a template, unless the brand has only a service of its own. */
export function messageOf(schema: Schema, webhooks: Webhook[]): Partial<ReturnType<typeof postingOf>> & { send?: '' } {
  const [own] = webhooks;
  return own && !webhooks.some(({ provider }) => provider) ? postingOf(schema, own) : { send: '' };
}

/** Without a webhook, a tag takes the place of each message. */
export function startOf(template: Template, schema: Schema, webhooks: Webhook[]): Definition | { lacks: Lack } {
  const points = pointsOf(schema);
  const gift = (amount: number): Step[] => (points ? [{ name: proposals.gift, add: { [points]: amount } }] : []);
  const message = (name: string, wait?: string): Step => ({
    name,
    wait,
    // A first step without a wait cannot be late.
    skip_after: points || wait ? '3d' : undefined,
    ...(webhooks.length > 0 ? messageOf(schema, webhooks) : { tag: [`${proposals[template]}_${name}`] }),
  });
  const brake = '1000/d';
  const order = orderOf(schema.events);
  const o = quoted(order?.name ?? '');
  const birth = schema.traits.find((trait) => trait.type === 'date' && isBirthday(trait));
  switch (template) {
    case 'welcome': {
      if (!order) return { lacks: 'order' };
      const id = ['phone', 'member', 'email'].find((one) => schema.identities.some(({ name }) => name === one));
      const when = `has(${quoted(id ?? schema.identities[0]?.name ?? '')})`;
      // An exit would keep out those who join with a purchase.
      const remind = { ...message(proposals.remind, '7d'), if: `count(${o}, ever) = 0` };
      return { when, control: 10, brake, steps: [...gift(100), message(proposals.greet), remind] };
    }
    case 'task': {
      if (!birth) return { lacks: 'birth' };
      const tag = ['task:birthday'];
      const steps = [{ name: proposals.assign, tag }, { name: proposals.withdraw, wait: '7d', untag: tag }];
      return { when: `anniversary(${quoted(birth.name)}) <= 3`, once: 'day', rest: '300d', from: 'start', steps };
    }
    case 'birthday': {
      if (!birth) return { lacks: 'birth' };
      // With `once: year`, a gift that is caught up on 1 January would use the new year's run.
      const when = `since_anniversary(${quoted(birth.name)}) < 3`;
      const steps = [...gift(200), message(proposals.greet)];
      return { when, once: 'day', rest: '300d', from: 'start', brake, steps };
    }
    case 'win_back': {
      if (!order) return { lacks: 'order' };
      const when = `last(${o}) <= 90d ago and last(${o}) > 97d ago`;
      const steps = [...gift(300), message(proposals.offer), message(proposals.remind, '7d')];
      return { when, once: 'day', rest: '30d', exit: `last(${o}) > 90d ago`, control: 10, brake, steps };
    }
    case 'expiring': {
      const ledger = pointsAmong(schema.traits);
      if (!ledger) return { lacks: 'ledger' };
      const due = `expiring(${quoted(ledger.name)}, this_month)`;
      // All are due on the first of the month.
      const steps = [{ ...message(proposals.remind), skip_after: undefined, rate: '600/min' }];
      return { when: `${due} > 0`, once: 'month', from: 'start', exit: `${due} = 0`, brake: '100000/d', steps };
    }
    case 'level_reached': {
      const level = schema.levels[Math.floor(schema.levels.length / 2)];
      if (!level) return { lacks: 'levels' };
      return { when: `level >= ${quoted(level.name)}`, brake, steps: [...gift(500), message(proposals.greet)] };
    }
  }
}
