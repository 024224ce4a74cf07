/** Traits, computed traits, tags, segments, behaviour and channels. */
import { Pencil, Tag } from 'lucide-preact';
import type { JSX } from 'preact';
import { readTraits } from '../../core/catalogue';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { hidesFields } from '../../core/session';
import { texts } from '../../core/texts';
import { fieldName, menuField, valueName } from '../../core/words';
import { Badge, Facts, Table } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Loaded, Notice } from '../../ui/states';
import { type CardProps, Opener } from './adjust/AdjustDialog';
import { mayAdjust, settableTraits } from './adjust/rights';
import { TagsDialog } from './adjust/TagsDialog';
import { TraitDialog } from './adjust/TraitDialog';
import type { Profile, Value } from './answers';
import { Badges, Some } from './parts';
import { readProfile } from './reads';
import { listed, money, valueText } from './words';

const FIELDS_PER_READ = 64;

const t = texts({
  traits: ['Traits', '属性'],
  correct: ['Correct', '修改资料'],
  noTraits: ['No traits.', '暂无属性。'],
  computed: ['Computed traits', '计算标签'],
  failed: ['Cannot be computed', '无法计算'],
  tags: ['Tags', '标签'],
  editTags: ['Edit tags', '编辑标签'],
  noTags: ['No tags.', '暂无标签。'],
  noneVisible: ['None that your account may see.', '没有您的账号可查看的内容。'],
  segments: ['Audiences', '所在人群'],
  noSegments: ['In no saved audience.', '不在任何已保存的人群中。'],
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
  const names = (await readTraits(signal)).traits.map(({ name }) => name);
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
  if (computed.data?.length === 0) return null;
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

function Segments({ person: { segments, failed_segments, failed_fields } }: { person: Profile }): JSX.Element {
  return (
    <Card title={t.segments}>
      <div class="stack tight">
        {segments && segments.length > 0 && <Badges names={segments} tone="accent" />}
        {segments?.length === 0 && <p class="muted">{hidesFields() ? t.noneVisible : t.noSegments}</p>}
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

export function Traits({ person, schema, ...props }: CardProps): JSX.Element {
  const traits = Object.entries({ ...person.traits, ...person.counters });
  const settable = settableTraits(schema).filter(({ name }) => mayAdjust('trait', name));
  const edit = settable.length > 0 && (
    <Opener text={t.correct} icon={Pencil}>
      {(onClose) => (
        <TraitDialog {...props} schema={schema} traits={settable} values={person.traits} onClose={onClose} />
      )}
    </Opener>
  );
  return (
    <Card title={t.traits} actions={edit}>
      {traits.length === 0 && <p class="muted">{hidesFields() ? t.noneVisible : t.noTraits}</p>}
      <Some items={traits} first={16}>
        {(some) => <Facts facts={some.map(([name, value]) => [fieldName(name), valueText(value, name)])} />}
      </Some>
    </Card>
  );
}

export function Tags({ person, ...props }: CardProps): JSX.Element {
  const edit = mayAdjust('tag') && (
    <Opener text={t.editTags} icon={Tag}>
      {(onClose) => <TagsDialog {...props} tags={person.tags ?? []} onClose={onClose} />}
    </Opener>
  );
  return (
    <Card title={t.tags} actions={edit}>
      {person.tags?.length ? (
        <Badges names={person.tags.map((tag) => valueName('tag', tag))} />
      ) : (
        <p class="muted">{hidesFields() ? t.noneVisible : t.noTags}</p>
      )}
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
                  { title: t.first, number: true, cell: ([, { first }]) => format.day(first) },
                  { title: t.last, number: true, cell: ([, { last }]) => format.day(last) },
                ]}
              />
            )}
          </Some>
        </Card>
      )}
    </>
  );
}
