/** The graph, the list, and beneath them the evidence for what is chosen in either. */
import { Scissors, Split, Unplug, X } from 'lucide-preact';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { post } from '../../../core/api';
import * as format from '../../../core/format';
import { useLoad } from '../../../core/load';
import type { Schema } from '../../../core/schema';
import { texts } from '../../../core/texts';
import { Button } from '../../../ui/controls';
import { Badge } from '../../../ui/data';
import { Loaded, Notice } from '../../../ui/states';
import { mayChange } from '../adjust/rights';
import type { Graph, Identity, Link, Why } from '../answers';
import type { Parting } from '../changes/UnlinkDialog';
import { labelOf, namespaceOf, Reveal, useShown, valueOf } from '../identity';
import { Drawing } from './Drawing';
import { Links, Separations } from './Evidence';
import { byWeight, distancesOf } from './groups';
import { List } from './List';

const t = texts({
  list: ['List of the identities', '识别号列表'],
  current: ['current', '当前'],
  all: [(n: string) => `Evidence of the links (${n})`, (n: string) => `关联依据（${n}）`],
  of: [(id: string) => `Links of ${id}`, (id: string) => `${id} 的关联依据`],
  why: [
    (a: string, b: string) => `Why ${a} and ${b} are one person`,
    (a: string, b: string) => `${a} 与 ${b} 为何是同一个人`,
  ],
  single: ['This is the only identity: nothing was merged.', '只有这一个识别号，没有发生过合并。'],
  parted: [
    'They have become two people meanwhile. Open the person again.',
    '两者现已不属于同一个人，请重新打开该客户。',
  ],
  clear: ['Show all links', '显示全部关联'],
  cut: ['Unlink here…', '从此处拆分…'],
  unlinkOne: ['Unlink this…', '拆分此标识…'],
  unlinkTwo: ['They are two people…', '不是同一个人…'],
  free: ['Free…', '解绑…'],
  apart: ['Kept apart from other people', '拆分与解绑记录'],
});

export type Change = { action: 'unlink'; parting?: Parting } | { action: 'free'; identity: Identity };

/** Up to two identities, or with `links` a crowd of the drawing. */
interface Choice {
  refs: string[];
  links?: Link[];
}

interface IdentitiesProps {
  graph: Graph;
  current?: Record<string, string>;
  schema?: Schema;
  onChange: (change: Change) => void;
}

/**
 * The identity that is further from the first one leaves, so the One-ID stays with its first owner. The nearer end of
 * a link is often a shared phone, so there the first identity stands for the side that stays.
 */
function partingAt(graph: Graph, a: string, b: string): Parting {
  const distances = distancesOf(graph);
  const [near, far] = (distances.get(a) ?? 0) <= (distances.get(b) ?? 0) ? [a, b] : [b, a];
  const isLink = graph.edges.some((link) => [link.from_ref, link.to_ref].every((ref) => ref === a || ref === b));
  const [first] = graph.identities;
  const canStand = first && !first.hidden && namespaceOf(first.id) !== 'former';
  return { stays: isLink && canStand ? first.ref : near, leaves: [far] };
}

