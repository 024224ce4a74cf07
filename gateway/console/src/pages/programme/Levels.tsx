/** The form Levels. It declares the counters, traits and rules that they need. */
import { Plus, X } from 'lucide-preact';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { common, texts } from '../../core/texts';
import { Button, Dialog } from '../../ui/controls';
import { Check, Choice, Entry } from '../../ui/fields';
import { Card } from '../../ui/layout';
import { Notice } from '../../ui/states';
import { Picker } from '../audiences/Picker';
import * as drafts from './draft';
import { Figure, FirstRule, type FormProps } from './inputs';
import { cardName, counterWords, ends, freshName, levelName, rename, say, traitName, w } from './sentences';
import { textOfTest } from './where';

const t = texts({
  hint: ['To keep levels for a year, let them go by a year’s spend.', '如需保级，请按年消费额定级。'],
  at: ['After 12 months', '满 12 个月后'],
  from: ['From', '门槛'],
  ranking: [
    (names: string) => `These thresholds change the order of the levels: ${names}.`,
    (names: string) => `这些门槛改变了等级的高低顺序：${names}。`,
  ],
  add: ['Add a level', '添加等级'],
  card: ['Add a card', '添加会员卡'],
  cardHint: [
    'A card stands beside the level. Its buyers get it. Empty: it is only given.',
    '会员卡与等级并存，购买该商品即可获得；留空表示只能赠送。',
  ],
  sku: ['The card’s SKU', '会员卡的商品编码'],
});

const CARDS_MAX = 8;

/** Warns if the levels go by a counter that only now gets a rule. */
export function StoredOrders({ saved, draft, isEmpty }: drafts.Work): JSX.Element | null {
  const ruleOf = (d: drafts.Draft): drafts.Rule | undefined =>
    drafts.rulesOf(d).find(([, { counter }]) => counter && counter === draft.levels?.by)?.[1];
  const rule = ruleOf(draft);
  if (isEmpty || !rule || ruleOf(saved)) return null;
  const name = traitName(draft, rule.counter ?? '');
  return (
    <Notice tone="warn">
      {say(`Stored orders will not count for “${name}”. `, `已有的订单不会计入${name}。`)}
      {!drafts.traitOf(saved, rule.counter) &&
        say('Members begin at 0, and lose the levels that they earned. ', '所有会员从 0 开始，原先达到的等级不保留。')}
      {drafts.eventOf(saved).key && say(
        `After saving, import their levels. Or export the orders since ${rule.from} anew, and import them ` +
          'as a correction (More settings). That replaces their points, and gives none twice.',
        `保存后，请导入会员的原有等级，或重新导出 ${rule.from} 以来的订单，导入时在“更多设置”中选择更正。` +
          '这些订单的积分会重新计算，不会重复发放。',
      )}
    </Notice>
  );
}

export function NewRanking(work: drafts.Work): JSX.Element | null {
  const names = drafts.newRanking(work)?.map((name) => levelName(work.draft, name)).join(' < ');
  return names ? <Notice tone="warn">{t.ranking(names)}</Notice> : null;
}

function CardDialog(props: FormProps & { name: string; onClose: () => void }): JSX.Element {
  const { name, today, change, onClose } = props;
  const [label, setLabel] = useState('');
  const [sku, setSku] = useState('');
  const [months, setMonths] = useState<number | undefined>(12);
  const add = ({ draft }: drafts.Work): void => {
    if (sku) {
      const order = drafts.declareOrder(draft);
      const where = textOfTest({ field: 'sku', sign: 'in', values: [sku] });
      order.lines = { sku: 'enum', qty: 'number', ...order.lines };
      drafts.addRule(draft, { grant: { card: name, months }, of: 'line.qty', rate: 1, from: today, where });
    }
    if (draft.levels) (draft.levels.cards ??= []).push(name);
    rename(draft, `card.${name}`, label);
    onClose();
  };
  return (
    <Dialog title={t.card} confirm={{ text: w.ok, run: () => change(add) }} onClose={onClose}>
      <Entry required label={common.name} value={label} onChange={setLabel} />
      <div class="field">
        <span class="field-label">{t.sku}</span>
        <Picker label={t.sku} choices={{ by: `${drafts.orderOf(props.draft)}.line.sku` }}
          value={sku} onInput={setSku} />
        <span class="muted small">{t.cardHint}</span>
      </div>
      {sku && <Figure required min={1} label={w.months} value={months} onChange={setMonths} />}
    </Dialog>
  );
}

