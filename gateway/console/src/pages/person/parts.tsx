/** Small parts of several cards. */
import { UserRound } from 'lucide-preact';
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import * as format from '../../core/format';
import { texts } from '../../core/texts';
import { valueName } from '../../core/words';
import { Button } from '../../ui/controls';
import { Badge } from '../../ui/data';
import type { Tone } from '../../ui/states';
import type { Parts } from './answers';
import { ownName } from './words';

const STEP = 50;

const t = texts({
  more: [(n: string) => `${n} more`, (n: string) => `还有 ${n} 项`],
  friend: ['WeCom friend', '企微好友'],
});

/** Shows the first items of a long list, and a button for further ones. */
export function Some<T>(props: {
  items: T[];
  first: number;
  children: (shown: T[]) => ComponentChildren;
}): JSX.Element {
  const [count, setCount] = useState(props.first);
  const rest = props.items.length - count;
  return (
    <>
      {props.children(rest > 1 ? props.items.slice(0, count) : props.items)}
      {rest > 1 && (
        <div class="person-more">
          <Button little kind="quiet" onClick={() => setCount(count + STEP)}>
            {t.more(format.number(rest))}
          </Button>
        </div>
      )}
    </>
  );
}

export function Badges({ of, names, tone }: { of: 'tag' | 'segment'; names: string[]; tone?: Tone }): JSX.Element {
  return (
    <div class="person-badges">
      <Some items={names} first={16}>
        {(shown) =>
          shown.map((name) => (
            <Badge key={name} tone={tone}>
              {valueName(of, name)}
            </Badge>
          ))
        }
      </Some>
    </div>
  );
}

export function Avatar({ person }: { person: Parts }): JSX.Element {
  const [initial] = ownName(person)?.trim() ?? '';
  return (
    <span class="person-avatar" aria-hidden="true">
      {initial ?? <UserRound size={18} />}
    </span>
  );
}

export const Level = ({ person }: { person: Parts }): JSX.Element | null =>
  person.level ? <Badge tone="accent">{valueName('level', person.level)}</Badge> : null;

export const Friend = ({ person }: { person: Parts }): JSX.Element | null =>
  person.tags?.includes('wecom_friend') ? <Badge tone="good">{t.friend}</Badge> : null;