export function Identities({ graph, current, schema, onChange }: IdentitiesProps): JSX.Element {
  const shown = useShown();
  const [choice, setChoice] = useState<Choice>({ refs: [] });
  const picked = choice.links ? [] : choice.refs;
  const [a, b] = picked.map((ref) => graph.identities.find((identity) => identity.ref === ref));
  const ask = a && b && ((signal: AbortSignal) => post<Why>('/v1/people/why', { key: a.ref, other: b.ref }, signal));
  const why = useLoad(ask || null, [a, b]);

  const linksOf = (refs: Set<string>): Link[] => graph.edges.filter((e) => refs.has(e.from_ref) || refs.has(e.to_ref));
  const lit = choice.links ?? (b ? (why.data?.path ?? []) : a && linksOf(new Set([a.ref])));
  const hidden = new Set(graph.identities.filter((identity) => identity.hidden).map(({ ref }) => ref));
  const toggle = (ref: string): void =>
    setChoice({ refs: picked.includes(ref) ? picked.filter((other) => other !== ref) : b ? [ref] : [...picked, ref] });
  const onBox = (refs: string[]): void => {
    const [ref] = refs;
    if (ref && refs.length === 1 && !hidden.has(ref)) toggle(ref);
    else setChoice(choice.refs[0] === ref && choice.links ? { refs: [] } : { refs, links: linksOf(new Set(refs)) });
  };
  const onLine = (links: Link[]): void => {
    const refs = [...new Set(links.flatMap((link) => [link.from_ref, link.to_ref]))];
    setChoice(refs.length === 2 && !refs.some((ref) => hidden.has(ref)) ? { refs } : { refs, links });
  };

  const unlink = (parting: Parting): void => onChange({ action: 'unlink', parting });
  const cut = (link: Link): JSX.Element | false =>
    mayChange('unlink', schema) &&
    !link.hash &&
    link.from !== '' &&
    link.to !== '' && (
      <Button little kind="quiet" icon={Scissors} onClick={() => unlink(partingAt(graph, link.from_ref, link.to_ref))}>
        {t.cut}
      </Button>
    );
  const isCurrent = ({ id }: Identity): boolean =>
    current?.[namespaceOf(id)] === valueOf(id) &&
    graph.identities.filter((other) => other.id === id).length === 1 &&
    graph.identities.some((other) => other.id !== id && namespaceOf(other.id) === namespaceOf(id));
  const links = lit ?? graph.edges;
  const heading =
    a && b
      ? t.why(labelOf(shown(a)), labelOf(shown(b)))
      : a
        ? t.of(labelOf(shown(a)))
        : t.all(format.number(links.length));
  return (
    <div class="stack">
      <div class="person-graph">
        <div class="person-canvas">
          <Drawing graph={graph} chosen={choice.refs} lit={lit} onBox={onBox} onLine={onLine} />
        </div>
        <List
          label={t.list}
          identities={graph.identities}
          schema={schema}
          chosen={picked}
          onToggle={toggle}
          after={(identity) => (
            <>
              {isCurrent(identity) && <Badge tone="good">{t.current}</Badge>}
              <Reveal identity={identity} />
            </>
          )}
        />
      </div>
      <section class="person-evidence" aria-label={heading}>
        <div class="row">
          <h3 aria-live="polite">{heading}</h3>
          {a && mayChange('unlink', schema) && graph.identities.length - hidden.size > 1 && (
            <Button
              little
              icon={Split}
              onClick={() => unlink(b ? partingAt(graph, a.ref, b.ref) : { leaves: [a.ref] })}
            >
              {b ? t.unlinkTwo : t.unlinkOne}
            </Button>
          )}
          {a && !b && mayChange('free', schema) && namespaceOf(a.id) !== 'former' && (
            <Button little icon={Unplug} onClick={() => onChange({ action: 'free', identity: a })}>
              {t.free}
            </Button>
          )}
          {lit && (
            <Button little kind="quiet" icon={X} onClick={() => setChoice({ refs: [] })}>
              {t.clear}
            </Button>
          )}
        </div>
        {b ? (
          <Loaded load={why}>
            {({ same_person, path }) =>
              same_person ? <Links links={path} first={50} action={cut} /> : <Notice tone="warn">{t.parted}</Notice>
            }
          </Loaded>
        ) : (
          <Links key={choice} links={byWeight(graph, links)} first={4} action={cut} />
        )}
        {graph.edges.length === 0 && <p class="muted">{t.single}</p>}
      </section>
      {graph.apart.length > 0 && (
        <section class="person-evidence" aria-label={t.apart}>
          <h3>{t.apart}</h3>
          <Separations apart={graph.apart} withWay />
        </section>
      )}
    </div>
  );
}
