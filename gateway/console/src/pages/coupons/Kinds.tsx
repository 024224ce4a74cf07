/** The kinds with their figures, and ending one. */
import { Ticket } from 'lucide-preact';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { send } from '../../core/api';
import * as format from '../../core/format';
import { canBeGiven, type Kind, validityOf, worthOf } from '../../core/kinds';
import { type Load, useAction } from '../../core/load';
import { useSave } from '../../core/saving';
import { may } from '../../core/session';
import { common, texts } from '../../core/texts';
import { Button, Dialog } from '../../ui/controls';
import { Badge, type Column, Table } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Empty, Failure } from '../../ui/states';
import { useUses } from '../../ui/Uses';
import { Some } from '../person/parts';
import { figureColumns, type Row } from './figures';
import { KindDialog, kindPath, readKind } from './KindDialog';
import { claimOf, joined } from './words';

const t = texts({
  kinds: ['Kinds', '券种'],
  gifts: ['gifts do not count as claims', '赠送不计入限领'],
  hint: ['The figures cover the last 1,100 days.', '数据统计最近 1,100 天。'],
  search: ['Search coupons', '搜索优惠券'],
  none: ['There are no coupons yet', '还没有优惠券'],
  noMatch: ['No coupon has this name', '没有找到这张优惠券'],
  ended: ['Ended', '已停发'],
  past: ['Past', '已到期'],
  edit: ['Edit', '编辑'],
  end: ['End…', '停发…'],
  endTitle: [(title: string) => `End “${title}”?`, (title: string) => `停发“${title}”？`],
  confirm: ['End it', '确认停发'],
  warning: [
    'Nobody can get or claim it any more, and this cannot be undone. Coupons that were issued stay valid.',
    '停发后不能再发放或领取，且无法恢复。已发出的券仍可正常使用。',
  ],
  skipped: [
    'They will give it no more. A scheduled campaign will pause at its start. ' +
      'Elsewhere the step is skipped, but members wait there if a later message could promise the coupon.',
    '它们将不再发这张券。待开始的活动到时会自动暂停；其余的跳过发券步骤，但如果后面的消息可能提到该券，会员会停在这一步，等您换券。',
  ],
});

function EndDialog({ kind, onClose }: { kind: Kind; onClose: () => void }): JSX.Element {
  const uses = useUses('coupon-kinds', kind.name, t.skipped);
  const read = () => readKind(kind.name).then((now) => (now.ended ? null : now));
  const save = useSave({ version: kind.version, read });
  const end = useAction(() =>
    save(null, (version) => send('DELETE', `${kindPath(kind.name)}?version=${version}`)).then(onClose));
  const confirm = { ...end, text: t.confirm, danger: true, disabled: uses.isLoading };
  return (
    <Dialog title={t.endTitle(kind.definition.title)} confirm={confirm} onClose={onClose}>
      <p>{t.warning}</p>
      {uses.list}
    </Dialog>
  );
}

interface Props {
  kinds: Kind[];
  /** Null: the account may not see the figures. */
  report: Load<Row[] | null>;
  onChanged: () => void;
}

export function Kinds({ kinds, report, onChanged }: Props): JSX.Element {
  const rows = new Map(report.data?.map((row) => [row.keys[0], row]));
  const [typed, setTyped] = useState('');
  const [open, setOpen] = useState<{ kind: Kind; action: 'edit' | 'end' }>();
  const onClose = (): void => {
    setOpen(undefined);
    onChanged();
  };
  const wanted = typed.trim().toLowerCase();
  const found = kinds.filter(({ name, definition }) => `${name} ${definition.title}`.toLowerCase().includes(wanted));
  const buttons = (kind: Kind): JSX.Element => (
    <div class="row">
      {(['edit', 'end'] as const).map((action) => (
        <Button key={action} little onClick={() => setOpen({ kind, action })}>{t[action]}</Button>
      ))}
    </div>
  );
  const columns: Column<Kind>[] = [
    {
      title: common.name,
      cell: (kind) => (
        <div class="coupons-name">
          <div class="row">
            <strong>{kind.definition.title}</strong>
            <code class="muted small">{kind.name}</code>
            {!canBeGiven(kind) && <Badge>{kind.ended ? t.ended : t.past}</Badge>}
          </div>
          <div class="muted small">{worthOf(kind.definition)} · {validityOf(kind.definition.valid)}</div>
          {canBeGiven(kind) && (
            <div class="muted small">
              {joined(claimOf(kind.definition.claim, kind.left), kind.definition.claim?.each && t.gifts)}
            </div>
          )}
        </div>
      ),
    },
  ];
  const rowOf = ({ name }: Kind) => (report.data ? (rows.get(name) ?? { keys: [], figures: [] }) : undefined);
  if (report.data !== null) columns.push(...figureColumns(['kind'], rowOf));
  if (may('automate')) columns.push({ title: '', cell: (kind) => !kind.ended && buttons(kind) });
  const search = kinds.length > 10 && (
    <input aria-label={t.search} placeholder={t.search} value={typed}
      onInput={(e) => setTyped(e.currentTarget.value)} />
  );
  return (
    <>
      {report.error && <Failure error={report.error} onRetry={report.reload} />}
      <Card flush title={`${t.kinds} · ${format.number(kinds.length)}`} hint={report.data && t.hint} actions={search}>
        <div class="coupons-kinds" aria-busy={report.isLoading}>
          {found.length === 0 ? (
            <Empty icon={Ticket} title={wanted ? t.noMatch : t.none} />
          ) : (
            <Some items={found} first={30}>{(some) => <Table label={t.kinds} rows={some} columns={columns} />}</Some>
          )}
        </div>
      </Card>
      {open?.action === 'edit' && <KindDialog name={open.kind.name} onClose={onClose} />}
      {open?.action === 'end' && <EndDialog kind={open.kind} onClose={onClose} />}
    </>
  );
}