export function Levels(props: FormProps): JSX.Element {
  const { saved, draft, change } = props;
  const [adding, setAdding] = useState(false);
  const { by = '', steps = {}, keep, cards = [], given, paid = {} } = draft.levels ?? {};
  const { expires, type } = drafts.traitOf(draft, by) ?? {};
  const taken = [saved, draft].flatMap((d) => drafts.levelsOf(d).concat(d.levels?.cards ?? []));
  const fresh = freshName('level', taken);
  const set = (part: Partial<drafts.Levels>): void => change((work) => Object.assign(work.draft.levels ?? {}, part));
  const setName = (name: string, text: string): void => change((work) => rename(work.draft, `level.${name}`, text));
  const setStep = (name: string, n?: number): void => set({ steps: { ...steps, [name]: n } });
  const add = (): void => {
    setStep(fresh, 2 * Math.max(500, ...Object.values(steps).map((n) => n ?? 0)));
    setName(fresh, say('New level', '新等级'));
  };
  const rows = Object.keys(steps).map((name) => (
    <div key={name} class="row settings-pair" role="group" aria-label={levelName(draft, name)}>
      <Entry label={common.name} value={levelName(draft, name)} onChange={(text) => setName(name, text)} />
      <Figure label={t.from} value={steps[name]} onChange={(n) => setStep(name, n)} />
      <Button kind="quiet" icon={X} label={common.delete} disabled={Object.keys(steps).length < 2}
        onClick={() => change((work) => drafts.removeLevel(work, name))} />
    </div>
  ));
  const cardRows = cards.map((name) => (
    <div key={name} class="row settings-pair" role="group" aria-label={cardName(draft, name)}>
      <Entry label={w.card} value={cardName(draft, name)}
        onChange={(text) => change((work) => rename(work.draft, `card.${name}`, text))} />
      <Button kind="quiet" icon={X} label={common.delete}
        onClick={() => change((work) => drafts.removeCard(work, name))} />
    </div>
  ));
  const paidLines = Object.entries(paid).map(([name, counter]) => {
    const card = drafts.traitOf(draft, counter);
    return levelName(draft, name) + say(' · Paid · ', '，付费，') + (card ? counterWords(draft, card) : '');
  });
  const stored = [saved.levels?.keep === true && w.keep, given && w.given, ...paidLines].flatMap((line) => line || []);
  const bases = [...new Set([saved.levels?.by ?? by, 'growth', 'year_spend'])];
  return (
    <Card title={w.levels} hint={t.hint}>
      <div class="settings-grid">
        <Choice label={w.by} choices={bases.map((name) => [name, name ? traitName(draft, name) : common.none])}
          value={by} onChange={(name) => change((work) => drafts.chooseBasis(work, name))} />
        {expires?.at && !drafts.traitOf(saved, by) && (
          <Choice label={t.at} choices={Object.entries(ends).slice(1)} value={expires.at}
            onChange={(at) => change((work) => Object.assign(drafts.traitOf(work.draft, by)?.expires ?? {}, { at }))} />
        )}
      </div>
      {drafts.canKeep(draft) && (
        <Check label={w.rolling} checked={keep === 'rolling'}
          onChange={(on) => set({ keep: on ? 'rolling' : saved.levels?.keep === true || undefined })} />
      )}
      {type === 'counter' && <FirstRule {...props} counter={by} />}
      <StoredOrders {...props} />
      {rows}
      <NewRanking {...props} />
      {cardRows}
      {stored.length > 0 && (
        <Notice tone="plain">{[...stored, w.stored].map((line) => <p key={line}>{line}</p>)}</Notice>
      )}
      <div class="row">
        <Button icon={Plus} disabled={!by} onClick={add}>{t.add}</Button>
        <Button icon={Plus} disabled={!by || cards.length >= CARDS_MAX} onClick={() => setAdding(true)}>
          {t.card}
        </Button>
      </div>
      {adding && <CardDialog {...props} name={freshName('card', taken)} onClose={() => setAdding(false)} />}
    </Card>
  );
}
