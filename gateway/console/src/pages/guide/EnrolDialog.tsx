/** Enrols a customer. The answer does not say whether the key was known, so a read before and after tells. */
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { post } from '../../core/api';
import { isBirthday } from '../../core/guesses';
import { useAction } from '../../core/load';
import { narrowest, type Schema } from '../../core/schema';
import { session } from '../../core/session';
import { texts } from '../../core/texts';
import { consentName, fieldName } from '../../core/words';
import { Button, Dialog } from '../../ui/controls';
import { Checks } from '../../ui/fields';
import { Notice, toast } from '../../ui/states';
import { mayWrite, settableTraits, type Trait } from '../person/adjust/rights';
import { TraitInput } from '../person/adjust/TraitInput';
import { Allowances } from '../person/Allowances';
import { Brief } from '../person/Brief';
import { isUnsure, Unsure, useRequestId } from '../person/changes/repeats';
import { readProfile } from '../person/reads';
import { ClaimDialog, claimWords, mayClaim } from './ClaimDialog';
import { type KeyDialogProps, useKey } from './key';

const t = texts({
  title: ['Enrol a customer', '录入会员'],
  confirm: ['Enrol', '确认录入'],
  more: ['More details', '更多资料'],
  done: ['Enrolled as your customer.', '已录入，现在是您的客户。'],
  yours: ['This is your customer already. Nothing was changed.', '这位会员已经是您的客户，资料未作改动。'],
  unread: ['The enrolment was sent, but its result cannot be read.', '录入已提交，但暂时无法查看结果。'],
  consent: ['The customer agrees to', '客户授权'],
  ask: [
    'Tick only what the customer has agreed to. The time and your account are kept as proof.',
    '请征得客户本人同意后再勾选，系统会记录授权时间和您的账号。',
  ],
  noConsent: ['No consent was recorded. A member gives it personally.', '本次勾选的授权未登记，已有会员须由本人授权。'],
  handover: ['Ask an admin for a handover.', '如需转到您名下，请联系管理员。'],
  taken: [
    'This customer was not added to yours, and is probably a member already. The attempt counts as an enrolment.',
    '未能加入您的客户，对方可能已经是会员。本次仍占用 1 次录入额度。',
  ],
});

/** The usual questions at a counter, and the other traits. */
function traitsOf(schema: Schema): [usual: Trait[], others: Trait[]] {
  const all = settableTraits(schema).filter(
    ({ name, latest, ranked }) => (latest ?? ranked) && mayWrite('trait', name) && !session.value?.assign?.[name],
  );
  const named = ['name', 'gender'].flatMap((wanted) => all.filter(({ name }) => name === wanted));
  const usual = [...named, ...all.filter(isBirthday)];
  return [usual, all.filter((trait) => !usual.includes(trait))];
}

export function EnrolDialog(props: KeyDialogProps): JSX.Element {
  const { schema, onOpen, onClose } = props;
  const [usual, others] = traitsOf(schema);
  const { id, key, input, check } = useKey(schema);
  const consents = narrowest(schema.consents ?? []).filter((name) => mayWrite('consent', name));
  const [agreed, setAgreed] = useState<string[]>([]);
  const [traits, setTraits] = useState<Record<string, string | number | undefined>>({});
  const [known, setKnown] = useState<{ key: string; oneId?: string }>();
  const request_id = useRequestId([key, traits, agreed]);
  const [accepted, setAccepted] = useState('');
  const [isClaiming, setClaiming] = useState(false);
  const sent = useRef('');
  const enrol = useAction(async () => {
    if (!check()) return undefined;
    const find = async (): Promise<string | undefined> => (await readProfile(key, ['tags']))?.one_id;
    const before = sent.current === request_id ? undefined : await find();
    if (before) return setKnown({ key, oneId: before });
    sent.current = request_id;
    await post('/v1/people/enrol', { key, traits, request_id, opt_in: agreed.length > 0 ? agreed : undefined });
    setAccepted(request_id);
    const oneId = await find();
    if (!oneId) return setKnown({ key });
    toast(t.done);
    return onOpen(oneId);
  });
  const inputOf = (trait: Trait): JSX.Element => (
    <TraitInput
      key={trait.name}
      label={fieldName(trait.name)}
      trait={trait}
      onChange={(value) => setTraits((old) => ({ ...old, [trait.name]: value }))}
    />
  );
  const isKnown = known?.key === key;
  const yours = isKnown && known.oneId;
  if (isClaiming) return <ClaimDialog {...props} typed={id} />;
  const next = mayClaim() ? <Button onClick={() => setClaiming(true)}>{claimWords.title}</Button> : <p>{t.handover}</p>;
  return (
    <Dialog title={t.title} confirm={{ ...enrol, text: t.confirm, disabled: !id || isKnown }} onClose={onClose}>
      <div class="stack person-form">
        {input}
        {usual.map(inputOf)}
        {consents.length > 0 && (
          <div class="stack tight">
            <Checks
              title={t.consent}
              options={consents.map((name) => [name, consentName(name)])}
              values={agreed}
              onChange={setAgreed}
            />
            <p class="muted small">{t.ask}</p>
          </div>
        )}
        {others.length > 0 && (
          <details class="guide-more">
            <summary>{t.more}</summary>
            <div class="stack">{others.map(inputOf)}</div>
          </details>
        )}
      </div>
      <Allowances key={known} only="enrol" />
      {isKnown && <Notice tone="warn">{yours ? t.yours : t.taken}</Notice>}
      {isKnown && agreed.length > 0 && <p class="muted small">{t.noConsent}</p>}
      {yours ? <Brief oneId={yours} onPick={() => onOpen(yours)} /> : isKnown && next}
      {enrol.error && accepted === request_id && <Notice tone="plain">{t.unread}</Notice>}
      {isUnsure(enrol.error) && <Unsure />}
    </Dialog>
  );
}
