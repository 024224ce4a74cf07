/** The steps and the messages that a person has had from campaigns and automations, newest first. */
import type { JSX } from 'preact';
import { seesAutomations, seesCampaigns } from '../../app/pages';
import * as format from '../../core/format';
import { href } from '../../core/route';
import type { Schema } from '../../core/schema';
import { textOf, texts } from '../../core/texts';
import { fieldName, valueName } from '../../core/words';
import { Badge } from '../../ui/data';
import type { Tone } from '../../ui/states';
import { outcomes, reasonName } from '../automations/reasons';
import { campaignTitle, isListed } from '../campaigns/titles';
import { type ItemProps, Pages } from './Timeline';
import { signed } from './words';

const t = texts({
  title: ['Campaigns and automations', '活动与自动化'],
  messages: ['Messages', '收到的消息'],
  sent: [(name: string) => `sent by ${name}`, (name: string) => `已通过 ${name} 发送`],
  trial: ['trial', '试用通道'],
  then: ['Yes', '是'],
  else: ['No', '否'],
  variant: [(name: string) => `Variant ${name}`, (name: string) => `${name} 组`],
});

/** Records with these reserved names are not steps of the definition. */
const marks = texts({
  entry: ['Entered', '已进入'],
  exit: ['Exited', '已退出'],
  end: ['Ended by an edit', '因修改而结束'],
  before: ['Matched before it began', '启动前已符合，未进入'],
});

/** An order's ticket is a record of the automation `+NAME`. */
const tickets = texts({
  waiting: ['An order waits for its run', '订单等待运行'],
  taken: ['An order was counted', '订单已计入'],
});

const states = texts({
  sent: ['Sent', '已发送'],
  delivered: ['Delivered', '已送达'],
  failed: ['Not delivered', '未送达'],
  unknown: ['Unknown', '结果未知'],
});

const TONES: Record<string, Tone> = { done: 'good', delivered: 'good', unknown: 'warn', failed: 'bad' };

const sentBy = (channel: string): string => t.sent(channel === 'trial' ? t.trial : channel);

function Row({ item: { fields, counters, ts } }: ItemProps): JSX.Element {
  const field = (key: string): string => String(fields[key] ?? '');
  const [campaign, outcome] = [field('campaign'), field('outcome')];
  const isTicket = field('automation').startsWith('+');
  const name = campaign || field('automation').slice(Number(isTicket));
  const title = campaignTitle(name);
  const kind = campaign || isListed(name) ? seesCampaigns() && 'campaigns' : seesAutomations() && 'automations';
  const [step = '', choice] = field('step').split('.');
  const isMark = isTicket || Object.hasOwn(marks, step);
  const channel = outcome ? outcome === 'done' && field('post') : field('channel');
  const facts = [
    format.time(ts),
    ...Object.entries(counters).map(([counter, amount]) => `${fieldName(counter)} ${signed(amount)}`),
    channel && sentBy(channel),
    fields.reason && reasonName(field('reason')),
    fields.state === 'failed' && fields.code && reasonName(field('code')),
  ];
  const lane = choice === 'then' || choice === 'else' ? t[choice] : choice && t.variant(choice);
  const state = outcome ? textOf(outcomes, outcome) : textOf(states, field('state'));
  return (
    <div class="person-item person-step row">
      <div class="grow">
        {kind ? <a href={href(kind, 'saved', name)}>{title}</a> : title}
        {!isMark && ` · ${valueName('step', step)}`}
        <div class="muted small">{facts.filter(Boolean).join(' · ')}</div>
      </div>
      <Badge tone={lane ? 'accent' : TONES[outcome || field('state')]}>
        {isMark ? textOf(isTicket ? tickets : marks, step) : (lane ?? state)}
      </Badge>
    </div>
  );
}

export function Steps({ oneId, schema }: { oneId: string; schema: Schema }): JSX.Element {
  const { step_event, campaign_step_event, message_event } = schema;
  const steps = [step_event, campaign_step_event].filter(Boolean).join();
  return (
    <>
      {steps && <Pages oneId={oneId} event={steps} Row={Row} title={t.title} />}
      {message_event && <Pages oneId={oneId} event={message_event} Row={Row} title={t.messages} />}
    </>
  );
}
