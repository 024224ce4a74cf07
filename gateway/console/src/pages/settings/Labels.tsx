/** The tab Labels: the words that the console shows for names and values. */
import { Pencil, Plus } from 'lucide-preact';
import type { Label } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useAction, useLoad } from '../../core/load';
import type { Schema } from '../../core/schema';
import { language } from '../../core/settings';
import { common, texts } from '../../core/texts';
import { valueName } from '../../core/words';
import { Button, Dialog } from '../../ui/controls';
import { type Column, Table } from '../../ui/data';
import { Choice, type Choices, Entry } from '../../ui/fields';
import { Card } from '../../ui/layout';
import { Loaded, toast } from '../../ui/states';
import { declaredBy, readDeclared, useLabelsSave } from './declared';
import { Pager, Search, useDraft, useTrail } from './inputs';
import { words } from './words';

const t = texts({
  hint: ['Pages show them, and accept them as values. Applications use the codes.', '用于页面显示，填写取值时也可直接输入；接口仍使用原编码。'],
  add: ['Label a value', '为取值命名'],
  search: ['Name or label', '搜索名称'],
  segment: ['Audience', '人群'],
  automation: ['Automation', '自动化'],
  step: ['Step', '自动化步骤'],
  field: ['Field', '字段'],
  value: ['Value', '取值'],
  valueHint: ['As it is stored, such as s01.', '与写入的数据一致，如 s01。'],
  empty: ['Without a label, the console shows its usual word or the name.', '留空时，显示默认叫法或原名称。'],
});

const PAGE = 50;

interface Known {
  schema: Schema;
  labels: Map<string, Label>;
}

/** `name` is empty for a new value. */
function LabelDialog({ schema, labels, name, onClose }: Known & { name: string; onClose: () => void }): JSX.Element {
  const fields: Choices = [
    ...declaredBy(schema)
      .filter(({ type }) => type === 'enum' || type === 'set' || type === 'string')
      .map(({ key, shown }): [string, string] => [key, `${shown} · ${key}`]),
    ...(['segment', 'automation', 'step'] as const).map((key): [string, string] => [key, t[key]]),
    ['tag', words.tags],
    ['channel', words.channels],
  ];
  const [draft, bind] = useDraft({ field: fields[0]?.[0] ?? '', value: '', zh: '', en: '', ...labels.get(name) });
  const store = useLabelsSave(Object.fromEntries(labels), { [name || `${draft.field}.${draft.value.trim()}`]: draft });
  const save = useAction(async () => {
    await store();
    toast(words.saved);
    onClose();
  });
  const confirm = { ...save, text: common.save, disabled: !name && !(draft.value.trim() && draft.zh + draft.en) };
  return (
    <Dialog title={name ? words.edit(name) : t.add} confirm={confirm} onClose={onClose}>
      {!name && <Choice label={t.field} choices={fields} {...bind('field')} />}
      {!name && <Entry label={t.value} hint={t.valueHint} {...bind('value')} />}
      <Entry label={words.zh} {...bind('zh')} />
      <Entry label={words.en} hint={t.empty} {...bind('en')} />
    </Dialog>
  );
}

/** The word that the console shows for each name. Of two equal names, the first has the label. */
const shownBy = (schema: Schema): Map<string, string> =>
  new Map([
    ...declaredBy(schema).reverse().map(({ key, shown }) => [key, shown] as const),
    ...schema.levels.map(({ name }) => [`level.${name}`, valueName('level', name)] as const),
  ]);

function keysOf({ schema, labels }: Known, text: string): string[] {
  const shown = shownBy(schema);
  const wordsOf = (key: string): string => [key, shown.get(key), labels.get(key)?.zh, labels.get(key)?.en].join(' ');
  const keys = [...new Set([...shown.keys(), ...labels.keys()])];
  return keys.filter((key) => wordsOf(key).toLowerCase().includes(text)).sort();
}

export function Labels(): JSX.Element {
  const load = useLoad(readDeclared, []);
  const [open, setOpen] = useState<string>();
  const [text, setText] = useState('');
  const trail = useTrail(text);
  const keys = load.data ? keysOf(load.data, text.trim().toLowerCase()).slice(trail.cursors.length * PAGE) : [];
  const shown = load.data && shownBy(load.data.schema);
  const labelCell = (key: string, of: keyof Label): JSX.Element | string =>
    load.data?.labels.get(key)?.[of] ?? <span class="muted">{of === language.value && shown?.get(key)}</span>;
  const editCell = (key: string): JSX.Element => (
    <Button little kind="quiet" icon={Pencil} label={words.edit(key)} onClick={() => setOpen(key)} />
  );
  const columns: Column<string>[] = [
    { title: common.name, cell: (key) => <code>{key}</code> },
    { title: words.zh, cell: (key) => labelCell(key, 'zh'), wideOnly: language.value !== 'zh' },
    { title: words.en, cell: (key) => labelCell(key, 'en'), wideOnly: language.value !== 'en' },
    { title: '', cell: editCell, number: true },
  ];
  const onClose = (): void => {
    setOpen(undefined);
    load.reload();
  };
  const actions = (
    <>
      <Search label={t.search} value={text} onChange={setText} />
      <Button kind="primary" icon={Plus} onClick={() => setOpen('')}>
        {t.add}
      </Button>
    </>
  );
  return (
    <Card flush title={words.labels} hint={t.hint} actions={actions}>
      <Loaded load={load}>{() => <Table label={words.labels} columns={columns} rows={keys.slice(0, PAGE)} />}</Loaded>
      <Pager trail={trail} next={keys[PAGE]} />
      {open !== undefined && load.data && <LabelDialog {...load.data} name={open} onClose={onClose} />}
    </Card>
  );
}
