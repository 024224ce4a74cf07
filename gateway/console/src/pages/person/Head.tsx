/** A person's name, One-ID, phone and headline figures. */
import { Copy } from 'lucide-preact';
import type { ComponentChildren, JSX } from 'preact';
import * as format from '../../core/format';
import { isCoupon, type Schema } from '../../core/schema';
import { texts } from '../../core/texts';
import { fieldName } from '../../core/words';
import { Button } from '../../ui/controls';
import { Stat } from '../../ui/layout';
import { toast } from '../../ui/states';
import type { Graph, Profile } from './answers';
import { ExportButton } from './ExportData';
import { IdentityName, namespaceOf, Reveal, valueOf } from './identity';
import { Avatar, Friend, Level } from './parts';
import { money, nameOf, ordersOf } from './words';

const t = texts({
  copy: ['Copy the One-ID', '复制 One-ID'],
  copied: ['The One-ID is copied.', '已复制 One-ID。'],
  notCopied: ['The browser did not allow copying.', '浏览器不允许复制。'],
  until: [(day: string) => `until ${day}`, (day: string) => `有效期至 ${day}`],
  orders: ['Orders', '订单数'],
  lastOrder: [(day: string) => `last on ${day}`, (day: string) => `最近 ${day}`],
  spent: ['Total spent', '累计消费'],
  average: [(amount: string) => `${amount} an order`, (amount: string) => `客单价 ${amount}`],
  seen: ['Last seen', '最近活跃'],
  since: [(day: string) => `known since ${day}`, (day: string) => `首次 ${day}`],
});

function Figures({ person, schema }: { person: Profile; schema?: Schema }): JSX.Element {
  const currency = schema?.currency;
  const orders = ordersOf(person);
  const spent = orders?.sums.amount;
  const [counter, next] = Object.entries(person.counters ?? {}).filter(([name]) => !isCoupon(schema, name));
  const times = Object.values(person.channels ?? {}).filter(({ last }) => last > 0);
  return (
    <div class="stats person-figures">
      {counter && (
        <Stat label={fieldName(counter[0])} hint={next && `${fieldName(next[0])} ${format.number(next[1])}`}>
          {format.number(counter[1])}
        </Stat>
      )}
      {orders && orders.count > 0 && (
        <Stat label={t.orders} hint={t.lastOrder(format.day(orders.last))}>
          {format.number(orders.count)}
        </Stat>
      )}
      {orders && orders.count > 0 && spent !== undefined && (
        <Stat label={t.spent} hint={t.average(money(spent / orders.count, currency))}>
          {money(spent, currency)}
        </Stat>
      )}
      {times.length > 0 && (
        <Stat label={t.seen} hint={t.since(format.day(Math.min(...times.map(({ first }) => first))))}>
          {format.ago(Math.min(Date.now() - 1000, Math.max(...times.map(({ last }) => last))))}
        </Stat>
      )}
    </div>
  );
}

interface HeadProps {
  person: Profile;
  graph?: Graph;
  schema?: Schema;
  children: ComponentChildren;
}

export function Head({ person, graph, schema, children }: HeadProps): JSX.Element {
  const phones = graph?.identities.filter(({ id }) => namespaceOf(id) === 'phone') ?? [];
  const current = phones.filter(({ id }) => phones.length === 1 || valueOf(id) === person.current?.phone);
  const phone = current.length === 1 ? current[0] : undefined;
  const copy = (): void =>
    void navigator.clipboard.writeText(person.one_id).then(
      () => toast(t.copied),
      () => toast(t.notCopied),
    );
  return (
    <>
      <header class="person-head">
        <Avatar person={person} />
        <div class="person-title">
          <div class="row">
            <h1>{nameOf(person)}</h1>
            <Level person={person} />
            {person.level_until && <span class="muted">{t.until(person.level_until)}</span>}
            <Friend person={person} />
          </div>
          <div class="person-keys">
            <span class="row">
              <span class="muted">One-ID</span>
              <code>{person.one_id}</code>
              {isSecureContext && <Button little kind="quiet" icon={Copy} label={t.copy} onClick={copy} />}
            </span>
            {phone && (
              <span class="row">
                <IdentityName identity={phone} />
                <Reveal identity={phone} />
              </span>
            )}
          </div>
        </div>
        <div class="row person-actions">
          {children}
          <ExportButton oneId={person.one_id} />
        </div>
      </header>
      <Figures person={person} schema={schema} />
    </>
  );
}
