/** The routes of automations and campaigns, and their answers. */
import type { Automation, AutomationDefinition, AutomationDryRun, Automations, Campaign } from 'openapi';
import { get } from '../../core/api';

/** Of either kind. A campaign has `audience` and `at` in place of `when`, `once` and `from`. */
export type Definition = Partial<AutomationDefinition> & Pick<AutomationDefinition, 'steps'> &
  { audience?: string; at?: string; form?: string };
export type Step = Definition['steps'][number];
export type DryRun = AutomationDryRun;
export type Report = Automation;
export type Saved = Automations['automations'][number];
export type Webhook = Automations['webhooks'][number];
export type { Campaign };

/** The name of the page, and of the route. */
export type Kind = 'automations' | 'campaigns';

export const pathOf = (name: string, kind: Kind = 'automations'): string => `/v1/${kind}/${encodeURIComponent(name)}`;
export const readAutomations = (signal?: AbortSignal): Promise<Automations> => get('/v1/automations', signal);
export const waitingIn = ({ steps }: Report): number => steps.reduce((sum, step) => sum + step.waiting, 0);
