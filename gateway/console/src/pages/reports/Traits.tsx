/** The list of computed traits, and the starters for new ones. */
import { ChartBar, Pencil, Plus, Sigma, Trash2 } from 'lucide-preact';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { seesAutomations } from '../../app/pages';
import type { Catalogue, ComputedTrait } from '../../core/catalogue';
import { isChance } from '../../core/models';
import { href } from '../../core/route';
import { may } from '../../core/session';
import { common, textOf, texts } from '../../core/texts';
import { menuName } from '../../core/words';
import { forgetValues } from '../../editor/vocabulary';
import { Button } from '../../ui/controls';
import { Badge, type Column, Table } from '../../ui/data';
import { Deletion } from '../../ui/Deletion';
import { Card } from '../../ui/layout';
import { useSentence } from '../../ui/Sentence';
import { Empty, toast } from '../../ui/states';
import { keyOf } from './choices';
import { type Starter, startersOf } from './starters';
import { readTrait, TraitDialog, type TraitDraft, traitPath } from './TraitDialog';

const t = texts({
  title: ['Computed traits', '计算标签'],
  hint: [
    'A rule with a name. It is always current, and works in audiences, reports and exports.',
    '给计算规则起个名字，即可用于圈选人群、报表和导出，结果始终是最新的。',
  ],
  define: ['New trait', '新建标签'],
  search: ['Search', '搜索'],
  empty: ['No computed traits yet', '还没有计算标签'],
  noMatch: ['No computed trait matches.', '没有匹配的计算标签。'],
  type: ['Type', '类型'],
  definition: ['Definition', '计算规则'],
  prediction: ['See its prediction', '查看预测'],
  unusable: ['Does not fit the schema', '与数据模型不符'],
  report: [(name: string) => `Report by ${name}`, (name: string) => `按 ${name} 查看报表`],
  edit: [(name: string) => `Edit ${name}`, (name: string) => `编辑 ${name}`],
  delete: [(name: string) => `Delete ${name}`, (name: string) => `删除 ${name}`],
  deleteWhy: [
    'No member’s data is lost. Programs that ask for this trait will not get it. A trait that a saved segment or ' +
      'another trait uses cannot be deleted.',
    '会员数据不会丢失，但其他系统将无法再读取该标签。正在被人群或其他标签使用的标签不能删除。',
  ],
  deleted: [(name: string) => `Deleted ${name}.`, (name: string) => `已删除 ${name}。`],
  starters: ['Starters', '常用模板'],
  startersHint: ['They use your events. Adjust the numbers before you save.', '已按您的事件生成，保存前可调整阈值。'],
});

const types = texts({
  integer: ['Whole number', '整数'],
  number: ['Number', '数值'],
  date: ['Date', '日期'],
  text: ['Text', '文本'],
  boolean: ['Yes or no', '是 / 否'],
});

const SEARCH_FROM = 10;

function DeleteDialog({ name, version, onClose }: TraitDraft & { onClose: () => void }): JSX.Element {
  const onDeleted = (): void => {
    toast(t.deleted(name));
    onClose();
  };
  return (
    <Deletion title={t.delete(name)} path={traitPath(name)} read={() => readTrait(name)}
      {...{ version, onDeleted, onClose }}>
      <p>{t.deleteWhy}</p>
    </Deletion>
  );
}

function Starters({ starters, onChoose }: { starters: Starter[]; onChoose: (s: Starter) => void }): JSX.Element {
  return (
    <Card title={t.starters} hint={t.startersHint}>
      <div class="reports-starters">
        {starters.map((starter) => (
          <div key={starter.name}>
            <button type="button" onClick={() => onChoose(starter)}>
              {starter.title}
            </button>
            <span class="muted small">{starter.hint}</span>
          </div>
        ))}
      </div>
    </Card>
  );
}

interface TraitsProps {
  catalogue: Catalogue;
  onChange: () => void;
  onReport: (by: string) => void;
}

export function Traits({ catalogue, onChange, onReport }: TraitsProps): JSX.Element {
  const [draft, setDraft] = useState<TraitDraft>();
  const [doomed, setDoomed] = useState<TraitDraft>();
  const [search, setSearch] = useState('');
  const starters = may('define') ? startersOf(catalogue) : [];
  const wanted = search.trim().toLowerCase();
  const sentence = useSentence();
  const say = (measure: string, name: string): string => (isChance(name) ? '' : sentence(measure, name));
  const found = catalogue.traits.filter(({ name, measure }) =>
    [name, menuName(name), measure, say(measure, name)].join('\n').toLowerCase().includes(wanted),
  );
  const close = (): void => {
    setDraft(undefined);
    setDoomed(undefined);
    forgetValues();
    onChange();
  };

  const actionsOf = (trait: ComputedTrait): JSX.Element => {
    const { name, type } = trait;
    const isOwn = may('define') && !isChance(name);
    return (
      <>
        {isChance(name) && seesAutomations() && <a href={href('predictions', name)}>{t.prediction}</a>}
        {type && <Button kind="quiet" icon={ChartBar} label={t.report(name)} onClick={() => onReport(keyOf(trait))} />}
        {isOwn && <Button kind="quiet" icon={Pencil} label={t.edit(name)} onClick={() => setDraft(trait)} />}
        {isOwn && <Button kind="quiet" icon={Trash2} label={t.delete(name)} onClick={() => setDoomed(trait)} />}
      </>
    );
  };
  const columns: Column<ComputedTrait>[] = [
    { title: common.name, cell: ({ name }) => <strong>{menuName(name)}</strong> },
    {
      title: t.type,
      cell: ({ type }) => (type ? <Badge>{textOf(types, type)}</Badge> : <Badge tone="warn">{t.unusable}</Badge>),
    },
    { title: t.definition, wideOnly: true, cell: (one) => <p class="reports-code">{say(one.measure, one.name)}</p> },
    { title: common.actions, number: true, cell: actionsOf },
  ];
  const actions = (
    <>
      {(catalogue.traits.length >= SEARCH_FROM || search) && (
        <input
          type="search"
          aria-label={t.search}
          placeholder={t.search}
          value={search}
          onInput={(event) => setSearch(event.currentTarget.value)}
        />
      )}
      {may('define') && (
        <Button kind="primary" icon={Plus} onClick={() => setDraft({ name: '', measure: '', version: 0 })}>
          {t.define}
        </Button>
      )}
    </>
  );
  return (
    <div class="stack reports-traits">
      {starters.length > 0 && (
        <Starters starters={starters} onChoose={({ name, measure }) => setDraft({ name, measure, version: 0 })} />
      )}
      <Card flush title={t.title} hint={t.hint} actions={actions}>
        {found.length > 0 ? (
          <Table label={t.title} columns={columns} rows={found} />
        ) : (
          <Empty icon={Sigma} title={wanted ? t.noMatch : t.empty} />
        )}
      </Card>
      {draft && <TraitDialog catalogue={catalogue} draft={draft} onSaved={close} onClose={close} />}
      {doomed && <DeleteDialog {...doomed} onClose={close} />}
    </div>
  );
}
