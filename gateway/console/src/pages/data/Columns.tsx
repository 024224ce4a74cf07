/** The file's columns, each with its first values and a choice of what it means. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { orderOf } from '../../core/guesses';
import { declaredEvents, type Schema } from '../../core/schema';
import { may } from '../../core/session';
import { texts } from '../../core/texts';
import { menuName } from '../../core/words';
import { levelsOf } from '../../editor/names';
import { Check, Choice } from '../../ui/fields';
import { Additions, Values } from './Additions';
import { type Mapping, meaningOf, OF_RECORD, OF_SALE, valuesOf, withEvent, withMeaning, withOption } from './mapping';
import { meaningName } from './meanings';
import { NewField } from './NewField';
import type { Column } from './routes';
import { plain } from './wording';

const t = texts({
  rows: ['Each row is', '每行数据是'],
  person: ['A person', '一位客户'],
  event: [(name: string) => `An event: ${name}`, (name: string) => `一条事件：${name}`],
  walkIns: ['Import orders without a member as walk-ins', '没有会员的订单作为散客订单导入'],
  noWalkIns: [
    'Orders without a member are refused until an admin chooses “Set up the tables” under “Products and shops”.',
    '没有会员的订单暂时无法导入。管理员在“商品与门店”中点“启用资料表”后，即可作为散客订单导入。',
  ],
  doubling: [
    'Choose this for all files, and first import the earlier ones again with it. Else an order may count twice.',
    '请对所有文件勾选此项，并先这样重新导入以前的文件，否则订单可能被重复计入。',
  ],
  people: ['The person', '客户'],
  counters: ['Points and other counters', '积分等累计值'],
  consents: ['Consent', '客户授权'],
  order: ['The order or event', '订单或事件'],
  others: ['Others', '其他'],
  newField: ['A new field…', '新建字段…'],
  empty: ['No values in the first rows', '前几行没有值'],
  part: [(role: string) => `Joined into: ${role}`, (role: string) => `合并为：${role}`],
  tagName: ['Name of the tag', '标签名称'],
  words: ['Own statuses that cancel, such as 4;5', '表示取消的自定义状态，如 4;5'],
});

/** The roles whose target is typed. */
const isTyped = (role: string): boolean => role === 'tag' || role === 'void';
const named = (role: string, things: { name: string }[]): string[] => things.map(({ name }) => `${role} ${name}`);

function groupsOf(schema: Schema, mapping: Mapping): [string, string[]][] {
  const { identities, traits, currency, consents = [] } = schema;
  const counters = traits.filter(({ type }) => type === 'counter');
  const isOpen = mapping.columns.some(({ role }) => role === 'event');
  const ofEvents = declaredEvents(schema)
    .filter(({ name }) => isOpen || name === mapping.options.event)
    .flatMap(({ key, key_parts = [], fields, lines }) => [
      ...named('field', key ? [{ name: key }, ...fields] : fields),
      ...key_parts.map((name) => `field ${name}`),
      ...named('line', lines),
      ...named('name_of field', fields.filter(({ table }) => table)),
      ...named('name_of line', lines.filter(({ table }) => table)),
      ...(lines.some(({ name }) => name === 'amount') ? ['line qty', 'line price'] : []),
      ...(key ? named('line_add', counters) : []),
      ...(key ? OF_RECORD : []),
      ...(key && fields.some(({ name }) => name === 'amount') ? OF_SALE : []),
      ...(key && schema.coupon_event ? ['coupons'] : []),
      ...(currency ? ['currency'] : []),
    ]);
  const plainTraits = traits.filter(({ type }) => type !== 'counter');
  const birthdays = traits.filter(({ birthday }) => birthday);
  const ofPeople = [...named('id', identities), ...named('trait', plainTraits), ...named('calendar', birthdays)];
  ofPeople.push(...named('name_of trait', traits.filter(({ table }) => table)));
  if (schema.levels?.length) ofPeople.push('grant level', 'grant until');
  const ofCounters = ['balance', 'add', 'spend'].flatMap((role) => named(role, counters));
  return [
    [t.people, [...ofPeople, 'tags', 'tag']],
    [t.consents, consents.flatMap((name) => ['consent', 'consent_at', 'optout'].map((role) => `${role} ${name}`))],
    [t.counters, [...ofCounters, ...(counters.length ? ['last_day'] : [])]],
    [t.order, [...new Set(ofEvents)]],
    [t.others, ['time', 'event', 'message_id', 'source']],
  ];
}

const option = (meaning: string): JSX.Element => (
  <option key={meaning} value={meaning}>
    {meaningName(meaning)}
  </option>
);

interface RowProps {
  mapping: Mapping;
  column: Column;
  groups: [string, string[]][];
  schema: Schema;
  isWrong: boolean;
  onChange: (mapping: Mapping) => void;
  onNew: () => void;
}

