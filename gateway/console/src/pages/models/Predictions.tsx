/** The page: #/predictions has the templates and the list, and #/predictions/NAME one prediction. */
import { ChevronLeft, Plus, Users } from 'lucide-preact';
import type { Count, Prediction, Predictions as All } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { titles } from '../../app/pages';
import { post, send } from '../../core/api';
import * as format from '../../core/format';
import { useAction, useLoad, useSettled } from '../../core/load';
import { modelPath, readPredictions } from '../../core/models';
import { go, href, type PageProps } from '../../core/route';
import { openSelection } from '../../core/selection';
import { may } from '../../core/session';
import { common, texts } from '../../core/texts';
import { operatorName } from '../../editor/phrases';
import { quoted } from '../../editor/tokens';
import { readNames } from '../../editor/vocabulary';
import { Button } from '../../ui/controls';
import { Badge, type Column, Facts, Table } from '../../ui/data';
import { Card, Page } from '../../ui/layout';
import { Sentence } from '../../ui/Sentence';
import { Empty, Failure, Loaded, Notice } from '../../ui/states';
import { Select } from '../audiences/inputs';
import { Actions, consentFact, pauseFor, titleOf, Training } from './parts';
import { PredictionDialog, type Template, templates, templatesOf, terms } from './PredictionDialog';
import { PredictionTest } from './Tests';

const t = texts({
  hint: [
    'A chance in percent for each member, learned from your own orders. It works like any computed trait.',
    '根据您自己的订单，算出每位会员的概率，可像计算标签一样用于人群、报表和自动化。',
  ],
  empty: ['No predictions yet', '还没有预测'],
  state: ['State', '状态'],
  definition: ['Definition', '预测设置'],
  code: ['Name in expressions', '表达式中的名称'],
  audience: ['Make an audience', '按概率圈选人群'],
  chance: ['Chance', '概率'],
  side: ['Comparison', '比较方式'],
  members: [(n: string) => `Members: ${n}`, (n: string) => `共 ${n} 人`],
  open: ['Open as an audience', '建为人群'],
  control: [
    'Likely buyers may buy without a coupon, and likely leavers may leave despite one. ' +
      'Give your campaign a control group to see what it adds.',
    '本来就会买的人，不发券也可能购买；要流失的人，发券也未必留下。建议在活动中设置对照组，看清真实效果。',
  ],
  first: ['The first version waits, because people would enter an automation at once.', '首个版本会使客户立即进入自动化，确认后才会采用。'],
  waits: [
    (n: string) => `A new version moves the chances by ${n} points on average. An automation uses them, so it waits.`,
    (n: string) => `新版本使概率平均变化 ${n} 个百分点。有自动化在使用此预测，确认后才会采用。`,
  ],
  accept: ['Accept', '确认采用'],
});

const states = texts({
  untrained: ['Not trained yet', '待训练'],
  training: ['Training', '训练中'],
  failed: ['Training failed', '训练失败'],
  refused: ['Failed its test', '未通过检验'],
  waiting: ['A version waits', '新版本待确认'],
  scorecard: ['In use', '使用中'],
  simple: ['In use, with one measure', '使用中（单项指标）'],
});

const PAUSE_MS = 200;

function State({ model: { run, waiting, failure, state } }: { model: Prediction }): JSX.Element {
  const word = run ? 'training' : waiting ? 'waiting' : failure ? 'failed' : state;
  const tone = /train/.test(word) ? 'plain' : /scorecard|simple/.test(word) ? 'good' : 'warn';
  return <Badge tone={tone}>{states[word]}</Badge>;
}

/** The slider begins near the chances of the top fifth, because a rare target leaves nobody above 50. */
function Slider({ model }: { model: Prediction }): JSX.Element {
  const report = model.in_use?.report.prediction;
  const test = model.state === 'simple' ? report?.single : report?.scorecard;
  const [percent, setPercent] = useState(Math.floor(100 * (test?.tenths[8]?.expected ?? 0.5)));
  const [sign, setSign] = useState('>=');
  const expr = `${quoted(model.name)} ${sign} ${percent}`;
  const isMoving = useSettled(expr, PAUSE_MS) !== expr;
  const read = (signal: AbortSignal): Promise<Count> => post('/v1/segments/count', { expr }, signal);
  const count = useLoad(isMoving ? null : read, [expr], { keep: true });
  const signs = ['>=', '<'].map((one): [string, string] => [one, operatorName(one, 'number')]);
  const open = (): void => openSelection({ name: `${titleOf(model)} ${sign.replace('>=', '≥')} ${percent}%`, expr });
  return (
    <Card title={t.audience}>
      <div class="stack" aria-busy={isMoving || count.isLoading}>
        <div class="row">
          {t.chance}
          <Select label={t.side} value={sign} options={signs} onChange={setSign} />
          <input type="range" class="models-slider" aria-label={t.chance} min={0} max={100} value={percent}
            onInput={(event) => setPercent(event.currentTarget.valueAsNumber)} />
          <strong>{percent}%</strong>
        </div>
        <Loaded load={count}>{(data) => <p class="models-headline">{t.members(format.number(data.count))}</p>}</Loaded>
        <div><Button kind="primary" icon={Users} onClick={open}>{t.open}</Button></div>
        <Notice tone="plain">{t.control}</Notice>
      </div>
    </Card>
  );
}

