/** The page: #/person is the search, and #/person/ONE-ID one person. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { useLoad } from '../../core/load';
import { go, href, type PageProps } from '../../core/route';
import { useSchema } from '../../core/schema';
import { isGuide } from '../../core/session';
import { texts } from '../../core/texts';
import { Loaded, Loading, toast } from '../../ui/states';
import { readCampaignTitles } from '../campaigns/titles';
import { Customers } from '../guide/Customers';
import { Found } from './adjust/found';
import type { Match } from './answers';
import { type DialogProps, type Done, mayMerge } from './changes/ChangeDialog';
import { Result } from './changes/Result';
import { Gone } from './Gone';
import { Known } from './Known';
import './person.css';
import { isOneId, PAGE_FIELDS, readProfile } from './reads';
import { Search } from './Search';
import { Start } from './Start';

const t = texts({
  find: ['Find a person', '查找客户'],
  merged: ['That One-ID was merged into this person.', '该 One-ID 已合并到这位客户。'],
});

function Opened({ oneId, schema, onDone }: Omit<DialogProps, 'onClose'> & { oneId: string }): JSX.Element {
  const profile = useLoad((signal) => readProfile(oneId, PAGE_FIELDS, signal), []);
  useLoad((signal) => readCampaignTitles(schema, signal), [schema?.campaign_step_event]);
  const survivor = profile.data && profile.data.one_id !== oneId ? profile.data.one_id : undefined;
  useEffect(() => {
    if (!survivor) return;
    toast(t.merged);
    location.replace(href('person', survivor));
  }, [survivor]);
  if (survivor) return <Loading />;
  return (
    <Loaded load={profile}>
      {(person) =>
        person ? (
          <Known person={person} schema={schema} onDone={onDone} onAdjusted={profile.reload} />
        ) : (
          <Gone oneId={oneId} />
        )
      }
    </Loaded>
  );
}

export default function Person({ parts }: PageProps): JSX.Element {
  const oneId = parts[0]?.toLowerCase();
  const schema = useSchema();
  const [round, setRound] = useState(0);
  const [found, setFound] = useState<Match>();
  const [result, setResult] = useState<{ done: Done; on?: string }>();
  // After a merge, the result follows the person to the One-ID that has survived.
  const hasResult = result && (result.on === oneId || (mayMerge(result.done) && result.done.oneId === oneId));
  useEffect(() => {
    scrollTo(0, 0);
    if (!hasResult) setResult(undefined);
    setFound((match) => (match?.one_id === oneId ? match : undefined));
  }, [oneId, round]);
  const onDone = (done: Done): void => {
    setResult({ done, on: oneId });
    setRound((n) => n + 1);
  };
  const open = (match: Match): void => {
    setFound(match);
    if (match.one_id === oneId) setRound((n) => n + 1);
    else go('person', match.one_id);
  };
  // A phone's keyboard would cover a guide's list.
  const takesFocus = !oneId && !isGuide();
  const search = <Search key={oneId} label={t.find} takesFocus={takesFocus} withErased onPick={open} />;
  if (!oneId && isGuide()) return <Customers schema={schema} search={search} />;
  if (!oneId) return <Start schema={schema} search={search} />;
  return (
    <div class="page person-page">
      {search}
      {hasResult && <Result key={result} done={result.done} here={oneId} onClose={() => setResult(undefined)} />}
      {isOneId(oneId) ? (
        <Found.Provider value={found}>
          <Opened key={`${oneId} ${round}`} oneId={oneId} schema={schema.data} onDone={onDone} />
        </Found.Provider>
      ) : (
        <Gone />
      )}
    </div>
  );
}
