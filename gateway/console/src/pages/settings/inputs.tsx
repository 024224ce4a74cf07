/** Inputs that several tabs use. */
import { X } from 'lucide-preact';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { texts } from '../../core/texts';
import { menuName } from '../../core/words';
import type { Listing } from '../../editor/names';
import { Button } from '../../ui/controls';
import { type Choices, Entry } from '../../ui/fields';
import { Picker } from '../audiences/Picker';
import { words } from './words';

const t = texts({
  add: ['Add…', '添加…'],
  previous: ['Previous', '上一页'],
  next: ['Next', '下一页'],
});

export const TYPING_MS = 300;

export type Bind<T> = <K extends keyof T>(key: K) => { value: T[K]; onChange: (value: T[K]) => void };

/** The values of a form, and the function that gives an input its props. */
export function useDraft<T extends object>(first: T): [T, Bind<T>] {
  const [draft, setDraft] = useState(first);
  return [draft, (key) => ({ value: draft[key], onChange: (value) => setDraft((old) => ({ ...old, [key]: value })) })];
}

export const numberOf = (text: string): number | undefined => (text === '' ? undefined : Number(text));
export const namesOf = (text: string): string[] => text.split(',').map((name) => name.trim()).filter(Boolean);
export const choicesOf = (all: { name: string }[], word = menuName): Choices =>
  all.map(({ name }) => [name, word(name)]);

/** Adds the chosen values that are not on offer, so that an edit neither hides nor drops them. */
export const including = (choices: Choices, values: string[]): Choices => [
  ...choices,
  ...values.filter((value) => !choices.some(([known]) => known === value)).map((v): [string, string] => [v, v]),
];

export function Search(props: { label: string; value: string; onChange: (value: string) => void }): JSX.Element {
  const { label, value, onChange } = props;
  return (
    <input
      type="search"
      size={26}
      aria-label={label}
      placeholder={label}
      value={value}
      onInput={(event) => onChange(event.currentTarget.value)}
    />
  );
}

export function Adder(props: { label: string; choices: Choices; onAdd: (value: string) => void }): JSX.Element {
  const { label, choices, onAdd } = props;
  return (
    <select class="settings-adder" aria-label={label} value="" onChange={(e) => onAdd(e.currentTarget.value)}>
      {[['', t.add], ...choices].map(([name, text]) => (
        <option key={name} value={name}>
          {text}
        </option>
      ))}
    </select>
  );
}

interface PairsProps {
  label: string;
  hint?: string;
  type?: 'number';
  choices: Choices;
  /** Where the values of a choice are listed, if they are. */
  listingOf?: (name: string) => Listing | undefined;
  value: Record<string, string>;
  onChange: (value: Record<string, string>) => void;
}

export const enumsAmong = (all: { name: string; type: string }[], prefix = ''): PairsProps['listingOf'] => (name) =>
  all.some((one) => one.name === name && one.type === 'enum') ? { by: prefix + name } : undefined;

/** Values for some of the choices. */
export function Pairs({ label, hint, type, choices, listingOf, value, onChange }: PairsProps): JSX.Element {
  const pairs = Object.entries(value);
  const unused = choices.filter(([name]) => !Object.hasOwn(value, name));
  const set = (name: string, text = ''): void => onChange({ ...value, [name]: text });
  const drop = (name: string): void => onChange(Object.fromEntries(pairs.filter(([other]) => other !== name)));
  return (
    <div class="field" role="group" aria-label={label}>
      <span class="field-label">{label}</span>
      {hint && <span class="muted small">{hint}</span>}
      {pairs.map(([name, text]) => {
        const title = new Map(choices).get(name) ?? name;
        const listing = listingOf?.(name);
        const input = { required: true, label: title, value: text };
        return (
          <div key={name} class="row settings-pair">
            {listing ? (
              <div class="field">
                <span class="field-label">{title}</span>
                <Picker {...input} choices={listing} onInput={(typed) => set(name, typed)} />
              </div>
            ) : (
              <Entry {...input} type={type} onChange={(typed) => set(name, typed)} />
            )}
            <Button kind="quiet" icon={X} label={words.remove(title)} onClick={() => drop(name)} />
          </div>
        );
      })}
      {unused.length > 0 && <Adder label={label} choices={unused} onAdd={set} />}
    </div>
  );
}

interface Trail {
  /** Of the pages after the first, up to the open one. */
  cursors: string[];
  set: (cursors: string[]) => void;
}

/** Another `question` begins at the first page. */
export function useTrail(question: string): Trail {
  const [state, setState] = useState({ question, cursors: [] as string[] });
  if (state.question !== question) setState({ question, cursors: [] });
  const set = (cursors: string[]): void => setState({ question, cursors });
  return { cursors: state.question === question ? state.cursors : [], set };
}

export function Pager({ trail, next, text }: { trail: Trail; next?: string | null; text?: string }): JSX.Element {
  return (
    <div class="row settings-foot">
      <span class="grow muted small">{text}</span>
      <Button little disabled={!trail.cursors.length} onClick={() => trail.set(trail.cursors.slice(0, -1))}>
        {t.previous}
      </Button>
      <Button little disabled={!next} onClick={() => trail.set([...trail.cursors, next ?? ''])}>
        {t.next}
      </Button>
    </div>
  );
}
