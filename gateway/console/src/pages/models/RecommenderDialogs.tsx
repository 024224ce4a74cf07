/** Defines the first recommender, and edits a list. */
import type { Recommender, RecommenderList } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { call, get } from '../../core/api';
import { useAction } from '../../core/load';
import { type List, modelPath } from '../../core/models';
import { FieldError, type Lines, useSavePart } from '../../core/saving';
import { declaredEvents, type Schema } from '../../core/schema';
import { columnsAfter } from '../../core/tables';
import { common, texts } from '../../core/texts';
import { menuName } from '../../core/words';
import { inQuotes } from '../../editor/tokens';
import { Dialog } from '../../ui/controls';
import { Check, Choice, Entry } from '../../ui/fields';
import { Notice } from '../../ui/states';
import { Tests } from '../programme/inputs';
import { testWords } from '../programme/sentences';
import { isUnfinished, type Subjects } from '../programme/where';
import { ConsentInput, useNewModel, usualConsent, words } from './parts';

export const onlyNames = texts({
  any: ['All products', '全部商品'],
  new: ['Only products that she has not bought', '仅未买过的商品'],
  bought: ['Only products that she has bought', '仅买过的商品'],
});

export const terms = texts({
  new: ['Set up recommendations', '启用商品推荐'],
  add: ['Add a list', '添加列表'],
  code: ['Name for programs', '接口中的名称'],
  only: ['Products', '商品范围'],
  inStock: ['Only in stock', '仅有货商品'],
});

const t = texts({
  title: ['Product recommendations', '商品推荐'],
  forYou: ['For you', '猜你喜欢'],
  discover: ['Something new', '换点新的'],
  atHand: ['In my shop', '本店有货'],
  buyAgain: ['Buy again', '再次购买'],
  filter: ['Filter the products', '筛选商品'],
  extras: [
    'Bags, gifts and shipping would lead the lists. Keep them out with a filter on the products’ table.',
    '购物袋、赠品和运费会排在最前面，请按商品资料表中的字段筛选，将其排除。',
  ],
  of: ['Learns from', '依据的字段'],
  ofHint: ['The field that names the product. Its event needs a history.', '表示商品的字段，所属事件需保留历史明细。'],
  codeHint: ['Letters, digits and _. It cannot change later.', '可用字母、数字和下划线，保存后不能修改。'],
  taken: ['A list has this name already.', '已有同名的列表。'],
  noStock: ['No stock has been imported, so this list would be empty.', '尚未导入库存，此列表将为空。'],
});

export const columnsOf = (of: string): Subjects =>
  Object.fromEntries(columnsAfter(of, /enum|number/).map(({ name, type }) =>
    [name, { path: `${of}.${name}`, isNumber: type === 'number' }]));

/** `Tests` writes the single quotes of a schema, and the segment language takes only double ones. */
const requoted = (text?: string): string | undefined =>
  text?.replace(/"[^"]*"|'([^']*)'/g, (all, inner?: string) => (inner === undefined ? all : inQuotes(inner)));

/** Gives the function that stores one list of the model. Without a list, that deletes it. */
function useListSave(model: Recommender, name: string): (list?: RecommenderList) => Promise<unknown> {
  const path = modelPath('recommenders', model.name);
  const linesOf = (list?: RecommenderList): Lines | null => list ? [
    [common.name, list.title ?? ''],
    [terms.only, onlyNames[list.only ?? 'any']],
    [terms.inStock, list.in_stock ? common.yes : ''],
    [t.filter, testWords(list.where, columnsOf(model.definition.of)).join(' · ')],
  ] : null;
  const save = useSavePart({
    opened: model,
    read: () => get<Recommender>(path),
    linesOf: ({ definition }) => linesOf(definition.lists[name]),
    taken: () => new FieldError(terms.code, t.taken),
  });
  return (list) => save(linesOf(list), ({ version, definition }) =>
    call('PUT', `${path}?version=${version}`, { ...definition, lists: { ...definition.lists, [name]: list } }));
}

interface Listed {
  model: Recommender;
  old: List;
}

