/** A definition in the page's words, for the two sides of a conflict. Equal definitions give equal lines. */
import type { Lines } from '../../core/saving';
import { common, texts } from '../../core/texts';
import type { Names } from '../../editor/names';
import { CODE, sentenceOf } from '../../editor/sentence';
import type { Definition } from './answers';
import { draftOf, type StepDraft } from './draft';
import { entryTitle, laneName, startText } from './Journey';
import { countedName, froms, onces, quantityText, stepName, stepText, words } from './parts';
import { allSteps } from './tree';

const t = texts({
  draft: [(start: string) => `A draft (${start})`, (start: string) => `草稿（${start}）`],
  budget: ['Budget', '预算'],
  order: ['Order of the steps', '步骤顺序'],
  step: [(name: string) => `Step “${name}”`, (name: string) => `步骤“${name}”`],
  wait: [(time: string) => `after ${time}`, (time: string) => `等待 ${time}`],
});

export const stepTitle = (name: string): string => t.step(stepName(name));

/** The cluster stores 120min as 2h. */
const lengthOf = (time = ''): string =>
  time && quantityText(time.replace(/^(\d+)min$/, (all, n: string) => (Number(n) % 60 ? all : `${Number(n) / 60}h`)));

const orderOf = (steps: StepDraft[]): string =>
  steps.map(({ name, lanes = [] }) => [stepName(name), ...lanes.map((one) => `(${orderOf(one.steps)})`)].join(' '))
    .join(' → ');

export function linesOf(name: string, definition: Definition, names: Names): Lines {
  const draft = draftOf(name, definition);
  const say = (text: string): string => sentenceOf(text, names).replaceAll(CODE, '');
  const start = startText(draft.at ?? '');
  const stepLine = (step: StepDraft): [string, string] => {
    const parts = [step.wait && t.wait(lengthOf(step.wait)), step.send, stepText(step, say)];
    return [stepTitle(step.name), [...parts, ...(step.lanes ?? []).map(laneName)].filter(Boolean).join(' · ')];
  };
  return [
    [common.name, draft.title],
    [entryTitle(draft), say(draft.when)],
    [words.at, start && !definition.at ? t.draft(start) : start],
    [words.once, onces[draft.once]],
    [words.from, froms[draft.from]],
    [words.starts, draft.starts ?? ''],
    [words.ends, draft.ends ?? ''],
    [words.rest, lengthOf(draft.rest)],
    [words.brake, draft.brake ?? ''],
    [words.control, `${draft.control}%`],
    [t.budget, draft.budget && `${countedName(draft.counter ?? 'points')} ${draft.budget}`],
    [words.take_back, lengthOf(draft.take_back)],
    [words.exit, draft.exit && say(draft.exit)],
    [t.order, orderOf(draft.steps)],
    ...allSteps(draft.steps).map(stepLine),
  ];
}
