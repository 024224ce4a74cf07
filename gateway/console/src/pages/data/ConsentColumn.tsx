/** Warns of a column whose yes and no are not recorded as consents, before and after its import. */
import type { JSX } from 'preact';
import { type Load, useAction } from '../../core/load';
import type { Schema } from '../../core/schema';
import { sentences, texts } from '../../core/texts';
import { Button } from '../../ui/controls';
import { Failure, Notice } from '../../ui/states';
import { PurposeOffer, Warning } from '../settings/Safeguards';
import { channelIn, isConsent, isUnrecorded, withConsentsOf } from './consents';
import { type Mapping, mappingOf, withMeaning } from './mapping';
import { previewBeginning, type Upload } from './routes';
import { work } from './work';

const t = texts({
  lost: [
    (name: string) => `“${name}” is not recorded as a consent. A tag stops no message to people who have said no.`,
    (name: string) => `“${name}”列没有记为授权。标签不能阻止消息发给已拒收的会员。`,
  ],
  use: ['Import it as a consent', '按授权导入该列'],
  again: ['Import this column again', '再次导入该列'],
  unclear: [
    (name: string) => `Choose in the menu of “${name}” whether its yes is a consent or an opt-out.`,
    (name: string) => `请在“${name}”的下拉菜单中选择：其中的“是”表示授权，还是表示退订。`,
  ],
  only: [
    'Only identities and consents are imported. Points, tags and other details stay as they are.',
    '本次只导入手机号、卡号等号码和授权，积分、标签和其他资料保持不变。',
  ],
  back: [
    'Choose the list of members again. Afterwards, the browser’s Back returns to your last page.',
    '请再次选择会员名单。导入完成后，点击浏览器的“后退”即可回到刚才的页面。',
  ],
  none: ['No column is a consent yet. Choose it in the column’s menu.', '还没有对应为授权的列，请在该列的下拉菜单中选择。'],
});

/** `mapping` absent: no file is chosen yet. */
export function OnlyConsents({ mapping }: { mapping?: Mapping }): JSX.Element {
  const lacks = mapping && !mapping.columns.some(isConsent);
  return <Notice tone={lacks ? 'warn' : 'accent'}>{sentences(lacks ? t.none : t.only, !mapping && t.back)}</Notice>;
}

interface Props {
  upload: Upload;
  mapping: Mapping;
  schema: Load<Schema>;
  isImported?: boolean;
  /** Gets the mapping with the consents. */
  onMapped: (mapping: Mapping) => void;
}

export function ConsentColumn({ upload, mapping, schema, isImported, onMapped }: Props): JSX.Element | null {
  const column = mapping.columns.find(isUnrecorded);
  const channel = column ? channelIn(column) : '';
  const consent = schema.data?.consents?.find((name) => name === `marketing.${channel}`);
  const remap = useAction(async (name: string, to: string) => {
    const guessed = withConsentsOf(mapping, mappingOf(await previewBeginning(upload, '')));
    if (work.value?.upload !== upload) return;
    const { role, target } = guessed.columns.find((one) => one.name === name) ?? {};
    // A tag shows the sense of the column. The user must choose that of a skipped one.
    if (role === 'tag') {
      const meaning = `${target === 'opted_out' ? 'optout' : 'consent'} ${to}`;
      onMapped({ ...withMeaning(guessed, name, meaning), options: guessed.options });
    } else {
      onMapped(guessed);
    }
  });
  if (!column || !schema.data) return null;
  const onAdded = (added: string): void => {
    schema.reload();
    if (!isImported) remap.run(column.name, added);
  };
  const offer = (to: string): JSX.Element =>
    column.role === 'skip' && !isImported ? (
      <p>{t.unclear(column.name)}</p>
    ) : (
      <div>
        <Button little busy={remap.isBusy} onClick={() => remap.run(column.name, to)}>
          {isImported ? t.again : t.use}
        </Button>
      </div>
    );
  return (
    <Warning>
      <p>{t.lost(column.name)}</p>
      {consent ? offer(consent) : <PurposeOffer schema={schema.data} channel={channel} onAdded={onAdded} />}
      {remap.error && <Failure error={remap.error} />}
    </Warning>
  );
}
