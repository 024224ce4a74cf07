/** #/messages: the channels, and the templates that they send. */
import { FlaskConical, MessageSquareText, Pencil, Plus, Send, Trash2 } from 'lucide-preact';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { titles } from '../../app/pages';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { serverText } from '../../core/refusals';
import { may } from '../../core/session';
import { common, textOf, texts } from '../../core/texts';
import { consentName } from '../../core/words';
import type { Names } from '../../editor/names';
import { readNames } from '../../editor/vocabulary';
import { Button } from '../../ui/controls';
import { Badge, type Column, Table } from '../../ui/data';
import { Deletion } from '../../ui/Deletion';
import { Card, Page } from '../../ui/layout';
import { Empty, Loaded } from '../../ui/states';
import { useUses } from '../../ui/Uses';
import { useChanges } from '../settings/changes';
import { Search } from '../settings/inputs';
import { webhookWords } from '../settings/WebhookDialog';
import { words } from '../settings/words';
import { type Channel, mayDefineForAll, type Messaging, readMessaging, type Template, templatePath } from './answers';
import { ChannelDialog, channelName, channelWords, linesOf, providers, Risks } from './ChannelDialog';
import { Phone } from './Phone';
import { readTemplate, TemplateDialog, templateWords } from './TemplateDialog';

const t = texts({
  hint: ['How messages reach your members, and what they say.', '通过什么发给会员，以及发什么内容。'],
  channels: ['Channels', '通道'],
  noChannels: ['No channel yet', '还没有通道'],
  tryFirst: ['A trial channel needs no account at a provider.', '还没有服务商账号？可以先开通试用通道。'],
  ask: ['Ask an admin to add one.', '请联系管理员开通。'],
  unsent: ['Sends nothing', '不真实发送'],
  templates: ['Templates', '消息模板'],
  noTemplates: ['No template yet', '还没有消息模板'],
  noMatch: ['No template has this text', '没有包含该内容的模板'],
  needsChannel: ['A template needs a channel.', '请先开通一个通道。'],
  search: ['Search the templates', '搜索模板'],
  stays: [
    'They go on sending their copy of its text. To edit one, you must choose another template.',
    '它们仍会发送已保存的内容；再次编辑时须改选其他模板。',
  ],
  shops: ['For shops too', '门店可用'],
  rest: [(n: string) => `${n} more; search to find them.`, (n: string) => `还有 ${n} 个模板，请搜索查找。`],
});

const SHOWN = 50;

interface Props extends Messaging {
  names: Names;
  reload: () => void;
}

function Channels({ channels, names: { schema }, reload }: Props): JSX.Element {
  const known = { schema, onSchema: reload };
  const changes = useChanges<Channel>('channels', reload, (props) => <ChannelDialog {...props} {...known} />, linesOf);
  const trying = useChanges<Channel>('channels', reload, (props) => <ChannelDialog isTrial {...props} {...known} />);
  const money = (n: number): string => format.price(n, schema.currency, 6);
  const columns: Column<Channel>[] = [
    {
      title: channelWords.provider,
      cell: ({ name, provider, reason, reason_parts }) => (
        <>
          <strong>{textOf(providers, provider)}</strong>
          <div class="muted small">{provider === 'trial' ? t.unsent : name}</div>
          {reason && <Badge tone="warn">{serverText(reason, reason_parts)}</Badge>}
        </>
      ),
    },
    { title: webhookWords.consent, cell: ({ consent }) => (consent ? consentName(consent) : common.none) },
    { title: channelWords.hours, wideOnly: true, cell: ({ hours }) => hours.replace('..', '–') },
    { title: channelWords.price, wideOnly: true, number: true, cell: ({ price }) => money(price) },
    ...(may('manage') ? [changes.column] : []),
  ];
  const actions = may('manage') && (
    <>
      {!channels.some(({ provider }) => provider === 'trial') && (
        <Button icon={FlaskConical} onClick={trying.add}>{channelWords.addTrial}</Button>
      )}
      <Button kind={channels.length ? undefined : 'primary'} icon={Send} onClick={changes.add}>
        {channelWords.add}
      </Button>
    </>
  );
  return (
    <>
      {changes.dialog ?? trying.dialog}
      <Card flush title={t.channels} actions={actions}>
        {channels.length > 0 && <Table label={t.channels} columns={columns} rows={channels} />}
        {channels.length === 0 && <Empty icon={Send} title={t.noChannels}>{may('manage') ? t.tryFirst : t.ask}</Empty>}
      </Card>
      <Risks channels={channels} {...known} />
    </>
  );
}

