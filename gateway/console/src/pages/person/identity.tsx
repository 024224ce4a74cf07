/** One identity as the page shows it: masked, until the account has revealed it. */
import {
  Eye,
  EyeOff,
  Hash,
  IdCard,
  KeyRound,
  Lock,
  type LucideIcon,
  Mail,
  MessageCircle,
  MonitorSmartphone,
  Phone,
  ReceiptText,
  ShoppingBag,
  Unplug,
  UserRound,
} from 'lucide-preact';
import type { RevealedId } from 'openapi';
import { createContext, type JSX } from 'preact';
import { useContext } from 'preact/hooks';
import { post } from '../../core/api';
import { useAction } from '../../core/load';
import type { Schema } from '../../core/schema';
import { may } from '../../core/session';
import { texts } from '../../core/texts';
import { namespaceName } from '../../core/words';
import { Button } from '../../ui/controls';
import { Failure } from '../../ui/states';
import type { Identity } from './answers';

const t = texts({
  reveal: [(id: string) => `Reveal ${id}`, (id: string) => `查看完整的${id}`],
  call: ['Call', '拨打'],
  mask: ['Mask again', '重新隐藏'],
});

const LOOKS = new Map<string, [LucideIcon, colour: number]>([
  ['member', [IdCard, 0]],
  ['user', [UserRound, 0]],
  ['customer', [IdCard, 0]],
  ['unionid', [MessageCircle, 6]],
  ['openid', [MessageCircle, 6]],
  ['tmall', [ShoppingBag, 3]],
  ['jd', [ShoppingBag, 3]],
  ['douyin', [ShoppingBag, 4]],
  ['phone', [Phone, 1]],
  ['mix_mobile', [Hash, 1]],
  ['email', [Mail, 5]],
  ['order', [ReceiptText, 2]],
  ['anon', [UserRound, 7]],
  ['device', [MonitorSmartphone, 7]],
  ['former', [Unplug, 7]],
  ['', [Lock, 7]],
]);

/** The place of a namespace among the schema's, the strongest first. */
export function strengthOf(namespace: string, schema?: Schema): number {
  const names = schema?.identities.map(({ name }) => name) ?? [];
  return names.includes(namespace) ? names.indexOf(namespace) : names.length;
}

export function lookOf(namespace: string): { Icon: LucideIcon; color: string } {
  const [Icon, colour] = LOOKS.get(namespace) ?? [KeyRound, 4];
  return { Icon, color: `var(--chart-${colour})` };
}

export const namespaceOf = (id: string): string => id.slice(0, Math.max(0, id.indexOf(':')));
export const valueOf = (id: string): string => id.slice(id.indexOf(':') + 1);
export const labelOf = (id: string): string => `${namespaceName(namespaceOf(id))} ${valueOf(id)}`.trim();

export const phoneTexts = texts({
  mistyped: [
    'A mainland mobile has 11 digits. Check the number, or begin a foreign one with + and its country code.',
    '中国大陆手机号应为 11 位，请核对。其他国家或地区的号码请以“+”和区号开头。',
  ],
});

/** The cluster takes any ten digits, because landlines have ten. No area code begins with 13 to 19. */
export function isMistypedMobile(phone: string): boolean {
  const plain = phone.normalize('NFKC').replace(/[\s\p{Cf}().-]/gu, '');
  const mobile = /^(?:\+?86|0086)?(1[3-9]\d*)$/.exec(plain)?.[1];
  return mobile !== undefined && mobile.length !== 11;
}

/** Whole values by their refs. They last only while the person is open. */
export const Revealed = createContext<{
  ids: Record<string, string | undefined>;
  set: (ref: string, id?: string) => void;
}>({
  ids: {},
  set: () => undefined,
});

export function useShown(): (identity: { id: string; ref?: string }) => string {
  const { ids } = useContext(Revealed);
  return ({ id, ref }) => ids[ref ?? ''] ?? id;
}

export function IdentityName({ identity }: { identity: { id: string; ref?: string } }): JSX.Element {
  const id = useShown()(identity);
  const { Icon, color } = lookOf(namespaceOf(id));
  return (
    <span class="person-id">
      <Icon size={14} style={{ color }} />
      <span>
        <span class="muted">{namespaceName(namespaceOf(id))}</span> <bdi>{valueOf(id)}</bdi>
      </span>
    </span>
  );
}

export function Reveal({ identity }: { identity: Identity }): JSX.Element | null {
  const { ids, set } = useContext(Revealed);
  const { ref } = identity;
  const isShown = ids[ref] !== undefined;
  const toggle = useAction(async () =>
    set(ref, isShown ? undefined : (await post<RevealedId>('/v1/people/reveal', { ref })).id),
  );
  const [, phone] = /^phone:(\+?\d+)$/.exec(ids[ref] ?? identity.id) ?? [];
  const call = phone && <a class="button little" href={`tel:${phone}`}>{t.call}</a>;
  if (!identity.masked || !may('reveal')) return call || null;
  const label = isShown ? t.mask : t.reveal(labelOf(identity.id));
  return (
    <>
      <Button
        little
        kind="quiet"
        icon={isShown ? EyeOff : Eye}
        label={label}
        busy={toggle.isBusy}
        onClick={toggle.run}
      />
      {call}
      {toggle.error && <Failure error={toggle.error} />}
    </>
  );
}
