/** The form of a template, beside its preview. */
import type { TemplateValue } from 'openapi';
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { call, get } from '../../core/api';
import { orderOf } from '../../core/guesses';
import { useAction } from '../../core/load';
import { type List, useLists } from '../../core/models';
import { atField, FieldError, type Lines, useSave } from '../../core/saving';
import { common, textOf, texts } from '../../core/texts';
import { fieldName, namespaceName } from '../../core/words';
import type { Names } from '../../editor/names';
import { quoted } from '../../editor/tokens';
import { Dialog, Field } from '../../ui/controls';
import { Check, Choice, type Choices, Entry } from '../../ui/fields';
import { toast } from '../../ui/states';
import { useUses } from '../../ui/Uses';
import { nameFrom } from '../automations/naming';
import { pointsOf } from '../automations/templates';
import { words } from '../settings/words';
import { type Messaging, type Template, type TemplateDefinition, templatePath } from './answers';
import { channelName } from './ChannelDialog';
import { Phone } from './Phone';
import { measureOf, usualValues, ValueInputs } from './Values';
import { withOwnMarks, withValues } from './variables';

const t = texts({
  add: ['New template', '新建模板'],
  name: ['Name of the template', '模板名称'],
  madeUp: ['Empty: its first words', '留空则取内容的开头'],
  nameRule: [
    'A name has at most 40 letters or 13 Chinese characters, and no quotes, slashes or colons.',
    '名称最多 13 个汉字或 40 个字母，且不能含英文引号、斜杠或冒号。',
  ],
  channel: ['Channel', '发送通道'],
  code: ['Template ID', '模板编号'],
  codeHint: ['From the provider’s site, once it has approved this text.', '服务商审核通过后给出的编号。'],
  text: ['Text', '消息内容'],
  textHint: [
    'Paste the approved text, without the signature. The provider sends its own copy, so the two must agree.',
    '请粘贴审核通过的内容，不含签名。实际发出的是服务商处的模板，两边须一致。',
  ],
  example: ['${name}, a coupon is waiting for you. Reply R to opt out', '${name}，您有一张优惠券待使用。拒收请回复R'],
  insert: ['Insert…', '插入会员信息…'],
  coupon: ['The coupon that was just given', '刚发放的优惠券名称'],
  day: ['That coupon’s last day', '该优惠券的到期日'],
  no: ['That coupon’s number', '该优惠券的券码'],
  ofOrder: [(name: string) => `The order’s ${name}`, (name: string) => `本次订单的${name}`],
  variable: [(name: string) => `Variable ${name}`, (name: string) => `变量 ${name}`],
  default: ['If a member has none', '没有时填'],
  skips: ['Skip the member', '不发给该会员'],
  more: ['More settings', '更多设置'],
  mini_program: ['AppID of the mini-program', '小程序 AppID'],
  page: ['Page that it opens', '点击后打开的页面'],
  abroad: ['Template ID for foreign numbers', '境外号码的模板编号'],
  shops: ['Shops may use it', '允许门店使用'],
  service: ['It is a notice of service, and no marketing', '这是服务通知，不是营销消息'],
  copies: ['Campaigns and automations keep their text until they are saved again.', '现有活动和自动化在再次保存之前，仍使用原来的内容。'],
});
export { t as templateWords };

/** A variable of such a name needs no choice. */
function usualOf({ schema }: Names): Record<string, TemplateValue> {
  const points = pointsOf(schema);
  return {
    ...(schema.traits.some(({ name }) => name === 'name') && { name: { of: 'name', default: '会员' } }),
    ...(points && { points: { of: measureOf(points), default: '0' } }),
    coupon: { of: 'run.coupon.title' },
    day: { of: 'run.coupon.last_day' },
    no: { of: 'run.coupon.number' },
  };
}

function choicesOf(names: Names, lists?: List[]): Choices {
  const order = orderOf(names.schema.events);
  const ofOrder = (order?.fields ?? []).map(({ name }): [string, string] =>
    [`run.order.${name}`, t.ofOrder(fieldName(`${order?.name}.${name}`))]);
  const card = names.schema.identities.filter(({ name }) => name === 'member');
  return [
    ['run.coupon.title', t.coupon],
    ['run.coupon.last_day', t.day],
    ['run.coupon.number', t.no],
    ...usualValues(names, lists),
    ...card.map(({ name }): [string, string] => [`id(${quoted(name)})`, namespaceName(name)]),
    ...ofOrder,
  ];
}

function linesOf({ text, values = {}, channel, code, code_abroad, link, ...is }: TemplateDefinition): Lines {
  const parts = { text, channel, code, abroad: code_abroad, mini_program: link?.mini_program, page: link?.page,
    shops: is.shops && common.yes, service: is.service && common.yes };
  return [
    ...Object.entries(parts).map(([key, part]): Lines[number] => [textOf(t, key), part || '']),
    ...Object.entries(values).map(([name, value]): Lines[number] =>
      [t.variable(name), [value.of, value.default, value.max].filter(Boolean).join(' · ')]),
  ];
}

export async function readTemplate(name: string): Promise<{ version: number; lines: Lines }> {
  const { version, definition } = await get<Template>(templatePath(name));
  return { version, lines: linesOf(definition) };
}

interface Props extends Messaging {
  /** Absent: a new one. */
  entry?: Template;
  names: Names;
  gifts?: Parameters<typeof Phone>[0]['gifts'];
  onSaved: (name: string) => void;
  onClose: () => void;
}

