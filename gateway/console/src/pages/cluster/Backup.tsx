import type { JSX } from 'preact';
import * as format from '../../core/format';
import { texts } from '../../core/texts';
import { Badge, Facts } from '../../ui/data';
import { Card } from '../../ui/layout';
import type { Status } from './answers';
import { Commands } from './Commands';

const t = texts({
  backup: ['Backup', '备份'],
  none: ['None', '未备份'],
  following: ['Following', '持续备份中'],
  single: ['Single backup', '单次备份'],
  late: ['Overdue', '备份滞后'],
  until: ['Restorable until', '可恢复至'],
  restored: ['Last restored', '上次恢复'],
  unknown: ['No node answers, so the backup is unknown.', '没有节点响应，无法获知备份状态。'],
  begin: [
    'Nothing could be restored at present. Ask your operator to run `oneid-backup run URL --follow`, ' +
      'where URL is a folder or an S3 bucket.',
    '目前没有可用于恢复的备份。请运维人员在服务器上运行 `oneid-backup run URL --follow` 开始持续备份，URL 为目录或 S3 存储桶。',
  ],
  resume: [
    'See whether `oneid-backup` still runs, and read its log.',
    '请确认 `oneid-backup` 仍在运行，并查看其日志。',
  ],
});

/** As the alerts of docs/reference/monitoring.md. */
const FOLLOWING_LATE_MS = 5 * 60_000;
const SINGLE_LATE_MS = 26 * 3_600_000;

export function Backup({ status: { backup, nodes, routers, restored_ts } }: { status: Status }): JSX.Element {
  if (!backup) {
    const isKnown = nodes.some((n) => n.up);
    return (
      <Card title={t.backup} actions={isKnown && <Badge tone="warn">{t.none}</Badge>}>
        <p class="muted">
          <Commands text={isKnown ? t.begin : t.unknown} />
        </p>
      </Card>
    );
  }
  // The cluster's clock counts, because the browser's may be wrong.
  const age = Math.max(0, (routers.find((r) => r.wall_ms)?.wall_ms ?? Date.now()) - backup.restorable_ms);
  const isLate = age > (backup.following ? FOLLOWING_LATE_MS : SINGLE_LATE_MS);
  const state = isLate ? t.late : backup.following ? t.following : t.single;
  const until = `${format.time(backup.restorable_ms)} · ${format.ago(Date.now() - age)}`;
  const facts: [string, string][] = [[t.until, until]];
  if (restored_ts) facts.push([t.restored, format.time(restored_ts)]);
  return (
    <Card title={t.backup} actions={<Badge tone={isLate ? 'warn' : 'good'}>{state}</Badge>}>
      <div class="stack tight">
        <Facts facts={facts} />
        {isLate && (
          <p class="muted">
            <Commands text={t.resume} />
          </p>
        )}
      </div>
    </Card>
  );
}
