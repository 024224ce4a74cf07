/** The course of every adjustment: its inputs, a reason, and a request that counts once however often it is sent. */
import type { LucideIcon } from 'lucide-preact';
import type { ComponentChildren, JSX } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { post } from '../../../core/api';
import { useAction } from '../../../core/load';
import type { Schema } from '../../../core/schema';
import { common, texts } from '../../../core/texts';
import { forgetValues } from '../../../editor/vocabulary';
import { Button, Dialog } from '../../../ui/controls';
import { Choice, type Choices } from '../../../ui/fields';
import { toast } from '../../../ui/states';
import type { Profile } from '../answers';
import { type Reason, useReason } from '../changes/reason';
import { isUnsure, Unsure, useRequestId } from '../changes/repeats';
import { labelOf, namespaceOf } from '../identity';
import { CheckPerson, Found, Holders, keyOf } from './found';

const HOLDERS_MAX = 10;

const t = texts({
  saved: ['Saved.', '已保存。'],
  holder: ['For which card or account', '记在哪张卡或账号名下'],
  holderHint: ['If this profile is ever split, the change goes with it.', '如果档案日后被拆分，本次变动将随它归属。'],
});

export interface Adjusting {
  oneId: string;
  /** The person has changed, or may have. */
  onAdjusted: () => void;
}

/** Of a part of the person's page. */
export interface CardProps extends Adjusting {
  person: Profile;
  schema?: Schema;
}

export interface AdjustProps extends Adjusting {
  onClose: () => void;
}

interface FrameProps extends AdjustProps {
  title: string;
  confirm?: string;
  /** Empty: none is asked for. */
  reasons: Reason[];
  /** null: the inputs are not complete. */
  change: object | null;
  /** Of another route than that of adjustments. */
  path?: string;
  /** A new value makes the same change a new request. */
  round?: number;
  /** Throws if the change must not be sent. A retry is not checked. */
  check?: () => Promise<void>;
  onRefused?: () => void;
  /** It gives or takes something, so a joined profile asks for whom. */
  isGift?: boolean;
  children: ComponentChildren;
}

/** The identity of the search is proposed, or else the strongest. Between two cards, the user must choose. */
function useHolder(oneId: string, isAsked?: boolean): { field?: JSX.Element; ref?: string; isReady: boolean } {
  const [match, holders] = [useContext(Found), useContext(Holders)];
  const [chosen, setChosen] = useState<string>();
  const found = match?.one_id === oneId && match.id && match.ref ? [{ id: match.id, ref: match.ref }] : [];
  const [first, second] = holders.map(({ id }) => namespaceOf(id));
  if (!isAsked || !second) return { ref: found[0]?.ref, isReady: true };
  const all = [...found, ...holders.filter(({ ref }) => ref !== found[0]?.ref).slice(0, HOLDERS_MAX)];
  const ref = chosen ?? (found.length === 0 && first === second ? '' : all[0]?.ref) ?? '';
  const choices: Choices = all.map((one) => [one.ref, labelOf(one.id)]);
  if (!ref) choices.unshift(['', '']);
  const field = <Choice label={t.holder} hint={t.holderHint} choices={choices} value={ref} onChange={setChosen} />;
  return { field, ref, isReady: ref !== '' };
}

/** After a lost answer the inputs are locked, because other inputs would be a second adjustment. */
export function AdjustDialog({ oneId, change, onAdjusted, onClose, ...props }: FrameProps): JSX.Element {
  const reason = useReason(props.reasons);
  const holder = useHolder(oneId, props.isGift);
  const checkPerson = useContext(CheckPerson);
  const request_id = useRequestId([change, props.round]);
  const [unanswered, setUnanswered] = useState<object>();
  const isLocked = unanswered !== undefined;
  const finish = (): void => {
    forgetValues();
    onAdjusted();
    onClose();
  };
  const save = useAction(async () => {
    await checkPerson();
    if (!isLocked) await props.check?.();
    const ref = change && 'opt_out' in change ? undefined : holder.ref; // all sides keep a no by One-ID
    const body = unanswered ?? { key: await keyOf(oneId, ref), request_id, ...reason.values, ...change };
    try {
      await post(props.path ?? '/v1/people/adjust', body);
    } catch (error) {
      if (isUnsure(error)) setUnanswered(body);
      else props.onRefused?.();
      throw error;
    }
    toast(t.saved);
    finish();
  });
  const disabled = !isLocked && (!change || !reason.isReady || !holder.isReady);
  const confirm = { ...save, text: props.confirm ?? common.save, disabled };
  return (
    <Dialog title={props.title} confirm={confirm} staysOpen={save.isBusy} onClose={isLocked ? finish : onClose}>
      <fieldset class="stack person-form" disabled={isLocked || save.isBusy}>
        {props.children}
        {holder.field}
        {reason.fields}
      </fieldset>
      {isLocked && <Unsure />}
    </Dialog>
  );
}

interface OpenerProps {
  text: string;
  icon: LucideIcon;
  children: (onClose: () => void) => JSX.Element;
}

/** A button, and its dialog. */
export function Opener({ text, icon, children }: OpenerProps): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button little icon={icon} onClick={() => setOpen(true)}>
        {text}
      </Button>
      {isOpen && children(() => setOpen(false))}
    </>
  );
}
