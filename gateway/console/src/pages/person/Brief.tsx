/** A person in one line, to be opened or chosen. */
import { ChevronRight } from 'lucide-preact';
import type { ComponentChildren, JSX } from 'preact';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { href } from '../../core/route';
import { texts } from '../../core/texts';
import type { Parts } from './answers';
import { Avatar, Friend, Level } from './parts';
import { readProfile } from './reads';
import { nameOf, ordersOf, valueText } from './words';

const FIELDS = ['traits', 'tags', 'level', 'metrics', 'current'];

const t = texts({
  orders: [
    (n: number) => `${format.number(n)} ${n === 1 ? 'order' : 'orders'}`,
    (n: number) => `${format.number(n)} 笔订单`,
  ],
});

function factsOf(person: Parts): string[] {
  const [city, orders] = [person.traits?.city, ordersOf(person)];
  return [...(typeof city === 'string' ? [valueText(city, 'city')] : []), ...(orders ? [t.orders(orders.count)] : [])];
}

interface BriefProps {
  oneId: string;
  /** In place of the usual ones. */
  facts?: (person: Parts) => string[];
  onPick?: () => void;
  /** A new value reads the person again. */
  version?: unknown;
  /** Stands behind the line, and gets the name that it shows. */
  after?: (name: string) => ComponentChildren;
  children?: ComponentChildren;
}

/** A link to the person, or with `onPick` a button. If the read fails, the One-ID stands for the name. */
export function Brief(props: BriefProps): JSX.Element {
  const { oneId, onPick } = props;
  const read = (signal: AbortSignal) => readProfile(oneId, FIELDS, signal);
  const { data, isLoading } = useLoad(read, [oneId, props.version], { keep: props.version !== undefined });
  const name = data ? nameOf(data) : isLoading ? '…' : oneId;
  const facts = data && props.facts ? props.facts(data) : [...factsOf(data ?? {}), oneId];
  const content = (
    <>
      <Avatar person={data ?? {}} />
      <span class="grow">
        <span class="row">
          <strong>{name}</strong>
          {data && <Level person={data} />}
          {data && <Friend person={data} />}
          <span class="muted small">{data?.current?.phone?.replace(/^\+86/, '')}</span>
        </span>
        <span class="muted small">{facts.join(' · ')}</span>
        {props.children}
      </span>
      <ChevronRight size={16} class="muted" />
    </>
  );
  return onPick ? (
    <button type="button" class="person-brief" aria-busy={isLoading} onClick={onPick}>
      {content}
    </button>
  ) : (
    <>
      <a class="person-brief" aria-busy={isLoading} href={href('person', oneId)}>
        {content}
      </a>
      {props.after?.(name)}
    </>
  );
}
