/** Sends the message of a step, as it stands in the form, to one member. */
import type { TestMessage } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { post } from '../../core/api';
import { useAction } from '../../core/load';
import { serverText } from '../../core/refusals';
import { texts } from '../../core/texts';
import { Dialog } from '../../ui/controls';
import { Choice } from '../../ui/fields';
import { Notice } from '../../ui/states';
import { giftName } from '../messages/Phone';
import { Brief } from '../person/Brief';
import { useRequestId } from '../person/changes/repeats';
import { Search } from '../person/Search';
import { pathOf } from './answers';
import { faultsOfStep, type StepDraft, stepOf } from './draft';
import { reasonName } from './reasons';
import type { Gift } from './tree';

const t = texts({
  title: ['Test message', '测试消息'],
  hint: ['A real message goes out now. Choose a member with consent, such as yourself.', '将立即真实发送。请选择已授权的会员，例如您自己。'],
  member: ['Recipient', '接收人'],
  gift: ['With the coupon of', '使用哪一步的优惠券'],
  send: ['Send', '发送'],
  done: ['It was accepted. Look at the phone.', '已提交发送，请在手机上查看。'],
  unknown: ['No clear answer came. It may still arrive.', '未收到明确答复，消息仍可能送达。'],
  again: ['This test was already tried, and is not sent again. Look at the phone.', '这条测试消息已经提交过，不会重复发送。请在手机上查看。'],
  unsent: [(why: string) => `Not sent: ${why}`, (why: string) => `未发送：${why}`],
});

function answerText({ outcome, reason, reason_parts }: TestMessage): string {
  if (outcome === 'done' || outcome === 'unknown') return t[outcome];
  if (reason === 'already_sent') return t.again;
  return t.unsent(reason.includes(' ') ? serverText(reason, reason_parts) : reasonName(reason));
}

interface Props {
  step: StepDraft;
  /** The coupons that the template's `run.coupon` may stand for. The test gives none. */
  gifts: Gift[];
  /** A template's `run.order` needs `order`. */
  once?: string;
  onClose: () => void;
}

export function TestDialog({ step, gifts, once, onClose }: Props): JSX.Element {
  const [{ key, answer }, setState] = useState<{ key?: string; answer?: TestMessage }>({});
  const [gift, setGift] = useState(gifts[0]?.step.id ?? '');
  const { kind: coupon, day: starts } = gifts.find((one) => one.step.id === gift) ?? {};
  // Only an answer begins a new request, so a retry after a lost one sends nothing.
  const [answers, setAnswers] = useState(0);
  const request_id = useRequestId([coupon, answers]);
  const mayHaveLeft = answer && (['done', 'unknown'].includes(answer.outcome) || answer.reason === 'already_sent');
  const choose = (id: string): void => {
    setGift(id);
    setState({ key });
  };
  const [fault] = faultsOfStep(step, []);
  const send = useAction(async () => {
    setState({ key });
    // Alone it is a first step, which cannot be late.
    const alone = stepOf({ ...step, skip_after: undefined });
    const steps = coupon ? [{ name: alone.name === 'gift' ? 'coupon' : 'gift', coupon }, alone] : [alone];
    const definition = { when: 'true', once, from: starts && 'start', starts, steps };
    const body = { key, request_id, step: alone.name, definition };
    setState({ key, answer: await post<TestMessage>(`${pathOf('test')}/test`, body) });
    setAnswers(answers + 1);
  });
  return (
    <Dialog title={t.title} onClose={onClose} confirm={{ ...send, text: t.send, disabled: !key || mayHaveLeft }}>
      <Notice tone={fault ? 'warn' : 'plain'}>{fault ?? t.hint}</Notice>
      {gifts.length > 1 && (
        <Choice label={t.gift} value={gift} onChange={choose}
          choices={gifts.map((one) => [one.step.id, giftName(one)])} />
      )}
      {!fault && <Search label={t.member} takesFocus onPick={({ one_id }) => setState({ key: one_id })} />}
      {key && <Brief oneId={key} />}
      {answer && <Notice tone={answer.outcome === 'done' ? 'good' : 'warn'}>{answerText(answer)}</Notice>}
    </Dialog>
  );
}
