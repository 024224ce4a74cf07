import { texts } from './texts';

export const roleNames = texts({
  guide: ['Guide', '导购'],
  agent: ['Agent', '客服'],
  desk: ['Service desk', '高级客服'],
  analyst: ['Analyst', '分析师'],
  marketer: ['Marketer', '会员运营'],
  admin: ['Admin', '管理员'],
});
