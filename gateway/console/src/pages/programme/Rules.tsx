/** The form Earning rules: each rule as a sentence, and the dialog that writes one. */
import { Plus } from 'lucide-preact';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { dateBefore } from '../../core/days';
import { isBirthday } from '../../core/guesses';
import { common, texts } from '../../core/texts';
import { fieldName } from '../../core/words';
import { Button, Dialog } from '../../ui/controls';
import { Check, Checks, Choice, type Choices } from '../../ui/fields';
import { Card } from '../../ui/layout';
import { Notice } from '../../ui/states';
import * as drafts from './draft';
import { Day, Figure, FirstRule, type FormProps, Tests } from './inputs';
import * as words from './sentences';
import { isUnfinished } from './where';

const { w } = words;
const t = texts({
  hint: ['Rules add up: double points are a second rule.', '各条规则叠加计算。如需会员日双倍积分，再加一条规则即可。'],
  add: ['New rule', '新建规则'],
  end: ['End today', '今日结束'],
  begun: ['The old rule ends today, and the new one begins tomorrow.', '原规则今日结束，修改后的规则明日生效。'],
  event: ['Event', '事件'],
  counter: ['It gives', '发放'],
  of: ['It earns on', '计算依据'],
  fixed: ['Each event', '每笔固定数量'],
  per: ['For each full (optional)', '每满多少（可不填）'],
  gain: ['How many', '发放数量'],
  from: ['First day', '开始日期'],
  until: ['Last day (optional)', '结束日期（可不填）'],
  when: ['Members’ day', '会员日'],
  any: ['Any day', '不限'],
  days: ['Days of the month', '每月指定日期'],
  weekdays: ['Days of the week', '每周指定日期'],
  level: ['Only these levels (optional)', '仅限这些等级（可不选）'],
  if: ['Conditions on the member', '会员条件'],
});

const DAYS = Array.from({ length: 31 }, (_, i) => String(i + 1));
const named = (names: string[], nameOf: (name: string) => string): Choices =>
  [...new Set(names)].map((name) => [name, nameOf(name)]);

function basesOf(draft: drafts.Draft, event: string, chosen?: string): Choices {
  const { fields = {}, lines = {}, spread } = drafts.eventOf(draft, event);
  const numbers = (all: typeof fields): string[] => Object.keys(all).filter((n) => drafts.isNumber(all[n]));
  const ofLines = numbers(lines).concat(spread ?? []).map((name) => `line.${name}`);
  return named(numbers(fields).concat(ofLines, chosen ?? []), (name) => words.pathName(`${event}.${name}`));
}

type Opened = [event: string, old?: drafts.Rule];