function One({ model, page, onChanged }: { model: Prediction; page: All; onChanged: () => void }): JSX.Element {
  const { name, definition, waiting, in_use, reports: [newest] } = model;
  const acceptPath = `${modelPath('predictions', name)}/accept?ended_ms=${waiting?.report.ended_ms ?? 0}`;
  const accept = useAction(async () => {
    await send('POST', acceptPath).finally(onChanged);
  });
  const back = <a class="audiences-back" href={href('predictions')}><ChevronLeft size={14} />{titles.predictions}</a>;
  const actions = may('define') && <Actions kind="predictions" model={model} onChanged={onChanged} />;
  const button = may('automate') && <Button little busy={accept.isBusy} onClick={accept.run}>{t.accept}</Button>;
  const moved = format.number(waiting?.report.prediction?.moved ?? 0, 1);
  return (
    <Page title={titleOf(model)} hint={back} actions={actions}>
      <Training model={model} page={page} />
      {waiting && <Notice tone="warn" action={button}>{in_use ? t.waits(moved) : t.first}</Notice>}
      {waiting && accept.error && <Failure error={accept.error} />}
      <div class="columns">
        {in_use && <Slider key={in_use.report.ended_ms} model={model} />}
        <Card title={t.definition}>
          <Facts facts={[
            [t.state, <State model={model} />],
            [terms.within, terms.days(parseInt(definition.within))],
            [terms.will, <Sentence text={definition.will ?? ''} />],
            [terms.for, <Sentence text={definition.for ?? ''} />],
            consentFact(model),
            [t.code, <code>{quoted(name)}</code>],
          ]} />
        </Card>
      </div>
      {newest?.prediction && <PredictionTest report={newest.prediction} />}
    </Page>
  );
}

function Templates({ onSaved }: { onSaved: (name: string) => void }): JSX.Element {
  const load = useLoad(readNames, []);
  const [chosen, setChosen] = useState<Template>();
  const close = (): void => setChosen(undefined);
  return (
    <Loaded load={load}>
      {(names) => (
        <div class="row">
          {templatesOf(names).map((one) => (
            <Button key={one} icon={Plus} onClick={() => setChosen(one)}>{templates[one]}</Button>
          ))}
          {chosen && <PredictionDialog names={names} template={chosen} onSaved={onSaved} onClose={close} />}
        </div>
      )}
    </Loaded>
  );
}

export function Predictions({ parts: [name] }: PageProps): JSX.Element {
  const load = useLoad(readPredictions, [name], { againAfter: (all) => pauseFor(all.predictions) });
  const model = load.data?.predictions.find((one) => one.name === name);
  if (load.data && model) return <One key={name} model={model} page={load.data} onChanged={load.reload} />;
  const columns: Column<Prediction>[] = [
    { title: common.name, cell: (one) => <a href={href('predictions', one.name)}>{titleOf(one)}</a> },
    { title: terms.will, wideOnly: true, cell: ({ definition }) => <Sentence text={definition.will ?? ''} /> },
    { title: t.state, cell: (one) => <State model={one} /> },
  ];
  const listOf = ({ predictions: rows }: All): JSX.Element =>
    rows.length > 0 ? <Table label={titles.predictions} columns={columns} rows={rows} /> : <Empty title={t.empty} />;
  const onSaved = (saved: string): void => (saved === name ? load.reload() : go('predictions', saved));
  return (
    <Page title={titles.predictions} hint={t.hint}>
      {may('define') && load.data && <Templates onSaved={onSaved} />}
      <Card flush><Loaded load={load}>{listOf}</Loaded></Card>
    </Page>
  );
}
