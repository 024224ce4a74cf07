/** What a message needs before it may be sent, and the remedies. */
import type { JSX } from 'preact';
import type { Schema } from '../../core/schema';
import { texts } from '../../core/texts';
import { consentName } from '../../core/words';
import { Button } from '../../ui/controls';
import { PurposeOffer, Unanswered, Warning } from '../settings/Safeguards';
import type { Step, Webhook } from './answers';
import { channelOf, postingOf } from './templates';

const t = texts({
  unasked: [
    'This message needs a consent, unless it is a service notice.',
    '该消息必须要求授权，除非它是服务通知。',
  ],
  require: [(name: string) => `Require “${name}”`, (name: string) => `要求授权“${name}”`],
});

export interface Known {
  schema: Schema;
  webhooks: Webhook[];
  /** The schema has changed. */
  onSchema: () => void;
}

type Posting = Pick<Step, 'post' | 'consent' | 'service'>;

export const webhookOf = (webhooks: Webhook[], name = ''): Webhook =>
  webhooks.find((other) => other.name === name) ?? { name };

const consentOf = ({ post, consent }: Posting, webhooks: Webhook[]): string | undefined =>
  consent ?? webhookOf(webhooks, post).consent;

const isUnguarded = (step: Posting, webhooks: Webhook[]): boolean =>
  step.post !== undefined && !step.service && !consentOf(step, webhooks);

interface RemedyProps extends Known {
  step: Posting;
  onConsent: (consent: string) => void;
}

/** For a step without a consent. It adds the channel's consent to the schema if that has none. */
function ConsentRemedy({ step, schema, webhooks, onSchema, onConsent }: RemedyProps): JSX.Element {
  const webhook = webhookOf(webhooks, step.post);
  const { consent } = postingOf(schema, webhook);
  const onAdded = (name: string): void => {
    onSchema();
    onConsent(name);
  };
  if (!consent) return <PurposeOffer schema={schema} channel={channelOf(webhook)} onAdded={onAdded} />;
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
  const { step, webhooks } = props;
  return (
    <>
      {isUnguarded(step, webhooks) && (
        <Warning>
          <p>{t.unasked}</p>
          <ConsentRemedy {...props} />
        </Warning>
      )}
      <UnansweredOf steps={[step]} webhooks={webhooks} />
    </>
  );
}
