/** The course of every change: a preview, a reason, and then the change that was shown and no other. */
import type { Changed, Receipt } from 'openapi';
import type { ComponentChildren, JSX } from 'preact';
import { ApiError, post } from '../../../core/api';
import { type Load, useAction, useLoad } from '../../../core/load';
import type { Schema } from '../../../core/schema';
import { textOf, texts } from '../../../core/texts';
import { namespaceName } from '../../../core/words';
import { Dialog } from '../../../ui/controls';
import { Loaded, Notice } from '../../../ui/states';
import type { Obstacle, Preview } from '../answers';
import { type Reason, useReason } from './reason';
import { isUnsure, Unsure } from './repeats';

export type Action = 'unlink' | 'link' | 'free' | 'erase' | 'current';

export interface Done {
  action: Action;
  /** The person who left, the merged or erased one, or the owner of a freed identity. */
  oneId: string;
  /** The people whom an erase has left. */
  refused?: Preview['refused'];
}

export const mayMerge = ({ action }: Done): boolean => action === 'link' || action === 'current';

export interface DialogProps {
  schema?: Schema;
  onDone: (done: Done) => void;
  /** `isUnsure`: a change has got no answer. */
  onClose: (isUnsure?: boolean) => void;
}

const t = texts({
  changed: [
    'The person has changed meanwhile, so nothing was done. Check the new preview.',
    '客户资料刚刚发生了变化，操作未执行。请核对新的预览。',
  ],
  closedOrders: [
    (n: number) => `Orders whose entries in a closed month will change: ${n}. Save the reports of those months first.`,
    (n: number) => `${n} 笔订单在已结月份的流水将发生变化，请先保存这些月份的报表。`,
  ],
  not_permitted: ['Your account may not change one of these identities.', '您的账号无权变更其中的某个识别号。'],
  unknown: ['Nobody has the other identity.', '另一个识别号不属于任何客户。'],
  limit: [
    (kind: string, n: number) => `Together they would have too many of the kind “${kind}”: a person may have ${n}.`,
    (kind: string, n: number) => `合并后${kind}将超出上限：每人最多 ${n} 个。`,
  ],
  bridges: ['This kind of identity never joins two people.', '此类识别号不能用于合并两个人。'],
  freed: ['One of them has an identity that was freed from the other.', '一方持有曾从另一方解绑的识别号。'],
});

const REASONS: Record<Action, Reason[]> = {
  unlink: ['wrong_merge', 'number_changed_hands', 'customer_request', 'test_data', 'other'],
  link: ['same_person', 'customer_request', 'test_data', 'other'],
  free: ['number_changed_hands', 'customer_request', 'test_data', 'other'],
  erase: ['customer_request', 'legal', 'test_data', 'other'],
  current: ['new_number'],
};

function obstacleText({ reason, namespace, limit }: Obstacle): string {
  return reason === 'limit' ? t.limit(namespaceName(namespace ?? ''), limit ?? 0) : textOf(t, reason);
}

export interface Plan {
  action: Action;
  /** null: the choice is not complete. */
  body: (Record<string, unknown> & { force?: boolean }) | null;
  preview: Load<Preview>;
}

export function usePlan(action: Action, body: Plan['body']): Plan {
  const read = body && ((signal: AbortSignal) => post<Preview>('/v1/people/preview', { action, ...body }, signal));
  const preview = useLoad(read, [JSON.stringify(body)], { keep: true });
  return { action, body, preview: body ? preview : { ...preview, data: undefined } };
}

interface ChangeDialogProps extends DialogProps {
  plan: Plan;
  title: string;
  confirm: string;
  /** Keeps the change from being confirmed. */
  isHeld?: boolean;
  /** In place of the action's usual ones. */
  reasons?: Reason[];
  /** Puts a refusal into the dialog's own words. */
  reword?: (error: unknown) => Error | undefined;
  /** The choices above the preview. */
  children: ComponentChildren;
  show: (preview: Preview) => ComponentChildren;
}

export function ChangeDialog({ plan: { action, body, preview }, ...props }: ChangeDialogProps): JSX.Element {
  const reason = useReason(props.reasons ?? REASONS[action]);
  const isChanged = (error: unknown): boolean => error instanceof ApiError && error.code === 'changed';
  const change = useAction(async () => {
    try {
      const request = { ...body, token: preview.data?.token, ...reason.values };
      const done = await post<Changed | Receipt>(`/v1/people/${action}`, request);
      props.onDone({ action, oneId: done.one_id, refused: preview.data?.refused });
    } catch (error) {
      if (isChanged(error)) preview.reload();
      throw props.reword?.(error) ?? error;
    }
  });
  const blocks = (obstacle: Obstacle): boolean => !(obstacle.forceable && body?.force);
  const isShown = preview.data !== undefined && !preview.isLoading && !preview.error;
  const isReady = isShown && !preview.data?.obstacles.some(blocks) && !props.isHeld && reason.isReady;
  const confirm = {
    ...change,
    text: props.confirm,
    danger: action === 'erase',
    disabled: !isReady,
    error: isChanged(change.error) ? undefined : change.error,
  };
  const onClose = (): void => props.onClose(isUnsure(change.error));
  return (
    <Dialog wide={action !== 'erase'} title={props.title} confirm={confirm} onClose={onClose}>
      {props.children}
      {body && (
        <div class="stack person-preview" aria-busy={preview.isLoading}>
          <Loaded load={preview}>
            {(data) => (
              <>
                {data.obstacles.map((obstacle, i) => (
                  <Notice key={i} tone={blocks(obstacle) ? 'bad' : 'warn'}>
                    {obstacleText(obstacle)}
                  </Notice>
                ))}
                {data.closed_orders && <Notice tone="warn">{t.closedOrders(data.closed_orders)}</Notice>}
                {props.show(data)}
              </>
            )}
          </Loaded>
        </div>
      )}
      {reason.fields}
      {isChanged(change.error) && <Notice tone="warn">{t.changed}</Notice>}
      {isUnsure(change.error) && <Unsure />}
    </Dialog>
  );
}
