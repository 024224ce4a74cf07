/** One field for any key, and a choice if it names several people. The text never enters a URL. */
import { Search as SearchIcon, SearchX } from 'lucide-preact';
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { post } from '../../core/api';
import { useLoad } from '../../core/load';
import { isScoped, may } from '../../core/session';
import { texts } from '../../core/texts';
import { fieldName, namespaceName } from '../../core/words';
import { Button } from '../../ui/controls';
import { Empty, Failure, Notice } from '../../ui/states';
import type { Match, Matches, OtherPerson } from './answers';
import { Brief } from './Brief';
import { IdentityName } from './identity';
import { Shared } from './Others';
import { isOneId, readReceipt } from './reads';
import { listed } from './words';

const t = texts({
  search: ['Search', '搜索'],
  keys: ['Phone, last 4 digits, name, card, order…', '手机号、尾号、姓名、卡号、订单号'],
  several: [(n: number) => `${n} people match. Choose one.`, (n: number) => `找到 ${n} 位客户，请选择。`],
  atLeast: [
    (n: number) => `At least ${n} people match. If she is not listed, search by her card or name.`,
    (n: number) => `至少有 ${n} 位客户符合。如未列出，请改用卡号或姓名搜索。`,
  ],
  nobody: ['Nobody has this key', '没有找到这位客户'],
  whole: [
    'Type the whole key. The search by name, last digits or order is not turned on for your account.',
    '请输入完整的号码或账号。您的账号尚未开通按姓名、后四位或订单号搜索。',
  ],
  exact: ['Names and order numbers must be whole.', '姓名和订单号需输入完整。'],
  own: ['Only your own customers are searched.', '只能搜索到您名下的客户。'],
  more: [
    'More people match than are shown. Type the name and the last four digits, such as 张伟 5678.',
    '符合的客户较多，未能全部显示。请同时输入姓名和手机号后四位，例如“张伟 5678”。',
  ],
  tried: [(kinds: string) => `Tried as: ${kinds}`, (kinds: string) => `已查找：${kinds}`],
  partial: ['Part of the cluster did not answer, so somebody may be missing.', '集群有部分未响应，结果可能不全。'],
  erased: ['Was this person erased?', '查询是否已被删除'],
  notErased: ['No erased person had this key.', '没有与之对应的删除记录。'],
  untold: [
    'It is no card or account of an erased person. A name, last digits or an order number cannot tell, because ' +
      'an erase keeps none of them: search by the whole phone number, the card or the One-ID.',
    '它不是已删除客户的卡号或账号。删除后不保留姓名、尾号和订单号，无法据此判断，请改用完整手机号、卡号或 One-ID 查询。',
  ],
});

/** Of a namespace, a trait or an event. */
const kindName = (name: string): string => (namespaceName(name) === name ? fieldName(name) : namespaceName(name));

async function findErased(text: string, namespaces: string[], signal: AbortSignal): Promise<string | null> {
  const keys = namespaces.map((namespace) => (text.startsWith(`${namespace}:`) ? text : `${namespace}:${text}`));
  for (const key of isOneId(text) ? [text, ...keys] : keys) {
    const receipt = await readReceipt(key, signal);
    if (receipt) return receipt.one_id;
  }
  return null;
}

/** Any other text may be a name or an order number as well. */
const isKey = (text: string, namespaces: string[]): boolean =>
  isOneId(text) ||
  namespaces.some((namespace) => text.startsWith(`${namespace}:`)) ||
  /^(\+\d{7,15}|1[3-9]\d{9}|.+@.+\..+)$/.test(text.replace(/[\s-]/g, ''));

