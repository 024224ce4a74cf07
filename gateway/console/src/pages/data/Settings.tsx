/** The keys of a mapping beside its columns. Most files need none. */
import type { JSX } from 'preact';
import { texts } from '../../core/texts';
import { Field } from '../../ui/controls';
import { Check, Choice } from '../../ui/fields';
import { type Mapping, withOption } from './mapping';
import type { Column, Options } from './routes';
import { codes } from './stops';
import { type Work, work } from './work';

const t = texts({
  more: ['More settings', '更多设置'],
  unset: ['Not set', '未指定'],
  dates: ['Order of dates', '日期顺序'],
  decimal: ['Decimal mark', '小数点'],
  serial: ['Day numbers, such as 45293', '日期序号，如 45293'],
  excel: ['From 1900 (Excel, WPS)', '从 1900 年起（Excel、WPS）'],
  mac: ['From 1904 (old Macs)', '从 1904 年起（旧版 Mac）'],
  lists: ['Separators within lists', '列表分隔符'],
  currency: ['Currency of all rows', '所有行的币种'],
  timezone: ['Time zone of the file, such as UTC', '文件中时间的时区，如 UTC'],
  cents: [(name: string) => `“${name}” is in cents`, (name: string) => `“${name}”的单位是分`],
  again: ['Give tags again to people who have lost them', '对已移除标签的客户重新打标签'],
  revive: ['Bring erased people back', '允许重新导入已删除的客户'],
  asOf: ['When the orders were exported, in the cluster’s time', '订单的导出时刻（集群时区）'],
  firstRow: ['An order’s first row is its total, and no item', '每个订单的第一行是整单合计，不是商品明细'],
  negative: ['Leave out orders with a negative amount or quantity', '不导入金额或数量为负的订单'],
  correct: [
    'Correct an earlier import: these rows replace their orders, also newer changes',
    '更正之前的导入：用这些行覆盖对应订单，包括之后的变更',
  ],
});

const isMoney = ({ role, target }: Column): boolean => /(amount|price|refunded|refunds|discount)$/.test(target || role);

export function Settings(props: { at: Work; mapping: Mapping; onChange: (mapping: Mapping) => void }): JSX.Element {
  const { at, mapping, onChange } = props;
  const { options } = mapping;
  const set = (part: Options): void => onChange({ ...mapping, options: { ...options, ...part } });
  const text = (name: 'lists' | 'currency' | 'timezone', usual: string): JSX.Element => (
    <Field label={t[name]}>
      <input
        placeholder={usual}
        value={options[name] ?? ''}
        onInput={(event) => set({ [name]: event.currentTarget.value || undefined })}
      />
    </Field>
  );
  const choice = (name: 'dates' | 'serial_dates' | 'decimal', label: string, all: object): JSX.Element => (
    <Choice
      label={label}
      value={String(options[name] ?? '')}
      choices={[['', t.unset], ...Object.entries(all)]}
      onChange={(value) => set({ [name]: Number(value) || value || undefined })}
    />
  );
  const check = (name: keyof Options, label: string, value: string | true): JSX.Element => (
    <Check label={label} checked={options[name] === value} onChange={(on) => set({ [name]: on ? value : undefined })} />
  );
  return (
    <details class="data-settings">
      <summary>{t.more}</summary>
      <div>
        {choice('dates', t.dates, { dmy: codes.dmy, mdy: codes.mdy })}
        {choice('serial_dates', t.serial, { 1900: t.excel, 1904: t.mac })}
        {choice('decimal', t.decimal, { '.': '1,234.5', ',': '1.234,5' })}
        {text('lists', ';')}
        {text('currency', '')}
        {text('timezone', '')}
        <Field label={t.asOf}>
          <input
            type="datetime-local"
            value={at.asOf ?? ''}
            onInput={(event) => work.set({ ...at, asOf: event.currentTarget.value })}
          />
        </Field>
        {check('revive_erased', t.revive, true)}
        {mapping.columns.filter((one) => isMoney(one) || options.scale?.[one.name] === '0.01').map(({ name }) => (
          <Check
            key={name}
            label={t.cents(name)}
            checked={options.scale?.[name] === '0.01'}
            onChange={(on) => onChange(withOption(mapping, ['scale', name], on ? '0.01' : undefined))}
          />
        ))}
        {check('tags_again', t.again, true)}
        {check('negative', t.negative, 'leave_out')}
        {check('first_row', t.firstRow, 'order')}
        <Check label={t.correct} checked={at.corrects} onChange={(corrects) => work.set({ ...at, corrects })} />
      </div>
    </details>
  );
}
