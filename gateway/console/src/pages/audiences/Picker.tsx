/** Inputs for one value or several, with a list of the known ones. Any other value can be typed. */
import { X } from 'lucide-preact';
import type { JSX } from 'preact';
import { useId, useLayoutEffect, useState } from 'preact/hooks';
import * as format from '../../core/format';
import { useLoad, useSettled } from '../../core/load';
import { tableOf } from '../../core/tables';
import { common, texts } from '../../core/texts';
import { unsentWarning } from '../../core/unsent';
import { namesOfValue, valueName } from '../../core/words';
import type { Listing } from '../../editor/names';
import { pathOfKey } from '../../editor/tokens';
import { distinctName, meaningOf, withLabelled } from '../../editor/values';
import { found, matching, type Value, valuesOf, withOthers } from '../../editor/vocabulary';
import { Options } from '../../ui/Options';

const t = texts({
  choose: ['Choose or type', '选择或输入'],
  which: ['Several match. Choose one from the list.', '有多个匹配项，请从列表中选择。'],
  add: ['Add…', '添加…'],
  remove: [(value: string) => `Remove ${value}`, (value: string) => `移除 ${value}`],
});

const TYPING_MS = 150;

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
  required?: boolean;
  /** A part of a known value or name means that value, and is never taken for a new one. */
  completes?: boolean;
}

export function Picker(props: PickerProps): JSX.Element {
  const { label, choices, value, onInput, onPick, without, placeholder, required, completes } = props;
  const id = useId();
  /** null: the list is closed. It opens with all values, and narrows with typing. */
  const [typed, setTyped] = useState<string | null>(null);
  const [active, setActive] = useState(-1);
  /** The text was left, or its form was sent, before its meaning was known. */
  const [left, setLeft] = useState<{ form?: HTMLFormElement | null }>();
  const listing = typed !== null && !Array.isArray(choices) && !choices?.values ? choices : undefined;
  const listed = useLoad(listing ? () => valuesOf(listing) : null, [listing?.by]);
  const fixed = fixedOf(choices)?.map((choice) => ({ value: choice })) ?? [];
  const path = !choices || Array.isArray(choices) ? '' : pathOfKey(choices.by);
  const wanted = (listing && tableOf(path) && typed?.trim()) || '';
  const isTyping = useSettled(wanted, TYPING_MS) !== wanted;
  const rows = useLoad(listing && wanted && !isTyping ? () => found(listing, wanted) : null, [wanted]);
  const isLoading = listed.isLoading || (wanted !== '' && (isTyping || rows.isLoading));
  const all: Value[] = listing ? withLabelled(listing, withOthers(listed.data ?? [], rows.data ?? [])) : fixed;
  const codes = all.map((v) => v.value);
  const whole = typed ? meaningOf(path, value, codes) : { code: value };
  /** The text may be the name of a row that has not come yet. It must not be taken for a key. */
  const isUnsure = (wanted !== '' || (!!completes && !!typed)) && isLoading && !codes.includes(whole.code);
  const offered = typed === null ? [] : all.filter((v) => !without?.includes(v.value));
  const shown = matching(offered, typed?.trim() ?? '', (v) => [...namesOfValue(path, v.value), v.value].join('\n'));
  const matches = completes && typed?.trim() && !codes.includes(whole.code) ? shown : [];
  const meant = (matches.length === 1 && matches[0]?.value) || whole.code;
  /** With a doubt, the list stays open and the form cannot be sent. */
  const doubt = whole.doubt ?? (matches.length > 1 ? t.which : undefined);
  const options = shown.map(({ value: choice, count }) => ({
    name: distinctName(path, choice, codes),
    value: choice,
    detail: count === undefined ? undefined : format.number(count),
  }));

  const open = (text: string | null): void => {
    setTyped(text);
    setActive(-1);
    setLeft(undefined);
  };
  const pick = (picked: string): void => {
    if (doubt && picked === meant) return;
    open(null);
    if (picked) (onPick ?? onInput)(picked);
  };
  const leave = (): void => (isUnsure ? setLeft({ ...left }) : pick(meant));
  useLayoutEffect(() => {
    if (!left || isUnsure) return;
    setLeft(undefined);
    pick(meant);
    setTimeout(() => left.form?.requestSubmit());
  });
  const onInvalid = (event: Event): void => {
    if (!isUnsure) return;
    event.preventDefault();
    setLeft({ form: (event.currentTarget as HTMLInputElement).form });
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = event.key === 'ArrowDown' ? 1 : event.key === 'ArrowUp' ? -1 : 0;
    if (event.isComposing) return;
    if (step && typed === null) open('');
    else if (step) setActive(Math.max(0, Math.min(shown.length - 1, active + step)));
    else if (event.key === 'Enter' && shown[active]) pick(shown[active].value);
    else if (event.key === 'Enter' && typed !== null) leave();
    else if (event.key === 'Escape' && shown.length > 0) {
      if (meant !== value) onInput(meant);
      if (!doubt && !isUnsure) open(null);
    } else return;
    event.preventDefault();
  };
  return (
    <span class="audiences-picker">
      <input
        ref={(input) => input?.setCustomValidity(doubt ?? (isUnsure ? common.loading : ''))}
        role="combobox"
        required={required}
        aria-label={label}
        aria-autocomplete="list"
        aria-expanded={shown.length > 0}
        aria-controls={id}
        aria-activedescendant={shown[active] && `${id}-${active}`}
        autocomplete="off"
        placeholder={placeholder ?? (choices && t.choose)}
        value={typed ? value : choiceName(choices, value)}
        onClick={() => open(typed ?? '')}
        onBlur={() => (onPick || doubt || isUnsure || meant !== value ? leave() : open(null))}
        onInvalid={onInvalid}
        onKeyDown={onKeyDown}
        onInput={({ currentTarget }) => {
          open(currentTarget.value);
          onInput(currentTarget.value);
        }}
      />
      {doubt && <span class="editor-error" role="alert">{doubt}</span>}
      {unsentWarning(path) && <span class="editor-error">{unsentWarning(path)}</span>}
      {(shown.length > 0 || isLoading) && (
        <Options id={id} label={label} options={options} active={active} isLoading={isLoading} onPick={pick} />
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
  completes?: boolean;
}

export function ManyPicker({ label, choices, values, onChange, most = Infinity, completes }: ManyProps): JSX.Element {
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
          completes={completes}
          value={typed}
          placeholder={values.length > 0 ? t.add : undefined}
          onInput={setTyped}
          onPick={add}
        />
      )}
    </>
  );
}
