/** What only the operator knows of a file: whether it is history, and when its balances were exported. */
import type { JSX } from 'preact';
import type { Schema } from '../../core/schema';
import { texts } from '../../core/texts';
import { valueName } from '../../core/words';
import { Field } from '../../ui/controls';
import { Choice } from '../../ui/fields';
import { Card } from '../../ui/layout';
import type { Mapping } from './mapping';
import { type Work, work } from './work';

const t = texts({
  choose: ['Choose…', '请选择…'],
  open: ['Answer the questions first.', '请先回答问题。'],
  kind: ['History or news?', '历史数据还是新数据？'],
  history: ['History: old members or old orders', '历史数据：老会员或历史订单'],
  news: ['News: it has just happened', '新数据：刚刚发生'],
  unknown: ['These rows may start automations.', '这些数据可能触发自动化。'],
  quiet: ['The rows let nobody enter an automation: no gift, no message.', '这些数据不会触发自动化：不赠送，不发消息。'],
  loud: ['People who now match get the gifts and messages.', '符合条件的客户将收到赠送和消息。'],
  months: [
    'Old orders that come as news may be booked today, if their month is closed.',
    '历史订单如按新数据导入，而所在月份已结账，可能会计入今天。',
  ],
  names: [(names: string) => `Automations: ${names}.`, (names: string) => `自动化：${names}。`],
  asOf: ['When were the balances exported?', '余额是何时导出的？'],
  inside: [
    'In the cluster’s time. Earlier orders’ points are inside the balances, and later ones are added.',
    '按集群时区填写。此前订单的积分已包含在余额中，此后的积分另行累加。',
  ],
});

export interface Asked {
  automations?: string[];
  /** The rows' event has entries, so that old rows change closed months. */
  ofMonths: boolean;
  ofBalances: boolean;
  /** As obstacleOf gives it. */
  obstacle?: string;
}

/** Without automations and balances, no answer is required. */
export function useQuestions(at: Work, mapping: Mapping, schema?: Schema, automations?: string[]): Asked {
  const ofMonths = schema?.events.some(({ name, entries }) => entries && name === mapping.options.event) ?? false;
  const ofBalances = mapping.columns.some(({ role }) => role === 'balance');
  const isOpen = (automations && at.isBackfill === undefined) || (ofBalances && !at.asOf);
  return { automations, ofMonths, ofBalances, obstacle: isOpen ? t.open : undefined };
}

interface QuestionProps {
  label: string;
  hint: string;
  yes: string;
  no: string;
  answer?: boolean;
  onAnswer: (answer: boolean) => void;
}

function Question({ yes, no, answer, onAnswer, ...field }: QuestionProps): JSX.Element {
  const choices: [string, string][] = [
    ['true', yes],
    ['false', no],
  ];
  return (
    <Choice
      {...field}
      value={String(answer ?? '')}
      choices={answer === undefined ? [['', t.choose], ...choices] : choices}
      onChange={(value) => onAnswer(value === 'true')}
    />
  );
}

export const automationsText = (names: string[], isBackfill?: boolean): string =>
  (isBackfill === undefined ? t.unknown : isBackfill ? t.quiet : t.loud) +
  (names.length ? ` ${t.names(names.map((name) => valueName('automation', name)).join(', '))}` : '');

export function Questions({ at, asked }: { at: Work; asked: Asked }): JSX.Element | null {
  const { automations, ofMonths, ofBalances } = asked;
  if (!automations && !ofMonths && !ofBalances) return null;
  return (
    <Card>
      <div class="data-setup">
        {(automations || ofMonths) && (
          <Question
            label={t.kind}
            hint={automations ? automationsText(automations, at.isBackfill) : t.months}
            yes={t.history}
            no={t.news}
            answer={at.isBackfill}
            onAnswer={(isBackfill) => work.set({ ...at, isBackfill })}
          />
        )}
        {ofBalances && (
          <Field label={t.asOf} hint={t.inside}>
            <input
              type="datetime-local"
              value={at.asOf ?? ''}
              onInput={(event) => work.set({ ...at, asOf: event.currentTarget.value })}
            />
          </Field>
        )}
      </div>
    </Card>
  );
}
