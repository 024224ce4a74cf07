import type { JSX } from 'preact';
import { titles } from '../../app/pages';
import { go, type PageProps } from '../../core/route';
import { type Schema, useSchema } from '../../core/schema';
import { may, type Right } from '../../core/session';
import { texts } from '../../core/texts';
import { tableName } from '../../core/words';
import { Tabs } from '../../ui/controls';
import { Page } from '../../ui/layout';
import './data.css';
import { Loaded } from '../../ui/states';
import { Feeds } from './Feeds';
import { History } from './History';
import { Import } from './Import';
import { Links } from './Links';
import { LookupTab } from './Lookup';
import { Sources } from './Sources';
import { UsualTables } from './UsualTables';

const t = texts({
  hint: ['Bring files in, and see what did not come in.', '导入文件，并查看哪些数据没有被接收。'],
  import: ['Import', '导入'],
  history: ['Past imports', '导入记录'],
  sources: ['By source', '按来源'],
  feeds: ['Feeds', '数据流'],
  tables: ['Products and shops', '商品与门店'],
  links: ['Refused links', '未关联的身份'],
});

const TABS = [
  { name: 'import', needs: 'import', Panel: Import },
  { name: 'history', needs: 'undo', Panel: History },
  { name: 'sources', needs: 'ignored', Panel: Sources },
  { name: 'links', needs: 'refused', Panel: Links },
  { name: 'feeds', needs: 'status', Panel: Feeds },
] as const satisfies { name: string; needs: Right; Panel: unknown }[];

/** The usual tables come first. */
const rankOf = ({ name }: { name: string }): number => ['guides', 'shops', 'products'].indexOf(name);

/** A table's tab is at #/data/tables/NAME. */
export default function Data({ parts: [first, second] }: PageProps): JSX.Element {
  const load = useSchema();
  const tables = [...(load.data?.tables ?? [])].sort((a, b) => rankOf(b) - rankOf(a));
  const offers = load.data && may('design') && !tables.some(({ copied }) => copied);
  const tabs = TABS.filter(({ needs }) => may(needs));
  const tab = tabs.find(({ name }) => name === first) ?? tabs[0] ?? TABS[2];
  const table = tables.find(({ name }) => name === second) ?? (offers ? undefined : tables[0]);
  const isOfTables = first === 'tables' && (!load.data || table !== undefined || offers);
  const showTable = (schema: Schema): JSX.Element =>
    table ? (
      <LookupTab key={table.name} schema={schema} table={table} />
    ) : (
      <UsualTables schema={schema} onApplied={load.reload} />
    );
  return (
    <Page title={titles.data} hint={t.hint}>
      <Tabs<string>
        label={titles.data}
        tabs={[
          ...tabs.map(({ name }): [string, string] => [name, t[name]]),
          ...tables.map(({ name }): [string, string] => [`tables/${name}`, tableName(name)]),
          ...(offers ? [['tables', t.tables] as [string, string]] : []),
        ]}
        value={!isOfTables ? tab.name : table ? `tables/${table.name}` : 'tables'}
        onChange={(name) => go('data', ...name.split('/'))}
      />
      {isOfTables ? <Loaded load={load}>{showTable}</Loaded> : <tab.Panel />}
    </Page>
  );
}
