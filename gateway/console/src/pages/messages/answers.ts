/** The routes of channels and templates, and their answers. */
import type { Channel, Channels, Template, TemplateDefinition, Templates } from 'openapi';
import { get } from '../../core/api';
import { isScoped, may } from '../../core/session';

export type { Channel, Template, TemplateDefinition };

export interface Messaging {
  channels: Channel[];
  templates: Template[];
}

export const templatePath = (name: string): string => `/v1/templates/${encodeURIComponent(name)}`;

export async function readMessaging(signal: AbortSignal): Promise<Messaging> {
  const [{ channels }, { templates }] = await Promise.all([
    get<Channels>('/v1/channels', signal),
    get<Templates>('/v1/templates', signal),
  ]);
  return { channels, templates };
}

/** Templates and automations belong to the whole brand, so an account with a scope changes none. */
export const mayDefineForAll = (): boolean => may('automate') && !isScoped();
