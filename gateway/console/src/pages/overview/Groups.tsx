/** The members at present: by level, and in the largest saved segments. */
import { Users } from 'lucide-preact';
import type { Groups as Breakdown } from 'openapi';
import type { ComponentChildren, JSX } from 'preact';
import { get, post } from '../../core/api';
import type { SegmentCounts } from '../../core/catalogue';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { href } from '../../core/route';
import type { Schema } from '../../core/schema';
import { may } from '../../core/session';
import { texts } from '../../core/texts';
import { valueName } from '../../core/words';
import { Card } from '../../ui/layout';
import { Empty, Loaded } from '../../ui/states';

const t = texts({
  levels: ['Levels', '会员等级'],
  levelsHint: ['All members, at present', '当前全部会员的等级分布'],
  noLevel: ['No level yet', '暂无等级'],
  segments: ['Largest audiences', '人数最多的人群'],
  segmentsHint: ['Saved, and counted live. They may overlap', '已保存的人群，实时计算，成员可能重叠'],
  noSegments: ['No saved audience yet', '还没有已保存的人群'],
  build: ['Build one', '去圈选人群'],
  all: ['Show all', '查看全部'],
});

interface Share {
  label: ComponentChildren;
  count: number;
}

function Shares({ shares, whole }: { shares: Share[]; whole: number }): JSX.Element {
  return (
    <ol class="overview-shares">
      {shares.map(({ label, count }, i) => (
        <li key={i}>
          <span class="bars-label">{label}</span>
          <span class="bars-value">
            {format.number(count)}
            <span class="overview-share muted small">{format.percent(count, whole)}</span>
          </span>
          <div class="meter">
            <div style={{ width: `${whole ? (100 * count) / whole : 0}%` }} />
          </div>
        </li>
      ))}
    </ol>
  );
}

/** The highest level comes first, and one without members is shown too. */
export function Levels({ levels }: Pick<Schema, 'levels'>): JSX.Element {
  const read = (signal: AbortSignal): Promise<Breakdown> =>
    post('/v1/segments/breakdown', { expr: 'true', by: ['level'] }, signal);
  const load = useLoad(read, [], { every: 60_000 });
  return (
    <Card title={t.levels} hint={t.levelsHint}>
      <Loaded load={load}>
        {({ groups }) => {
          const whole = groups.reduce((sum, group) => sum + group.count, 0);
          const shares = levels
            .map(({ name }) => ({
              label: valueName('level', name),
              count: groups.find((group) => group.value === name)?.count ?? 0,
            }))
            .reverse();
          const rest = shares.reduce((left, share) => left - share.count, whole);
          return <Shares whole={whole} shares={rest ? [...shares, { label: t.noLevel, count: rest }] : shares} />;
        }}
      </Loaded>
    </Card>
  );
}

const LARGEST = 6;

const linkTo = (name: string) => <a href={href('audiences', 'saved', name)}>{valueName('segment', name)}</a>;
const largestOf = ({ segments }: SegmentCounts): Share[] =>
  segments
    .flatMap(({ name, count }) => (count === null ? [] : { count, label: linkTo(name) }))
    .sort((a, b) => b.count - a.count)
    .slice(0, LARGEST);

/** It is read only once, because it counts every saved segment. */
export function Segments(): JSX.Element {
  const load = useLoad((signal) => get<SegmentCounts>('/v1/segments?counts=true', signal), []);
  const all = load.data?.segments.length ? <a href={href('audiences')}>{t.all}</a> : undefined;
  return (
    <Card title={t.segments} hint={t.segmentsHint} actions={all}>
      <Loaded load={load}>
        {(counted) =>
          counted.segments.length ? (
            <Shares whole={counted.population} shares={largestOf(counted)} />
          ) : (
            <Empty icon={Users} title={t.noSegments}>
              {may('define') && <a href={href('audiences', 'new')}>{t.build}</a>}
            </Empty>
          )
        }
      </Loaded>
    </Card>
  );
}