function RuleDialog({ opened, onClose, ...props }: FormProps & { opened: Opened; onClose: () => void }): JSX.Element {
  const { draft, today, change } = props;
  const [points, order, old] = [drafts.pointsOf(draft), drafts.orderOf(draft), opened[1]];
  const [event, setEvent] = useState(opened[0]);
  const [rule, setRule] = useState(old ?? drafts.plainRule(draft, points, today));
  const { days, weekdays, birthday } = rule;
  const set = (part: Partial<drafts.Rule>): void => setRule({ ...rule, ...part });
  const gain = rule.rate ?? rule.gives;
  const setGain = (of?: string, per?: number, n?: number): void =>
    set(of && per === undefined ? { of, per, rate: n, gives: undefined } : { of, per, rate: undefined, gives: n });
  const chooseEvent = (name: string): void => {
    setEvent(name);
    setRule({ counter: rule.counter, gives: 1, from: rule.from });
  };
  const born = drafts.eventOf(draft, event).earn?.find((other) => other.birthday)?.birthday?.of ??
    draft.traits.find(isBirthday)?.name ?? 'birth';
  const hasBegun = old && drafts.hasBegun(props, event, old);
  const counters = draft.traits.filter(({ type }) => type === 'counter').map(({ name }) => name);
  const run = (): void => {
    change((work) => (old ? drafts.replaceRule(work, event, old, rule) : drafts.addRule(work.draft, rule, event)));
    onClose();
  };
  const disabled = (days ?? weekdays)?.length === 0 || isUnfinished(rule.where) || isUnfinished(rule.if);
  return (
    <Dialog wide title={old ? w.edit : t.add} confirm={{ text: w.ok, run, disabled }} onClose={onClose}>
      <div class="programme-grid">
        {!old && (
          <Choice label={t.event} choices={named([order, ...Object.keys(draft.events)], fieldName)} value={event}
            onChange={chooseEvent} />
        )}
        <Choice label={t.of} choices={[...basesOf(draft, event, rule.of), ['', t.fixed]]} value={rule.of ?? ''}
          onChange={(of) => setGain(of || undefined, undefined, gain)} />
        {rule.of && <Figure step="any" label={t.per} value={rule.per} onChange={(n) => setGain(rule.of, n, gain)} />}
        <Choice label={t.counter} choices={named([points, ...counters], (name) => words.traitName(draft, name))}
          value={rule.counter} onChange={(counter) => set({ counter })} />
        <Figure required step={rule.gives ? undefined : 'any'} label={t.gain} value={gain}
          onChange={(n) => setGain(rule.of, rule.per, n)} />
        {!hasBegun && <Day required label={t.from} value={rule.from} onChange={(from) => set({ from })} />}
        <Day label={t.until} min={hasBegun ? dateBefore(today, -1) : rule.from} value={rule.until}
          onChange={(until) => set({ until })} />
        <Choice label={t.when} choices={[['', t.any], ['days', t.days], ['weekdays', t.weekdays]]}
          value={days ? 'days' : weekdays ? 'weekdays' : ''}
          onChange={(key) => set({ days: undefined, weekdays: undefined, ...(key && { [key]: [] }) })} />
      </div>
      {days && (
        <Checks title={t.days} options={named(DAYS, String)} values={days.map(String)}
          onChange={(chosen) => set({ days: chosen.map(Number) })} />
      )}
      {weekdays && (
        <Checks title={t.weekdays} options={named(words.WEEKDAYS, words.weekdayName)} values={weekdays}
          onChange={(chosen) => set({ weekdays: chosen })} />
      )}
      {(event === order || draft.events[event]?.key) && (
        <div class="stack" key={event}>
          {draft.levels && (
            <Checks title={t.level} options={named(drafts.levelsOf(draft), (name) => words.levelName(draft, name))}
              values={rule.level ?? []} onChange={(level) => set({ level: level.length ? level : undefined })} />
          )}
          <div class="row">
            <Check label={w.first} checked={!!rule.first} onChange={(isOn) => set({ first: isOn || undefined })} />
            {(['day', 'month'] as const).map((span) => (
              <Check key={span} label={w[span]} checked={birthday?.in === span}
                onChange={(isOn) => set({ birthday: isOn ? { ...birthday, of: born, in: span } : undefined })} />
            ))}
            {birthday && (
              <Check label={w.once} checked={!!birthday.once}
                onChange={(isOn) => set({ birthday: { ...birthday, once: isOn ? 'year' : undefined } })} />
            )}
          </div>
          <Tests label={t.if} subjects={words.memberSubjects(draft)} value={rule.if} onChange={(v) => set({ if: v })} />
        </div>
      )}
      <Tests key={`${event}.${rule.of}`} label={w.where} subjects={words.eventSubjects(draft, event, rule.of)}
        value={rule.where} onChange={(where) => set({ where })} />
      {!disabled && <Notice tone="accent">{words.ruleWords(draft, event, rule)}</Notice>}
      {hasBegun && <p class="muted">{t.begun}</p>}
    </Dialog>
  );
}

export function Rules(props: FormProps): JSX.Element {
  const { draft, today, change } = props;
  const [opened, open] = useState<Opened>();
  const rows = drafts.rulesOf(draft).map(([event, rule], i) => {
    const hasBegun = drafts.hasBegun(props, event, rule);
    const isOver = hasBegun && rule.until !== undefined && rule.until <= today;
    const sentence = words.ruleWords(draft, event, rule);
    return (
      <div key={i} class={`row programme-item ${isOver ? 'muted' : ''}`} role="group" aria-label={sentence}>
        <div class="grow">{sentence}<p class="muted small">{words.spanWords(rule)}</p></div>
        {!isOver && <Button little onClick={() => open([event, rule])}>{w.edit}</Button>}
        {!(isOver && rule.until === today && rule.from < today) && (
          <Button little onClick={() => change((work) => drafts.replaceRule(work, event, rule))}>
            {hasBegun && !isOver ? t.end : common.delete}
          </Button>
        )}
      </div>
    );
  });
  const add = <Button icon={Plus} onClick={() => open([drafts.orderOf(draft)])}>{t.add}</Button>;
  return (
    <Card title={w.rules} hint={t.hint} actions={add}>
      <FirstRule {...props} counter={drafts.pointsOf(draft)} />
      {rows}
      {opened && <RuleDialog {...props} opened={opened} onClose={() => open(undefined)} />}
    </Card>
  );
}
