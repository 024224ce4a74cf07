/** The number by which a guide enrols or claims a customer. */
import { useState } from 'preact/hooks';
import type { Schema } from '../../core/schema';
import { texts } from '../../core/texts';
import { namespaceName } from '../../core/words';
import { Field } from '../../ui/controls';
import { Notice } from '../../ui/states';
import { mayWrite } from '../person/adjust/rights';

const t = texts({
  mistyped: [
    'A mainland mobile has 11 digits. Check the number, or begin a foreign one with + and its country code.',
    '中国大陆手机号应为 11 位，请核对。其他国家或地区的号码请以“+”和区号开头。',
  ],
});

export interface KeyDialogProps {
  schema: Schema;
  onOpen: (oneId: string) => void;
  onClose: () => void;
}

/** The phone, or else the strongest identity. */
function namespaceOf({ identities }: Schema): Schema['identities'][number] | undefined {
  const writable = identities.filter(({ name }) => mayWrite('id', name));
  return writable.find(({ normalize }) => normalize === 'phone') ?? writable[0];
}

/** The cluster takes any ten digits, because landlines have ten. No area code begins with 13 to 19. */
function isMistypedMobile(phone: string): boolean {
  const plain = phone.normalize('NFKC').replace(/[\s\p{Cf}().-]/gu, '');
  const mobile = /^(?:\+?86|0086)?(1[3-9]\d*)$/.exec(plain)?.[1];
  return mobile !== undefined && mobile.length !== 11;
}

/** `check` is false for a slip, and shows it. */
export function useKey(schema: Schema, typed = '') {
  const { name: namespace = '', normalize } = namespaceOf(schema) ?? {};
  const [id, setId] = useState(typed);
  const [checked, setChecked] = useState<string>();
  const isMistyped = normalize === 'phone' && isMistypedMobile(id);
  const check = (): boolean => {
    setChecked(id);
    return !isMistyped;
  };
  const input = (
    <>
      <Field label={namespaceName(namespace)}>
        <input
          inputMode={normalize === 'phone' ? 'tel' : 'text'}
          autocomplete="off"
          defaultValue={typed}
          onInput={(event) => setId(event.currentTarget.value.trim())}
        />
      </Field>
      {isMistyped && checked === id && <Notice tone="warn">{t.mistyped}</Notice>}
    </>
  );
  return { id, key: `${namespace}:${id}`, input, check };
}
