/** The frames of a page. */
import type { ComponentChildren, JSX } from 'preact';

interface Framed {
  title?: ComponentChildren;
  hint?: ComponentChildren;
  actions?: ComponentChildren;
  children?: ComponentChildren;
}

export function Page({ title, hint, actions, children }: Framed): JSX.Element {
  return (
    <div class="page">
      <header class="page-head">
        <div>
          <h1>{title}</h1>
          {hint && <p class="muted">{hint}</p>}
        </div>
        {actions && <div class="row">{actions}</div>}
      </header>
      {children}
    </div>
  );
}

/** `flush` is for a table, which has its own margins. */
export function Card({ title, hint, actions, flush, children }: Framed & { flush?: boolean }): JSX.Element {
  return (
    <section class="card" aria-label={typeof title === 'string' ? title : undefined}>
      {title && (
        <header class="card-head">
          <div>
            <h2>{title}</h2>
            {hint && <p class="muted small">{hint}</p>}
          </div>
          {actions && <div class="row">{actions}</div>}
        </header>
      )}
      <div class={flush ? 'card-body flush' : 'card-body'}>{children}</div>
    </section>
  );
}

/** One headline figure; put several into a `<div class="stats">`. */
export function Stat(props: { label: string; hint?: ComponentChildren; children: ComponentChildren }): JSX.Element {
  return (
    <div class="card stat" role="group" aria-label={props.label}>
      <div class="muted">{props.label}</div>
      <div class="stat-value">{props.children}</div>
      {props.hint && <div class="muted small">{props.hint}</div>}
    </div>
  );
}
