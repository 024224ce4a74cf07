/** The parts that the navigation and the sign-in form share. */
import { Languages, Moon, Sun } from 'lucide-preact';
import type { ComponentChildren, JSX } from 'preact';
import { language, theme } from '../core/settings';
import { texts } from '../core/texts';
import { Button } from '../ui/controls';

const t = texts({
  other: ['中文', 'English'],
  dark: ['Dark theme', '深色主题'],
  light: ['Light theme', '浅色主题'],
});

export function Brand({ cluster }: { cluster?: string }): JSX.Element {
  return (
    <div class="brand">
      <img src="icon.svg" alt="" width={30} height={30} />
      <div>
        <strong>oneid</strong>
        <div class="muted small">{cluster}</div>
      </div>
    </div>
  );
}

export function Switches({ children }: { children?: ComponentChildren }): JSX.Element {
  const isDark = theme.value === 'dark';
  return (
    <div class="switches">
      <Button kind="quiet" icon={Languages} onClick={() => language.set(language.value === 'zh' ? 'en' : 'zh')}>
        {t.other}
      </Button>
      <Button
        kind="quiet"
        icon={isDark ? Sun : Moon}
        label={isDark ? t.light : t.dark}
        onClick={() => theme.set(isDark ? 'light' : 'dark')}
      />
      {children}
    </div>
  );
}
