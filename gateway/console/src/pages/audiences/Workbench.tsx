/** One audience, new or saved: its condition as rows and as text, who its members are, and what to do with them. */
import { ArrowRightLeft, ChevronLeft, Download, Save, Send, Tag, Trash2 } from 'lucide-preact';
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { titles } from '../../app/pages';
import { useSettled } from '../../core/load';
import { go, href } from '../../core/route';
import { may } from '../../core/session';
import { common, texts } from '../../core/texts';
import { valueName } from '../../core/words';
import { Editor } from '../../editor/Editor';
import type { Names } from '../../editor/names';
import { forgetValues } from '../../editor/vocabulary';
import { Button } from '../../ui/controls';
import { Badge } from '../../ui/data';
import { useKeptHeight } from '../../ui/height';
import { Card, Page } from '../../ui/layout';
import { Sentence } from '../../ui/Sentence';
import { toast } from '../../ui/states';
import { Builder } from './Builder';
import { exprOf, isRefusal, useCount } from './count';
import { useDraft } from './draft';
import { ExportDialog } from './ExportDialog';
import { HandoverDialog, handoverTraits } from './HandoverDialog';
import { Breakdown, CountCard } from './Insight';
import { Live } from './Live';
import { Members } from './Members';
import { Overlaps } from './Overlaps';
import { Reach } from './Reach';
import { DeleteDialog, type Saved, SaveDialog } from './saving';
import { TagDialog } from './TagDialog';
import { finished } from './tree';
import { Trend } from './Trend';

const t = texts({
  new: ['New audience', '新建人群'],
  changed: ['Unsaved changes', '有未保存的修改'],
  export: ['Export', '导出'],
  tag: ['Tag members', '批量打标'],
  handOver: ['Hand over', '客户交接'],
  campaign: ['Start a campaign', '发起活动'],
  ask: ['Ask a marketer or an admin to start the campaign.', '请联系会员运营或管理员发起活动。'],
  rules: ['Rules', '圈选规则'],
  code: ['The same as text, if you prefer to type', '表达式（高级，与上方规则同步）'],
  condition: ['Condition', '圈选条件'],
  blank: ['Fill in each place in the dashed rules. They do not count yet.', '虚线框内的规则暂不计入人数，填完才能保存或导出。'],
});

const PAUSE_MS = 350;

interface Props {
  names: Names;
  /** The text to begin with; of a saved audience, its definition. */
  start: string;
  opened?: Saved;
  /** Proposed for a new one. */
  proposal?: string;
  onSaved?: () => void;
}

export function Workbench({ names, start, opened, proposal, onSaved }: Props): JSX.Element {
  const name = opened?.name;
  const [text, setText] = useDraft(start);
  const [dialog, setDialog] = useState<'save' | 'delete' | 'export' | 'tag' | 'handover'>();
  const [round, setRound] = useState(0);
  const bench = useKeptHeight();
  const [typed, setTyped] = useState<string>();
  const counted = text === typed ? text : finished(text);
  const count = useCount(counted);
  const isSettled = useSettled(text, PAUSE_MS) === text;
  const answer = count.answer?.text === counted && !count.error ? count.answer : undefined;
  const shown = useRef(answer);
  if (answer && isSettled) shown.current = answer;

  const expr = exprOf(text);
  const type = (next: string): void => {
    setTyped(next);
    setText(next);
  };
  const close = (): void => setDialog(undefined);
  const afterSave = (saved: string): void => {
    close();
    if (saved !== name) return go('audiences', 'saved', saved);
    setText(expr);
    return onSaved?.();
  };
  const afterJob = (): void => {
    close();
    forgetValues();
    count.reload();
    setRound((n) => n + 1);
  };
  const insight = {
    expr: shown.current && exprOf(shown.current.text),
    members: shown.current?.count ?? 0,
    isOld: shown.current?.text !== counted,
    round,
    names,
  };
  // The count may be hours old, and a dialog says how many members it acts on.
  const button = (kind: 'save' | 'export' | 'tag' | 'handover') => ({
    disabled: !answer || counted !== text,
    onClick: () => {
      count.reload();
      setDialog(kind);
    },
  });
  const traits = handoverTraits(names.schema);
  const launch = (saved: string): void => (may('automate') ? go('campaigns', 'audience', saved) : toast(t.ask));
  const actions = (
    <>
      {name !== undefined && text !== start && <Badge tone="warn">{t.changed}</Badge>}
      {name !== undefined && may('define') && (
        <Button kind="quiet" icon={Trash2} label={common.delete} onClick={() => setDialog('delete')} />
      )}
      {name !== undefined && may('define') && (
        <Button icon={Send} disabled={text !== start} onClick={() => launch(name)}>
          {t.campaign}
        </Button>
      )}
      {may('tag') && (
        <Button icon={Tag} {...button('tag')}>
          {t.tag}
        </Button>
      )}
      {may('update') && traits.length > 0 && (
        <Button icon={ArrowRightLeft} {...button('handover')}>
          {t.handOver}
        </Button>
      )}
      {may('export') && (
        <Button icon={Download} {...button('export')}>
          {t.export}
        </Button>
      )}
      {may('define') && (
        <Button kind="primary" icon={Save} {...button('save')}>
          {common.save}
        </Button>
      )}
    </>
  );
  const back = (
    <a class="audiences-back" href={href('audiences')}>
      <ChevronLeft size={14} />
      {titles.audiences}
    </a>
  );
  const target = { expr, members: count.answer?.count ?? 0, isPartial: count.answer?.partial ?? false };
  return (
    <Page title={name ? valueName('segment', name) : (proposal ?? t.new)} hint={back} actions={actions}>
      <div ref={bench} class="audiences-bench">
        <CountCard text={counted} count={count} />
        <div class="audiences-main stack">
          <Card title={t.rules}>
            <Builder text={text} names={names} onChange={setText} />
            <div class="audiences-editor stack tight">
              <Sentence text={counted} />
              {counted !== text && <span class="muted small">{t.blank}</span>}
              <span class="muted small">{t.code}</span>
              <Editor
                label={t.condition}
                kind="condition"
                value={counted}
                onChange={type}
                error={isSettled && isRefusal(count.error) ? count.error : undefined}
                placeholder="tag(vip) and count(order, 30d) >= 2"
              />
            </div>
          </Card>
          <Members {...insight} />
          {name !== undefined && <Trend name={name} expr={start} />}
          {name !== undefined && <Overlaps name={name} expr={start} names={names} />}
        </div>
        <div class="audiences-side stack">
          <Reach {...insight} />
          <Breakdown {...insight} />
          {name !== undefined && may('watch') && <Live name={name} onChange={count.reload} />}
        </div>
      </div>
      {dialog === 'save' && (
        <SaveDialog {...{ expr, opened }} proposal={name ?? proposal} onClose={close} onSaved={afterSave} />
      )}
      {dialog === 'delete' && opened && <DeleteDialog opened={opened} onClose={close} />}
      {dialog === 'export' && (
        <ExportDialog {...target} name={text === start ? name : undefined} names={names} onClose={close} />
      )}
      {dialog === 'tag' && <TagDialog {...target} onClose={afterJob} />}
      {dialog === 'handover' && <HandoverDialog {...target} traits={traits} onClose={afterJob} />}
    </Page>
  );
}
