/** A browser's tabs share one cookie. When its account leaves in one tab, the others close their pages. */
import { session } from '../core/session';

const tabs = new BroadcastChannel(location.pathname);

tabs.onmessage = (event: MessageEvent<string | null>) => {
  if (session.value && session.value.name !== event.data) session.set(null);
};

/** `name`: the account that has signed in; null after a sign-out. */
export const tellTabs = (name: string | null): void => tabs.postMessage(name);
