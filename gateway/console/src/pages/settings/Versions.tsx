/** The tab Schema: its history, going back, and editing its text. */
import { Pencil } from 'lucide-preact';
import type { SchemaHistory, SchemaText } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { get } from '../../core/api';
import * as format from '../../core/format';
import { useAction, useLoad } from '../../core/load';
import { serverText } from '../../core/refusals';
import { common, texts } from '../../core/texts';
import { Button } from '../../ui/controls';
import { Badge, type Column, Table } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Failure, Loaded } from '../../ui/states';
import { SchemaDialog } from './SchemaDialog';
import { actorOf, words } from './words';

const t = texts({
  history: ['History', '版本历史'],
  hint: ['The schema declares all fields. Each change makes a version.', '数据模型定义了全部字段，每次修改都会生成一个新版本。'],
  edit: ['Edit as text', '编辑全文'],
  version: ['Version', '版本'],
  changes: ['Changes', '变更内容'],
  present: ['In force', '当前版本'],
  back: [(n: number) => `Back to version ${n}`, (n: number) => `回到版本 ${n}`],
  lost: ['This makes a new version. Deleted data does not return.', '回退会生成一个新版本；已删除的数据不会恢复。'],
});

const STEP = 20;
type Version = SchemaHistory['versions'][number];

function TextDialog({ first, onClose }: { first: SchemaText; onClose: () => void }): JSX.Element {
  const [text, setText] = useState(first.text);
  return (
    <SchemaDialog title={t.edit} edit={{ text, replaces: first.version }} onClose={onClose}>
      {/* A hidden copy of the text wraps as the text does, and so places the lines' numbers. */}
      <div class="settings-lines mono">
        <div>
          <ol aria-hidden>{text.split('\n').map((line, i) => <li key={i}><span>{line || ' '}</span></li>)}</ol>
          <textarea
            class="mono"
            spellcheck={false}
            aria-label={words.schema}
            value={text}
            onInput={(event) => setText(event.currentTarget.value)}
          />
        </div>
      </div>
    </SchemaDialog>
  );
}

const changesCell = ({ changes, changes_parts }: Version): JSX.Element[] =>
  changes.map((text, i) => (
    <div key={text} class="settings-text">
      {serverText(text, changes_parts?.[i])}
    </div>
  ));

export function Versions(): JSX.Element {
  const [limit, setLimit] = useState(STEP);
  const [open, setOpen] = useState<{ version?: number; text?: SchemaText }>({});
  const path = `/v1/schema/versions?limit=${limit}`;
  const list = useLoad((signal) => get<SchemaHistory>(path, signal), [path], { keep: true });
  const newest = list.data?.versions[0]?.version;
  const edit = useAction(async () => setOpen({ text: await get(`/v1/schema/versions/${newest}`) }));
  const onClose = (): void => {
    setOpen({});
    list.reload();
  };
  const backCell = ({ version }: Version): JSX.Element =>
    version === newest ? (
      <Badge tone="good">{t.present}</Badge>
    ) : (
      <Button little onClick={() => setOpen({ version })}>
        {t.back(version)}
      </Button>
    );
  const columns: Column<Version>[] = [
    { title: t.version, cell: ({ version }) => version },
    { title: words.time, cell: ({ ts }) => <p class="settings-whole">{ts && format.time(ts)}</p>, wideOnly: true },
    { title: words.author, cell: ({ source, author }) => actorOf(source, author), wideOnly: true },
    { title: t.changes, cell: changesCell },
    { title: '', cell: backCell, number: true },
  ];
  const button = (
    <Button icon={Pencil} busy={edit.isBusy} disabled={!newest || list.isLoading} onClick={edit.run}>
      {t.edit}
    </Button>
  );
  return (
    <Card flush title={t.history} hint={t.hint} actions={button}>
      {edit.error && <Failure error={edit.error} />}
      <Loaded load={list}>{({ versions }) => <Table label={t.history} columns={columns} rows={versions} />}</Loaded>
      {list.data?.versions.length === limit && (
        <div class="settings-foot">
          <Button little onClick={() => setLimit(limit + STEP)}>
            {common.more}
          </Button>
        </div>
      )}
      {open.text && <TextDialog first={open.text} onClose={onClose} />}
      {open.version && (
        <SchemaDialog title={t.back(open.version)} edit={{ version: open.version, replaces: newest }} onClose={onClose}>
          <p class="muted">{t.lost}</p>
        </SchemaDialog>
      )}
    </Card>
  );
}
