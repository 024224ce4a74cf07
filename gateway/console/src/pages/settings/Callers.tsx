/** The list of accounts or of sources. The gateway searches and pages it. */
import { Plus } from 'lucide-preact';
import type { AccountEntry, AccountPage, SourceEntry } from 'openapi';
import type { ComponentType, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { get } from '../../core/api';
import * as format from '../../core/format';
import { useLoad, useSettled } from '../../core/load';
import { roleNames } from '../../core/roles';
import type { Lines } from '../../core/saving';
import { type Schema, useSchema } from '../../core/schema';
import { common, texts } from '../../core/texts';
import { labelledValues } from '../../core/words';
import { meaningOf } from '../../editor/values';
import { Button } from '../../ui/controls';
import { Badge, type Column, Table } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Empty, Loaded, Notice } from '../../ui/states';
import { type FormProps, useChanges } from './changes';
import { Pager, Search, TYPING_MS, useTrail } from './inputs';
import { TermsSummary } from './Terms';
import { words } from './words';

const t = texts({
  terms: ['Restrictions', '范围与限制'],
  unusable: ['Not usable', '不可用'],
  total: [
    (n: string) => `${n} in all. Only an operator can change those in a file.`,
    (n: string) => `共 ${n} 个。“文件配置”的条目只能由运维人员修改。`,
  ],
  paused: [
    'The cluster was restored, so these entries are paused. Delete those that were revoked since the backup. ' +
      'Then ask your operator to resume them.',
    '集群刚从备份恢复，这些条目已暂停。请先删除备份之后已撤销的条目，再请运维人员重新启用。',
  ],
});

export type CallerProps<E> = FormProps<E> & { schema: Schema };

interface Props<E> {
  kind: 'accounts' | 'sources';
  wording: Record<'hint' | 'add' | 'search', string>;
  column: Column<E>;
  Form: ComponentType<CallerProps<E>>;
  linesOf: (entry: E) => Lines;
}

type Listed<E> = Omit<AccountPage, 'accounts'> & Record<Props<E>['kind'], E[]>;

const nameCell = ({ name, usable }: AccountEntry | SourceEntry): JSX.Element => (
  <div class="settings-text">
    <strong>{name}</strong> {!usable && <Badge tone="warn">{t.unusable}</Badge>}
  </div>
);

export function Callers<E extends AccountEntry | SourceEntry>(props: Props<E>): JSX.Element {
  const { kind, wording, column, Form, linesOf } = props;
  const [typed, setTyped] = useState('');
  const text = useSettled(typed.trim(), TYPING_MS);
  const schema = useSchema();
  const codes = schema.data?.traits.map(({ name }) => meaningOf(name, text, labelledValues(name)));
  const meant = codes?.find(({ code, doubt }) => doubt ?? code !== text);
  const q = Object.entries(roleNames).find(([, shown]) => shown === text)?.[0] ?? meant?.code ?? text;
  const trail = useTrail(q);
  const after = trail.cursors.at(-1);
  const path = `/v1/${kind}?${new URLSearchParams({ ...(q && { q }), ...(after && { after }) })}`;
  const list = useLoad((signal) => get<Listed<E>>(path, signal), [path]);
  const changes = useChanges<E>(kind, list.reload, (form) => (
    <Loaded load={schema}>{(data) => <Form {...form} schema={data} />}</Loaded>
  ), linesOf);
  const columns: Column<E>[] = [
    { title: common.name, cell: nameCell },
    column,
    { title: t.terms, cell: (entry) => <TermsSummary terms={entry} />, wideOnly: true },
    changes.column,
  ];
  const actions = (
    <>
      <Search label={wording.search} value={typed} onChange={setTyped} />
      <Button kind="primary" icon={Plus} onClick={changes.add}>
        {wording.add}
      </Button>
    </>
  );
  return (
    <>
      {changes.dialog}
      {list.data?.paused && <Notice tone="warn">{t.paused}</Notice>}
      <Card flush title={words[kind]} hint={meant?.doubt ?? wording.hint} actions={actions}>
        <Loaded load={list}>
          {({ [kind]: rows }) =>
            rows.length ? <Table label={words[kind]} columns={columns} rows={rows} /> : <Empty title={words.nothing} />
          }
        </Loaded>
        <Pager trail={trail} next={list.data?.next} text={list.data && t.total(format.number(list.data.total))} />
      </Card>
    </>
  );
}
