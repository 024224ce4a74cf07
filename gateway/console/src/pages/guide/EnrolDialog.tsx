/** Enrols or claims a customer. An enrolment does not say whether the key was known, so two reads tell. */
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { post } from '../../core/api';
import { isBirthday } from '../../core/guesses';
import { useAction } from '../../core/load';
import { narrowest, type Schema } from '../../core/schema';
import { session } from '../../core/session';
import { texts } from '../../core/texts';
import { consentName, fieldName, namespaceName } from '../../core/words';
import { Button, Dialog, Field } from '../../ui/controls';
import { Checks, type Choices } from '../../ui/fields';
import { Notice, toast } from '../../ui/states';
import { mayWrite, settableTraits, type Trait } from '../person/adjust/rights';
import { TraitInput } from '../person/adjust/TraitInput';
import { Allowances } from '../person/Allowances';
import { Brief } from '../person/Brief';
import { isUnsure, Unsure, useRequestId } from '../person/changes/repeats';
import { isMistypedMobile, phoneTexts } from '../person/identity';
import { readProfile } from '../person/reads';

const t = texts({
  title: ['Enrol a customer', '录入会员'],
  confirm: ['Enrol', '确认录入'],
  more: ['More details', '更多资料'],
  done: ['Enrolled as your customer.', '已录入，现在是您的客户。'],
  yours: ['This is your customer already. Nothing was changed.', '这位会员已经是您的客户，资料未作改动。'],
  unread: ['The enrolment was sent, but its result cannot be read.', '录入已提交，但暂时无法查看结果。'],
  consent: ['Consents (tick only what the customer agrees to)', '客户授权（征得本人同意后勾选）'],
  noConsent: ['No consent was recorded. A member gives it personally.', '本次勾选的授权未登记，已有会员须由本人授权。'],
  claim: ['A member without a guide? Claim', '已是会员但没有导购？认领'],
  claimed: ['Claimed. The member’s details and consents are unchanged.', '认领成功，会员的资料和授权保持不变。'],
  tryClaim: ['This is probably a member already. Try to claim them.', '未能加入您的客户，对方可能已经是会员，可尝试认领。'],
  costs: ['A failed attempt counts too.', '录入或认领未成功，同样占用额度。'],
  taken: [
    'This customer was not added to yours, and is probably a member already. Ask an admin for a handover.',
    '未能加入您的客户，对方可能已经是会员。如需转到您名下，请联系管理员。',
  ],
});

/** The phone, or else the strongest identity. */
function namespaceOf({ identities }: Schema): Schema['identities'][number] | undefined {
  const writable = identities.filter(({ name }) => mayWrite('id', name));
  return writable.find(({ normalize }) => normalize === 'phone') ?? writable[0];
}

/** The usual questions at a counter, and the other traits. */
function traitsOf(schema: Schema): [usual: Trait[], others: Trait[]] {
  const all = settableTraits(schema).filter(
    ({ name, latest, ranked }) => (latest ?? ranked) && mayWrite('trait', name) && !session.value?.assign?.[name],
  );
  const named = ['name', 'gender'].flatMap((wanted) => all.filter(({ name }) => name === wanted));
  const usual = [...named, ...all.filter(isBirthday)];
  return [usual, all.filter((trait) => !usual.includes(trait))];
}

interface EnrolProps {
  schema: Schema;
  onOpen: (oneId: string) => void;
  onClose: () => void;
}

export function EnrolDialog({ schema, onOpen, onClose }: EnrolProps): JSX.Element {
  const { name: namespace = '', normalize } = namespaceOf(schema) ?? {};
  const [usual, others] = traitsOf(schema);
  const [id, setId] = useState('');
  const [traits, setTraits] = useState<Record<string, string | number | undefined>>({});
  const consents = narrowest(schema.consents ?? []).filter((name) => mayWrite('consent', name));
  const options: Choices = consents.map((name) => [name, consentName(name)]);
  const [agreed, setAgreed] = useState<string[]>([]);
  const [known, setKnown] = useState<{ key: string; oneId?: string; text: string }>();
  const key = `${namespace}:${id}`;
  const request_id = useRequestId([key, traits, agreed]);
  const [accepted, setAccepted] = useState('');
  const [mistyped, setMistyped] = useState<string>();
  const mayClaim = Boolean(session.value?.daily?.claim);
  const sent = useRef('');
  const enrol = useAction(async (claims?: boolean) => {
    if (normalize === 'phone' && isMistypedMobile(id)) return setMistyped(id);
    if (claims) {
      const { one_id } = await post<{ one_id: string }>('/v1/people/claim', { key });
      if (agreed.length > 0) return setKnown({ key, oneId: one_id, text: t.claimed });
      toast(t.claimed);
      return onOpen(one_id);
    }
    const find = async (): Promise<string | undefined> => (await readProfile(key, ['tags']))?.one_id;
    const before = sent.current === request_id ? undefined : await find();
    if (before) return setKnown({ key, oneId: before, text: t.yours });
    sent.current = request_id;
    await post('/v1/people/enrol', { key, traits, request_id, opt_in: agreed.length > 0 ? agreed : undefined });
    setAccepted(request_id);
    const oneId = await find();
    if (!oneId) return setKnown({ key, text: mayClaim ? t.tryClaim : t.taken });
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
  return (
    <Dialog title={t.title} confirm={{ ...enrol, text: t.confirm, disabled: !id || isKnown }} onClose={onClose}>
      <div class="stack person-form">
        <Field label={namespaceName(namespace)}>
          <input
            inputMode={normalize === 'phone' ? 'tel' : 'text'}
            autocomplete="off"
            onInput={(event) => setId(event.currentTarget.value.trim())}
          />
        </Field>
        {mistyped === id && <Notice tone="warn">{phoneTexts.mistyped}</Notice>}
        {usual.map(inputOf)}
        {options.length > 0 && <Checks title={t.consent} options={options} values={agreed} onChange={setAgreed} />}
        {others.length > 0 && (
          <details class="guide-more">
            <summary>{t.more}</summary>
            <div class="stack">{others.map(inputOf)}</div>
          </details>
        )}
      </div>
      <Allowances key={enrol.error ?? known} only={mayClaim ? undefined : 'enrol'} />
      {mayClaim && <p class="muted small">{t.costs}</p>}
      {isKnown && !enrol.error && <Notice tone="warn">{known.text}</Notice>}
      {isKnown && agreed.length > 0 && <Notice tone="warn">{t.noConsent}</Notice>}
      {yours && <Brief oneId={yours} onPick={() => onOpen(yours)} />}
      {mayClaim && !yours && (
        <Button disabled={!id} onClick={() => enrol.run(true)}>
          {t.claim}
        </Button>
      )}
      {enrol.error && !isKnown && accepted === request_id && <Notice tone="plain">{t.unread}</Notice>}
      {isUnsure(enrol.error) && <Unsure />}
    </Dialog>
  );
}
