/** Defines a prediction from a template. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { moneyOf, purchaseOf } from '../../core/guesses';
import { useAction } from '../../core/load';
import { common, texts } from '../../core/texts';
import { valueName } from '../../core/words';
import { behavioursOf, joinedFields, type Names } from '../../editor/names';
import { pathOfKey, quoted, quotedPath } from '../../editor/tokens';
import { Dialog, Field } from '../../ui/controls';
import { Choice, Entry } from '../../ui/fields';
import { Sentence } from '../../ui/Sentence';
import { Picker } from '../audiences/Picker';
import { nameFrom } from '../automations/naming';
import { ConsentInput, useNewModel, usualConsent } from './parts';

export const templates = texts({
  again: ['Will buy again', '会再次购买'],
  lapse: ['Will lapse', '即将流失'],
  spend: ['Will spend over an amount', '消费将达到某金额'],
  category: ['Will buy a category', '会购买某品类'],
});
export type Template = keyof typeof templates;

const titles = texts({
  again: [(days: number) => `Chance of buying in ${days} days`, (days: number) => `${days} 天内复购概率`],
  lapse: [(days: number) => `Chance of no order in ${days} days`, (days: number) => `${days} 天流失概率`],
  spend: [
    (days: number, sum: string) => `Chance of spending ${sum} in ${days} days`,
    (days: number, sum: string) => `${days} 天内消费满 ${sum} 的概率`,
  ],
  category: [
    (days: number, name: string) => `Chance of buying ${name} in ${days} days`,
    (days: number, name: string) => `${days} 天内购买${name}的概率`,
  ],
});

export const terms = texts({
  will: ['True at its end', '到期时满足'],
  for: ['Who gets a chance', '预测范围'],
  within: ['Period', '预测未来'],
  days: [(n: number) => `${n} days`, (n: number) => `${n} 天`],
  amount: ['Amount', '金额'],
  category: ['Category', '品类'],
});

const PERIODS = [7, 14, 30, 60, 90, 180];
/** Training looks back twice the period, and so many days more. */
const LOOK_BACK_DAYS = 61;

/** Where a purchase has its category: in the products' table, on its lines, or on itself. */
function categoryOf(names: Names): { path: string; field: string } | undefined {
  const order = quoted(purchaseOf(names.schema)?.name ?? '');
  const places = behavioursOf(names).filter(({ path }) => [order, `${order}.line`].includes(path)).reverse();
  return places
    .flatMap((one) => [...joinedFields(one), ...one.fields].map(({ name }) => ({ path: one.path, field: name })))
    .find(({ field }) => /(^|\.)(category|品类|分类)$/.test(field));
}

export function templatesOf(names: Names): Template[] {
  const order = purchaseOf(names.schema);
  const fits = { again: order, lapse: order, spend: order && moneyOf(order), category: categoryOf(names) };
  return (Object.keys(fits) as Template[]).filter((template) => fits[template]);
}

/**
 * The buyers of a year, or of as many days as the schema still keeps on the first day of the training.
 * Who has been silent for long has lapsed already, and would crowd out those who can still be kept.
 */
function buyersOf(template: Template, { schema }: Names, days: number): string {
  const order = purchaseOf(schema);
  const most = template === 'lapse' ? Math.max(days, 90) : Infinity;
  const kept = Math.min(most, (order?.keep_days ?? 0) - 2 * days - LOOK_BACK_DAYS);
  return order ? `count(${quoted(order.name)}, ${[365, 180, 90].find((n) => n <= kept) ?? 30}d) >= 1` : '';
}

/** `value` is the amount or the category. The condition is empty while that is missing. */
function willOf(template: Template, names: Names, days: number, value: string): string {
  const order = purchaseOf(names.schema);
  if (!order) return '';
  const event = quoted(order.name);
  if (template === 'again') return `count(${event}, ${days}d) >= 1`;
  if (template === 'lapse') return `count(${event}, ${days}d) = 0`;
  if (template === 'spend') return value && `sum(${event}.${quoted(moneyOf(order) ?? '')}, ${days}d) >= ${value}`;
  const { path = '', field = '' } = categoryOf(names) ?? {};
  return value && `count(${path} where ${quotedPath(field)} = ${quoted(value)}, ${days}d) >= 1`;
}

interface Props {
  names: Names;
  template: Template;
  onSaved: (name: string) => void;
  onClose: () => void;
}

export function PredictionDialog({ names, template, onSaved, onClose }: Props): JSX.Element {
  const [within, setWithin] = useState(/lapse|spend/.test(template) ? '90d' : '30d');
  const [consent, setConsent] = useState(usualConsent(names.schema));
  const [value, setValue] = useState(template === 'spend' ? '1000' : '');
  const [typed, setTyped] = useState<string>();
  const days = parseInt(within);
  const category = categoryOf(names);
  const by = category ? `${category.path}.${quotedPath(category.field)}` : '';
  const title = typed ?? titles[template](days, template === 'spend' ? value : valueName(pathOfKey(by), value));
  const will = willOf(template, names, days, value);
  const draft = { title, within, consent, will, for: buyersOf(template, names, days) };
  const [taken] = useState([...names.computed, ...names.schema.traits].map((trait) => trait.name));
  const name = nameFrom(template, within, taken);
  const store = useNewModel('predictions', name, draft);
  const save = useAction(() => store().then(() => onSaved(name)));
  const confirm = { ...save, text: common.save, disabled: !consent || !draft.will };
  const picker = <Picker label={terms.category} choices={{ by }} value={value} onInput={setValue} />;
  return (
    <Dialog title={templates[template]} confirm={confirm} onClose={onClose}>
      <Choice label={terms.within} choices={PERIODS.map((n) => [`${n}d`, terms.days(n)])} value={within}
        onChange={setWithin} />
      {template === 'spend' && <Entry type="number" label={terms.amount} value={value} onChange={setValue} />}
      {template === 'category' && <Field label={terms.category}>{picker}</Field>}
      <ConsentInput schema={names.schema} value={consent} onChange={setConsent} />
      <Entry required label={common.name} value={title} onChange={setTyped} />
      <p class="muted">{terms.for} · <Sentence text={draft.for} /></p>
    </Dialog>
  );
}