export function TemplateDialog({ entry, names, channels, templates, gifts, onSaved, onClose }: Props): JSX.Element {
  const first = channels.find(({ provider }) => provider !== 'trial') ?? channels[0];
  const [draft, setDraft] = useState(entry?.definition ?? { channel: first?.name ?? '', text: '' });
  const [typedName, setName] = useState('');
  const area = useRef<HTMLTextAreaElement>(null);
  const set = (part: Partial<TemplateDefinition>): void => setDraft({ ...draft, ...part });
  const [usual, choices] = [usualOf(names), choicesOf(names, useLists().data)];
  const whole = withValues(draft, usual, entry?.definition);
  const values = Object.entries(whole.values ?? {});
  const { provider = 'trial' } = channels.find(({ name }) => name === draft.channel) ?? {};
  const insert = (of: string): void => {
    const known = Object.entries({ ...usual, ...whole.values }).find(([, value]) => value.of === of);
    let n = 1;
    while (draft.text.includes(`\${v${n}}`)) n++;
    const [name, value] = known ?? [`v${n}`, { of }];
    const at = area.current?.selectionStart ?? draft.text.length;
    const text = `${draft.text.slice(0, at)}\${${name}}${draft.text.slice(at)}`;
    set({ text, values: { ...whole.values, [name]: value } });
    area.current?.focus();
  };
  const opening = /[\p{L}\d][\p{L}\d ]*/u.exec(draft.text.replace(/\$\{[^}]*\}/g, ''))?.[0] ?? '';
  const name = entry?.name ?? (typedName.trim() || nameFrom(opening, '', templates.map((one) => one.name)));
  const uses = useUses('templates', entry?.name, t.copies);
  const taken = (): Error => new FieldError(t.name, common.taken);
  const store = useSave({ version: entry?.version ?? 0, read: () => readTemplate(name), taken });
  const save = useAction(async () => {
    // These would change the path itself.
    if (/^\.+$|\//.test(name)) throw new FieldError(t.name, t.nameRule);
    await store(linesOf(whole), (version) => call('PUT', `${templatePath(name)}?version=${version}`, whole))
      .catch(atField({ bad_template_name: [t.name, t.nameRule] }));
    toast(words.saved);
    onSaved(name);
    onClose();
  });
  const setLink = (part: object): void => {
    const link = { page: '', ...draft.link, ...part };
    set({ link: link.page || link.mini_program ? link : undefined });
  };
  const confirm = { ...save, text: common.save, disabled: !draft.text.trim() || values.some(([, { of }]) => !of) };
  return (
    <Dialog wide title={entry ? words.edit(entry.name) : t.add} confirm={confirm} onClose={onClose}>
      <div class="messages-form">
        <div class="stack">
          <Field label={t.text} hint={provider === 'trial' ? undefined : t.textHint}>
            <textarea ref={area} rows={4} required placeholder={t.example} value={draft.text}
              onInput={(event) => set({ text: withOwnMarks(event.currentTarget.value) })} />
          </Field>
          <select class="settings-adder" aria-label={t.insert} value="" onChange={(e) => insert(e.currentTarget.value)}>
            {[['', t.insert], ...choices].map(([of, text]) => <option key={of} value={of}>{text}</option>)}
          </select>
          {values.map(([name, value], i) => {
            const put = (part: object): void => set({ values: { ...whole.values, [name]: { ...value, ...part } } });
            return (
              <div key={name} class="audiences-row audiences-inputs" role="group" aria-label={t.variable(name)}>
                <code class="messages-variable">{`\${${name}}`}{provider === 'tencent_sms' && ` = {${i + 1}}`}</code>
                <ValueInputs choices={choices} value={value.of} onChange={(of) => put({ of })} />
                <Entry label={t.default} placeholder={t.skips} value={value.default ?? ''}
                  onChange={(text) => put({ default: text || undefined })} />
              </div>
            );
          })}
          <div class="settings-grid">
            <Choice label={t.channel} choices={channels.map((one) => [one.name, channelName(one)])}
              value={draft.channel} onChange={(channel) => set({ channel })} />
            {provider !== 'trial' && (
              <Entry required label={t.code} hint={t.codeHint} value={draft.code ?? ''}
                onChange={(code) => set({ code: code.trim() || undefined })} />
            )}
            {!entry && <Entry label={t.name} placeholder={t.madeUp} value={typedName} onChange={setName} />}
          </div>
          <Check label={t.shops} checked={!!draft.shops} onChange={(shops) => set({ shops })} />
          <details class="settings-more">
            <summary>{t.more}</summary>
            <div class="settings-grid">
              {(draft.code_abroad ?? provider.endsWith('sms')) && (
                <Entry label={t.abroad} value={draft.code_abroad ?? ''}
                  onChange={(code) => set({ code_abroad: code || undefined })} />
              )}
              {(draft.link ?? provider.startsWith('wechat')) && (['mini_program', 'page'] as const).map((key) => (
                <Entry key={key} label={t[key]} value={draft.link?.[key] ?? ''}
                  onChange={(text) => setLink({ [key]: text || undefined })} />
              ))}
              <Check label={t.service} checked={!!draft.service} onChange={(service) => set({ service })} />
            </div>
          </details>
          {uses.list}
        </div>
        <Phone definition={whole} channels={channels} gifts={gifts} />
      </div>
    </Dialog>
  );
}
