/** Inputs with their labels. */
import type { JSX, TargetedEvent } from 'preact';
import { useState } from 'preact/hooks';
import { texts } from '../core/texts';
import { Field } from './controls';

const t = texts({ form: ['This is not in the right form.', '格式不正确。'] });

export type Choices = [value: string, text: string][];

interface Bound<T> {
  label: string;
  hint?: string;
  fault?: string;
  value: T;
  onChange: (value: T) => void;
}

interface EntryProps extends Bound<string> {
  /** A number is whole, and not negative. */
  type?: 'number' | 'url' | 'password' | 'date';
  autocomplete?: 'username' | 'current-password' | 'new-password';
  autofocus?: boolean;
  placeholder?: string;
  pattern?: string;
  required?: boolean;
}

export function Entry({ label, hint, fault, type, onChange, ...rest }: EntryProps): JSX.Element {
  // Preact's types take no union as an input's type.
  const typed: object = { type, min: type === 'number' ? 0 : undefined };
  const [misfit, setMisfit] = useState<string>();
  // The browser's own message is in the browser's language, and hides the hint that has the rule.
  const onInvalid = (event: TargetedEvent<HTMLInputElement>): void => {
    if (!event.currentTarget.validity.patternMismatch) return;
    event.preventDefault();
    event.currentTarget.focus();
    setMisfit(rest.value);
  };
  return (
    <Field {...{ label, hint }} fault={fault ?? (misfit === rest.value ? t.form : undefined)}>
      <input
        onInvalid={onInvalid}
        autocomplete="off"
        autocapitalize="none"
        spellcheck={false}
        {...rest}
        {...typed}
        onInput={(event) => onChange(event.currentTarget.value)}
      />
    </Field>
  );
}

export function Choice<T extends string>(props: Bound<T> & { choices: [T, string][] }): JSX.Element {
  const { label, hint, fault, value, choices, onChange } = props;
  return (
    <Field {...{ label, hint, fault }}>
      <select value={value} onChange={(event) => onChange(event.currentTarget.value as T)}>
        {choices.map(([choice, text]) => (
          <option key={choice} value={choice}>
            {text}
          </option>
        ))}
      </select>
    </Field>
  );
}

export function Check(props: { label: string; checked: boolean; onChange: (checked: boolean) => void }): JSX.Element {
  return (
    <label class="check">
      <input type="checkbox" checked={props.checked} onChange={(e) => props.onChange(e.currentTarget.checked)} />
      {props.label}
    </label>
  );
}

interface ChecksProps {
  title: string;
  options: Choices;
  values: string[];
  onChange: (values: string[]) => void;
}

export function Checks({ title, options, values, onChange }: ChecksProps): JSX.Element {
  const toggle = (value: string): void =>
    onChange(options.map(([other]) => other).filter((other) => values.includes(other) !== (other === value)));
  return (
    <fieldset class="checks">
      <legend class="field-label">{title}</legend>
      {options.map(([value, text]) => (
        <label key={value}>
          <input type="checkbox" checked={values.includes(value)} onChange={() => toggle(value)} />
          {text}
        </label>
      ))}
    </fieldset>
  );
}
