/** The form of a channel, and the warnings about channels. No answer has a provider's secret. */
import type { ChannelChange, ChannelForm, WebhookList } from 'openapi';
import type { JSX } from 'preact';
import { ApiError, call, get } from '../../core/api';
import { useLoad } from '../../core/load';
import { FieldError, type Lines } from '../../core/saving';
import type { Schema } from '../../core/schema';
import { common, textOf, texts } from '../../core/texts';
import { consentName, menuNamespace } from '../../core/words';
import { Check, Choice, type Choices, Entry } from '../../ui/fields';
import { Notice } from '../../ui/states';
import { useUses } from '../../ui/Uses';
import { channelOf, postingOf } from '../automations/templates';
import { Hours, Quantity } from '../automations/times';
import { ChangeDialog, type FormProps, pathOf, SecretDialog, useEntrySave, useSecret } from '../settings/changes';
import { choicesOf, including, numberOf, useDraft } from '../settings/inputs';
import { NoPurpose, Unanswered, Warning } from '../settings/Safeguards';
import { NAME, webhookWords } from '../settings/WebhookDialog';
import { words } from '../settings/words';
import type { Channel } from './answers';

export const providers = texts({
  aliyun_sms: ['Aliyun SMS', '阿里云短信'],
  tencent_sms: ['Tencent SMS', '腾讯云短信'],
  wechat_subscribe: ['WeChat mini-program', '微信小程序订阅消息'],
  wechat_template: ['WeChat official account', '微信公众号模板消息'],
  trial: ['Trial channel', '试用通道'],
});

const t = texts({
  add: ['Connect SMS or WeChat', '接入短信或微信'],
  addTrial: ['Add a trial channel', '开通试用通道'],
  trial: [
    'It sends nothing, costs nothing, and counts each message as delivered. Coupons and points are really given.',
    '试用通道不会真实发送，也不收费，每条消息都记为已送达。优惠券和积分仍会真实发放。',
  ],
  hasTrial: ['Somebody else has just added a trial channel. Close this window to see it.', '其他人刚刚开通了试用通道，关闭此窗口即可看到。'],
  provider: ['Provider', '服务商'],
  sign_name: ['Approved signature', '短信签名'],
  region: ['Region', '地域'],
  to: ['Send to', '发送到'],
  hidden: ['It is never shown again.', '保存后不再显示。'],
  price: ['Price of a message', '每条单价'],
  priceHint: ['It is used only to show costs.', '仅用于估算和统计费用。'],
  hours: ['Hours of sending', '发送时段'],
  posts: ['Most messages for one member', '每人最多收到（条）'],
  per: ['Within', '在多长时间内'],
  more: ['Technical settings', '技术设置'],
  receipts: ['Receipts and replies', '送达回执和回复'],
  receiptsHint: ['A member who replies “R” has opted out.', '会员回复“R”即表示退订。'],
  choose: ['Choose…', '请选择…'],
  off: ['Do not read them; another system records the opt-outs', '不接收（退订由其他系统登记）'],
  pull: ['Fetch them; your other systems then get none', '主动拉取（其他系统将收不到）'],
  callback: ['The provider posts them', '由服务商推送'],
  SmsReport: ['Queue of receipts', '回执队列名称'],
  SmsUp: ['Queue of replies', '回复队列名称'],
  callbackTitle: ['The address for receipts', '回执推送地址'],
  callbackHint: [
    'Enter it on the provider’s site, after the gateway’s public address.',
    '请在前面加上网关的公网地址，填入服务商后台的回执和回复地址。',
  ],
  value_max: ['Most characters of a variable', '每个变量最多几个字'],
  address: ['Change the provider’s address', '修改服务商的接口地址'],
  own: ['Empty: the provider’s own', '留空表示官方地址'],
  follows: ['Their next messages go out with the new settings.', '它们之后的消息将按新的设置发送。'],
  unasked: [
    (name: string) =>
      `The channel ${name} requires no consent, so it sends only templates of service. An admin can edit it.`,
    (name: string) => `通道 ${name} 未要求授权，不能发送营销模板。请管理员在“消息通道”中为它选择“所需授权”。`,
  ],
});
export { t as channelWords };

export const channelName = ({ name, provider }: Channel): string =>
  name === provider ? textOf(providers, provider) : `${textOf(providers, provider)} · ${name}`;

type Key = 'key_id' | 'app_id' | 'secret' | 'sign_name' | 'region';

/** The inputs have the names that the provider's own site gives them. */
function labelsOf(provider: string): Partial<Record<Key, string>> {
  const { sign_name, region } = t;
  if (provider === 'trial') return {};
  if (provider.startsWith('wechat')) return { app_id: 'AppID', secret: 'AppSecret' };
  if (provider === 'aliyun_sms') return { key_id: 'AccessKey ID', secret: 'AccessKey Secret', sign_name };
  return { key_id: 'SecretId', secret: 'SecretKey', app_id: 'SDKAppID', sign_name, region };
}

