/** The form of a webhook that sends by a provider. No answer has its secret. */
import type { WebhookEntry } from 'openapi';
import type { JSX } from 'preact';
import { call } from '../../core/api';
import { common, texts } from '../../core/texts';
import { menuNamespace } from '../../core/words';
import { Check, Choice, Entry } from '../../ui/fields';
import { channelOf, postingOf } from '../automations/templates';
import { ChangeDialog, pathOf, useSecret } from './changes';
import { choicesOf, including, useDraft } from './inputs';
import { NoPurpose, OldPhones } from './Safeguards';
import { bodyOf, Consent, Delivery, draftOf, NAME, type Props, webhookWords } from './WebhookDialog';
import { words } from './words';

export const providers = texts({
  aliyun_sms: ['Aliyun SMS', '阿里云短信'],
  tencent_sms: ['Tencent SMS', '腾讯云短信'],
  wechat_subscribe: ['WeChat mini-program', '微信小程序订阅消息'],
  wechat_template: ['WeChat official account', '微信公众号模板消息'],
});

const t = texts({
  provider: ['Provider', '服务商'],
  sign_name: ['Approved signature', '短信签名'],
  region: ['Region', '地域'],
  to: ['Send to', '接收人的身份标识'],
  hidden: ['It is never shown again.', '保存后不再显示。'],
  address: ['Change the provider’s address', '修改服务商的接口地址'],
  own: ['Empty: the provider’s own', '留空表示官方地址'],
});

type Key = 'key_id' | 'app_id' | 'secret' | 'sign_name' | 'region';

/** The inputs have the names that the provider's own site gives them. */
function labelsOf(provider: string): Partial<Record<Key, string>> {
  const { sign_name, region } = t;
  if (provider.startsWith('wechat')) return { app_id: 'AppID', secret: 'AppSecret' };
  if (provider === 'aliyun_sms') return { key_id: 'AccessKey ID', secret: 'AccessKey Secret', sign_name };
  return { key_id: 'SecretId', secret: 'SecretKey', app_id: 'SDKAppID', sign_name, region };
}

const BLANK = { provider: 'aliyun_sms', key_id: '', app_id: '', secret: '', sign_name: '', region: 'ap-guangzhou' };
const USUAL: Partial<WebhookEntry> = { parallel: 64, cap: { posts: 2, per: '7d' } };

export function ProviderDialog({ entry, catalogue, targets, onSchema, onClose }: Props): JSX.Element {
  const [draft, bind] = useDraft(draftOf(entry ?? USUAL));
  const [account, bindAccount] = useDraft({ ...BLANK, ...entry, moves: false });
  const [, finish] = useSecret(onClose);
  const { provider, moves } = account;
  const inputs = Object.entries(labelsOf(provider)) as [Key, string][];
  const ids = choicesOf(catalogue.schema.identities, menuNamespace);
  const usual = provider.endsWith('sms') ? /^(phone|mobile)/ : /openid/;
  const to = draft.ids[0] ?? ids.find(([name]) => usual.test(name))?.[0] ?? '';
  const change = async (): Promise<void> => {
    const keys = inputs.map(([key]) => [key, account[key].replace(/[【】]/g, '').trim() || undefined] as const);
    const body = { ...bodyOf(draft), provider, ids: [to], version: entry?.version, url: moves ? draft.url : undefined };
    await call('PUT', pathOf('webhooks', draft.name), { ...body, ...Object.fromEntries(keys) });
    finish();
  };
  const hook = { name: draft.name, provider };
  const lacksPurpose = !draft.consent && !postingOf(catalogue.schema, hook).consent;
  const onAdded = (consent: string): void => {
    onSchema();
    bind('consent').onChange(consent);
  };
  const keeps = entry?.provider === provider && !moves;
  const hint = keeps ? webhookWords.kept : t.hidden;
  const secret = { type: 'password', autocomplete: 'new-password', required: !keeps, hint } as const;
  const title = entry ? words.edit(entry.name) : webhookWords.addProvider;
  const allowed = webhookWords.allowed(targets.join(', '));
  return (
    <ChangeDialog title={title} disabled={!to} change={change} onClose={onClose}>
      <div class="settings-grid">
        <Choice label={t.provider} choices={Object.entries(providers)} {...bindAccount('provider')} />
        {!entry && <Entry required pattern={NAME} label={common.name} hint={webhookWords.nameRule} {...bind('name')} />}
        {inputs.map(([key, label]) => (
          <Entry key={key} required label={label} {...(key === 'secret' && secret)} {...bindAccount(key)} />
        ))}
        <Choice label={t.to} choices={including(ids, [to])} value={to} onChange={(id) => bind('ids').onChange([id])} />
        <Consent bind={bind} catalogue={catalogue} />
      </div>
      {lacksPurpose && <NoPurpose schema={catalogue.schema} channel={channelOf(hook)} onAdded={onAdded} />}
      <OldPhones schema={catalogue.schema} ids={[to]} onApplied={onSchema} />
      <Delivery bind={bind} />
      {targets.length > 0 && <Check label={t.address} checked={moves} onChange={bindAccount('moves').onChange} />}
      {moves && <Entry type="url" label={webhookWords.url} hint={allowed} placeholder={t.own} {...bind('url')} />}
    </ChangeDialog>
  );
}
