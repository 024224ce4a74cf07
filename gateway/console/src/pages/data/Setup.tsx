/** A chosen file: what it adds up to, its mapping beside the preview, and the button that imports it. */
import { Download, FileSpreadsheet, FolderOpen, Play, X } from 'lucide-preact';
import type { JSX } from 'preact';
import { useMemo, useRef } from 'preact/hooks';
import { ApiError, partsOfError, download } from '../../core/api';
import * as format from '../../core/format';
import { type Load, useAction, useLoad } from '../../core/load';
import { hasCode } from '../../core/parts';
import { href } from '../../core/route';
import { type Schema, useSchema } from '../../core/schema';
import { texts } from '../../core/texts';
import { tableName } from '../../core/words';
import { Button, Field } from '../../ui/controls';
import { Choice } from '../../ui/fields';
import { Card } from '../../ui/layout';
import { Failure, Loaded, Loading, Notice, toast } from '../../ui/states';
import { Picker } from '../audiences/Picker';
import { type Check, judgedOf, useCheck } from './check';
import { Columns } from './Columns';
import { ConsentColumn, OnlyConsents } from './ConsentColumn';
import { onlyConsents } from './consents';
import { decide, withDecisions } from './decisions';
import { ExpectedField } from './Expected';
import { Details } from './Findings';
import { fileOf, type Mapping, mappingOf, placeOf, withEdit, withOption } from './mapping';
import { Questions, useQuestions } from './Questions';
import { Settings } from './Settings';
import { type Preview, preview, previewBeginning, type Upload } from './routes';
import { Rows } from './Rows';
import { obstacleOf, Verdict } from './Verdict';
import { plain } from './wording';
import { putAway, start, type Work, work } from './work';

const t = texts({
  sheet: ['Sheet', '工作表'],
  encoding: ['Encoding', '编码'],
  auto: ['Automatic', '自动识别'],
  other: ['Another file', '更换文件'],
  columns: ['Columns', '字段对应'],
  columnsHint: ['Guessed from names and values. Correct what is wrong.', '已根据列名和取值自动匹配，请核对并修改。'],
  load: ['Load a mapping', '载入对应关系'],
  save: ['Save the mapping', '保存对应关系'],
  loaded: ['The mapping is loaded.', '已载入对应关系。'],
  unfit: ['That mapping does not fit this file.', '该对应关系不适用于此文件。'],
  source: ['Source', '来源'],
  sourceHint: ['The channel of these rows, such as crm or tmall.', '这些数据所属的渠道，例如会员系统或天猫。'],
  reading: ['Sending and checking the whole file…', '正在上传并检查整个文件…'],
  tables: [
    'This tab takes members and orders. Upload a list of products, shops or the like on its own tab:',
    '此处导入会员和订单。商品、门店等资料请到对应的页签上传：',
  ],
  start: ['Start the import', '开始导入'],
});

const ENCODINGS = ['UTF-8', 'GB18030', 'Big5', 'UTF-16LE', 'Shift_JIS', 'EUC-KR', 'Windows-1252'];

/** A file without sheets has an encoding to choose. */
export function SheetChoice(props: { upload: Upload; sheets: string[]; onChange: (part: Partial<Upload>) => void }) {
  const { upload, sheets, onChange } = props;
  const [name, names] = sheets.length ? (['sheet', sheets] as const) : (['encoding', ENCODINGS] as const);
  return (
    <Choice
      label={t[name]}
      value={upload[name]}
      choices={[['', t.auto], ...names.map((one): [string, string] => [one, one])]}
      onChange={(value) => onChange({ [name]: value })}
    />
  );
}

function FileBar({ at, sheets }: { at: Work; sheets: string[] }): JSX.Element {
  const { upload, isForConsents } = at;
  const change = (part: Partial<Upload>): void =>
    work.set({ upload: { ...upload, ...part }, corrects: false, isForConsents });
  return (
    <div class="card data-file">
      <FileSpreadsheet size={28} strokeWidth={1.5} />
      <div class="grow">
        <strong>{upload.file.name}</strong>
        <div class="muted small">{format.bytes(upload.file.size)}</div>
      </div>
      <ExpectedField
        value={upload.expected}
        onChange={(expected) => work.set({ ...at, upload: { ...upload, expected } })}
      />
      <SheetChoice upload={upload} sheets={sheets} onChange={change} />
      <Button icon={X} onClick={putAway}>
        {t.other}
      </Button>
    </div>
  );
}

function MappingFile({ at, mapping }: { at: Work; mapping: Mapping }): JSX.Element {
  const input = useRef<HTMLInputElement>(null);
  const load = useAction(async (file: File) => {
    const answer = await previewBeginning(at.upload, (await file.slice(0, 1 << 20).text()) || ' ');
    const { problem, problem_parts } = answer;
    if (problem) throw new Error(plain(problem, problem_parts).replace(/^mapping/, () => file.name));
    if (work.value?.upload !== at.upload) return;
    work.set({ ...work.value, mapping: { ...mappingOf(answer), isSaved: true }, decisions: [] });
    toast(t.loaded);
  });
  const onChange = (): void => {
    const file = input.current?.files?.[0];
    if (file) load.run(file);
    if (input.current) input.current.value = '';
  };
  return (
    <>
      <div class="row">
        <Button little icon={FolderOpen} busy={load.isBusy} onClick={() => input.current?.click()}>
          {t.load}
        </Button>
        <Button little icon={Download} onClick={() => download(new Blob([fileOf(mapping)]), 'mapping.yml')}>
          {t.save}
        </Button>
        <input ref={input} type="file" hidden accept=".yml,.yaml" onChange={onChange} />
      </div>
      {load.error && (
        <Notice tone="bad">
          <div>{t.unfit}</div>
          <div class="muted small">{plain(load.error.message, partsOfError(load.error))}</div>
        </Notice>
      )}
    </>
  );
}

