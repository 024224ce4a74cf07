/** Defines or edits a computed trait, and shows its distribution before it is saved. */
import type { ComputedTraits } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { get } from '../../core/api';
import type { Catalogue } from '../../core/catalogue';
import * as format from '../../core/format';
import { useAction } from '../../core/load';
import { FieldError, type Lines, useSave } from '../../core/saving';
import { common, texts } from '../../core/texts';
import { Editor } from '../../editor/Editor';
import { Dialog, Field } from '../../ui/controls';
import { Bars } from '../../ui/data';
import { Loaded, toast } from '../../ui/states';
import { useEdit } from '../automations/Entrants';
import { groupNamer } from './cells';
import { readDistribution } from './distribution';
import { errorIn, type Figures, useAnswer } from './query';

const t = texts({
  define: ['New computed trait', '新建计算标签'],
  edit: [(name: string) => `Edit ${name}`, (name: string) => `编辑 ${name}`],
  nameHint: [
    'Letters of any script, digits and _, with no digit first.',
    '可使用中英文、数字和下划线，不能以数字开头。',
  ],
  taken: ['A computed trait has this name already. Choose another.', '已有同名的计算标签，请换一个名称。'],
  definition: ['Definition', '计算规则'],
  effect: [
    'Saving changes all segments, traits and webhooks that use it, at once.',
    '保存后，所有用到它的人群、标签和推送都会立即随之变化。',
  ],
  preview: ['Preview', '分布预览'],
  waiting: ['The members appear here by their values while you type.', '输入规则后，这里会实时显示会员的分布。'],
  nobody: ['There are no members yet.', '暂无会员。'],
  some: [
    (n: number, all: string) => `The first ${n} of ${all} values.`,
    (n: number, all: string) => `共 ${all} 个取值，仅显示前 ${n} 个。`,
  ],
  saved: [(name: string) => `Saved ${name}.`, (name: string) => `已保存 ${name}。`],
});

export interface TraitDraft {
  name: string;
  measure: string;
  /** 0: it is new. */
  version: number;
}

export const traitPath = (name: string): string => `/v1/traits/${encodeURIComponent(name)}`;

export async function readTrait(name: string): Promise<{ version: number; lines: Lines } | null> {
  const [trait] = (await get<ComputedTraits>(traitPath(name))).traits;
  return trait ? { version: trait.version, lines: [[t.definition, trait.measure]] } : null;
}

function Distribution({ catalogue, figures }: { catalogue: Catalogue; figures: Figures }): JSX.Element {
  const { rows, groups, count } = figures;
  const name = groupNamer(catalogue, figures.columns[0] ?? '');
  if (count === 0) return <p class="muted">{t.nobody}</p>;
  return (
    <>
      <Bars rows={rows.map((row) => ({ label: name(row[0]), value: Number(row.at(-1)) }))} whole={count} />
      {groups > rows.length && <p class="muted small">{t.some(rows.length, format.number(groups))}</p>}
    </>
  );
}

interface TraitDialogProps {
  catalogue: Catalogue;
  draft: TraitDraft;
  onSaved: () => void;
  onClose: () => void;
}

export function TraitDialog({ catalogue, draft, onSaved, onClose }: TraitDialogProps): JSX.Element {
  const [typedName, setName] = useState(draft.name);
  const [measure, setMeasure] = useState(draft.measure);
  const name = typedName.trim();
  const isBlank = !measure.trim();
  const preview = useAnswer(isBlank ? null : (signal) => readDistribution(measure, signal), [measure]);
  const mistake = errorIn(preview, 'by');
  const isNew = draft.version === 0;
  const isTaken = isNew && catalogue.traits.some((trait) => trait.name === name);
  const edit = useEdit(traitPath(name), { measure });
  const taken = (): Error => new FieldError(common.name, t.taken);
  const store = useSave({ version: draft.version, read: () => readTrait(name), taken });
  const save = useAction(async () => {
    if (!isNew && (await edit.ask())) return;
    await store([[t.definition, measure]], edit.save);
    toast(t.saved(name));
    onSaved();
  });
  const confirm = { ...save, text: common.save, disabled: !name || isBlank || isTaken || mistake !== undefined };
  return (
    <Dialog wide title={isNew ? t.define : t.edit(name)} confirm={confirm} onClose={onClose}>
      {isNew && (
        <Field label={common.name} hint={t.nameHint} fault={isTaken ? t.taken : undefined}>
          <input value={typedName} aria-invalid={isTaken} onInput={(event) => setName(event.currentTarget.value)} />
        </Field>
      )}
      <div class="field">
        <span class="field-label">{t.definition}</span>
        <Editor label={t.definition} kind="measure" value={measure} onChange={setMeasure} error={mistake} />
        {!isNew && <span class="muted small">{t.effect}</span>}
      </div>
      {edit.notice}
      <section
        class={`stack tight reports-preview reports-answer ${mistake ? 'stale' : ''}`}
        aria-label={t.preview}
        aria-busy={preview.isLoading}
      >
        <h3>{t.preview}</h3>
        {(isBlank || mistake) && !preview.data && <p class="muted">{t.waiting}</p>}
        <Loaded load={mistake ? { ...preview, error: undefined } : preview}>
          {(figures) => <Distribution catalogue={catalogue} figures={figures} />}
        </Loaded>
      </section>
    </Dialog>
  );
}
