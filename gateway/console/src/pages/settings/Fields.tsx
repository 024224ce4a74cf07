/** The tab Fields: the schema's names, and a form that adds one. */
import { Plus } from 'lucide-preact';
import type { SchemaEdit } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type Schema, useSchema } from '../../core/schema';
import { common, textOf, texts } from '../../core/texts';
import { consentName } from '../../core/words';
import { Button } from '../../ui/controls';
import { type Column, Table } from '../../ui/data';
import { Choice, type Choices, Entry } from '../../ui/fields';
import { Card } from '../../ui/layout';
import { Loaded, toast } from '../../ui/states';
import { type Declared, declaredBy, eventsOf, kinds, saveLabels, types } from './declared';
import { choicesOf, Search, useDraft } from './inputs';
import { SchemaDialog } from './SchemaDialog';
import { words } from './words';

const t = texts({
  hint: ['To change or remove one, edit the schema’s text.', '如需修改或删除字段，请到“数据模型”中编辑全文。'],
  add: ['New field', '新建字段'],
  addConsent: ['New consent purpose', '新建授权用途'],
  usual: ['Usual purposes', '常用用途'],
  search: ['Search', '搜索'],
  label: ['Shown as', '显示名称'],
  kind: ['Kind', '类别'],
  type: ['Type', '类型'],
  lasts: ['It cannot change once there are values.', '有数据后不能再修改。'],
  nameRule: ['Lower-case letters, digits and _, such as skin_type.', '由小写字母、数字和下划线组成，如 skin_type。'],
  consentRule: ['A purpose, or its channel: marketing.sms.', '用途或“用途.渠道”，如 marketing.sms。'],
  limit: ['Values for one person', '每人最多几个'],
  limitHint: ['With 1, two values mean two people.', '填 1 时，两个不同的值即视为两个人。'],
  days: ['Days to keep', '保留天数'],
  unlabelled: ['The field is added, but its label was not saved.', '已添加字段，但显示名称未能保存。'],
});

const TYPES: Record<string, (keyof typeof types)[]> = {
  trait: ['enum', 'string', 'date', 'number', 'set', 'counter'],
  field: ['enum', 'number', 'text'],
  line: ['enum', 'number', 'text'],
  identity: ['none', 'lower', 'phone', 'email'],
};

const PURPOSES = ['marketing.sms', 'marketing.wechat', 'marketing.phone', 'marketing.email', 'profiling'];

type Draft = Record<'kind' | 'name' | 'type' | 'event' | 'limit' | 'days' | 'zh' | 'en', string>;

function additionOf({ kind, name, type, event, limit, days }: Draft): SchemaEdit['add'] {
  const [purpose = '', ...channels] = name.split(/\.(.*)/, 2);
  switch (kind) {
    case 'trait':
      return { traits: [{ name, type }] };
    case 'identity':
      return { identities: [{ name, limit: Number(limit), normalize: type }] };
    case 'event':
      return { events: { [name]: { metrics: ['count'], keep_days: Number(days), history_days: Number(days) } } };
    case 'consent':
      return { consents: { [purpose]: channels } };
    default:
      return { events: { [event]: { [`${kind}s`]: { [name]: type } } } };
  }
}

function AddDialog({ schema, of, onClose }: { schema: Schema; of: string; onClose: () => void }): JSX.Element {
  const events = choicesOf(eventsOf(schema));
  const first = { kind: of, name: '', type: 'enum', event: events[0]?.[0] ?? '', limit: '1', days: '400' };
  const [draft, bind] = useDraft<Draft>({ ...first, zh: '', en: '' });
  const { kind, name, event, zh, en } = draft;
  const prefix = kind === 'field' ? `${event}.` : kind === 'line' ? `${event}.line.` : '';
  const choices: Choices | undefined = TYPES[kind]?.map((type) => [type, types[type]]);
  const lacking = PURPOSES.filter((one) => !schema.consents?.includes(one));
  const usual: Choices = lacking.map((one) => [one, consentName(one)]);
  const setKind = (chosen: string): void => {
    bind('kind').onChange(chosen);
    bind('type').onChange(TYPES[chosen]?.[0] ?? '');
  };
  const label = async (): Promise<void> => {
    if (zh || en) await saveLabels({ [prefix + name]: { zh, en } }).catch(() => toast(t.unlabelled));
  };
  return (
    <SchemaDialog title={kind === 'consent' ? t.addConsent : t.add}
      edit={name ? { add: additionOf(draft) } : null} onApplied={label} onClose={onClose}>
      <div class="settings-grid">
        <Choice label={t.kind} choices={Object.entries(kinds).filter(([one]) => one !== 'table')} value={kind}
          onChange={setKind} />
        {prefix && <Choice label={words.event} choices={events} {...bind('event')} />}
        {kind === 'consent' && usual.length > 0 && <Choice label={t.usual} choices={usual} {...bind('name')} />}
        <Entry label={common.name} hint={kind === 'consent' ? t.consentRule : t.nameRule} {...bind('name')} />
        {choices && <Choice label={t.type} hint={t.lasts} choices={choices} {...bind('type')} />}
        {kind === 'identity' && <Entry type="number" label={t.limit} hint={t.limitHint} {...bind('limit')} />}
        {kind === 'event' && <Entry type="number" label={t.days} {...bind('days')} />}
        <Entry label={words.zh} {...bind('zh')} />
        <Entry label={words.en} {...bind('en')} />
      </div>
    </SchemaDialog>
  );
}

export function Fields(): JSX.Element {
  const load = useSchema();
  const [adding, setAdding] = useState('');
  const [text, setText] = useState('');
  const isFound = (row: Declared): boolean =>
    `${row.key} ${row.shown} ${kinds[row.kind]}`.toLowerCase().includes(text.trim().toLowerCase());
  const columns: Column<Declared>[] = [
    { title: t.label, cell: ({ shown }) => shown },
    { title: common.name, cell: ({ key }) => <code>{key}</code> },
    { title: t.kind, cell: ({ kind }) => kinds[kind] },
    { title: t.type, cell: ({ type = '' }) => textOf(types, type), wideOnly: true },
  ];
  const onClose = (): void => {
    setAdding('');
    load.reload();
  };
  const actions = (
    <>
      <Search label={t.search} value={text} onChange={setText} />
      <Button icon={Plus} disabled={load.isLoading} onClick={() => setAdding('consent')}>{t.addConsent}</Button>
      <Button kind="primary" icon={Plus} disabled={load.isLoading} onClick={() => setAdding('trait')}>
        {t.add}
      </Button>
    </>
  );
  return (
    <Card flush title={words.fields} hint={t.hint} actions={actions}>
      <Loaded load={load}>
        {(schema) => <Table label={words.fields} columns={columns} rows={declaredBy(schema).filter(isFound)} />}
      </Loaded>
      {adding && load.data && <AddDialog schema={load.data} of={adding} onClose={onClose} />}
    </Card>
  );
}
