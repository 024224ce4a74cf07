/** A sample order, which the gateway rates by the draft. It asks only for the facts that a rule reads. */
import type { LookupPage, SampleOrder, SchemaPreview } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { post } from '../../core/api';
import * as format from '../../core/format';
import { useLoad, useSettled } from '../../core/load';
import { columnsAfter, tableOf } from '../../core/tables';
import { common, texts } from '../../core/texts';
import { fieldName } from '../../core/words';
import { Check, Choice } from '../../ui/fields';
import { Card } from '../../ui/layout';
import { Picker } from '../audiences/Picker';
import { amountOf, eventOf, levelsOf, orderOf, setOf, type Work } from './draft';
import { Day, Figure, Previewed } from './inputs';
import { cardName, eventSubjects, giftName, levelName, ruleWords, traitName, w } from './sentences';

const t = texts({
  title: ['A sample order', '订单试算'],
  hint: ['It includes your unsaved changes.', '按当前填写的设置计算，含未保存的修改。'],
  day: ['Day', '下单日期'],
  if: ['The member meets the conditions', '满足会员条件'],
});

const TYPING_MS = 300;

/** The gateway rates by the rows that the sample brings, so this reads those of the chosen product and shop. */
async function rowsOf(chosen: [path: string, key: unknown][], signal: AbortSignal): Promise<object | undefined> {
  let rows: Record<string, object> | undefined;
  for (const [path, key] of chosen) {
    const [table = '', columns] = [tableOf(path)?.name, columnsAfter(path).map(({ name }) => name)];
    if (typeof key !== 'string' || columns.length === 0) continue;
    const [row] = (await post<LookupPage>(`/v1/tables/${table}/read`, { keys: [key], columns }, signal)).rows;
    const cells = Object.entries(row ?? {}).filter(([name]) => columns.includes(name));
    if (row) rows = { ...rows, [table]: { ...rows?.[table], [key]: Object.fromEntries(cells) } };
  }
  return rows;
}

export function Sample(work: Work): JSX.Element {
  const { draft, today } = work;
  const [event, amount] = [orderOf(draft), amountOf(draft)];
  const { earn = [], fields, lines } = eventOf(draft);
  const [order, setOrder] = useState<Partial<SampleOrder>>({ day: today });
  const [values, setValues] = useState<Record<string, string | number | undefined>>({ [amount]: 199, qty: 1 });
  const read = [amount, ...earn.flatMap(({ of = '', where = '' }) => `${of} ${where}`.split(/\W/))];
  const asked = Object.entries(eventSubjects(draft, event, 'line.')).filter(([name]) => read.includes(name));
  const among = (all = {}): object => Object.fromEntries(Object.keys(all).map((name) => [name, values[name]]));
  const level = levelsOf(draft).find((name) => name === order.level) ?? '';
  const cards = draft.levels?.cards ?? [];
  const card = cards.find((name) => name === order.card);
  const sample = { ...order, event, level, card, fields: among(fields), lines: lines && [among(lines)] };
  const body = { set: setOf(work), sample: earn.length ? sample : undefined };
  const typed = JSON.stringify(body);
  const isSettled = useSettled(typed, TYPING_MS) === typed;
  const rate = async (signal: AbortSignal): Promise<SchemaPreview> => {
    const rows = await rowsOf(asked.map(([name, { path }]) => [path, values[name]]), signal);
    return post('/v1/schema/preview', { ...body, sample: body.sample && { ...sample, rows } }, signal);
  };
  const load = useLoad(isSettled ? rate : null, [typed]);
  const inputs = asked.map(([name, { path, isNumber }]) => {
    const [label, value] = [fieldName(path), values[name]];
    const set = (next?: string | number): void => setValues({ ...values, [name]: next === '' ? undefined : next });
    if (isNumber) return <Figure key={name} step="any" label={label} value={value as number} onChange={set} />;
    return (
      <div key={name} class="field">
        <span class="field-label">{label}</span>
        <Picker label={label} choices={{ by: path }} value={String(value ?? '')} onInput={set} />
      </div>
    );
  });
  const counters = (preview: SchemaPreview): JSX.Element[] | undefined =>
    preview.sample?.sort((a, b) => b.points - a.points).map(({ counter, points, rules }) => (
      <div key={counter} class="programme-item" role="group" aria-label={traitName(draft, counter)}>
        <h3 class="row"><span class="grow">{traitName(draft, counter)}</span><b>{format.number(points)}</b></h3>
        {earn.filter((rule) => rule.counter === counter).map((rule, i) => !!rules[i] && (
          <p key={i} class="row muted small">
            <span class="grow">{ruleWords(draft, event, rule)}</span>+{format.number(rules[i])}
          </p>
        ))}
      </div>
    ));
  const gifts = ({ sample_gifts = [] }: SchemaPreview): JSX.Element[] =>
    sample_gifts.filter(({ count }) => count).map(({ count, coupon, ...grant }, i) => (
      <h3 key={i} class="row programme-item">
        <span class="grow">{giftName(draft, coupon ? { coupon } : { grant })}</span> <b>× {count}</b>
      </h3>
    ));
  return (
    <Card title={t.title} hint={t.hint}>
      <div class="programme-grid" aria-busy={!isSettled}>
        {inputs}
        <Day label={t.day} value={order.day} onChange={(day) => setOrder({ ...order, day })} />
        <Choice label={fieldName('level')} value={level} onChange={(name) => setOrder({ ...order, level: name })}
          choices={['', ...levelsOf(draft)].map((name) => [name, name ? levelName(draft, name) : common.none])} />
        {cards.length > 0 && (
          <Choice label={w.card} value={card ?? ''} onChange={(name) => setOrder({ ...order, card: name })}
            choices={['', ...cards].map((name) => [name, name ? cardName(draft, name) : common.none])} />
        )}
        {(['birthday', 'first', 'if'] as const).map((key) => earn.some((rule) => rule[key]) && (
          <Check key={key} label={{ birthday: w.day, first: w.first, if: t.if }[key]} checked={!!order[key]}
            onChange={(isOn) => setOrder({ ...order, [key]: isOn })} />
        ))}
      </div>
      <Previewed {...work} load={load}>{(preview) => [counters(preview), gifts(preview)]}</Previewed>
    </Card>
  );
}
