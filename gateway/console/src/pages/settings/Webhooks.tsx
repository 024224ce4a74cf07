import { Plus, Send } from 'lucide-preact';
import type { WebhookEntry, WebhookList } from 'openapi';
import type { JSX } from 'preact';
import { get } from '../../core/api';
import { readCatalogue } from '../../core/catalogue';
import { useLoad } from '../../core/load';
import { serverText } from '../../core/refusals';
import { go } from '../../core/route';
import { common, textOf, texts } from '../../core/texts';
import { menuName } from '../../core/words';
import { Button } from '../../ui/controls';
import { Badge, type Column, Table } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Empty, Loaded, Notice, type Tone } from '../../ui/states';
import { type FormProps, useChanges } from './changes';
import { audienceName, subjectOf, subjects, WebhookDialog, webhookLines, webhookWords } from './WebhookDialog';
import { words } from './words';

const t = texts({
  hint: ['They post changes and steps to your other systems.', '把会员的变动和自动化的消息实时推送给其他系统。'],
  channels: ['SMS and WeChat', '短信和微信'],
  noTargets: ['No address is allowed yet. SMS and WeChat need none.', '尚未允许任何推送地址。接入短信或微信无需此项。'],
  allow: ['Allow an address', '如何开通推送地址'],
  ask: [
    'Members’ data goes only where your operator allows. Ask them to add the receiver to cluster.yml as below, ' +
      'and to restart the gateways. Only a receiver in your own network needs the last line.',
    '为防止会员数据外泄，推送地址须由运维人员开通。请将接收方地址和下面的示例发给运维人员，写入 cluster.yml 并重启网关后，即可新建推送。仅内网地址需要最后一行。',
  ],
  receiver: ['Receiver', '接收方'],
  state: ['State', '状态'],
  aside: [(n: number) => `${n} set aside`, (n: number) => `已搁置 ${n} 条`],
});

const states: Record<WebhookEntry['state'], string> = texts({
  ok: ['Delivering', '正常'],
  starting: ['Starting', '启动中'],
  fails: ['Failing', '推送失败'],
  too_old: ['Needs a restart', '需重新开始'],
  refused: ['Refused', '被集群拒绝'],
  unattended: ['No gateway', '无网关处理'],
  steps: ['Ready', '就绪'],
  off: ['Off', '已停用'],
  unknown: ['Unknown', '未知'],
});

const TARGETS = 'webhook_targets:\n  - url: https://crm.example/hooks/\n    networks: [10.0.3.0/24]';
const TONES: Record<string, Tone> = { ok: 'good', steps: 'good', starting: 'accent', off: 'warn', unknown: 'plain' };

const subjectCell = (hook: WebhookEntry): JSX.Element => (
  <div class="settings-text">
    {subjects[subjectOf(hook)]}
    <div class="muted small">{hook.segment ? audienceName(hook.segment) : hook.fields?.map(menuName).join(', ')}</div>
  </div>
);

const stateCell = ({ state, reason, reason_parts, aside }: WebhookEntry): JSX.Element => (
  <div class="settings-text">
    <Badge tone={TONES[state] ?? 'bad'}>{textOf(states, state)}</Badge>
    <div class="muted small">
      {serverText(reason ?? '', reason_parts)} {aside ? t.aside(aside) : ''}
    </div>
  </div>
);

export function Webhooks(): JSX.Element {
  const list = useLoad((signal) => get<WebhookList>('/v1/webhooks', signal), [], { every: 3000 });
  const catalogue = useLoad(readCatalogue, []);
  const targets = list.data?.targets ?? [];
  const changes = useChanges('webhooks', list.reload, (props: FormProps<WebhookEntry>) => (
    <Loaded load={catalogue}>{(data) => <WebhookDialog {...props} catalogue={data} targets={targets} />}</Loaded>
  ), webhookLines);
  const columns: Column<WebhookEntry>[] = [
    { title: common.name, cell: ({ name }) => <strong>{name}</strong> },
    { title: webhookWords.subject, cell: subjectCell, wideOnly: true },
    { title: t.receiver, cell: ({ host, topic }) => <code>{host ?? topic}</code>, wideOnly: true },
    { title: t.state, cell: stateCell },
    changes.column,
  ];
  const title = words.webhooks;
  const rows = list.data?.webhooks.filter(({ provider }) => !provider) ?? [];
  const add = (
    <>
      <Button icon={Send} onClick={() => go('messages')}>
        {t.channels}
      </Button>
      <Button kind="primary" icon={Plus} disabled={!targets.length} onClick={changes.add}>
        {webhookWords.add}
      </Button>
    </>
  );
  return (
    <>
      {changes.dialog}
      {list.data && !targets.length && <Notice tone="accent">{t.noTargets}</Notice>}
      <details class="settings-more" open={list.data && !targets.length}>
        <summary>{t.allow}</summary>
        <p>{t.ask}</p>
        <pre class="settings-code">{TARGETS}</pre>
      </details>
      <Card flush title={title} hint={t.hint} actions={add}>
        <Loaded load={list}>
          {() => (rows.length ? <Table label={title} {...{ columns, rows }} /> : <Empty title={words.nothing} />)}
        </Loaded>
      </Card>
    </>
  );
}
