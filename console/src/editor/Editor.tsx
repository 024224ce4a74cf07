import type { JSX } from 'preact';

export interface EditorProps {
  /** Its accessible name. */
  label: string;
  /** `list`: measures with commas between them, as a report takes them. */
  kind: 'condition' | 'measure' | 'list';
  value: string;
  onChange: (value: string) => void;
  /** The server's refusal of this value. It is shown beneath, and marked at its column. */
  error?: Error;
  placeholder?: string;
}

export function Editor({ label, value, onChange }: EditorProps): JSX.Element {
  return <textarea aria-label={label} value={value} onInput={(event) => onChange(event.currentTarget.value)} />;
}
