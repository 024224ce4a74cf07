/** The saved audiences with their sizes, and the templates. */
import { Plus, SearchX, Users } from 'lucide-preact';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { titles } from '../../app/pages';
import { get } from '../../core/api';
import type { SegmentCounts as Counts, SegmentDefinitions } from '../../core/catalogue';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { href } from '../../core/route';
import { useSchema } from '../../core/schema';
import { common, texts } from '../../core/texts';
import { valueName } from '../../core/words';
import { Button } from '../../ui/controls';
import { Badge, type Column, Progress, Table } from '../../ui/data';
import { Card, Page } from '../../ui/layout';
import { useSentence } from '../../ui/Sentence';
import { Empty, Loaded } from '../../ui/states';
import type { Saved } from './saving';
import { TemplateCards } from './TemplateCards';

const t = texts({
  hint: ['Groups of members that follow the data as it changes.', '圈选会员，随数据实时更新。'],
  new: ['New audience', '新建人群'],
  templates: ['Start from a template', '从模板开始'],
  saved: ['Saved audiences', '已保存的人群'],
  filter: ['Name or condition', '按名称或条件筛选'],
  condition: ['Condition', '圈选条件'],
  size: ['Members', '人数'],
  share: ['Share of all', '占全部会员'],
  unusable: ['Needs a change', '条件已失效'],
  none: ['No audience is saved yet.', '还没有保存的人群。'],
  noneHint: ['Build one from rules, or start from a template.', '新建一个人群，或从模板开始。'],
  noMatch: ['No audience matches the filter.', '没有符合筛选条件的人群。'],
});

const PAGE = 20;

type Row = Saved & { words: string };

function SavedTable({ rows, counts }: { rows: Row[]; counts?: Counts }): JSX.Element {
  const sizes = new Map(counts?.segments.map(({ name, count }) => [name, count]));
  const population = counts?.population ?? 0;
  const sizeOf = ({ name, usable }: Saved): JSX.Element | string => {
    const size = sizes.get(name);
    if (usable === false || size === null) return <Badge tone="warn">{t.unusable}</Badge>;
    return size === undefined ? '…' : format.number(size);
  };
  const shareOf = (size?: number | null): JSX.Element | false =>
    typeof size === 'number' && (
      <div class="audiences-share">
        <Progress label={t.share} done={size} all={population} />
        {format.percent(size, population)}
      </div>
    );
  const columns: Column<Row>[] = [
    {
      title: common.name,
      cell: ({ name }) => (
        <a class="audiences-name" href={href('audiences', 'saved', name)}>
          {valueName('segment', name)}
        </a>
      ),
    },
    { title: t.condition, wideOnly: true, cell: ({ words }) => <span class="audiences-expr muted">{words}</span> },
    { title: t.size, number: true, cell: sizeOf },
    { title: t.share, number: true, wideOnly: true, cell: ({ name }) => shareOf(sizes.get(name)) },
  ];
  return <Table label={t.saved} columns={columns} rows={rows} />;
}

function SavedCard(): JSX.Element {
  const [filter, setFilter] = useState('');
  const [most, setMost] = useState(PAGE);
  const saved = useLoad((signal) => get<SegmentDefinitions>('/v1/segments', signal), []);
  const counts = useLoad((signal) => get<Counts>('/v1/segments?counts=true', signal), []);
  const say = useSentence();
  const all = saved.data?.segments.map((one) => ({ ...one, words: say(one.expr) })) ?? [];
  const rows = all.filter(({ name, expr, words }) =>
    [name, valueName('segment', name), expr, words].join('\n').toLowerCase().includes(filter.trim().toLowerCase()),
  );
  const search = all.length > 0 && (
    <input
      type="search"
      class="audiences-search"
      aria-label={t.filter}
      placeholder={t.filter}
      value={filter}
      onInput={(event) => setFilter(event.currentTarget.value)}
    />
  );
  const body = (): JSX.Element => {
    if (all.length === 0)
      return (
        <Empty icon={Users} title={t.none}>
          {t.noneHint}
        </Empty>
      );
    if (rows.length === 0) return <Empty icon={SearchX} title={t.noMatch} />;
    return (
      <>
        <Loaded load={{ ...counts, isLoading: false }}>{() => null}</Loaded>
        <SavedTable rows={rows.slice(0, most)} counts={counts.data} />
        {rows.length > most && (
          <div class="audiences-more">
            <Button kind="quiet" onClick={() => setMost(most + 5 * PAGE)}>
              {common.more}
            </Button>
          </div>
        )}
      </>
    );
  };
  return (
    <Card flush title={t.saved} actions={search}>
      <Loaded load={saved}>{body}</Loaded>
    </Card>
  );
}

export function Listing(): JSX.Element {
  const schema = useSchema();
  const add = (
    <a class="button primary" href={href('audiences', 'new')}>
      <Plus size={16} />
      {t.new}
    </a>
  );
  return (
    <Page title={titles.audiences} hint={t.hint} actions={add}>
      <SavedCard />
      <h2>{t.templates}</h2>
      <Loaded load={schema}>{(data) => <TemplateCards schema={data} />}</Loaded>
    </Page>
  );
}
