/** Traits, computed traits, tags, segments, behaviour and channels. */
import type { JSX } from 'preact';
import { readTraits } from '../../core/catalogue';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { isChance } from '../../core/models';
import { texts } from '../../core/texts';
import { fieldName, menuField } from '../../core/words';
import { Badge, Facts, Table } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Loaded, Notice } from '../../ui/states';
import type { CardProps } from './adjust/AdjustDialog';
import type { Profile, Value } from './answers';
import { Badges, Some } from './parts';
import { readProfile } from './reads';
import { listed, money, TASK, valueText } from './words';

const FIELDS_PER_READ = 64;

const t = texts({
  traits: ['Traits', '属性'],
  computed: ['Computed traits', '计算标签'],
  failed: ['Cannot be computed', '无法计算'],
  tags: ['Tags', '标签'],
  segments: ['Audiences', '所在人群'],
  unsure: [(names: string) => `Could not be checked: ${names}`, (names: string) => `以下人群无法判断：${names}`],
  unread: ['The audiences could not be read.', '无法读取所在人群。'],
  behaviour: ['Behaviour', '行为'],
  event: ['Event', '事件'],
  times: ['Times', '次数'],
  channels: ['Channels', '渠道'],
  channel: ['Channel', '渠道'],
  first: ['First', '首次'],
  last: ['Last', '最近'],
});

interface Computed {
  name: string;
  value?: Value;
  failure?: string;
}

async function readComputed(oneId: string, signal: AbortSignal): Promise<Computed[]> {
  const names = (await readTraits(signal)).traits.map(({ name }) => name).filter((name) => !isChance(name));
  const all: Computed[] = [];
  while (names.length > 0) {
    const some = names.splice(0, FIELDS_PER_READ);
    const answer = await readProfile(oneId, some, signal);
    for (const name of some) {
      const failure = answer?.failed_fields?.find(({ field }) => field === name)?.reason;
      all.push({ name, value: answer?.measures?.[name], failure });
    }
  }
  return all;
}

function ComputedTraits({ person }: { person: Profile }): JSX.Element | null {
  const computed = useLoad((signal) => readComputed(person.one_id, signal), [person], { keep: true });
  const shown = ({ name, value, failure }: Computed): JSX.Element | string =>
    failure ? (
      <span title={failure}>
        <Badge tone="warn">{t.failed}</Badge>
      </span>
    ) : (
      valueText(value, name)
    );
  if (computed.data?.every(({ value, failure }) => (value ?? failure) === undefined)) return null;
  return (
    <Card title={t.computed}>
      <Loaded load={computed}>
        {(all) => (
          <Some items={all} first={10}>
            {(some) => <Facts facts={some.map((trait) => [menuField(trait.name), shown(trait)])} />}
          </Some>
        )}
      </Loaded>
    </Card>
  );
}

function Segments({ person: { segments, failed_segments, failed_fields } }: { person: Profile }): JSX.Element | null {
  if (segments?.length === 0 && !failed_segments) return null;
  return (
    <Card title={t.segments}>
      <div class="stack tight">
        {segments && <Badges of="segment" names={segments} tone="accent" />}
        {failed_segments && <Notice tone="warn">{t.unsure(listed(failed_segments.map((s) => s.segment)))}</Notice>}
        {!segments && (
          <Notice tone="warn">
            {t.unread}
            <div class="muted small">{failed_fields?.[0]?.reason}</div>
          </Notice>
        )}
      </div>
    </Card>
  );
}

export function Traits({ person }: CardProps): JSX.Element | null {
  const traits = Object.entries({ ...person.traits, ...person.counters });
  if (traits.length === 0) return null;
  return (
    <Card title={t.traits}>
      <Some items={traits} first={16}>
        {(some) => <Facts facts={some.map(([name, value]) => [fieldName(name), valueText(value, name)])} />}
      </Some>
    </Card>
  );
}

export function Tags({ person }: CardProps): JSX.Element | null {
  const tags = person.tags?.filter((tag) => !tag.startsWith(TASK)) ?? [];
  if (tags.length === 0) return null;
  return (
    <Card title={t.tags}>
      <Badges of="tag" names={tags} />
    </Card>
  );
}

export function About({ person, currency }: { person: Profile; currency?: string }): JSX.Element {
  const metrics = Object.entries(person.metrics ?? {}).filter(([, { count }]) => count > 0);
  const channels = Object.entries(person.channels ?? {}).sort(([, a], [, b]) => b.last - a.last);
  return (
    <>
      <ComputedTraits person={person} />
      <Segments person={person} />
      {metrics.length > 0 && (
        <Card title={t.behaviour} flush>
          <Table
            label={t.behaviour}
            rows={metrics}
            columns={[
              {
                title: t.event,
                cell: ([name, { sums }]) => (
                  <>
                    {fieldName(name)}{' '}
                    {sums.amount !== undefined && <span class="muted">{money(sums.amount, currency)}</span>}
                  </>
                ),
              },
              { title: t.times, number: true, cell: ([, { count }]) => format.number(count) },
              { title: t.last, number: true, cell: ([, { last }]) => format.day(last) },
            ]}
          />
        </Card>
      )}
      {channels.length > 0 && (
        <Card title={t.channels} flush>
          <Some items={channels} first={6}>
            {(some) => (
              <Table
                label={t.channels}
                rows={some}
                columns={[
                  { title: t.channel, cell: ([name]) => valueText(name, 'channel') },
                  { title: t.first, number: true, cell: ([, { first }]) => (first ? format.day(first) : '') },
                  { title: t.last, number: true, cell: ([, { last }]) => (last ? format.day(last) : '') },
                ]}
              />
            )}
          </Some>
        </Card>
      )}
    </>
  );
}
