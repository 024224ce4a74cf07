/** The page: #/recommendations[/NAME] has a recommender's lists, their preview, and its test. */
import { Pencil, Plus, Trash2, X } from 'lucide-preact';
import type { operations, Recommender } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { titles } from '../../app/pages';
import { get } from '../../core/api';
import * as format from '../../core/format';
import { useLoad, useSettled } from '../../core/load';
import { type List, listsOf, readRecommenders } from '../../core/models';
import { go, type PageProps } from '../../core/route';
import { readSchema, type Schema } from '../../core/schema';
import { may } from '../../core/session';
import { common, texts } from '../../core/texts';
import { quotedPath } from '../../editor/tokens';
import { Button, Field, Tabs } from '../../ui/controls';
import { type Column, Table } from '../../ui/data';
import { Choice } from '../../ui/fields';
import { Card, Page } from '../../ui/layout';
import { Empty, Loaded } from '../../ui/states';
import { Picker } from '../audiences/Picker';
import { Brief } from '../person/Brief';
import { ProductList } from '../person/Products';
import { Search } from '../person/Search';
import { testWords } from '../programme/sentences';
import { Actions, pauseFor, titleOf, Training, words } from './parts';
import { columnsOf, ListDialog, ListRemoval, onlyNames, RecommenderDialog, terms } from './RecommenderDialogs';
import { RecommenderTest } from './Tests';

type Stock = operations['getStock']['responses'][200]['content']['application/json'];

const t = texts({
  hint: [
    'The right products for each member, for your mini-program, your guides and your messages.',
    '为每位会员挑选合适的商品，可用于小程序、导购和消息。',
  ],
  empty: ['No recommender yet', '还没有推荐模型'],
  lists: ['Lists', '推荐列表'],
  stock: [
    (shops: string, time: string) => `Shops with stock: ${shops}. The oldest was imported at ${time}.`,
    (shops: string, time: string) => `已有 ${shops} 家门店的库存，最早的更新于 ${time}。`,
  ],
  noStock: ['No stock has been imported.', '尚未导入库存。'],
  edit: [(title: string) => `Edit ${title}`, (title: string) => `编辑 ${title}`],
  preview: ['Preview', '预览'],
  stranger: ['Without a member, it shows what a stranger gets.', '不选会员时，显示陌生访客看到的内容。'],
  member: ['Find a member', '查找会员'],
  leave: ['Preview for a stranger', '改为陌生访客'],
  shop: ['Shop, for a list that needs stock', '门店（用于仅含有货商品的列表）'],
  product: ['Bought together with', '买过此商品的人也买'],
});

/** The preview asks only when a value is chosen or left, and not for each letter. */
function Pick({ label, by, onPick }: { label: string; by: string; onPick: (value?: string) => void }): JSX.Element {
  const [text, setText] = useState('');
  const pick = (value: string): void => {
    setText(value);
    onPick(value || undefined);
  };
  const type = (value: string): void => (value ? setText(value) : pick(''));
  const picker = <Picker label={label} choices={{ by }} value={text} onInput={type} onPick={pick} />;
  return <Field label={label}>{picker}</Field>;
}

function Preview({ model, schema }: { model: Recommender; schema: Schema }): JSX.Element | null {
  const [chosen, setName] = useState('');
  const [key, setKey] = useState<string>();
  const [shop, setShop] = useState<string>();
  const [product, setProduct] = useState<string>();
  const lists = listsOf(model);
  const list = lists.find(({ name }) => name === chosen) ?? lists[0];
  // A gateway serves a changed list within a second.
  const version = useSettled(JSON.stringify([model.definition, model.reports[0]?.ended_ms]), 1100);
  if (!list) return null;
  const event = list.of.replace(/\..*/, '');
  const hasShop = schema.events.some(({ name, fields }) => name === event && fields.some((one) => one.name === 'shop'));
  return (
    <Card title={t.preview} hint={t.stranger}>
      <div class="columns">
        <div class="stack">
          <Search label={t.member} onPick={({ one_id }) => setKey(one_id)} />
          {key && (
            <div class="row">
              <div class="grow"><Brief oneId={key} /></div>
              <Button kind="quiet" icon={X} label={t.leave} onClick={() => setKey(undefined)} />
            </div>
          )}
          <Choice label={t.lists} choices={lists.map((l) => [l.name, l.title])} value={list.name} onChange={setName} />
          <Pick label={t.shop} by={hasShop ? `${event}.shop` : 'store'} onPick={setShop} />
          <Pick label={t.product} by={quotedPath(list.of)} onPick={setProduct} />
        </div>
        <div><ProductList key={version} list={list} request={{ key, product, shop }} /></div>
      </div>
    </Card>
  );
}

