/** The sidebar of a chat in WeCom. Its address never names a person, because WeCom may reload it for the next chat. */
import { MessageCircle, UserPlus } from 'lucide-preact';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { isInWecom } from '../../app/wecom';
import { post, unlessMissing } from '../../core/api';
import { useLoad } from '../../core/load';
import { useSchema } from '../../core/schema';
import { may } from '../../core/session';
import { texts } from '../../core/texts';
import { Button } from '../../ui/controls';
import { Card } from '../../ui/layout';
import { Empty, Failure, Loaded, Loading, toast } from '../../ui/states';
import { Opener } from '../person/adjust/AdjustDialog';
import { CheckPerson } from '../person/adjust/found';
import type { Profile } from '../person/answers';
import { Known } from '../person/Known';
import { PAGE_FIELDS, readProfile } from '../person/reads';
import { Search } from '../person/Search';
import { ordersOf, ownName } from '../person/words';
import { readContact } from './contact';
import { EnrolDialog } from './EnrolDialog';

/** The SDK has no event for a change of the chat. */
const ASK_MS = 2000;

const t = texts({
  noChat: ['No customer’s chat is open', '未获取到当前聊天的客户'],
  where: [
    'In WeCom, open a chat with one customer, and choose this page in its toolbar.',
    '请在企业微信中打开与客户的单聊，再从聊天工具栏进入本页。',
  ],
  unknown: ['Not recognised as one of your members', '尚未识别为您的会员'],
  next: [
    'Ask the customer to sign in to your mini-program, and check again. Or find them by phone. ' +
      'A colleague’s customer needs a handover by an admin.',
    '可请客户登录会员小程序后重新识别，或按手机号查找。如果是同事的客户，请联系管理员转到您名下。',
  ],
  changed: ['Nothing was saved, because the chat has changed.', '当前聊天已切换，本次操作未保存。'],
  again: ['Check again', '重新识别'],
  enrol: ['Enrol', '录入会员'],
  find: ['Find a person', '查找客户'],
});

/** A friend who has not joined has a profile too. */
const isStranger = (person: Profile | null): boolean =>
  !person || !(ownName(person) || person.current?.phone || ordersOf(person)?.count);

function Customer({ contact }: { contact: string }): JSX.Element {
  const schema = useSchema().data;
  const [picked, setPicked] = useState<string>();
  const read = async (signal: AbortSignal): Promise<Profile | null> => {
    const ask = () => post<{ one_id: string }>('/v1/wecom/contact', { external_userid: contact }, signal);
    const oneId = picked ?? (await unlessMissing(ask()))?.one_id;
    return oneId ? readProfile(oneId, PAGE_FIELDS, signal) : null;
  };
  const profile = useLoad(read, [picked]);
  const { reload } = profile;
  return (
    <Loaded load={profile}>
      {(person) => (
        <div class="page person-page">
          {isStranger(person) && (
            <Card title={t.unknown} hint={t.next}>
              <div class="row">
                <Button little busy={profile.isLoading} onClick={() => (picked ? setPicked(undefined) : reload())}>
                  {t.again}
                </Button>
                {may('enrol') && schema && (
                  <Opener text={t.enrol} icon={UserPlus}>
                    {(onClose) => <EnrolDialog schema={schema} onOpen={setPicked} onClose={onClose} />}
                  </Opener>
                )}
              </div>
            </Card>
          )}
          {(picked || isStranger(person)) && <Search label={t.find} onPick={({ one_id }) => setPicked(one_id)} />}
          {person && <Known key={person.one_id} person={person} schema={schema} onDone={reload} onAdjusted={reload} />}
        </div>
      )}
    </Loaded>
  );
}

export default function Chat(): JSX.Element {
  const { data, error, isLoading, reload } = useLoad(isInWecom ? readContact : null, [], { every: ASK_MS });
  useEffect(() => {
    const askAgain = (): void => {
      toast(''); // it may name the customer of the last chat
      reload();
    };
    document.addEventListener('visibilitychange', askAgain);
    return () => document.removeEventListener('visibilitychange', askAgain);
  }, []);
  const checkChat = async (): Promise<void> => {
    if ((await readContact()).id === data?.id) return;
    toast(t.changed); // the dialog, which shows the error, closes with its customer
    reload();
    throw new Error(t.changed);
  };
  if (error) return <Failure error={error} onRetry={reload} />;
  // The customer is only hidden while WeCom is asked, so that a half-written note outlasts a look at the chat.
  return (
    <CheckPerson.Provider value={checkChat}>
      {isLoading && <Loading />}
      <div hidden={isLoading}>
        {data?.id ? (
          <Customer key={data.id} contact={data.id} />
        ) : (
          <Empty icon={MessageCircle} title={t.noChat}>
            {t.where} {data?.refusal && <code>{data.refusal}</code>}
          </Empty>
        )}
      </div>
    </CheckPerson.Provider>
  );
}
