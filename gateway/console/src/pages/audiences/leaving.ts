import { useEffect, useState } from 'preact/hooks';

/** A signal that aborts when the component goes away. */
export function useLeaving(): AbortSignal {
  const [control] = useState(() => new AbortController());
  useEffect(() => () => control.abort(), [control]);
  return control.signal;
}