const BLANK = { key_id: '', app_id: '', secret: '', sign_name: '', region: 'ap-guangzhou', url: '', moves: false };
const USUAL: Start = { provider: 'aliyun_sms', parallel: 64, cap: { posts: 2, per: '7d' } };
/** It disturbs nobody, so it has no cap, and works in the evening too. */
const TRIAL: Start = { provider: 'trial', hours: '00:00..24:00' };

type Start = Pick<Channel, 'provider'> & Partial<Channel>;

const draftOf = ({ name, consent, ids, hours, receipts, queues, cap, ...rest }: Start) => ({
  ...BLANK,
  ...rest,
  ...{ name, consent, to: ids?.[0], hours: hours ?? '09:00..20:00', receipts: receipts ?? ('' as const) },
  ...{ SmsReport: '', SmsUp: '', ...queues, posts: String(cap?.posts ?? ''), per: cap?.per ?? '7d' },
  price: String(rest.price || ''),
  value_max: String(rest.value_max ?? ''),
  parallel: String(rest.parallel ?? ''),
  timeout_seconds: String(rest.timeout_seconds ?? ''),
});

/** Of a form, or of a stored channel. No answer has the secret or the address. */
export function linesOf(channel: ChannelForm): Lines {
  const { provider, ids = [], consent, hours = '', receipts = 'off', cap, ...rest } = channel;
  const keys = (Object.entries(labelsOf(provider)) as [Key, string][]).filter(([key]) => key !== 'secret');
  return [
    [t.provider, textOf(providers, provider)],
    ...keys.map(([key, label]): Lines[number] => [label, rest[key] ?? '']),
    [t.to, ids.map(menuNamespace).join(', ')],
    [webhookWords.consent, consent ? consentName(consent) : ''],
    [t.receipts, [t[receipts], rest.queues?.SmsReport, rest.queues?.SmsUp].filter(Boolean).join(' · ')],
    [t.price, String(rest.price ?? 0)],
    [t.hours, hours.replace('..', '–')],
    [t.posts, cap ? `${cap.posts} / ${cap.per}` : ''],
  ];
}

interface Props extends FormProps<Channel> {
  isTrial?: boolean;
  schema: Schema;
  onSchema: () => void;
}

