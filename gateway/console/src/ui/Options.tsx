/** The list beneath an input. The input keeps the focus, and names the active option as `ID-NUMBER`. */
import type { JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { common } from '../core/texts';

export interface Option {
  name: string;
  value: string;
  detail?: string;
}

interface Props {
  id: string;
  label: string;
  options: Option[];
  active: number;
  isLoading?: boolean;
  onPick: (value: string) => void;
}

export function Options({ id, label, options, active, isLoading, onPick }: Props): JSX.Element {
  const list = useRef<HTMLUListElement>(null);
  useLayoutEffect(() => void list.current?.children[active]?.scrollIntoView({ block: 'nearest' }), [active]);
  const keepFocus = (event: Event): void => event.preventDefault();
  return (
    <ul ref={list} id={id} class="options" role="listbox" aria-label={label} tabIndex={-1} onMouseDown={keepFocus}>
      {isLoading && <li class="muted">{common.loading}</li>}
      {options.map(({ name, value, detail }, i) => (
        <li
          key={`${value} ${detail}`}
          id={`${id}-${i}`}
          role="option"
          aria-label={name}
          aria-description={detail}
          aria-selected={i === active}
          onClick={() => onPick(value)}
        >
          <span class="cm-completionLabel">{name}</span>
        </li>
      ))}
    </ul>
  );
}
