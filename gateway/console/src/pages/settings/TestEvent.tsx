/** Sends an event with a source's new key, as its application would. */
import type { Ingested } from 'openapi';
import type { ComponentChildren, JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { errorOf } from '../../core/api';
import { useAction } from '../../core/load';
import type { Schema } from '../../core/schema';
import { common, sentences, texts } from '../../core/texts';
import { fieldName, menuNamespace } from '../../core/words';
import { Button, Dialog } from '../../ui/controls';
import { Choice, type Choices } from '../../ui/fields';
import { Failure, Notice } from '../../ui/states';
import { plain } from '../data/wording';
import { eventsOf } from './declared';
import { choicesOf, enumsAmong, Pairs, useDraft } from './inputs';
import { words } from './words';

const t = texts({
  title: ['Try the key', '测试此密钥'],
  real: [
    'The event is stored like any other, so use a test member.',
    '测试事件会像真实数据一样写入，请使用测试会员。',
  ],
  send: ['Send a test event', '发送测试事件'],
  accepted: ['The event was accepted.', '事件已接收。'],
  duplicate: ['The cluster has this event already.', '该事件已存在，未重复计入。'],
  refused: ['The event was refused.', '事件被拒绝。'],
  revoked: ['The key does not work any more.', '此密钥已失效。'],
  ignored: ['A part was ignored. See Data, By source.', '部分内容被忽略，原因见“数据”页的“按来源”。'],
});

const URL_OF_EVENTS = new URL('../v1/events', location.href).href;

/** Only `Oneid-Console: 1` names the session, so a refused key cannot pass as the admin. */
async function sendWith(key: string, body: string): Promise<Ingested> {
  const headers = { Authorization: `Bearer ${key}`, 'Oneid-Console': 'key' };
  const response = await fetch(URL_OF_EVENTS, { method: 'POST', headers, body });
  if (response.status === 401) throw new Error(t.revoked);
  if (!response.ok) throw await errorOf(response);
  return (await response.json()) as Ingested;
}

function Outcome({ refused, refusals, ignored, duplicates }: Ingested): JSX.Element {
  const reasons = refusals.map(({ reason, reason_parts }) => plain(reason, reason_parts));
  if (refused) return <Notice tone="bad">{sentences(t.refused, ...reasons)}</Notice>;
  if (ignored) return <Notice tone="warn">{t.ignored}</Notice>;
  return <Notice tone="good">{duplicates ? t.duplicate : t.accepted}</Notice>;
}

interface Props {
  title: string;
  source: string;
  secret: string;
  schema: Schema;
  onClose: () => void;
  children: ComponentChildren;
}

export function TestEvent({ title, source, secret, schema, onClose, children }: Props): JSX.Element {
  const [{ ids, traits, fields }, bind] = useDraft<Record<'ids' | 'traits' | 'fields', Record<string, string>>>({
    ids: { [schema.identities[0]?.name ?? '']: '' },
    traits: {},
    fields: {},
  });
  const [name, setName] = useState('');
  const [answer, setAnswer] = useState<Ingested>();
  const events = eventsOf(schema);
  const event = events.find((one) => one.name === name);
  const id = useMemo(() => `test-${Date.now()}`, [ids, traits, fields]);
  const body = JSON.stringify({ message_id: id, source, ids, traits, event: event && { ...fields, name } });
  const test = useAction(async () => {
    setAnswer(undefined);
    setAnswer(await sendWith(secret, body));
  });
  const choose = (chosen: string): void => {
    setName(chosen);
    bind('fields').onChange({});
  };
  const ownFields = choicesOf(event?.fields ?? [], (field) => fieldName(`${name}.${field}`));
  const listingOf = enumsAmong(event?.fields ?? [], `${name}.`);
  const names: Choices = [['', common.none], ...choicesOf(events)];
  const settable = schema.traits.filter(({ type }) => type !== 'counter');
  return (
    <Dialog wide title={title} onClose={onClose}>
      {children}
      <div>
        <h3>{t.title}</h3>
        <p class="muted small">{t.real}</p>
      </div>
      <div class="settings-grid">
        <Pairs label={words.identity} choices={choicesOf(schema.identities, menuNamespace)} {...bind('ids')} />
        <Pairs label={words.trait} choices={choicesOf(settable)} listingOf={enumsAmong(settable)} {...bind('traits')} />
        <div class="stack tight">
          <Choice label={words.event} choices={names} value={name} onChange={choose} />
          {event && <Pairs label={words.fields} choices={ownFields} listingOf={listingOf} {...bind('fields')} />}
        </div>
      </div>
      <pre class="settings-code">{`POST ${URL_OF_EVENTS}\nAuthorization: Bearer …\n\n${body}`}</pre>
      <div>
        <Button kind="primary" busy={test.isBusy} disabled={!Object.values(ids).some(Boolean)} onClick={test.run}>
          {t.send}
        </Button>
      </div>
      {test.error && <Failure error={test.error} />}
      {answer && <Outcome {...answer} />}
    </Dialog>
  );
}
