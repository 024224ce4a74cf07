/** Gives a cluster the tables of `oneidctl init`, for the fields that it has. */
import type { SchemaEdit } from 'openapi';
import type { JSX } from 'preact';
import { orderOf } from '../../core/guesses';
import type { Schema } from '../../core/schema';
import { texts } from '../../core/texts';
import { namespaceName, tableName } from '../../core/words';
import { Card } from '../../ui/layout';
import { listed } from '../person/words';
import { Offer } from '../settings/Safeguards';

const t = texts({
  title: ['Lists of products, shops and guides', '商品、门店和导购资料'],
  hint: [
    'With them, pages show names instead of codes, and reports and rules can go by brand or region. ' +
      'Orders without a member can then be imported too. No stored order changes.',
    '启用后，页面将显示名称而非编码，报表和规则可以使用品牌、大区等资料，也可以导入散客订单。已有订单不会改变。',
  ],
  declare: ['Set up the tables', '启用资料表'],
  adds: [(names: string) => `It adds: ${names}`, (names: string) => `将添加：${names}`],
  ask: [
    'This needs a field such as sku, shop or guide. Tables can also be declared in the schema.',
    '须有商品编码、店铺或导购字段。也可以在“设置 > 数据模型”中声明资料表。',
  ],
});

const USUAL = {
  products: { names: /^sku$/, columns: { category: 'enum', brand: 'enum', price: 'number' } },
  shops: {
    names: /^(shop|store)$/,
    columns: { region: 'enum', city: 'enum', status: 'enum', address: 'text', lat: 'number', lon: 'number' },
    place: ['lat', 'lon'],
  },
  guides: { names: /^guide$/ },
};
const RECEIPT = { name: 'receipt', limit: 1000, over_limit: 'newest', walk_in: true };

function offerOf({ events, traits, identities, tables: declared }: Schema): { edit?: SchemaEdit; effects: string } {
  const order = orderOf(events);
  const places = [[`${order?.name}.`, order?.fields], [`${order?.name}.line.`, order?.lines], ['', traits]] as const;
  const tables = Object.entries(USUAL).flatMap(([table, { names, ...rest }]): [string, object][] => {
    const bound = places.flatMap(([prefix, all = []]) =>
      all.flatMap(({ name, type }) => (type === 'enum' && names.test(name) ? prefix + name : [])),
    );
    return bound.length > 0 && !declared?.some(({ name }) => name === table) ? [[table, { for: bound, ...rest }]] : [];
  });
  const lacksReceipt = order?.key && !identities.some(({ name, walk_in }) => walk_in ?? name === 'receipt');
  const receipt = lacksReceipt && { identities: [RECEIPT] };
  return {
    edit: tables.length > 0 ? { add: { tables: Object.fromEntries(tables), ...receipt } } : undefined,
    effects: t.adds(listed(tables.map(([name]) => tableName(name)).concat(receipt ? namespaceName('receipt') : []))),
  };
}

export function UsualTables({ schema, onApplied }: { schema: Schema; onApplied: () => void }): JSX.Element {
  const { edit, effects } = offerOf(schema);
  return (
    <Card title={t.title} hint={t.hint}>
      <Offer schema={schema} label={t.declare} ask={t.ask} readEdit={() => Promise.resolve(edit)} effects={effects}
        onApplied={onApplied} />
    </Card>
  );
}
