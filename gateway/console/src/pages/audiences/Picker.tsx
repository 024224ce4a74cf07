/** Inputs for one value or several, with a list of the known ones. Any other value can be typed. */
import { X } from 'lucide-preact';
import type { JSX } from 'preact';
import { useId, useState } from 'preact/hooks';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { texts } from '../../core/texts';
import { valueName } from '../../core/words';
import type { Listing } from '../../editor/names';
import { pathOfKey } from '../../editor/tokens';
import { matching, type Value, valuesOf } from '../../editor/vocabulary';
import { Options } from '../../ui/Options';

const t = texts({
  choose: ['Choose or type', '选择或输入'],
  add: ['Add…', '添加…'],
  remove: [(value: string) => `Remove ${value}`, (value: string) => `移除 ${value}`],
});

/** Names, or the values of a field. The cluster lists these, unless they are given. */
export type Choices = string[] | (Listing & { values?: string[] }) | undefined;

export const fixedOf = (choices: Choices): string[] | undefined => (Array.isArray(choices) ? choices : choices?.values);
export const choiceName = (choices: Choices, value: string): string =>
  !choices || Array.isArray(choices) ? value : valueName(pathOfKey(choices.by), value);

interface PickerProps {
  label: string;
  choices: Choices;
  value: string;
  onInput: (value: string) => void;
  /** A value was chosen, or typed and left. */
  onPick?: (value: string) => void;
  without?: string[];
  placeholder?: string;
}

export function Picker({ label, choices, value, onInput, onPick, without, placeholder }: PickerProps): JSX.Element {
  const id = useId();
  /** null: the list is closed. It opens with all values, and narrows with typing. */
  const [typed, setTyped] = useState<string | null>(null);
  const [active, setActive] = useState(-1);
  const listing = typed !== null && !Array.isArray(choices) && !choices?.values ? choices : undefined;
  const listed = useLoad(listing ? () => valuesOf(listing) : null, [listing?.by]);
  const all: Value[] = fixedOf(choices)?.map((choice) => ({ value: choice })) ?? listed.data ?? [];
  const named = (name: string): Value[] => all.filter((v) => choiceName(choices, v.value) === name);
  /** Values that read alike, such as female and 女, must be told apart. */
  const nameOf = (choice: string): string => {
    const name = choiceName(choices, choice);
    return name !== choice && named(name).length > 1 ? `${name} (${choice})` : name;
  };
  /** A typed label stands for its value, unless two values have it. */
  const [only, second] = all.some((v) => v.value === value) ? [] : named(value);
  const meant = only && !second ? only.value : value;
  const shown =
    typed === null
      ? []
      : matching(
          all.filter((v) => !without?.includes(v.value)),
          typed,
          (v) => `${choiceName(choices, v.value)}\n${v.value}`,
        );
  const options = shown.map(({ value: choice, count }) => ({
    name: nameOf(choice),
    value: choice,
    detail: count === undefined ? undefined : format.number(count),
  }));

  const open = (text: string | null): void => {
    setTyped(text);
    setActive(-1);
  };
  const pick = (picked: string): void => {
    open(null);
    if (picked) (onPick ?? onInput)(picked);
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = event.key === 'ArrowDown' ? 1 : event.key === 'ArrowUp' ? -1 : 0;
    if (event.isComposing) return;
    if (step && typed === null) open('');
    else if (step) setActive(Math.max(0, Math.min(shown.length - 1, active + step)));
    else if (event.key === 'Enter' && typed !== null) pick(shown[active]?.value ?? meant);
    else if (event.key === 'Escape' && shown.length > 0) open(null);
    else return;
    event.preventDefault();
  };
  return (
    <span class="audiences-picker">
      <input
        role="combobox"
        aria-label={label}
        aria-autocomplete="list"
        aria-expanded={shown.length > 0}
        aria-controls={id}
        aria-activedescendant={shown[active] && `${id}-${active}`}
        autocomplete="off"
        placeholder={placeholder ?? (choices && t.choose)}
        value={typed ? value : choiceName(choices, value)}
        onClick={() => open(typed ?? '')}
        onBlur={() => (onPick || meant !== value ? pick(meant) : open(null))}
        onKeyDown={onKeyDown}
        onInput={({ currentTarget }) => {
          open(currentTarget.value);
          onInput(currentTarget.value);
        }}
      />
      {(shown.length > 0 || listed.isLoading) && (
        <Options id={id} label={label} options={options} active={active} isLoading={listed.isLoading} onPick={pick} />
      )}
    </span>
  );
}

interface ManyProps {
  label: string;
  choices: Choices;
  values: string[];
  onChange: (values: string[]) => void;
  most?: number;
}

export function ManyPicker({ label, choices, values, onChange, most = Infinity }: ManyProps): JSX.Element {
  const [typed, setTyped] = useState('');
  const add = (value: string): void => {
    setTyped('');
    if (!values.includes(value)) onChange([...values, value]);
  };
  return (
    <>
      {values.map((value, i) => (
        <span key={i} class="audiences-chip">
          {choiceName(choices, value)}
          <button
            type="button"
            aria-label={t.remove(choiceName(choices, value))}
            onClick={() => onChange(values.filter((_, n) => n !== i))}
          >
            <X size={12} />
          </button>
        </span>
      ))}
      {values.length < most && (
        <Picker
          label={label}
          choices={choices}
          without={values}
          value={typed}
          placeholder={values.length > 0 ? t.add : undefined}
          onInput={setTyped}
          onPick={add}
        />
      )}
    </>
  );
}
