/** Adds and removes a person's tags. The usual ones need only a tap. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { isGuide } from '../../../core/session';
import { texts } from '../../../core/texts';
import { distinctName, meaningOf } from '../../../editor/values';
import { Field } from '../../../ui/controls';
import { Checks, type Choices } from '../../../ui/fields';
import { AdjustDialog, type AdjustProps } from './AdjustDialog';
import { mayAdjust } from './rights';
import { useKnownValues } from './TraitInput';

const OFFERED = 16;

const t = texts({
  title: ['Edit tags', '编辑标签'],
  usual: ['Present and usual tags', '已有和常用标签'],
  new: ['New tags', '新标签'],
  several: ['Put commas between several.', '多个标签用逗号分隔。'],
});

export function TagsDialog(props: AdjustProps & { tags: string[] }): JSX.Element {
  const { tags } = props;
  const known = useKnownValues('tag');
  const [ticked, setTicked] = useState(tags);
  const [typed, setTyped] = useState('');
  const offered = [...new Set([...tags, ...known.slice(0, OFFERED)])].filter((tag) => mayAdjust('tag', tag));
  const meant = typed.split(/[,，、]/).map((text) => meaningOf('tag', text, known));
  const doubt = meant.find((one) => one.doubt)?.doubt;
  const wanted = new Set([...ticked, ...meant.map(({ code }) => code)]);
  const add = [...wanted].filter((tag) => tag && !tags.includes(tag));
  const remove = tags.filter((tag) => offered.includes(tag) && !wanted.has(tag));
  const options: Choices = offered.map((tag) => [tag, distinctName('tag', tag, known)]);
  return (
    <AdjustDialog
      {...props}
      title={t.title}
      reasons={isGuide() ? [] : ['correction', 'customer_request', 'goodwill', 'other']}
      change={!doubt && add.length + remove.length > 0 ? { tags: { add, remove } } : null}
    >
      {options.length > 0 && <Checks title={t.usual} options={options} values={ticked} onChange={setTicked} />}
      <Field label={t.new} hint={doubt ?? t.several}>
        <input autocomplete="off" onInput={(event) => setTyped(event.currentTarget.value)} />
      </Field>
    </AdjustDialog>
  );
}
