/** A value that components share. */
import { useLayoutEffect, useState } from 'preact/hooks';

export class Store<T> {
  private readonly listeners = new Set<() => void>();

  constructor(private current: T) {}

  get value(): T {
    return this.current;
  }

  set(value: T): void {
    this.current = value;
    for (const listener of [...this.listeners]) listener();
  }

  /** Runs `read` as if the value were another one. No listener learns of that. */
  supposing<R>(value: T, read: () => R): R {
    const real = this.current;
    this.current = value;
    try {
      return read();
    } finally {
      this.current = real;
    }
  }

  /** Returns the function that ends the subscription. */
  subscribe(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }
}

export function useStore<T>(store: Store<T>): T {
  const [, setSeen] = useState({ value: store.value });
  useLayoutEffect(() => store.subscribe(() => setSeen({ value: store.value })), [store]);
  return store.value;
}
