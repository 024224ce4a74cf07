/** The tab By source: what each source sent that was refused or ignored. */
import { CircleCheck } from 'lucide-preact';
import type { IgnoredList as List } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { get } from '../../core/api';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { common, sentences, texts } from '../../core/texts';
import { valueName } from '../../core/words';
import { Button } from '../../ui/controls';
import { Badge, Table } from '../../ui/data';
import { Choice } from '../../ui/fields';
import { Card, Stat } from '../../ui/layout';
import { WithManualLinks } from '../../ui/manual';
import { Empty, Loaded } from '../../ui/states';
import { plain } from './wording';

const t = texts({
  refused: ['Event refused', '事件被拒绝'],
  request: ['Request refused', '请求被拒绝'],
  ignored: ['Part ignored', '部分被忽略'],
  doubt: ['Doubtful result', '结果存疑'],
  refusedAll: ['Refused events', '被拒绝的事件'],
  requestAll: ['Refused requests', '被拒绝的请求'],
  ignoredAll: ['Ignored parts', '被忽略的内容'],
  refusedHint: ['They did not count.', '整条事件未计入。'],
  requestHint: ['The sender may have tried again.', '发送方可能已重试。'],
  ignoredHint: ['The rest of the event counted.', '事件的其余内容已计入。'],
  source: ['Source', '来源'],
  every: ['All sources', '全部来源'],
  unnamed: ['Without a source', '未注明来源'],
  account: [(name: string) => `Sent by the account ${name}`, (name: string) => `账号 ${name} 导入的数据`],
  kind: ['What happened', '类型'],
  reason: ['Reason', '原因'],
  count: ['Times', '次数'],
  last: ['Last time', '最近一次'],
  clean: ['Nothing was refused or ignored', '没有被拒绝或忽略的数据'],
  kept: ['A reason is listed for 30 days after its last time.', '每条原因在最近一次出现后保留 30 天。'],
  advice: ['Pass these on to the people who run the source.', '可将这些原因转给对应系统的负责人。'],
  others: [(n: string) => `${n} more had rarer reasons.`, (n: string) => `另有 ${n} 次属于其他少见原因。`],
});

type Reason = List['ignored'][number];

const TONES = { refused: 'bad', request: 'bad', ignored: 'warn', doubt: 'warn' } as const;
const KINDS = ['refused', 'request', 'ignored'] as const;
const STEP = 10;
/** It begins the source of an account's events that name none. */
const ACCOUNT = 'account--';

function kindOf({ what }: Reason): keyof typeof TONES {
  if (what.startsWith('doubt: ')) return 'doubt';
  return what.startsWith('refused: ') ? 'refused' : what.startsWith('refused request: ') ? 'request' : 'ignored';
}

const sumOf = (reasons: Reason[]): string => format.number(reasons.reduce((sum, { count }) => sum + count, 0));
const badgeOf = (reason: Reason): JSX.Element => <Badge tone={TONES[kindOf(reason)]}>{t[kindOf(reason)]}</Badge>;

function Source({ name, reasons }: { name: string; reasons: Reason[] }): JSX.Element {
  const [shown, setShown] = useState(STEP);
  const textOf = (reason: Reason): JSX.Element => (
    <>
      <div class="data-narrow">{badgeOf(reason)}</div>
      <WithManualLinks text={plain(reason.what.replace(/^(refused( request)?|doubt: \w+): /, ''), reason.what_parts)} />
    </>
  );
  return (
    <Card flush title={name}>
      <div class="data-source">
        <Table
          label={name}
          rows={reasons.slice(0, shown)}
          columns={[
            { title: t.kind, cell: badgeOf, wideOnly: true },
            { title: t.reason, cell: textOf },
            { title: t.count, cell: ({ count }) => format.number(count), number: true },
            { title: t.last, cell: ({ last }) => format.time(last), number: true, wideOnly: true },
          ]}
        />
      </div>
      {reasons.length > shown && (
        <div class="data-foot">
          <Button little onClick={() => setShown(shown * 3)}>
            {common.more}
          </Button>
        </div>
      )}
    </Card>
  );
}

function Listed({ ignored, others }: List): JSX.Element {
  const [chosen, setChosen] = useState('');
  const [shown, setShown] = useState(STEP);
  const nameOf = ({ source }: Reason): string =>
    source.startsWith(ACCOUNT) ? t.account(source.slice(ACCOUNT.length)) : valueName('channel', source) || t.unnamed;
  const names = [...new Set(ignored.map(nameOf))];
  const wanted = names.includes(chosen) ? [chosen] : names;
  const reasons = ignored.filter((reason) => wanted.includes(nameOf(reason)));
  if (!ignored.length && !others)
    return (
      <Card>
        <Empty icon={CircleCheck} title={t.clean}>
          {t.kept}
        </Empty>
      </Card>
    );
  return (
    <>
      <div class="stats">
        {KINDS.map((kind) => (
          <Stat key={kind} label={t[`${kind}All`]} hint={t[`${kind}Hint`]}>
            {sumOf(reasons.filter((reason) => kindOf(reason) === kind))}
          </Stat>
        ))}
      </div>
      <div class="data-bar">
        <Choice
          label={t.source}
          value={names.includes(chosen) ? chosen : ''}
          choices={[['', t.every], ...[...names].sort().map((name): [string, string] => [name, name])]}
          onChange={setChosen}
        />
        <p class="muted small">
          {sentences(t.advice, t.kept, others > 0 && t.others(format.number(others)))}
        </p>
      </div>
      {wanted.slice(0, shown).map((name) => (
        <Source key={name} name={name} reasons={reasons.filter((reason) => nameOf(reason) === name)} />
      ))}
      {wanted.length > shown && <Button onClick={() => setShown(shown * 3)}>{common.more}</Button>}
    </>
  );
}

export function Sources(): JSX.Element {
  const list = useLoad((signal) => get<List>('/v1/ignored', signal), [], { every: 5000 });
  return <Loaded load={list}>{(data) => <Listed {...data} />}</Loaded>;
}
