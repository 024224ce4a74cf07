/** Recommended products, each with its reason. */
import type { RecommendationRequest, Recommendations } from 'openapi';
import type { JSX } from 'preact';
import { ApiError, post } from '../../core/api';
import { useKept } from '../../core/kept';
import { useLoad } from '../../core/load';
import { type List, useLists } from '../../core/models';
import { session } from '../../core/session';
import { sentences, texts } from '../../core/texts';
import { valueName } from '../../core/words';
import { Card } from '../../ui/layout';
import { Loaded } from '../../ui/states';
import { Select } from '../audiences/inputs';
import type { Profile } from './answers';

const SUGGESTIONS = 5;

type Answer = Recommendations & { isUnchecked: boolean };

const t = texts({
  title: ['Recommended products', '推荐商品'],
  list: ['List', '推荐列表'],
  bought: [
    (times: number, last: string) => `Bought ${times === 1 ? 'once' : `${times} times`}, last on ${last}`,
    (times: number, last: string) => `买过 ${times} 次，最近 ${last}`,
  ],
  also: [(name: string) => `Buyers of ${name} also bought it`, (name: string) => `买过“${name}”的人也买`],
  similar: ['Similar buyers also bought it', '相似的客户也买'],
  best: ['Best seller', '热销商品'],
  shop: [(shop: string) => `In stock at ${shop}.`, (shop: string) => `仅含${shop}有货的商品。`],
  general: ['Not personal, because the customer has not consented.', '客户未授权，因此不按其购买记录推荐。'],
  hidden: ['Your account may not see her purchases or her consent.', '您的账号无权查看其购买记录或授权，因此无法推荐。'],
  short: ['No more products pass the list’s filters.', '没有更多符合条件的商品。'],
  missing: ['Products without a row in their table are left out.', '商品资料表中没有的商品不会推荐。'],
  unstocked: [(shop: string) => `No stock is known for ${shop}.`, (shop: string) => `没有${shop}的库存数据。`],
  unchecked: ['Stock is not considered.', '未按库存筛选。'],
  untrained: ['The list is empty until its first training.', '首次训练完成后才有推荐。'],
});

interface Props {
  list: List;
  request: Omit<RecommendationRequest, 'list'>;
  /** It answers in place of `list` while no stock is known. */
  spare?: List;
}

export function ProductList({ list: { name, of, in_stock }, request, spare }: Props): JSX.Element {
  const read = async (signal: AbortSignal): Promise<Answer> => {
    const ask = (list: string): Promise<Recommendations> => post('/v1/recommendations', { ...request, list }, signal);
    const answer = await ask(name);
    const { shop, unstocked, items } = answer;
    if (!in_stock || !spare || !(shop ? unstocked : items.length === 0)) return { ...answer, isUnchecked: !in_stock };
    return { ...(await ask(spare.name)), shop, unstocked, isUnchecked: true };
  };
  const load = useLoad(read, [name, JSON.stringify(request)]);
  const reasonOf = (item: Recommendations['items'][number]): string => {
    if (item.reason === 'bought') return t.bought(item.times ?? 1, item.last ?? '');
    if (item.with) return t.also(item.with_name ?? valueName(of, item.with));
    return item.reason === 'also_bought' ? t.similar : t.best;
  };
  const isForPerson = request.key && !request.product;
  const notesOf = ({ shop, personal, short, missing_rows, unstocked, isUnchecked }: Answer): unknown[] => [
    shop && (unstocked ? t.unstocked : t.shop)(valueName('store', shop)),
    isUnchecked && t.unchecked,
    isForPerson && !personal && t.general,
    short && !unstocked && t.short,
    missing_rows && t.missing,
  ];
  if (load.error instanceof ApiError && load.error.status === 403) return <p class="muted small">{t.hidden}</p>;
  return (
    <Loaded load={load}>
      {(data) => (
        <>
          <ol class="person-products">
            {data.items.map((item) => (
              <li key={item.key}>
                <strong>{item.name ?? valueName(of, item.key)}</strong>
                <div class="muted small">{reasonOf(item)}</div>
              </li>
            ))}
          </ol>
          <p class="muted small">{data.untrained ? t.untrained : sentences(...notesOf(data))}</p>
        </>
      )}
    </Loaded>
  );
}

/** A guide sells from her own shop, so the first list is one that knows the stock. */
export function Products({ person }: { person: Profile }): JSX.Element | null {
  const { data: lists = [], isLoading } = useLists();
  const [chosen, setChosen] = useKept('products', '');
  const list = lists.find(({ name }) => name === chosen) ?? lists.find(({ in_stock }) => in_stock) ?? lists[0];
  if (!list) return isLoading ? <span class="unseen" aria-busy /> : null;
  const request = { key: person.one_id, shop: session.value?.assign?.store, limit: SUGGESTIONS };
  const spare = lists.find(({ of, in_stock, only }) => of === list.of && !in_stock && only === list.only);
  const options = lists.map(({ name, title }): [string, string] => [name, title]);
  const choice = lists.length > 1 && <Select label={t.list} value={list.name} options={options} onChange={setChosen} />;
  return (
    <Card title={t.title} actions={choice}>
      <ProductList list={list} request={request} spare={spare} />
    </Card>
  );
}
