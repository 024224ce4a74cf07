/** Buttons, fields, tabs and dialogs. */
import { LoaderCircle, type LucideIcon } from 'lucide-preact';
import type { ComponentChildren, JSX, TargetedKeyboardEvent } from 'preact';
import { useContext, useLayoutEffect, useRef } from 'preact/hooks';
import { FieldError } from '../core/saving';
import { common } from '../core/texts';
import { FormError, Refusal } from './Refusal';

interface ButtonProps {
  kind?: 'primary' | 'danger' | 'quiet';
  little?: boolean;
  icon?: LucideIcon;
  /** Names a button that has only an icon. */
  label?: string;
  submits?: boolean;
  busy?: boolean;
  disabled?: boolean;
  onClick?: () => void;
  children?: ComponentChildren;
}

export function Button({ icon: Icon, ...props }: ButtonProps): JSX.Element {
  return (
    <button
      type={props.submits ? 'submit' : 'button'}
      class={`button ${props.kind ?? ''} ${props.little ? 'little' : ''}`}
      aria-label={props.label}
      aria-busy={props.busy}
      title={props.label}
      disabled={props.disabled}
      onClick={() => props.onClick?.()}
    >
      {props.busy ? <LoaderCircle size={16} class="spin" /> : Icon && <Icon size={props.little ? 14 : 16} />}
      {props.children}
    </button>
  );
}

interface FieldProps {
  label: string;
  hint?: string;
  fault?: string;
  children: ComponentChildren;
}

/** `fault` is known before a save. The form's `FieldError` of this label stands in the same place. */
export function Field(props: FieldProps): JSX.Element {
  const error = useContext(FormError);
  const fault = props.fault ?? (error instanceof FieldError && error.label === props.label && error.message);
  return (
    <div class="field">
      <label class="field">
        <span class="field-label">{props.label}</span>
        {props.children}
      </label>
      {fault && <span class="field-fault small" role="alert">{fault}</span>}
      {props.hint && <span class="muted small">{props.hint}</span>}
    </div>
  );
}

interface TabsProps<T> {
  label: string;
  tabs: [value: T, text: string][];
  value: T;
  onChange: (value: T) => void;
}

export function Tabs<T extends string | number>({ label, tabs, value, onChange }: TabsProps<T>): JSX.Element {
  const onKeyDown = (event: TargetedKeyboardEvent<HTMLElement>): void => {
    const step = event.key === 'ArrowRight' ? 1 : event.key === 'ArrowLeft' ? tabs.length - 1 : 0;
    const next = (tabs.findIndex(([tab]) => tab === value) + step) % tabs.length;
    const tab = tabs[next];
    if (!step || !tab) return;
    onChange(tab[0]);
    event.currentTarget.querySelectorAll('button')[next]?.focus();
  };
  return (
    <div class="tabs" role="tablist" aria-label={label} onKeyDown={onKeyDown}>
      {tabs.map(([tab, text]) => (
        <button
          key={tab}
          type="button"
          role="tab"
          aria-selected={tab === value}
          tabIndex={tab === value ? 0 : -1}
          onClick={() => onChange(tab)}
        >
          {text}
        </button>
      ))}
    </div>
  );
}

interface DialogProps {
  title: string;
  wide?: boolean;
  /** The button that submits the form. Without it, the dialog can only be closed. */
  confirm?: { text: string; run: () => void; danger?: boolean; disabled?: boolean; isBusy?: boolean; error?: Error };
  /** The user cannot close it for now. */
  staysOpen?: boolean;
  onClose: () => void;
  children: ComponentChildren;
}

/** A modal form; it is open while it is rendered. */
export function Dialog({ title, wide, confirm, staysOpen, onClose, children }: DialogProps): JSX.Element {
  const ref = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const opener = document.activeElement;
    ref.current?.showModal();
    return () => queueMicrotask(() => opener instanceof HTMLElement && opener.focus());
  }, []);
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    if (!confirm?.disabled) confirm?.run();
  };
  // Browsers do not let a page refuse a second Esc, so the dialog opens again.
  const onClosed = (): void => (staysOpen ? ref.current?.showModal() : onClose());
  return (
    <dialog ref={ref} class={wide ? 'dialog wide' : 'dialog'} aria-label={title} onClose={onClosed}>
      <form class="stack" onSubmit={onSubmit}>
        <h2>{title}</h2>
        <FormError.Provider value={confirm?.error}>{children}</FormError.Provider>
        {confirm && <Refusal error={confirm.error} run={confirm.run} />}
        <footer class="row">
          <Button disabled={staysOpen} onClick={onClose}>
            {confirm ? common.cancel : common.close}
          </Button>
          {confirm && (
            <Button
              submits
              kind={confirm.danger ? 'danger' : 'primary'}
              busy={confirm.isBusy}
              disabled={confirm.disabled}
            >
              {confirm.text}
            </Button>
          )}
        </footer>
      </form>
    </dialog>
  );
}