function Erased(props: { text: string; tried: string[]; onPick: (match: Match) => void }): JSX.Element {
  const [isAsked, setAsked] = useState(false);
  const found = useLoad(isAsked ? (signal) => findErased(props.text, props.tried, signal) : null, []);
  useEffect(() => {
    if (found.data) props.onPick({ one_id: found.data, namespace: null });
  }, [found.data]);
  if (found.error) return <Failure error={found.error} onRetry={found.reload} />;
  if (found.data === null) return <p role="status">{isKey(props.text, props.tried) ? t.notErased : t.untold}</p>;
  return (
    <Button little busy={found.isLoading} onClick={() => setAsked(true)}>
      {t.erased}
    </Button>
  );
}

interface SearchProps {
  label: string;
  takesFocus?: boolean;
  /** An erased person can be picked too. */
  withErased?: boolean;
  onPick: (match: Match) => void;
}

/** It is no form, because it also stands within a dialog's. */
export function Search({ label, takesFocus, withErased, onPick }: SearchProps): JSX.Element {
  const field = useRef<HTMLInputElement>(null);
  const [text, setText] = useState('');
  const [asked, setAsked] = useState<{ text: string }>();
  const found = useLoad(asked ? (signal) => post<Matches>('/v1/people/search', asked, signal) : null, [asked]);
  const { refused = [], tried = [], searched = [], more, partial } = found.data ?? {};
  const others = refused.map((other) => ({ one_id: other.one_id, namespace: null, other }));
  const matches: (Match & { other?: OtherPerson })[] = [...(found.data?.matches ?? []), ...others];
  const kinds = [...new Set([...searched, ...tried].map(kindName))];
  const people = matches.filter((match, i) => matches.findIndex((m) => m.one_id === match.one_id) === i);
  const only = people.length === 1 && others.length === 0 && !partial && !more ? people[0] : undefined;
  const type = (typed: string): void => {
    setText(typed);
    setAsked(undefined);
  };
  const pick = (match: Match): void => {
    type('');
    onPick(match);
  };
  const ask = (): void => setAsked(text.trim() ? { text: text.trim() } : undefined);
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== 'Enter' || event.isComposing) return;
    event.preventDefault();
    ask();
  };
  useEffect(() => only && pick(only), [only]);
  useEffect(() => void (takesFocus && field.current?.focus()), []);
  return (
    <div class="stack tight" role="search">
      <div class="person-search">
        <SearchIcon size={16} />
        <input
          ref={field}
          aria-label={label}
          placeholder={t.keys}
          autocomplete="off"
          autocapitalize="none"
          spellcheck={false}
          enterkeyhint="search"
          maxLength={256}
          value={text}
          onInput={(event) => type(event.currentTarget.value)}
          onKeyDown={onKeyDown}
        />
        <Button busy={found.isLoading} onClick={ask}>
          {t.search}
        </Button>
      </div>
      {found.error && <Failure error={found.error} onRetry={found.reload} />}
      {partial && <Notice tone="warn">{t.partial}</Notice>}
      {more && <Notice tone="plain">{t.more}</Notice>}
      {people.length > 1 && !more && (
        <p class="muted" role="status">
          {(found.data?.refused_partial ? t.atLeast : t.several)(people.length)}
        </p>
      )}
      {people.length > 0 && !only && (
        <div class="person-briefs">
          {people.map((match) => (
            <Brief key={match.one_id} oneId={match.one_id} onPick={() => pick(match)}>
              {match.id && <IdentityName identity={{ id: match.id }} />}
              {match.other && <Shared other={match.other} />}
            </Brief>
          ))}
        </div>
      )}
      {asked && found.data && people.length === 0 && !partial && !more && (
        <div class="card" role="status">
          <Empty icon={SearchX} title={t.nobody}>
            <p>{searched.length > 0 ? t.exact : t.whole}</p>
            {isScoped() && <p>{t.own}</p>}
            {kinds.length > 0 && <p class="small">{t.tried(listed(kinds))}</p>}
            {withErased && may('erase') && <Erased text={asked.text} tried={tried} onPick={pick} />}
          </Empty>
        </div>
      )}
    </div>
  );
}
