/** The input for a trait's value. An enum has a menu, so that 女 does not become a value beside female. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import * as format from '../../../core/format';
import { isBirthday } from '../../../core/guesses';
import { useLoad } from '../../../core/load';
import { texts } from '../../../core/texts';
import { distinctName, knownCodes, meaningOf } from '../../../editor/values';
import { Field } from '../../../ui/controls';
import { Picker } from '../../audiences/Picker';
import type { Trait } from './rights';

const MENU_MAX = 200;
const GENDERS = ['female', 'male'];

const t = texts({
  other: ['Another value…', '其他（手动输入）…'],
  future: ['A birthday cannot be in the future.', '生日不能晚于今天。'],
  birthday: [
    '1990-08-15, --08-15 without a year, or lunar:1990-08-15',
    '例如 1990-08-15；不知年份填 --08-15；农历填 农历1990-08-15',
  ],
});

/** The values of the account's own customers, and those with a label. `path` is a trait, or `tag`. */
export function useKnownValues(path: string): string[] {
  const all = useLoad(() => knownCodes({ by: path === 'tag' ? 'tags' : path }), [path]).data ?? [];
  return [...new Set(all.some((value) => GENDERS.includes(value)) ? [...GENDERS, ...all] : all)];
}

interface InputProps {
  label: string;
  trait: Trait;
  /** Undefined: the input is empty. */
  onChange: (value?: string | number) => void;
}

function EnumInput({ label, trait: { name }, onChange }: InputProps): JSX.Element {
  const known = useKnownValues(name);
  const [isTyped, setTyped] = useState(false);
  const choose = (menu: HTMLSelectElement): void => {
    setTyped(menu.selectedIndex === menu.length - 1);
    onChange(menu.value || undefined);
  };
  const type = (input: HTMLInputElement): void => {
    const { code, doubt = '' } = meaningOf(name, input.value, known);
    input.setCustomValidity(doubt);
    onChange(code || undefined);
  };
  return (
    <Field label={label}>
      <select onChange={(event) => choose(event.currentTarget)}>
        <option value="" />
        {known.slice(0, MENU_MAX).map((value) => (
          <option key={value} value={value}>
            {distinctName(name, value, known)}
          </option>
        ))}
        <option value="">{t.other}</option>
      </select>
      {isTyped && <input aria-label={label} onInput={(event) => type(event.currentTarget)} />}
    </Field>
  );
}

/** A table may have more rows than a menu can show. */
function KeyInput({ label, trait: { name }, onChange }: InputProps): JSX.Element {
  const [key, setKey] = useState('');
  const set = (value: string): void => {
    setKey(value);
    onChange(value.trim() || undefined);
  };
  return (
    <div class="field">
      <span class="field-label">{label}</span>
      <Picker label={label} choices={{ by: name }} value={key} onInput={set} />
    </div>
  );
}

function valueOf({ type, birthday }: Trait, text: string): string | number | undefined {
  if (text === '') return undefined;
  if (birthday) return text.replace(/^农历\s*/, 'lunar:');
  return type === 'number' ? Number(text) : text;
}

function kindOf({ type, birthday }: Trait): { type: 'number'; step: string } | { type: 'date' } | { type: 'text' } {
  if (type === 'number') return { type, step: 'any' };
  return type === 'date' && !birthday ? { type } : { type: 'text' };
}

function isFuture(text: string): boolean {
  const [, year, month = '', day = ''] = /(\d{4})\D?(\d\d?)\D?(\d\d?)/.exec(text.normalize('NFKC')) ?? [];
  return year !== undefined && `${year}-${month.padStart(2, '0')}-${day.padStart(2, '0')}` > format.today();
}

export function TraitInput(props: InputProps): JSX.Element {
  const { label, trait, onChange } = props;
  const [fault, setFault] = useState<string>();
  const type = (input: HTMLInputElement): void => {
    const wrong = isBirthday(trait) && isFuture(input.value) ? t.future : undefined;
    input.setCustomValidity(wrong ?? '');
    setFault(wrong);
    onChange(wrong ? undefined : valueOf(trait, input.value.trim()));
  };
  if (trait.type === 'enum') return trait.table ? <KeyInput {...props} /> : <EnumInput {...props} />;
  return (
    <Field label={label} hint={trait.birthday ? t.birthday : undefined} fault={fault}>
      <input {...kindOf(trait)} autocomplete="off" onInput={(event) => type(event.currentTarget)} />
    </Field>
  );
}
