/** The routes of automations, and their answers. */
import type { Automation, AutomationDefinition, AutomationDryRun, Automations } from 'openapi';
import { get } from '../../core/api';

export type Definition = AutomationDefinition;
export type Step = Definition['steps'][number];
export type DryRun = AutomationDryRun;
export type Report = Automation;
export type Saved = Automations['automations'][number];
export type Webhook = Automations['webhooks'][number];

export const pathOf = (name: string): string => `/v1/automations/${encodeURIComponent(name)}`;
export const readAutomations = (signal: AbortSignal): Promise<Automations> => get('/v1/automations', signal);
export const waitingIn = ({ steps }: Report): number => steps.reduce((sum, step) => sum + step.waiting, 0);
