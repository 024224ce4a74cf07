/** The tab Feeds: how far each feed has read its database or its Kafka topic. */
import { Cable } from 'lucide-preact';
import type { FeedList } from 'openapi';
import type { JSX } from 'preact';
import { get } from '../../core/api';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { operatorText } from '../../core/refusals';
import { texts } from '../../core/texts';
import { Badge, Table } from '../../ui/data';
import { Card } from '../../ui/layout';
import { WithManualLinks } from '../../ui/manual';
import { Empty, Loaded, Notice } from '../../ui/states';
import { SqlFeed } from './SqlFeed';

const t = texts({
  feed: ['Feed', '数据流'],
  state: ['State', '状态'],
  lag: ['Messages waiting', '积压消息'],
  changed: ['Last change in the database', '数据库最近变更'],
  rows: ['Rows accepted', '已接收行数'],
  refused: ['Rows refused', '被拒绝行数'],
  runs: ['Running', '运行中'],
  lags: ['Behind', '有延迟'],
  fails: ['Failing', '出错'],
  stopped: ['Stopped', '已中止'],
  unattended: ['Not running', '未运行'],
  oldest: [(time: string) => `up to ${time}`, (time: string) => `最久 ${time}`],
  last: [(time: string) => `last ${time}`, (time: string) => `最近一次：${time}`],
  rejects: [
    (topic: string) => `Refused rows are in the topic ${topic}, with their reasons.`,
    (topic: string) => `被拒绝的行及其原因已写入主题 ${topic}。`,
  ],
  rewind: [
    'A restore has taken back some of its changes. Ask the operator to rewind it.',
    '从备份恢复后缺少部分变更，请运维人员回退消费位点。',
  ],
  none: ['No feed is set up', '尚未配置数据流'],
  how: [
    'A feed brings changes from a database or from Kafka as they happen. The operator adds it.',
    '数据流从数据库或 Kafka 实时接入变更，由运维人员添加。',
  ],
});

type Feed = FeedList['feeds'][number];

const TONES = { runs: 'good', lags: 'warn', fails: 'bad', stopped: 'bad', unattended: 'bad' } as const;
const DAY_MS = 86_400_000;

const withHint = (text: string, hint: string): JSX.Element => (
  <>
    {text}
    <div class="muted small">
      <WithManualLinks text={hint} />
    </div>
  </>
);
const lagOf = ({ lag, behind_ms: ms }: Feed): JSX.Element =>
  withHint(lag === undefined ? '–' : format.number(lag), ms ? t.oldest(format.duration(ms)) : '');
const refusedOf = ({ refused, refused_age_ms: ms }: Feed): JSX.Element =>
  withHint(format.number(refused), ms === undefined ? '' : t.last(format.ago(Date.now() - ms)));

function Notices(feed: Feed): JSX.Element {
  const { name, reason, reason_parts, rewind, rejects, warnings, refused_age_ms: age = DAY_MS } = feed;
  const notice = (tone: 'bad' | 'warn', text: string): JSX.Element => (
    <Notice tone={tone}>
      <strong>{name}</strong> · {text}
    </Notice>
  );
  return (
    <>
      {reason && notice('bad', operatorText(reason, reason_parts))}
      {rewind && notice('bad', t.rewind)}
      {rejects && age < DAY_MS && notice('warn', t.rejects(rejects))}
      {warnings?.map(({ warning, text, text_parts, remedy, remedy_parts }) => (
        <Notice key={warning} tone="warn">
          {withHint(operatorText(text, text_parts), operatorText(remedy, remedy_parts))}
        </Notice>
      ))}
    </>
  );
}

function Listed({ feeds }: FeedList): JSX.Element {
  if (!feeds.length)
    return (
      <Card>
        <Empty icon={Cable} title={t.none}>
          {t.how}
        </Empty>
      </Card>
    );
  return (
    <>
      {feeds.map((feed) => (
        <Notices key={feed.name} {...feed} />
      ))}
      <Card flush>
        <Table
          label={t.feed}
          rows={feeds}
          columns={[
            { title: t.feed, cell: (feed) => withHint(feed.name, `${feed.topic} · ${feed.format}`) },
            { title: t.state, cell: ({ state }) => <Badge tone={TONES[state]}>{t[state]}</Badge> },
            { title: t.lag, cell: lagOf, number: true },
            { title: t.changed, cell: ({ last_change_ms: ms }) => (ms ? format.time(ms) : '–'), wideOnly: true },
            { title: t.rows, cell: ({ rows }) => format.number(rows), number: true, wideOnly: true },
            { title: t.refused, cell: refusedOf, number: true, wideOnly: true },
          ]}
        />
      </Card>
    </>
  );
}

export function Feeds(): JSX.Element {
  const list = useLoad((signal) => get<FeedList>('/v1/feeds', signal), [], { every: 5000 });
  return (
    <Loaded load={list}>
      {({ feeds, sql_feeds: ofDatabases = [] }) => (
        <>
          {ofDatabases.map((feed) => (
            <SqlFeed key={feed.name} listed={feed} onChanged={list.reload} />
          ))}
          {(feeds.length > 0 || !ofDatabases.length) && <Listed feeds={feeds} />}
        </>
      )}
    </Loaded>
  );
}
