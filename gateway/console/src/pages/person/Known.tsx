/** A person's cards. At a phone's width, tabs show one part at a time. */
import { Link2, type LucideIcon, Phone, Split, Trash2 } from 'lucide-preact';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useLoad } from '../../core/load';
import { may } from '../../core/session';
import { texts } from '../../core/texts';
import { Button, Tabs } from '../../ui/controls';
import { Card } from '../../ui/layout';
import { Loaded } from '../../ui/states';
import { About, Tags, Traits } from './About';
import { Actions } from './adjust/Actions';
import type { CardProps } from './adjust/AdjustDialog';
import { Holders } from './adjust/found';
import { grantChoices } from './adjust/GiftDialogs';
import { hasAllowance, mayChange, mayWrite } from './adjust/rights';
import { Chances } from './Chances';
import type { DialogProps } from './changes/ChangeDialog';
import { EraseDialog } from './changes/EraseDialog';
import { FreeDialog } from './changes/FreeDialog';
import { LinkDialog } from './changes/LinkDialog';
import { PhoneDialog } from './changes/PhoneDialog';
import { UnlinkDialog } from './changes/UnlinkDialog';
import { Consent } from './Consent';
import { Coupons } from './Coupons';
import { Grants } from './Grants';
import { Head } from './Head';
import { type Change, Identities } from './identities/Identities';
import { namespaceOf, Revealed, strengthOf } from './identity';
import { Notes } from './Notes';
import { Others } from './Others';
import { Points } from './Points';
import { Products } from './Products';
import { readGraph } from './reads';
import { Steps } from './Steps';
import { Tasks } from './Tasks';
import { isNote, Timeline } from './Timeline';

const t = texts({
  gifts: ['Points and coupons', '积分与卡券'],
  parts: ['Parts of the profile', '档案栏目'],
  about: ['Profile', '画像'],
  orders: ['Orders', '订单'],
  points: ['Points', '积分'],
  identities: ['Identities', '手机号、卡号等'],
  identitiesHint: [
    'Choose an identity to see its links, or two to see why they are one person.',
    '选择一个号码查看其关联，选择两个查看它们为何属于同一个人。',
  ],
  others: [
    'These other profiles share an identity with this one, but were not linked. Ask whether they are hers.',
    '以下档案与当前客户使用同一号码，但未被合并，请确认是否为同一人。',
  ],
  phone: ['Change the phone', '更换手机号'],
  link: ['Link…', '合并…'],
  unlink: ['Unlink…', '拆分…'],
  erase: ['Erase…', '删除…'],
});

type Part = 'about' | 'orders' | 'points' | 'identities';

type KnownProps = Omit<CardProps & DialogProps, 'oneId' | 'onClose'>;

export function Known({ person, schema, onDone, onAdjusted }: KnownProps): JSX.Element {
  const oneId = person.one_id;
  const graph = useLoad(may('graph') ? (signal) => readGraph(oneId, signal) : null, []);
  const [part, setPart] = useState<Part>('about');
  const [change, setChange] = useState<Change | { action: 'link' | 'erase' | 'current'; other?: string }>();
  const [ids, setIds] = useState<Record<string, string | undefined>>({});
  const classOf = (name: Part): string => `stack person-part person-${name} ${name === part ? 'open' : ''}`;
  const isMember = !person.walk_in;
  const parts: Part[] = ['about', 'orders', ...(isMember ? (['points'] as const) : []), 'identities'];
  const titleOf = (name: Part): string => (name === 'points' && schema?.coupon_event ? t.gifts : t[name]);
  const visible = graph.data?.identities.filter(({ hidden }) => !hidden) ?? [];
  const canLink = mayChange('link', schema);
  const canUnlink = mayChange('unlink', schema) && visible.length > 1;
  const phone = schema?.identities.find((n) => n.normalize === 'phone' && n.current && mayWrite('id', n.name))?.name;
  const holders = visible.filter(({ id, has_data }) => has_data && namespaceOf(id) !== 'former');
  holders.sort((a, b) => strengthOf(namespaceOf(a.id), schema) - strengthOf(namespaceOf(b.id), schema));
  const onClose = (isUnsure?: boolean): void => {
    setChange(undefined);
    if (!isUnsure) return;
    graph.reload();
    onAdjusted();
  };
  const dialog = { schema, onDone, onClose };
  const card = { oneId, person, schema, onAdjusted };
  const rare = (action: 'link' | 'unlink' | 'erase', icon: LucideIcon): JSX.Element => (
    <Button kind={may('adjust') ? 'quiet' : undefined} icon={icon} onClick={() => setChange({ action })}>
      {t[action]}
    </Button>
  );
  const gifts = (
    <div class={classOf('points')}>
      {may('statement') && <Points {...card} />}
      {(schema?.coupon_event ?? schema?.traits.some(({ coupon }) => coupon)) && <Coupons {...card} />}
      {grantChoices(schema).length > 0 && (schema?.grant_event ?? hasAllowance('grants')) && <Grants {...card} />}
    </div>
  );
  return (
    <Revealed.Provider value={{ ids, set: (ref, id) => setIds((old) => ({ ...old, [ref]: id })) }}>
      <Head person={person} graph={graph.data} schema={schema}>
        <Holders.Provider value={holders}>{isMember && <Actions {...card} />}</Holders.Provider>
        {isMember && phone && canLink && may('adjust') && (
          <Button icon={Phone} onClick={() => setChange({ action: 'current' })}>{t.phone}</Button>
        )}
        {canLink && rare('link', Link2)}
        {canUnlink && rare('unlink', Split)}
        {mayChange('erase', schema) && rare('erase', Trash2)}
      </Head>
      <Tasks {...card} />
      <Others
        of={graph.data}
        text={t.others}
        action={(other) => canLink && <Button onClick={() => setChange({ action: 'link', other })}>{t.link}</Button>}
      />
      <div class="person-tabs">
        <Tabs label={t.parts} tabs={parts.map((name) => [name, titleOf(name)])} value={part} onChange={setPart} />
      </div>
      <div class="person-parts">
        <div class="person-main">
          <div class={classOf('orders')}>
            <Timeline oneId={oneId} schema={schema} />
          </div>
          {isMember && gifts}
          <div class={classOf('orders')}>{schema && <Steps oneId={oneId} schema={schema} />}</div>
        </div>
        <div class={classOf('about')}>
          {isMember && <Products person={person} />}
          {isMember && <Chances person={person} />}
          <Traits {...card} />
          <Tags {...card} />
          {schema?.events.some(isNote) && <Notes {...card} />}
          {isMember && Boolean(schema?.consents?.length) && <Consent {...card} />}
          <About person={person} currency={schema?.currency} />
        </div>
        <div class={classOf('identities')}>
          <Card title={t.identities} hint={may('why') && t.identitiesHint}>
            <Loaded load={graph}>
              {(data) => <Identities graph={data} current={person.current} schema={schema} onChange={setChange} />}
            </Loaded>
          </Card>
        </div>
      </div>
      {change?.action === 'link' && <LinkDialog {...dialog} oneId={oneId} other={change.other} />}
      {change?.action === 'current' && phone && <PhoneDialog {...dialog} oneId={oneId} namespace={phone} />}
      {change?.action === 'erase' && <EraseDialog {...dialog} oneId={oneId} />}
      {change?.action === 'free' && graph.data && (
        <FreeDialog {...dialog} graph={graph.data} identity={change.identity} />
      )}
      {change?.action === 'unlink' && graph.data && (
        <UnlinkDialog {...dialog} graph={graph.data} start={change.parting} />
      )}
    </Revealed.Provider>
  );
}
