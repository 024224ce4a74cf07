/** The form Points: expiry and pending days. */
import type { JSX } from 'preact';
import { href } from '../../core/route';
import { texts } from '../../core/texts';
import { Check, Choice } from '../../ui/fields';
import { Card } from '../../ui/layout';
import { dateBasis, declarePoints, NEVER, pointsOf, type Trait, traitOf } from './draft';
import { Figure, FirstRule, type FormProps } from './inputs';
import { ends, w } from './sentences';

const t = texts({
  hint: ['A new expiry applies only to later points.', '新的有效期只适用于此后获得的积分。'],
  report: ['Report of points', '积分报表'],
  never: ['If it is empty, points do not expire.', '留空则长期有效。'],
  at: ['Expiry', '到期方式'],
  pending: ['New points wait so long, such as for returns.', '新积分过了这些天（如退货期）才能使用。'],
});

export function Points(props: FormProps): JSX.Element {
  const name = pointsOf(props.draft);
  const { expires, pending_days, pending_from }: Partial<Trait> = traitOf(props.draft, name) ?? {};
  const old = traitOf(props.saved, name)?.expires;
  const unit = old?.days ? 'days' : 'months';
  const life = expires?.months === NEVER ? undefined : expires?.[unit];
  const set = (part: Partial<Trait>): void => props.change(({ draft }) => {
    Object.assign(declarePoints(draft), part);
    dateBasis(draft);
  });
  const expire = (n?: number): void => {
    const rest = { ...expires, days: undefined, months: undefined };
    set({ expires: n === undefined ? old && { ...rest, months: NEVER } : { ...rest, [unit]: n } });
  };
  return (
    <Card title={w.points} hint={t.hint} actions={<a href={href('reports', 'points')}>{t.report}</a>}>
      <FirstRule {...props} counter={name} />
      <div class="settings-grid">
        <Figure label={w[unit]} hint={t.never} value={life} onChange={expire} />
        {life !== undefined && unit === 'months' && (
          <Choice label={t.at} choices={Object.entries(ends)} value={expires?.at ?? 'day'}
            onChange={(at) => set({ expires: { ...expires, at } })} />
        )}
        <Figure label={w.pending} hint={t.pending} value={pending_days}
          onChange={(n) => set({ pending_days: n || undefined, pending_from: n ? pending_from : undefined })} />
        {!!pending_days && (
          <Check label={w.earned} checked={pending_from === 'earned'}
            onChange={(isOn) => set({ pending_from: isOn ? 'earned' : undefined })} />
        )}
      </div>
    </Card>
  );
}