export function ListRemoval({ model, old, onClose }: Pick<Props, 'onClose'> & Listed): JSX.Element {
  const save = useListSave(model, old.name);
  const drop = useAction(() => save().then(onClose));
  const confirm = { ...drop, text: common.delete, danger: true };
  return <Dialog title={words.delete(old.title)} confirm={confirm} onClose={onClose}><p>{words.lost}</p></Dialog>;
}

/** The fields that can name products. A recommender needs their event's history. */
const fieldsOf = (schema: Schema): string[] =>
  declaredEvents(schema).filter(({ history_days }) => history_days > 0).flatMap(({ name, fields, lines }) =>
    [...lines.map((line) => ({ ...line, name: `line.${line.name}` })), ...fields]
      .flatMap((field) => (field.type === 'enum' ? `${name}.${field.name}` : [])));

interface Props {
  hasStock: boolean;
  onClose: () => void;
}

export function RecommenderDialog({ schema, hasStock, onClose }: Props & { schema: Schema }): JSX.Element {
  const fields = fieldsOf(schema);
  const [of, setOf] = useState(fields.find((path) => /\.(sku|product(_id)?|商品编码)$/.test(path)) ?? fields[0] ?? '');
  const [consent, setConsent] = useState(usualConsent(schema));
  const [where, setWhere] = useState<string>();
  const subjects = columnsOf(of);
  const each = { in_stock: hasStock, where: requoted(where) }; // only a list's filter can be edited later
  const lists = {
    for_you: { title: t.forYou, ...each },
    discover: { title: t.discover, ...each, only: 'new' as const },
    buy_again: { title: t.buyAgain, ...each, only: 'bought' as const },
    // Guides get this one as soon as stock is imported.
    ...(!hasStock && { at_hand: { title: t.atHand, ...each, in_stock: true } }),
  };
  const draft = { title: t.title, of, consent, lists };
  const store = useNewModel('recommenders', 'goods', draft);
  const create = useAction(() => store().then(onClose));
  const confirm = { ...create, text: common.save, disabled: !of || !consent || isUnfinished(where) };
  const choose = (field: string): void => {
    setOf(field);
    setWhere(undefined);
  };
  return (
    <Dialog wide title={terms.new} confirm={confirm} onClose={onClose}>
      <Choice label={t.of} hint={t.ofHint} choices={fields.map((f) => [f, menuName(f)])} value={of} onChange={choose} />
      <ConsentInput schema={schema} value={consent} onChange={setConsent} />
      <p class="muted small">{t.extras}</p>
      {Object.keys(subjects)[0] && (
        <Tests key={of} label={t.filter} subjects={subjects} value={where} onChange={setWhere} />
      )}
    </Dialog>
  );
}

export function ListDialog({ model, old, hasStock, onClose }: Props & { model: Recommender; old?: List }): JSX.Element {
  const { lists, of } = model.definition;
  const [name, setName] = useState(old?.name ?? '');
  const [draft, setDraft] = useState<RecommenderList>(lists[name] ?? {});
  const set = (part: RecommenderList): void => setDraft({ ...draft, ...part });
  const store = useListSave(model, name);
  const save = useAction(() => store(draft).then(onClose));
  const confirm = { ...save, text: common.save, disabled: !name || isUnfinished(draft.where) };
  const subjects = columnsOf(of);
  const where = { value: draft.where, onChange: (to?: string) => set({ where: requoted(to) }) };
  return (
    <Dialog wide title={old?.title ?? terms.add} confirm={confirm} onClose={onClose}>
      <Entry label={common.name} value={draft.title ?? ''} onChange={(title) => set({ title: title || undefined })} />
      {!old && <Entry label={terms.code} hint={t.codeHint} value={name} onChange={setName} />}
      <Choice label={terms.only} choices={(['any', 'new', 'bought'] as const).map((only) => [only, onlyNames[only]])}
        value={draft.only ?? 'any'} onChange={(to) => set({ only: to === 'any' ? undefined : to })} />
      <Check label={terms.inStock} checked={draft.in_stock ?? false} onChange={(in_stock) => set({ in_stock })} />
      {draft.in_stock && !hasStock && <Notice tone="warn">{t.noStock}</Notice>}
      {(draft.where ?? Object.keys(subjects)[0]) && <Tests label={t.filter} subjects={subjects} {...where} />}
    </Dialog>
  );
}
