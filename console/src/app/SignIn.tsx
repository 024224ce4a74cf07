import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, post } from '../core/api';
import { useAction } from '../core/load';
import { type Session, session } from '../core/session';
import { texts } from '../core/texts';
import { Button, Field } from '../ui/controls';
import { Failure, Notice } from '../ui/states';
import { Brand, Switches } from './parts';

const t = texts({
  signIn: ['Sign in', '登录'],
  account: ['Account', '账号'],
  password: ['Password', '密码'],
  wrong: ['The account or the password is wrong.', '账号或密码不正确。'],
  how: ['An operator makes accounts with', '账号由管理员创建：'],
});

export function SignIn(): JSX.Element {
  const [name, setName] = useState('');
  const [password, setPassword] = useState('');
  const signIn = useAction(async () =>
    session.set(await post<Session>('/v1/session', { name: name.trim(), password })),
  );
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    signIn.run();
  };
  const isWrong = signIn.error instanceof ApiError && signIn.error.status === 401;
  return (
    <main class="sign-in">
      <form class="card stack" onSubmit={onSubmit}>
        <Brand />
        <h1>{t.signIn}</h1>
        <Field label={t.account}>
          <input
            required
            autofocus
            autocomplete="username"
            autocapitalize="none"
            value={name}
            onInput={(event) => setName(event.currentTarget.value)}
          />
        </Field>
        <Field label={t.password}>
          <input
            required
            type="password"
            autocomplete="current-password"
            value={password}
            onInput={(event) => setPassword(event.currentTarget.value)}
          />
        </Field>
        {isWrong ? <Notice tone="bad">{t.wrong}</Notice> : signIn.error && <Failure error={signIn.error} />}
        <Button submits kind="primary" busy={signIn.isBusy}>
          {t.signIn}
        </Button>
        <p class="muted small">
          {t.how} <code>oneidctl account add</code>
        </p>
      </form>
      <Switches />
    </main>
  );
}
