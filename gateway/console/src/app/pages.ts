/** The pages. Each is loaded when it is first opened. */
import {
  CalendarCheck,
  ChartColumn,
  Crown,
  Database,
  LayoutDashboard,
  type LucideIcon,
  Megaphone,
  MessageCircle,
  Send,
  Server,
  Settings,
  Sparkles,
  Ticket,
  TrendingUp,
  UserSearch,
  Users,
  Workflow,
} from 'lucide-preact';
import type { ComponentType } from 'preact';
import type { PageProps } from '../core/route';
import { isGuide, isScoped, may, type Right, session } from '../core/session';
import { texts } from '../core/texts';

export const titles = texts({
  overview: ['Overview', '概览'],
  audiences: ['Audiences', '人群'],
  campaigns: ['Campaigns', '营销活动'],
  automations: ['Automations', '自动化'],
  messages: ['Messages', '消息通道'],
  programme: ['Loyalty', '会员体系'],
  coupons: ['Coupons', '优惠券'],
  predictions: ['Predictions', '预测'],
  recommendations: ['Recommendations', '推荐'],
  reports: ['Reports', '报表'],
  today: ['Today', '今日'],
  chat: ['This chat', '当前聊天'],
  person: ['Person', '客户'],
  sales: ['My sales', '我的业绩'],
  data: ['Data', '数据'],
  cluster: ['Cluster', '集群'],
  settings: ['Settings', '设置'],
});

/** Each page's place in the manual. */
export const manualPages: typeof titles = texts({
  overview: ['docs/console.md#overview', 'docs/zh-CN/console.md#概览'],
  audiences: ['docs/console.md#audiences', 'docs/zh-CN/console.md#人群'],
  campaigns: ['docs/console.md#send-a-campaign', 'docs/zh-CN/console.md#发起活动'],
  automations: ['docs/console.md#automations', 'docs/zh-CN/console.md#自动化'],
  messages: ['docs/console.md#messages', 'docs/zh-CN/console.md#消息通道'],
  programme: ['docs/console.md#loyalty', 'docs/zh-CN/console.md#会员体系'],
  coupons: ['docs/console.md#coupons', 'docs/zh-CN/console.md#优惠券'],
  predictions: ['docs/console.md#predictions', 'docs/zh-CN/console.md#预测'],
  recommendations: ['docs/console.md#recommendations', 'docs/zh-CN/console.md#推荐'],
  reports: ['docs/console.md#reports', 'docs/zh-CN/console.md#报表'],
  today: ['docs/recipes/a-guides-day.md', 'docs/zh-CN/recipes/a-guides-day.md'],
  chat: ['docs/recipes/wecom.md', 'docs/zh-CN/recipes/wecom.md'],
  person: ['docs/console.md#person', 'docs/zh-CN/console.md#客户'],
  sales: ['docs/reference/console-desk.md#my-sales', 'docs/zh-CN/recipes/a-guides-day.md'],
  data: ['docs/console.md#data', 'docs/zh-CN/console.md#数据'],
  cluster: ['docs/console.md#cluster', 'docs/zh-CN/console.md#集群'],
  settings: ['docs/settings.md', 'docs/zh-CN/settings.md'],
});

export interface PageEntry {
  name: keyof typeof titles;
  icon: LucideIcon;
  needs: Right;
  load: () => Promise<{ default: ComponentType<PageProps> }>;
}

const marketing = (name: 'campaigns' | 'automations' | 'messages'): PageEntry['load'] => async () =>
  ({ default: (await import('../pages/campaigns/marketing'))[name] });

const models = (name: 'predictions' | 'recommendations'): PageEntry['load'] => async () =>
  ({ default: (await import('../pages/models/models'))[name] });

const PAGES: PageEntry[] = [
  { name: 'overview', icon: LayoutDashboard, needs: 'read', load: () => import('../pages/overview/Overview') },
  { name: 'audiences', icon: Users, needs: 'read', load: () => import('../pages/audiences/Audiences') },
  { name: 'campaigns', icon: Megaphone, needs: 'read', load: marketing('campaigns') },
  { name: 'automations', icon: Workflow, needs: 'read', load: marketing('automations') },
  { name: 'messages', icon: Send, needs: 'automate', load: marketing('messages') },
  { name: 'programme', icon: Crown, needs: 'automate', load: () => import('../pages/programme/Programme') },
  { name: 'coupons', icon: Ticket, needs: 'read', load: () => import('../pages/coupons/Coupons') },
  { name: 'predictions', icon: TrendingUp, needs: 'read', load: models('predictions') },
  { name: 'recommendations', icon: Sparkles, needs: 'read', load: models('recommendations') },
  { name: 'reports', icon: ChartColumn, needs: 'read', load: () => import('../pages/reports/Reports') },
  { name: 'today', icon: CalendarCheck, needs: 'read', load: () => import('../pages/guide/Today') },
  { name: 'chat', icon: MessageCircle, needs: 'read', load: () => import('../pages/guide/Chat') },
  { name: 'person', icon: UserSearch, needs: 'read', load: () => import('../pages/person/Person') },
  { name: 'sales', icon: ChartColumn, needs: 'read', load: () => import('../pages/guide/MySales') },
  { name: 'data', icon: Database, needs: 'ignored', load: () => import('../pages/data/Data') },
  { name: 'cluster', icon: Server, needs: 'status', load: () => import('../pages/cluster/Cluster') },
  { name: 'settings', icon: Settings, needs: 'manage', load: () => import('../pages/settings/Settings') },
];

/** A definition can name any field, so an account with hidden fields cannot read one. */
export const seesAutomations = (): boolean => !session.value?.restricted;

/** A shop's marketer sees the campaigns of her own scope. */
export const seesCampaigns = (): boolean => seesAutomations() || (isScoped() && may('automate'));

const suitsRole = ({ name }: PageEntry): boolean =>
  ['person', 'chat'].includes(name) || (name === 'coupons' && may('redeem')) ||
  isGuide() === ['today', 'sales'].includes(name);

const suitsFields = ({ name }: PageEntry): boolean =>
  ['campaigns', 'messages'].includes(name)
    ? seesCampaigns()
    : !['automations', 'programme', 'predictions', 'recommendations'].includes(name) || seesAutomations();

export const allowedPages = (): PageEntry[] =>
  PAGES.filter((page) => may(page.needs) && suitsRole(page) && suitsFields(page));