function Removal({ entry: { name, version }, onClose }: { entry: Template; onClose: () => void }): JSX.Element {
  const uses = useUses('templates', name, t.stays);
  return (
    <Deletion title={words.remove(name)} path={templatePath(name)} version={version} read={() => readTemplate(name)}
      disabled={uses.isLoading} onDeleted={onClose} onClose={onClose}>
      {uses.list}
    </Deletion>
  );
}

function Templates(props: Props): JSX.Element {
  const { templates, channels, reload } = props;
  const [open, setOpen] = useState<{ entry?: Template; removed?: Template }>();
  const [chosen, setChosen] = useState<string>();
  const [typed, setTyped] = useState('');
  const rows = templates.filter(({ name, definition }) => `${name} ${definition.text}`.includes(typed.trim()));
  const shown = rows.find(({ name }) => name === chosen) ?? rows[0];
  const close = (): void => {
    setOpen(undefined);
    reload();
  };
  const channelOf = ({ definition }: Template): string =>
    channels.filter(({ name }) => name === definition.channel).map(channelName)[0] ?? definition.channel;
  const tool = { kind: 'quiet', little: true } as const;
  const columns: Column<Template>[] = [
    {
      title: templateWords.text,
      cell: (row) => (
        <div class="settings-text">
          <button type="button" class="drill messages-name" aria-pressed={row === shown}
            onClick={() => setChosen(row.name)}>
            {row.name}
          </button>{' '}
          {row.definition.shops && <Badge>{t.shops}</Badge>}{' '}
          {channels.length > 1 && <Badge>{channelOf(row)}</Badge>}
          <div class="muted small">{row.definition.text}</div>
        </div>
      ),
    },
    {
      title: '',
      number: true,
      cell: (entry) => mayDefineForAll() && (
        <>
          <Button {...tool} icon={Pencil} label={words.edit(entry.name)} onClick={() => setOpen({ entry })} />
          <Button {...tool} icon={Trash2} label={words.remove(entry.name)}
            onClick={() => setOpen({ removed: entry })} />
        </>
      ),
    },
  ];
  const actions = (
    <>
      {(templates.length > 10 || typed) && <Search label={t.search} value={typed} onChange={setTyped} />}
      {mayDefineForAll() && channels.length > 0 && (
        <Button kind="primary" icon={Plus} onClick={() => setOpen({})}>{templateWords.add}</Button>
      )}
    </>
  );
  return (
    <div class={shown ? 'messages-form' : ''}>
      <Card flush title={t.templates} actions={actions}>
        {shown && <Table label={t.templates} columns={columns} rows={rows.slice(0, SHOWN)} />}
        {!shown && (
          <Empty icon={MessageSquareText} title={templates.length > 0 ? t.noMatch : t.noTemplates}>
            {channels.length === 0 && t.needsChannel}
          </Empty>
        )}
        {rows.length > SHOWN && <p class="settings-foot muted">{t.rest(format.number(rows.length - SHOWN))}</p>}
      </Card>
      {shown && <Card><Phone definition={shown.definition} channels={channels} /></Card>}
      {open?.removed && <Removal entry={open.removed} onClose={close} />}
      {open && !open.removed && <TemplateDialog {...props} entry={open.entry} onSaved={setChosen} onClose={close} />}
    </div>
  );
}

export default function Messages(): JSX.Element {
  const load = useLoad((signal) => Promise.all([readNames(signal), readMessaging(signal)]), []);
  return (
    <Page title={titles.messages} hint={t.hint}>
      <Loaded load={load}>
        {([names, messaging]) => (
          <>
            <Channels {...messaging} names={names} reload={load.reload} />
            <Templates {...messaging} names={names} reload={load.reload} />
          </>
        )}
      </Loaded>
    </Page>
  );
}
