/** The preview: the first rows, as they would come in. */
import type { JSX } from 'preact';
import type { Load } from '../../core/load';
import { textOf, texts } from '../../core/texts';
import { menuConsent, menuField, menuName, menuNamespace, valueName } from '../../core/words';
import { Badge } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Empty, Loaded, Notice } from '../../ui/states';
import { roles } from './meanings';
import type { Column, Preview, Row, Values } from './routes';
import { plain } from './wording';

const t = texts({
  preview: ['Preview', '预览'],
  first: ['The first rows, as they would come in.', '前几行导入后的样子。'],
  empty: ['The file has no rows.', '文件中没有数据行。'],
  line: [(n: number) => `Row ${n}`, (n: number) => `第 ${n} 行`],
  walkIn: ['Walk-in', '散客'],
  refused: ['Refused', '拒绝'],
  leftOut: ['Left out', '暂不导入'],
  notLinked: ['Not linked', '不关联'],
  tag: ['Tag', '标签'],
  earned: [(name: string) => `${name} by the rules`, (name: string) => `${name}（按规则）`],
  claimed: [(name: string) => `${name} once claimed`, (name: string) => `${name}（认领后）`],
  byTables: ['as the look-up tables decide', '取决于资料表'],
  given: ['Yes', '同意'],
  withdrawn: ['No', '不同意'],
  items: ['Items', '商品数'],
  unpaid: ['The order is not paid.', '订单尚未付款。'],
  left_out: [
    'The mapping leaves it out, or it is a return that names no sale.',
    '对应关系指定不导入，或退货未注明原订单。',
  ],
  refund_not_made: ['The refund was not made.', '退款尚未完成。'],
});

const ofRecords = texts({
  updated: ['updated', '更新时间'],
  seq: ['seq', '版本序号'],
  exchange: ['exchange', '换货单号'],
  original: ['original', '不覆盖已有订单'],
});

function partsOf(row: Row): [name: string, value: string][] {
  const listed = (values: Values = {}, sign = '', of = ''): [string, string][] =>
    Object.entries(values).map(([name, value]) => {
      const text = [value].flat().map((one) => valueName(of + name, String(one ?? ''))).join(', ');
      const title = Object.hasOwn(ofRecords, name) ? textOf(ofRecords, name) : menuField(of + name);
      return [title, text.startsWith('-') ? text : sign + text];
    });
  const others = { [roles.time]: row.time?.replace('T', ' '), [t.items]: row.lines, [roles.refunded]: row.refunded };
  return [
    ...listed(row.traits),
    ...listed(row.balances),
    ...listed(row.counters, '+'),
    ...listed(row.spend).map(([name, value]): [string, string] => [`${roles.spend} · ${name}`, value]),
    ...Object.entries(row.earned ?? {}).map(([name, points]): [string, string] => [
      row.walk_in ? t.claimed(menuField(name)) : t.earned(menuField(name)),
      points === null ? t.byTables : `+${valueName(name, String(points))}`,
    ]),
    ...listed(row.last_day ? { [roles.last_day]: row.last_day } : {}),
    ...(row.grant_level ? [[roles['grant level'], valueName('level', row.grant_level)] as [string, string]] : []),
    ...listed(row.grant_until ? { [roles['grant until']]: row.grant_until } : {}),
    ...(row.consents ?? []).map(({ name, given, at }): [string, string] => [
      menuConsent(name),
      [given ? t.given : t.withdrawn, at].filter(Boolean).join(' · '),
    ]),
    ...(row.tags_add ?? []).map((tag): [string, string] => [t.tag, `+${valueName('tag', tag)}`]),
    ...(row.tags_remove ?? []).map((tag): [string, string] => [t.tag, `−${valueName('tag', tag)}`]),
    ...listed(row.fields, '', `${row.event ?? ''}.`),
    ...Object.entries(others).flatMap(([name, value]) => (value === undefined ? [] : listed({ [name]: value }))),
  ];
}

const Remark = (props: { tone: 'bad' | 'warn'; label: string; text: string }): JSX.Element => (
  <div class="data-remark">
    <Badge tone={props.tone}>{props.label}</Badge> {props.text}
  </div>
);

function RowParts({ row }: { row: Row }): JSX.Element {
  if (row.refused) return <Remark tone="bad" label={t.refused} text={plain(row.refused, row.refused_parts)} />;
  if (row.waits) return <Remark tone="warn" label={t.leftOut} text={textOf(t, row.waits)} />;
  return (
    <>
      {row.ids?.map(
        ({ id, problem }, i) =>
          !problem && (
            <Badge key={i} tone="accent">
              {id.replace(/^\w+/, menuNamespace)}
            </Badge>
          ),
      )}
      {row.walk_in && <Badge>{t.walkIn}</Badge>}
      {row.event && <Badge tone="good">{menuName(row.event)}</Badge>}
      {partsOf(row).map(([name, value], i) => (
        <span key={i}>
          <span class="muted">{name}</span> {value}
        </span>
      ))}
      {row.ids?.map(
        ({ id, problem, problem_parts: parts }, i) =>
          problem && <Remark key={i} tone="warn" label={t.notLinked} text={`${id} · ${plain(problem, parts)}`} />,
      )}
    </>
  );
}

export function Rows(props: { load: Load<Preview>; problem?: { column?: Column; text: string } }): JSX.Element {
  const { load, problem } = props;
  return (
    <Card title={t.preview} hint={t.first}>
      <div class="stack tight">
        <Loaded load={load}>
          {({ notes, notes_parts, problem_parts, rows }) => (
            <>
              {problem && (
                <Notice tone="bad">
                  {problem.column && <strong>{problem.column.name}: </strong>}
                  {plain(problem.text, problem_parts)}
                </Notice>
              )}
              {notes.map((note, i) => (
                <Notice key={note} tone="warn">
                  {plain(note, notes_parts?.[i])}
                </Notice>
              ))}
              {!problem && !rows.length && <Empty title={t.empty} />}
              {rows.length > 0 && (
                <ul class="data-rows" aria-label={t.preview} tabIndex={0}>
                  {rows.map((row) => (
                    <li key={row.line}>
                      <span class="muted small">{t.line(row.line)}</span>
                      <div>
                        <RowParts row={row} />
                      </div>
                    </li>
                  ))}
                </ul>
              )}
            </>
          )}
        </Loaded>
      </div>
    </Card>
  );
}
