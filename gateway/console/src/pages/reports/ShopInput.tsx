/** Narrows sales to some shops. */
import type { JSX } from 'preact';
import type { SchemaEvent } from '../../core/schema';
import { texts } from '../../core/texts';
import { fieldName } from '../../core/words';
import { quoted } from '../../editor/tokens';
import { ManyPicker } from '../audiences/Picker';
import { shopOf } from './sold';

const t = texts({ only: [(field: string) => `Filter by ${field}`, (field: string) => `筛选${field}`] });

/** The codes of the chosen shops, which stand in the address. None: all orders. */
export interface Shops {
  shops: string[];
  onShops: (shops: string[]) => void;
}

export function ShopInput({ order, shops, onShops }: Shops & { order: SchemaEvent }): JSX.Element | null {
  const field = shopOf(order);
  if (!field && shops.length === 0) return null;
  const label = t.only(fieldName(`${order.name}.${field ?? 'shop'}`));
  const choices = field ? { by: `${quoted(order.name)}.${quoted(field)}` } : [];
  return (
    <div class="field reports-shops">
      <span class="field-label">{label}</span>
      <div class="row">
        <ManyPicker completes label={label} choices={choices} values={shops} onChange={onShops} />
      </div>
    </div>
  );
}