/** A file that names nobody may be meant for a look-up table. */
function TableTabs({ tables = [], answer }: { tables?: Schema['tables']; answer?: Preview }): JSX.Element | null {
  if (!tables.length || !hasCode(answer?.problem_parts, 'mapping_no_identity', 'no_identity_column')) return null;
  return (
    <Notice tone="accent">
      <div class="row">
        {t.tables}
        {tables.map(({ name }) => <a key={name} href={href('data', 'tables', name)}>{tableName(name)}</a>)}
      </div>
    </Notice>
  );
}

/** `mapping` is `base` with the decisions. */
function Editor(props: { at: Work; base: Mapping; mapping: Mapping; check: Check }): JSX.Element {
  const { at, base, mapping, check } = props;
  const schema = useSchema();
  const { rows } = check;
  const problem = rows.data?.problem ? placeOf(rows.data.problem, rows.data.problem_parts, mapping) : undefined;
  const asked = useQuestions(at, mapping, schema.data, rows.data?.automations);
  const obstacle = obstacleOf(check) ?? asked.obstacle;
  const found = check.whole.data?.reconciliation;
  const decisions = at.decisions ?? [];
  const set = (changed: Mapping): void => work.set({ ...at, mapping: changed, decisions: [] });
  const source = mapping.options.source ?? '';
  const setSource = (to: string): void => work.set({ ...at, mapping: withOption(base, ['source'], to || undefined) });
  const begin = useAction(() => start(at, withOption(mapping, ['source'], source.trim() || undefined)));
  return (
    <>
      {at.isForConsents && <OnlyConsents mapping={mapping} />}
      <TableTabs tables={schema.data?.tables} answer={rows.data} />
      <ConsentColumn upload={at.upload} mapping={mapping} schema={schema} onMapped={set} />
      <Verdict
        check={check}
        base={base}
        decisions={decisions}
        onDecide={(stop, choice) => work.set({ ...at, mapping: base, decisions: decide(decisions, stop, choice) })}
      />
      {found && (
        <Details
          found={found}
          isOld={check.isStale || check.whole.isLoading || check.whole.error !== undefined}
          onTranslate={(column, cell, value) => set(withEdit(mapping, { path: ['values', column, cell], value }))}
        />
      )}
      <Questions at={at} asked={asked} />
      <div class="data-setup">
        <Card title={t.columns} hint={t.columnsHint}>
          <div class="stack">
            <Loaded load={schema}>
              {(known) => (
                <>
                  <Columns
                    schema={known}
                    mapping={mapping}
                    wrong={problem?.column}
                    onChange={set}
                    onNewField={schema.reload}
                  />
                  <Settings at={at} mapping={mapping} onChange={set} />
                </>
              )}
            </Loaded>
            <MappingFile at={at} mapping={mapping} />
          </div>
        </Card>
        <div class="stack data-beside">
          <Rows load={rows} problem={problem} />
          <div class="card data-start">
            <Field label={t.source} hint={t.sourceHint}>
              <Picker label={t.source} choices={{ by: 'channels' }} value={source} onInput={setSource} />
            </Field>
            <Button kind="primary" icon={Play} disabled={obstacle !== undefined} onClick={begin.run}>
              {t.start}
            </Button>
            {obstacle && <p class="muted small">{obstacle}</p>}
          </div>
        </div>
      </div>
    </>
  );
}

function Unreadable({ guess: { data, error, isLoading, reload } }: { guess: Load<Preview> }): JSX.Element {
  if (isLoading)
    return (
      <Card title={t.reading}>
        <Loading />
      </Card>
    );
  if (error && !(error instanceof ApiError && [400, 413].includes(error.status))) {
    return <Failure error={error} onRetry={reload} />;
  }
  const parts = error ? partsOfError(error) : data?.problem_parts;
  const text = plain((error?.message ?? data?.problem ?? '').replace(/^line 1: /, ''), parts);
  return <Notice tone={error ? 'bad' : 'accent'}>{text}</Notice>;
}

export function Setup({ at }: { at: Work }): JSX.Element {
  const decisions = at.decisions ?? [];
  // A file that has its mapping from an earlier visit needs no guess.
  const firstText = useMemo(() => (at.mapping ? judgedOf(withDecisions(at.mapping, decisions)) : ''), [at.upload]);
  const first = useLoad((signal) => preview(at.upload, firstText, signal), [at.upload]);
  const sheets = useRef<string[]>([]);
  const guess = first.data?.columns.length ? mappingOf(first.data) : undefined;
  const base = at.mapping ?? (guess && at.isForConsents ? onlyConsents(guess) : guess);
  const mapping = base && withDecisions(base, decisions);
  const check = useCheck(at.upload, first, firstText, mapping);
  sheets.current = first.data?.sheets ?? sheets.current;
  return (
    <>
      <FileBar at={at} sheets={sheets.current} />
      {base && mapping ? <Editor at={at} base={base} mapping={mapping} check={check} /> : <Unreadable guess={first} />}
    </>
  );
}
