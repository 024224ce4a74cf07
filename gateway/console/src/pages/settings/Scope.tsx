/** Whom an account or a source sees. The usual scope, some values of one trait, is picked; any other is typed. */
import type { Count } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { post } from '../../core/api';
import * as format from '../../core/format';
import { useLoad, useSettled } from '../../core/load';
import type { Schema } from '../../core/schema';
import { columnsAfter } from '../../core/tables';
import { texts } from '../../core/texts';
import { quoted, quotedPath } from '../../editor/tokens';
import { withCodes } from '../../editor/values';
import { Loaded, Notice } from '../../ui/states';
import { Select } from '../audiences/inputs';
import { ManyPicker } from '../audiences/Picker';
import { testsOf } from '../programme/where';
import { choicesOf, TYPING_MS } from './inputs';

const t = texts({
  scope: ['Only these customers', '数据范围'],
  trait: ['Field of the scope', '范围字段'],
  values: ['Values of the scope', '范围取值'],
  typed: ['Or type a condition', '也可直接输入条件'],
  all: ['Empty: everybody.', '未设范围，保存后将能查看全部客户。'],
  some: [(n: string) => `Customers at present: ${n}`, (n: string) => `目前有 ${n} 位客户`],
  nobody: [
    'No customer matches. Unless the guide or the store is new, check the value.',
    '目前没有符合的客户。如果不是新导购或新门店，请检查是否填错。',
  ],
});

export const scopeOf = (text: string, schema: Schema): Promise<string> =>
  withCodes(text.trim(), { schema, computed: [], segments: [] });

export function Matches({ text, schema }: { text: string; schema: Schema }): JSX.Element {
  const settled = useSettled(text.trim(), TYPING_MS);
  const read = async (signal: AbortSignal): Promise<Count> =>
    post('/v1/segments/count', { expr: await scopeOf(settled, schema) }, signal);
  const told = ({ count }: Count): JSX.Element =>
    count ? <span class="muted small">{t.some(format.number(count))}</span> : <Notice tone="warn">{t.nobody}</Notice>;
  return <Loaded load={useLoad(settled ? read : null, [settled], { keep: settled !== '' })}>{told}</Loaded>;
}

interface Props {
  schema: Schema;
  required: boolean;
  value: string;
  onChange: (value: string) => void;
  onPick: (trait: string, values: string[]) => void;
}

export function Scope({ schema, required, value, onChange, onPick }: Props): JSX.Element {
  const own = schema.traits.filter(({ type }) => type === 'enum');
  const columns = own.flatMap(({ name }) => columnsAfter(name, /enum/).map((one) => ({ name: `${name}.${one.name}` })));
  const traits = [...own, ...columns];
  const subjects = Object.fromEntries(traits.map(({ name }) => [name, { path: name, isNumber: false }]));
  const [chosen, setChosen] = useState('guide' in subjects ? 'guide' : traits[0]?.name);
  const [hadScope] = useState(value !== '');
  const [test, second] = testsOf(value.trim(), subjects) ?? [];
  const by = !value.trim() ? chosen : test?.sign === 'in' && !second && test.field;
  const pick = (trait: string, values: string[] = []): void => {
    const list = values.map(quoted).join(', ');
    setChosen(trait);
    onChange(list && `${quotedPath(trait)} ${values.length > 1 ? `in (${list})` : `= ${list}`}`);
    if (by) onPick(by, values);
  };
  return (
    <div class="field">
      <span class="field-label">{t.scope}</span>
      {by && (
        <div class="row">
          <Select label={t.trait} value={by} options={choicesOf(traits)} onChange={pick} />
          <ManyPicker label={t.values} choices={{ by, isComputed: by.includes('.') }} values={test?.values ?? []}
            onChange={(all) => pick(by, all)} />
        </div>
      )}
      <input
        aria-label={t.scope}
        placeholder={t.typed}
        required={required}
        value={value}
        onInput={(event) => onChange(event.currentTarget.value)}
      />
      {!value.trim() && !required && <Notice tone={hadScope ? 'warn' : 'plain'}>{t.all}</Notice>}
      <Matches text={value} schema={schema} />
    </div>
  );
}
