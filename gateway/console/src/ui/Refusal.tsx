/** Why a form's action has failed: an error at a field, a conflict with both sides, or any other failure. */
import { createContext, type JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { Conflict, FieldError } from '../core/saving';
import { common, texts } from '../core/texts';
import { Table } from './data';
import { Failure, Notice } from './states';

const t = texts({
  check: [(label: string) => `Not saved. Check “${label}”.`, (label: string) => `未保存，请检查“${label}”。`],
  changed: ['Somebody else has changed this meanwhile.', '其他人刚刚修改了此项。'],
  deleted: ['Somebody else has deleted this meanwhile.', '其他人刚刚删除了此项。'],
  stays: ['Nothing of yours was saved.', '您的操作尚未生效。'],
  sides: ['Both versions', '两个版本'],
  part: ['Part', '项目'],
  theirs: ['Saved now', '当前已保存'],
  mine: ['Yours', '您的版本'],
  replace: ['Replace it with mine', '用我的版本覆盖'],
  remove: ['Delete it all the same', '仍然删除'],
});

/** The error of the form around a `Field`. A `Dialog` provides it. */
export const FormError = createContext<Error | undefined>(undefined);

function Sides({ conflict, run }: { conflict: Conflict; run: () => void }): JSX.Element {
  const [theirs, mine] = [new Map(conflict.theirs), new Map(conflict.mine)];
  const rows = [...new Set([...theirs.keys(), ...mine.keys()])].filter((key) => theirs.get(key) !== mine.get(key));
  const side = (title: string, lines: Map<string, string>) =>
    lines.size > 0 ? [{ title, cell: (label: string) => lines.get(label) || common.none }] : [];
  const columns = [{ title: t.part, cell: (label: string) => label }, ...side(t.theirs, theirs), ...side(t.mine, mine)];
  const replace = (): void => {
    conflict.accept();
    run();
  };
  return (
    <Notice tone="bad">
      <p>{conflict.theirs ? t.changed : t.deleted}</p>
      <p>{t.stays}</p>
      {rows.length > 0 && <Table label={t.sides} columns={columns} rows={rows} />}
      <button type="button" class="button little" onClick={replace}>
        {conflict.verb ?? (conflict.mine ? t.replace : t.remove)}
      </button>
    </Notice>
  );
}

/** Only its own button replaces the other version, so a double click on Save cannot. */
export function Refusal({ error, run }: { error?: Error; run: () => void }): JSX.Element | null {
  const ref = useRef<HTMLDivElement>(null);
  useEffect(() => void ref.current?.scrollIntoView({ block: 'nearest' }), [error]);
  if (!error) return null;
  const said =
    error instanceof Conflict ? <Sides conflict={error} run={run} />
    : error instanceof FieldError ? <Notice tone="bad">{t.check(error.label)}</Notice>
    : <Failure error={error} />;
  return <div ref={ref} class="refusal">{said}</div>;
}