export function ChannelDialog({ entry, isTrial, schema, onSchema, onClose }: Props): JSX.Element {
  const [draft, bind] = useDraft(draftOf(entry ?? (isTrial ? TRIAL : USUAL)));
  const [callback, finish] = useSecret(onClose);
  const { webhooks = [], targets = [] } = useLoad((signal) => get<WebhookList>('/v1/webhooks', signal), []).data ?? {};
  const { provider, moves, receipts, SmsReport, SmsUp } = draft;
  const [isReal, isSms] = [provider !== 'trial', provider.endsWith('sms')];
  const inputs = Object.entries(labelsOf(provider)) as [Key, string][];
  const ids = choicesOf(schema.identities, menuNamespace);
  const usual = provider.startsWith('wechat') ? /openid/ : /^(phone|mobile)/;
  const to = draft.to ?? ids.find(([name]) => usual.test(name))?.[0] ?? '';
  const free = [isReal ? channelOf({ name: '', provider }) : provider, provider, `${provider}${webhooks.length + 1}`];
  const name = draft.name ?? free.find((one) => !webhooks.some((other) => other.name === one)) ?? '';
  const proposed = postingOf(schema, { name, provider }).consent;
  const consent = draft.consent ?? (entry ? '' : (proposed ?? ''));
  const consents: Choices = (schema.consents ?? []).map((one) => [one, consentName(one)]);
  const ways: [typeof receipts, string][] = [
    ['', t.choose], ['pull', t.pull], ['callback', t.callback], ['off', t.off]];
  const hasQueues = provider === 'aliyun_sms' && receipts === 'pull';
  const uses = useUses('channels', entry?.name, t.follows);
  const save = useEntrySave<Channel>('channels', { entry, name, linesOf, rewrites: true });
  const change = async (): Promise<void> => {
    const keys = inputs.map(([key]) => [key, draft[key].replace(/[【】]/g, '').trim() || undefined] as const);
    const numbers = (['price', 'value_max', 'parallel', 'timeout_seconds'] as const)
      .map((key) => [key, numberOf(draft[key])] as const);
    const body: ChannelForm = {
      ...Object.fromEntries<string | number | undefined>([...keys, ...numbers]),
      ...{ provider, ids: entry?.ids[0] === to ? entry.ids : [to], hours: draft.hours },
      consent: consent || undefined,
      url: moves ? draft.url : undefined,
      cap: draft.posts ? { posts: Number(draft.posts), per: draft.per } : undefined,
      receipts: (isSms && receipts) || undefined,
      queues: hasQueues ? { SmsReport: SmsReport || undefined, SmsUp: SmsUp || undefined } : undefined,
    };
    const write = (version: number) =>
      call<ChannelChange>('PUT', pathOf('channels', name), { ...body, version: version || undefined });
    const saved = await save(linesOf(body), write).catch((error: unknown) => {
      // A trial channel's form has no field for the name.
      throw error instanceof FieldError && !isReal ? new ApiError(409, 'conflict', t.hasTrial) : error;
    });
    finish(saved?.callback);
  };
  if (callback) return <SecretDialog title={t.callbackTitle} text={callback} hint={t.callbackHint} onClose={onClose} />;
  const onAdded = (added: string): void => {
    onSchema();
    bind('consent').onChange(added);
  };
  const keeps = entry?.provider === provider && !moves;
  const hint = keeps ? webhookWords.kept : t.hidden;
  const secret = { type: 'password', autocomplete: 'new-password', required: !keeps, hint } as const;
  const title = entry ? words.edit(entry.name) : isTrial ? t.addTrial : t.add;
  const real = Object.entries(providers).filter(([one]) => one !== 'trial') as [typeof provider, string][];
  return (
    <ChangeDialog title={title} disabled={!to} change={change} onClose={onClose}>
      {!isReal && <Notice tone="accent">{t.trial}</Notice>}
      <div class="settings-grid">
        {isReal && <Choice label={t.provider} choices={real} {...bind('provider')} />}
        {isReal && !entry && (
          <Entry required pattern={NAME} label={common.name} hint={webhookWords.nameRule}
            {...bind('name')} value={name} />
        )}
        {inputs.map(([key, label]) => (
          <Entry key={key} required label={label} {...(key === 'secret' && secret)} {...bind(key)} />
        ))}
        <Choice label={t.to} choices={including(ids, [to])} {...bind('to')} value={to} />
        <Choice label={webhookWords.consent} choices={including([['', common.none], ...consents], [consent])}
          {...bind('consent')} value={consent} />
        {isSms && <Choice label={t.receipts} hint={t.receiptsHint} choices={ways} {...bind('receipts')} />}
        {hasQueues &&
          (['SmsReport', 'SmsUp'] as const).map((key) => <Entry key={key} label={t[key]} {...bind(key)} />)}
        <Entry label={t.price} hint={t.priceHint} placeholder="0.045" pattern="\d+(\.\d+)?" {...bind('price')} />
        <div class="field" role="group" aria-label={t.hours}>
          <span class="field-label">{t.hours}</span>
          <div class="row"><Hours {...bind('hours')} /></div>
        </div>
        {isReal && <Entry type="number" label={t.posts} {...bind('posts')} />}
        {draft.posts && (
          <div class="field">
            <span class="field-label">{t.per}</span>
            <div class="row"><Quantity label={t.per} among={['d', 'h']} {...bind('per')} /></div>
          </div>
        )}
      </div>
      {!consent && !proposed && <NoPurpose schema={schema} channel={channelOf({ name, provider })} onAdded={onAdded} />}
      {isReal && (
        <details class="settings-more">
          <summary>{t.more}</summary>
          <div class="settings-grid">
            <Entry type="number" label={t.value_max} {...bind('value_max')} />
            <Entry type="number" label={webhookWords.parallel} {...bind('parallel')} />
            <Entry type="number" label={webhookWords.timeout} {...bind('timeout_seconds')} />
          </div>
        </details>
      )}
      {isReal && targets.length > 0 && <Check label={t.address} checked={moves} onChange={bind('moves').onChange} />}
      {moves && (
        <Entry type="url" label={webhookWords.url} hint={webhookWords.allowed(targets.join(', '))} placeholder={t.own}
          {...bind('url')} />
      )}
      {uses.list}
    </ChangeDialog>
  );
}

/** Also of the channels in the cluster file, which have no dialog. */
export function Risks(props: { channels: Channel[]; schema: Schema; onSchema: () => void }): JSX.Element {
  const { channels, schema, onSchema } = props;
  const consentOf = (channel: Channel): string | undefined => channel.consent ?? postingOf(schema, channel).consent;
  const lacking = channels.find((channel) => !consentOf(channel));
  const unasked = channels.filter((channel) => !channel.consent && consentOf(channel));
  const consents = new Set(channels.flatMap((channel) => consentOf(channel) ?? []));
  return (
    <>
      {lacking && <NoPurpose schema={schema} channel={channelOf(lacking)} onAdded={onSchema} />}
      {unasked.map(({ name }) => <Warning key={name}>{t.unasked(name)}</Warning>)}
      {[...consents].map((consent) => <Unanswered key={consent} consent={consent} />)}
    </>
  );
}
