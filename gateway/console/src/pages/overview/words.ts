/** The words that several parts of the page share. */
import { texts } from '../../core/texts';

export const words = texts({
  newMembers: ['New members', '新增会员'],
  newProfiles: ['New profiles', '新增档案'],
  events: ['Events', '事件'],
  merges: ['Merges', '档案合并'],
  days: [(n: number) => `${n} days`, (n: number) => `近 ${n} 天`],
  noComparison: ['No whole period to compare', '暂无可对比的完整周期'],
  others: ['Others', '其他'],
  all: ['All channels', '全部渠道'],
  hidden: ['Hidden from your account', '您的账号无权查看'],
  unknown: ['Not counted yet', '暂无统计'],
});
