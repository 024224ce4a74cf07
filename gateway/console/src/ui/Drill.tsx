/** A figure that leads to its members. */
import type { ComponentChildren, JSX } from 'preact';
import { openSelection } from '../core/selection';
import { texts } from '../core/texts';

const t = texts({ open: [(name: string) => `See the members: ${name}`, (name: string) => `查看会员：${name}`] });

interface DrillProps {
  /** The parts of the audience's name. */
  names: string[];
  /** Absent: it leads nowhere. */
  expr?: string;
  children: ComponentChildren;
}

export function Drill({ names, expr, children }: DrillProps): JSX.Element {
  const name = names.filter(Boolean).join(' ');
  if (expr === undefined) return <span class="drill">{children}</span>;
  return (
    <button type="button" class="drill" title={t.open(name)} onClick={() => openSelection({ name, expr })}>
      {children}
    </button>
  );
}
