/** The warnings of a message that may reach the wrong people, and their remedies. */
import type { JSX } from 'preact';
import type { Schema } from '../../core/schema';
import { may } from '../../core/session';
import { texts } from '../../core/texts';
import { consentName } from '../../core/words';
import { Button } from '../../ui/controls';
import { OldPhones, PurposeOffer, Unanswered, Warning } from '../settings/Safeguards';
import type { Step, Webhook } from './answers';
import { channelOf, postingOf } from './templates';

const t = texts({
  unasked: ['This message also reaches members who have said no.', '该消息未要求授权，已退订的会员也会收到。'],
  edit: ['Choose Edit, and require the consent in each message.', '请点击“编辑”，为每个消息步骤选择“所需授权”。'],
  ask: ['Ask a marketer or an admin to require the consent.', '请联系会员运营或管理员，为消息步骤选择“所需授权”。'],
  require: [(name: string) => `Require “${name}”`, (name: string) => `要求授权“${name}”`],
});

export interface Known {
  schema: Schema;
  webhooks: Webhook[];
  /** The schema has changed. */
  onSchema: () => void;
}

type Posting = Pick<Step, 'post' | 'consent'>;

export const webhookOf = (webhooks: Webhook[], name = ''): Webhook =>
  webhooks.find((other) => other.name === name) ?? { name };

const consentOf = ({ post, consent }: Posting, webhooks: Webhook[]): string | undefined =>
  consent ?? webhookOf(webhooks, post).consent;

export const isUnguarded = (step: Posting, webhooks: Webhook[]): boolean =>
  step.post !== undefined && !consentOf(step, webhooks);

interface RemedyProps extends Known {
  step: Posting;
  /** Absent: the step is not being edited. */
  onConsent?: (consent: string) => void;
}

/** For a step without a consent. It adds the channel's consent to the schema if that has none. */
export function ConsentRemedy({ step, schema, webhooks, onSchema, onConsent }: RemedyProps): JSX.Element {
  const webhook = webhookOf(webhooks, step.post);
  const { consent } = postingOf(schema, webhook);
  const onAdded = (name: string): void => {
    onSchema();
    onConsent?.(name);
  };
  if (!consent) return <PurposeOffer schema={schema} channel={channelOf(webhook)} onAdded={onAdded} />;
  if (!onConsent) return <p>{may('automate') ? t.edit : t.ask}</p>;
  return (
    <div>
      <Button little onClick={() => onConsent(consent)}>
        {t.require(consentName(consent))}
      </Button>
    </div>
  );
}

/** Of the consents that the steps require. */
export function UnansweredOf({ steps, webhooks }: { steps: Posting[]; webhooks: Webhook[] }): JSX.Element {
  const consents = new Set(steps.flatMap((step) => (step.post && consentOf(step, webhooks)) ?? []));
  return <>{[...consents].map((consent) => <Unanswered key={consent} consent={consent} />)}</>;
}

/** Beneath a message in the editor. */
export function Guards(props: RemedyProps): JSX.Element {
  const { step, schema, webhooks, onSchema } = props;
  return (
    <>
      {isUnguarded(step, webhooks) && (
        <Warning>
          <p>{t.unasked}</p>
          <ConsentRemedy {...props} />
        </Warning>
      )}
      <UnansweredOf steps={[step]} webhooks={webhooks} />
      <OldPhones schema={schema} ids={webhookOf(webhooks, step.post).ids} onApplied={onSchema} />
    </>
  );
}