function ColumnRow({ mapping, column, groups, schema, isWrong, onChange, onNew }: RowProps): JSX.Element {
  const value = isTyped(column.role) ? column.role : meaningOf(column);
  const isListed = value === 'skip' || groups.some(([, meanings]) => meanings.includes(value));
  const choose = (meaning: string): void =>
    meaning === 'new'
      ? onNew()
      : onChange(withMeaning(mapping, column.name, meaning === 'tag' ? `tag ${column.name}` : meaning));
  const retarget = (target: string): void =>
    onChange({ ...mapping, columns: mapping.columns.map((one) => (one === column ? { ...column, target } : one)) });
  const isListedStatus = column.role === 'void' && !column.target && valuesOf(mapping, column.name).length > 0;
  const isLevel = value === 'grant level' || value === `trait ${schema.level_rules?.given}`;
  const typed = column.role === 'tag' ? t.tagName : t.words;
  const whole = Object.values(mapping.options.joined ?? {}).find(({ of }) => of.includes(column.name));
  return (
    <li class={column.role === 'skip' && !whole ? 'skipped' : undefined}>
      <div class="data-column">
        <strong>{column.name}</strong>
        <div class="muted small">{column.values.join(' · ') || t.empty}</div>
      </div>
      <div class="field">
        <select
          aria-label={column.name}
          aria-invalid={isWrong}
          value={value}
          onChange={(event) => choose(event.currentTarget.value)}
        >
          {whole ? <option value="skip">{t.part(meaningName(whole.as))}</option> : option('skip')}
          {may('design') && <option value="new">{t.newField}</option>}
          {!isListed && option(value)}
          {groups
            .filter(([, meanings]) => meanings.length)
            .map(([label, meanings]) => (
              <optgroup key={label} label={label}>
                {meanings.map(option)}
              </optgroup>
            ))}
        </select>
        {isTyped(column.role) && !isListedStatus && (
          <input
            aria-label={`${column.name}: ${typed}`}
            placeholder={typed}
            value={column.target}
            onInput={(event) => retarget(event.currentTarget.value)}
          />
        )}
        {column.note && <span class="muted small">{plain(column.note, column.note_parts)}</span>}
      </div>
      <Values mapping={mapping} name={column.name} isStatus={column.role === 'void'} onChange={onChange}
        levels={isLevel ? levelsOf({ schema }) : undefined} />
    </li>
  );
}

interface ColumnsProps {
  schema: Schema;
  mapping: Mapping;
  wrong?: Column;
  onChange: (mapping: Mapping) => void;
  onNewField: () => void;
}

export function Columns({ schema, mapping, wrong, onChange, onNewField }: ColumnsProps): JSX.Element {
  const [lacking, setLacking] = useState<Column>();
  // A guess has its own note, and only if the cluster needs it.
  const [wasTicked, setTicked] = useState(false);
  const groups = groupsOf(schema, mapping);
  const receipt = schema.identities.find(({ walk_in }) => walk_in)?.name;
  const order = orderOf(schema.events);
  const offersWalkIns =
    !receipt && order?.key && order.name === mapping.options.event && !schema.tables?.some(({ copied }) => copied);
  return (
    <>
      <Choice
        label={t.rows}
        value={mapping.options.event ?? ''}
        choices={[
          ['', t.person],
          ...declaredEvents(schema).map(({ name }): [string, string] => [name, t.event(menuName(name))]),
        ]}
        onChange={(event) => onChange(withEvent(mapping, event))}
      />
      {receipt && mapping.options.event && (
        <Check label={t.walkIns} checked={Boolean(mapping.options.walk_ins)}
          onChange={(isOn) => {
            setTicked(isOn);
            onChange(withOption(mapping, ['walk_ins'], isOn ? receipt : undefined));
          }} />
      )}
      {offersWalkIns && <p class="muted small">{t.noWalkIns}</p>}
      {wasTicked && mapping.options.walk_ins && <p class="muted small">{t.doubling}</p>}
      <ul class="data-columns">
        {mapping.columns.map((column) => (
          <ColumnRow
            key={column.name}
            mapping={mapping}
            column={column}
            groups={groups}
            schema={schema}
            isWrong={column === wrong}
            onChange={onChange}
            onNew={() => setLacking(column)}
          />
        ))}
      </ul>
      {lacking && (
        <NewField
          column={lacking}
          event={schema.events.find(({ name }) => name === mapping.options.event)}
          onAdded={(meaning) => {
            onNewField();
            onChange(withMeaning(mapping, lacking.name, meaning));
          }}
          onClose={() => setLacking(undefined)}
        />
      )}
      <Additions mapping={mapping} onChange={onChange} />
    </>
  );
}
