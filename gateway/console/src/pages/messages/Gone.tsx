/** Warns of the steps whose coupon has ended, or whose template or channel is gone. */
import type { JSX } from 'preact';
import { canBeGiven, readKinds } from '../../core/kinds';
import { useLoad } from '../../core/load';
import { texts } from '../../core/texts';
import { Notice } from '../../ui/states';
import type { StepDraft } from '../automations/draft';
import type { Messaging } from './answers';

const t = texts({
  coupon: [
    (title: string) => `The coupon “${title}” has ended, so nobody gets it, and messages may wait. Choose another.`,
    (title: string) => `优惠券“${title}”已停发或到期，不会再发放，后续消息也可能因此暂不发送。请改选其他优惠券。`,
  ],
  template: [
    (name: string) => `The template “${name}” is gone. Its saved text is still sent, but an edit needs another one.`,
    (name: string) => `消息模板“${name}”已不可用。已保存的内容仍会照常发送；再次保存前须改选其他模板。`,
  ],
  channel: [
    (name: string) => `The channel “${name}” is gone, so its messages are not sent. Choose another template.`,
    (name: string) => `通道“${name}”已删除，消息无法发出。请改选其他模板。`,
  ],
});

/** A step without its `copy` is tested as it would be saved now. */
export function Gone({ steps, templates, channels }: Messaging & { steps: StepDraft[] }): JSX.Element {
  const given = steps.flatMap(({ changes }) => changes.flatMap(({ kind, name }) => (kind === 'coupon' ? name : [])));
  const kinds = useLoad(given.length > 0 ? readKinds : null, []).data ?? [];
  const ofMessages = steps.flatMap(({ send, copy }) => {
    const template = templates.find(({ name }) => name === send);
    const channel = (copy ?? template?.definition)?.channel;
    if (channel && !channels.some(({ name }) => name === channel)) return t.channel(channel);
    return send && !template ? t.template(send) : [];
  });
  const ended = kinds.filter((kind) => !canBeGiven(kind) && given.includes(kind.name));
  const all = new Set([...ended.map(({ definition }) => t.coupon(definition.title)), ...ofMessages]);
  return <>{[...all].map((text) => <Notice key={text} tone="warn">{text}</Notice>)}</>;
}
