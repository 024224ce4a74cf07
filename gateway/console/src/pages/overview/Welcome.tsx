/** The page of a cluster without members. */
import { FileUp, GitMerge, Users } from 'lucide-preact';
import type { JSX } from 'preact';
import { href } from '../../core/route';
import { may } from '../../core/session';
import { texts } from '../../core/texts';

const t = texts({
  title: ['Welcome to oneid', '欢迎使用 oneid'],
  lead: ['There are no members yet. A member list is enough to begin.', '目前还没有会员，导入一份会员表即可开始。'],
  start: ['Import a file', '导入文件'],
  ask: ['Ask an administrator to import the first file.', '请联系管理员导入第一份文件。'],
  bring: ['Bring your data', '接入数据'],
  bringHow: [
    'Import members and orders from CSV or Excel, or let your shop and apps send them.',
    '从 CSV 或 Excel 导入会员和订单，也可由门店系统和小程序直接上报。',
  ],
  join: ['See one person', '识别同一个人'],
  joinHow: [
    'Phones, cards and accounts of all channels are joined into one profile, with the evidence.',
    '各渠道的手机号、会员卡和账号自动合并为一份档案，合并依据可查。',
  ],
  build: ['Build audiences', '圈选人群'],
  buildHow: [
    'Choose members by level, birthday or orders, and see their number at once.',
    '按等级、生日或消费行为圈选会员，人数即时可见。',
  ],
});

export function Welcome(): JSX.Element {
  const steps = [
    [FileUp, t.bring, t.bringHow],
    [GitMerge, t.join, t.joinHow],
    [Users, t.build, t.buildHow],
  ] as const;
  return (
    <section class="card overview-welcome" aria-label={t.title}>
      <img src="icon.svg" alt="" width={48} height={48} />
      <h2>{t.title}</h2>
      <p class="muted">{t.lead}</p>
      {may('import') ? (
        <a class="button primary" href={href('data', 'import')}>
          <FileUp size={16} />
          {t.start}
        </a>
      ) : (
        <p>{t.ask}</p>
      )}
      <ol>
        {steps.map(([Icon, title, how]) => (
          <li key={title}>
            <Icon size={20} />
            <h3>{title}</h3>
            <p class="muted">{how}</p>
          </li>
        ))}
      </ol>
    </section>
  );
}
