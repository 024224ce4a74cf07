/** The forms on one draft, which is saved as one version of the schema. */
import type { Count, Programme as Answer } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { titles } from '../../app/pages';
import { get, post } from '../../core/api';
import { canBeGiven, readKinds } from '../../core/kinds';
import { labels, refreshLabels } from '../../core/labels';
import { useLoad } from '../../core/load';
import { go, type PageProps } from '../../core/route';
import { readSchema } from '../../core/schema';
import { isScoped, session } from '../../core/session';
import { Store, useStore } from '../../core/store';
import { texts } from '../../core/texts';
import { noteUnsent } from '../../core/unsent';
import { quoted } from '../../editor/tokens';
import { Button, Tabs } from '../../ui/controls';
import { Page } from '../../ui/layout';
import { Loaded, Loading } from '../../ui/states';
import { Coupons } from './Coupons';
import { type Draft, draftOf, isSame, levelsOf, rulesOf, type Work } from './draft';
import { Levels } from './Levels';
import { Points } from './Points';
import './programme.css';
import { Review } from './Review';
import { Rules } from './Rules';
import { Sample } from './Sample';
import { levelName, w } from './sentences';

const t = texts({
  hint: ['Changes apply once they are previewed and saved.', '修改须预览并保存后才会生效。'],
  blank: [
    'Each level needs a name of its own, and a threshold of 0 or more.',
    '请填写每个等级的名称和门槛，名称不能重复，门槛不能为负数。',
  ],
  discard: ['Discard changes', '放弃修改'],
  review: ['Preview changes…', '预览变更…'],
});

const TABS = [['points', Points], ['rules', Rules], ['levels', Levels], ['coupons', Coupons]] as const;

type Versioned = Work & { labels: Draft['labels']; kinds: string[] };

/** It outlasts a visit to another page. */
const unsaved = new Store<Versioned | null>(null);
session.subscribe(() => unsaved.set(null));
addEventListener('beforeunload', (event) => unsaved.value && event.preventDefault());

async function read(signal: AbortSignal): Promise<Versioned> {
  const { programme } = await get<Answer>('/v1/schema/programme', signal);
  const schema = await readSchema(signal);
  const { today } = schema;
  await noteUnsent(schema, signal);
  await refreshLabels(signal); // another admin may have named a level
  const kinds = (await readKinds(signal).catch(() => [])).filter(canBeGiven).map(({ name }) => name);
  const isNobody = async (expr: string): Promise<boolean> => {
    const members = await post<Count>('/v1/segments/count', { expr }, signal).catch(() => undefined);
    return members?.count === 0 && !members.partial && !isScoped();
  };
  const [saved, isEmpty] = [draftOf(programme), await isNobody('true')];
  const unused: string[] = [];
  for (const event of new Set(rulesOf(saved).map(([name]) => name))) {
    if (isEmpty || (await isNobody(`count(${quoted(event)}, ever) >= 1`))) unused.push(event);
  }
  return { labels: labels.value, today, kinds, isEmpty, unused, saved, draft: draftOf(programme) };
}

export default function Programme({ parts }: PageProps): JSX.Element {
  const load = useLoad(read, [], { every: 60_000 });
  const hasCounters = load.data?.saved.traits.some(({ coupon }) => coupon);
  const tabs = TABS.filter(([name]) => name !== 'coupons' || hasCounters);
  const [open, Form] = tabs.find(([name]) => name === parts[0]) ?? TABS[0];
  const draft = useStore(unsaved)?.draft;
  const [isReviewing, setReviewing] = useState(false);
  const reset = (): void => {
    setReviewing(false);
    unsaved.set(null);
    load.reload();
  };
  const forms = (stored: Versioned): JSX.Element => {
    const work = (): Versioned => unsaved.value ?? stored;
    const change = (edit: (next: Work) => unknown): void => {
      const next = structuredClone(work());
      edit(next);
      unsaved.set(isSame(next.draft, next.saved) ? null : next);
    };
    return (
      <div class="programme">
        <Form {...work()} kinds={stored.kinds} change={change} />
        <Sample {...work()} />
        {isReviewing && <Review {...work()} onSaved={reset} onClose={() => setReviewing(false)} />}
      </div>
    );
  };
  const names = draft ? levelsOf(draft).map((name) => levelName(draft, name).trim()) : [];
  const isUnfinished = new Set(names).size < names.length ||
    Object.values(draft?.levels?.steps ?? {}).some((from = -1) => from < 0) ||
    Object.values(draft?.labels ?? {}).some(({ zh, en }) => zh?.trim() === '' || en?.trim() === '');
  const actions = (
    <>
      <Button disabled={!draft} onClick={reset}>{t.discard}</Button>
      <Button kind="primary" disabled={!draft || isUnfinished} onClick={() => setReviewing(true)}>{t.review}</Button>
    </>
  );
  return (
    <Page title={titles.programme} hint={isUnfinished ? t.blank : t.hint} actions={actions}>
      <Tabs<string> label={titles.programme} tabs={tabs.map(([name]) => [name, w[name]])} value={open}
        onChange={(name) => go('programme', name)} />
      {load.isLoading ? <Loading /> : <Loaded load={load}>{forms}</Loaded>}
    </Page>
  );
}