function Lists({ model, stock, onChanged }: { model: Recommender; stock: Stock; onChanged: () => void }): JSX.Element {
  const [open, setOpen] = useState<{ old?: List; doomed?: List }>();
  const lists = listsOf(model);
  const filtersOf = ({ only, in_stock, where, of }: List): unknown[] => [
    onlyNames[only ?? 'any'],
    in_stock && terms.inStock,
    ...[model.definition.where, where].flatMap((text) => testWords(text, columnsOf(of))),
  ];
  const actionsOf = (old: List): JSX.Element | false => may('define') && (
    <div key={old.name} class="models-actions">
      <Button kind="quiet" icon={Pencil} label={t.edit(old.title)} onClick={() => setOpen({ old })} />
      <Button kind="quiet" icon={Trash2} label={words.delete(old.title)} disabled={!lists[1]}
        onClick={() => setOpen({ doomed: old })} />
    </div>
  );
  const columns: Column<List>[] = [
    { title: common.name, cell: ({ title }) => <strong>{title}</strong> },
    { title: terms.code, wideOnly: true, cell: ({ name }) => <code>{name}</code> },
    { title: terms.only, cell: (list) => filtersOf(list).filter(Boolean).join(' · ') },
    { title: '', cell: actionsOf },
  ];
  const { shops, oldest_ms: ms } = stock;
  const hint = ms ? t.stock(format.number(shops), format.time(ms)) : t.noStock;
  const add = may('define') && <Button icon={Plus} onClick={() => setOpen({})}>{terms.add}</Button>;
  const onClose = (): void => {
    setOpen(undefined);
    onChanged();
  };
  return (
    <Card flush title={t.lists} hint={hint} actions={add}>
      <Table label={t.lists} columns={columns} rows={lists} />
      {open?.doomed && <ListRemoval model={model} old={open.doomed} onClose={onClose} />}
      {open && !open.doomed && <ListDialog model={model} old={open.old} hasStock={shops > 0} onClose={onClose} />}
    </Card>
  );
}

export function Recommendations({ parts: [wanted] }: PageProps): JSX.Element {
  const load = useLoad(readRecommenders, [], { againAfter: ({ recommenders }) => pauseFor(recommenders) });
  const rest = useLoad((signal) => Promise.all([readSchema(signal), get<Stock>('/v1/stock', signal)]), []);
  const [isNew, setNew] = useState(false);
  const [schema, stock] = rest.data ?? [];
  const all = load.data?.recommenders ?? [];
  const model = all.find(({ name }) => name === wanted) ?? all[0];
  const onClose = (): void => {
    setNew(false);
    load.reload();
  };
  const actions = model
    ? <Actions key={model.name} kind="recommenders" model={model} onChanged={load.reload} />
    : load.data && <Button kind="primary" icon={Plus} onClick={() => setNew(true)}>{terms.new}</Button>;
  return (
    <Page title={titles.recommendations} hint={t.hint} actions={may('define') && actions}>
      <Loaded load={load}>{() => !model && <Card><Empty title={t.empty} /></Card>}</Loaded>
      <Loaded load={rest}>{() => null}</Loaded>
      {all.length > 1 && (
        <Tabs label={titles.recommendations} tabs={all.map((one) => [one.name, titleOf(one)])} value={model?.name ?? ''}
          onChange={(name) => go('recommendations', name)} />
      )}
      {load.data && model && <Training model={model} page={load.data} />}
      {model && stock && <Lists model={model} stock={stock} onChanged={load.reload} />}
      {model && schema && <Preview key={model.name} model={model} schema={schema} />}
      {model?.reports[0]?.blend && <RecommenderTest report={model.reports[0].blend} />}
      {isNew && schema && <RecommenderDialog schema={schema} hasStock={Boolean(stock?.shops)} onClose={onClose} />}
    </Page>
  );
}
