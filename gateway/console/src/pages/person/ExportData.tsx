/** Downloads all data of one person, for her request under PIPL or GDPR. */
import { Download } from 'lucide-preact';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, download, send } from '../../core/api';
import { useAction, useLoad } from '../../core/load';
import { may } from '../../core/session';
import { texts } from '../../core/texts';
import { Button, Dialog } from '../../ui/controls';
import { Failure, Notice } from '../../ui/states';
import { Others } from './Others';
import { readGraph } from './reads';

const t = texts({
  open: ['Export data…', '导出数据…'],
  title: ['Export this person’s data', '导出该客户的个人信息'],
  hint: [
    'One file with all identities, traits, consents, orders, points, coupons, messages and notes. ' +
      'Phone numbers are not masked, and the audit log records the export.',
    '全部识别号、属性、授权、订单、积分、卡券、消息和备注将导出为一个文件。手机号不脱敏，导出会记入审计日志。',
  ],
  first: ['If the customer wants a copy, download it before you erase.', '客户如需个人信息副本，请在删除前下载。'],
  others: [
    'These profiles share an identity with her, and are not in the file. If one is hers, export it too.',
    '以下档案与其使用同一号码，不在本文件中。如果也属于该客户，请分别导出。',
  ],
  download: ['Download the data', '下载个人信息'],
  done: [
    'The file is downloaded. Read its notes before you hand it over.',
    '文件已下载。交给客户前，请先检查其中的备注。',
  ],
  partial: [
    'The file lacks data that your account may not see, and says so. Ask an admin for the whole file.',
    '您的账号无权查看部分数据，文件未包含这些数据，并已注明。完整文件请找管理员导出。',
  ],
});

export function ExportData({ oneId, hint = t.first }: { oneId: string; hint?: string }): JSX.Element | null {
  const [isWhole, setWhole] = useState<boolean>();
  const save = useAction(async () => {
    setWhole(undefined);
    const answer = await send('POST', '/v1/people/export', { key: oneId });
    const text = await answer.text().catch(() => Promise.reject(new ApiError(0, 'network', '')));
    const file = JSON.parse(text) as { one_id: string; left_out: string[] };
    download(new Blob([text], { type: 'application/json' }), `person-${file.one_id}.json`);
    setWhole(file.left_out.length === 0);
  });
  if (!may('export')) return null;
  return (
    <div class="stack tight">
      <p>{hint}</p>
      <div class="row">
        <Button icon={Download} busy={save.isBusy} onClick={save.run}>
          {t.download}
        </Button>
      </div>
      {save.error && <Failure error={save.error} />}
      {isWhole !== undefined && <Notice tone={isWhole ? 'good' : 'warn'}>{isWhole ? t.done : t.partial}</Notice>}
    </div>
  );
}

export function ExportButton({ oneId }: { oneId: string }): JSX.Element | null {
  const [isOpen, setOpen] = useState(false);
  const graph = useLoad(isOpen && may('graph') ? (signal) => readGraph(oneId, signal) : null, [oneId]);
  if (!may('export')) return null;
  return (
    <>
      <Button kind={may('adjust') ? 'quiet' : undefined} icon={Download} onClick={() => setOpen(true)}>
        {t.open}
      </Button>
      {isOpen && (
        <Dialog title={t.title} onClose={() => setOpen(false)}>
          <Others of={graph.error ? { refused_partial: true } : graph.data} text={t.others} />
          <ExportData oneId={oneId} hint={t.hint} />
        </Dialog>
      )}
    </>
  );
}
