import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, post } from '../core/api';
import { useAction, useLoad } from '../core/load';
import { restart, type Session, session } from '../core/session';
import { texts } from '../core/texts';
import { Button } from '../ui/controls';
import { Entry } from '../ui/fields';
import { Failure, Loading, Notice } from '../ui/states';
import { Brand, Switches } from './parts';
import { tellTabs } from './tabs';
import { isInWecom, signInByWecom, tryWecom, wecomError } from './wecom';

const t = texts({
  signIn: ['Sign in', '登录'],
  account: ['Account', '账号'],
  password: ['Password', '密码'],
  wrong: ['The account or the password is wrong.', '账号或密码不正确。'],
  often: ['Too many wrong passwords. Try again in half a minute.', '密码错误次数过多，请半分钟后再试。'],
  ended: ['Your session has ended. Sign in again.', '登录已失效，请重新登录。'],
  noAccount: [
    'Your company has signed you in, but you have no account here. Ask an operator for one.',
    '您已通过企业统一登录，但尚未开通本系统的账号，请联系管理员。',
  ],
  wecom: ['Sign in with WeCom', '企业微信登录'],
  wecomFailed: ['WeCom could not sign you in. Try again.', '企业微信登录未成功，请重试。'],
  how: ['For an account or a new password, ask your admin.', '开通账号或忘记密码，请联系管理员。'],
});

/** Why a sign-in, by password or by a proxy, has failed. */
export function SignInFailure({ error, onRetry }: { error: Error; onRetry?: () => void }): JSX.Element {
  const byCode: Record<string, string> = { unauthorized: t.wrong, rate_limited: t.often, no_account: t.noAccount };
  const text = error instanceof ApiError ? byCode[error.code] : undefined;
  return text ? <Notice tone="bad">{text}</Notice> : <Failure error={error} onRetry={onRetry} />;
}

/** `previous`: the account whose session has ended on this page. */
export function SignIn({ previous }: { previous?: string }): JSX.Element {
  const [name, setName] = useState('');
  const [password, setPassword] = useState('');
  const signIn = useAction(async () => {
    const account = await post<Session>('/v1/session', { name: name.trim(), password });
    tellTabs(account.name);
    if (previous && previous !== account.name) restart();
    else session.set(account);
  });
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    signIn.run();
  };
  const wecom = useLoad(isInWecom ? tryWecom : null, []);
  if (wecom.isLoading || wecom.data === 'leaving') return <Loading />;
  return (
    <main class="sign-in">
      <form class="card stack" onSubmit={onSubmit}>
        <Brand />
        <h1>{t.signIn}</h1>
        {previous && !signIn.error && <Notice tone="accent">{t.ended}</Notice>}
        {wecomError && <Notice tone="bad">{wecomError === 'no_account' ? t.noAccount : t.wecomFailed}</Notice>}
        {wecom.error && <Failure error={wecom.error} onRetry={wecom.reload} />}
        {wecom.data === 'offered' && <Button onClick={signInByWecom}>{t.wecom}</Button>}
        <Entry required autofocus={!isInWecom} autocomplete="username" label={t.account}
          value={name} onChange={setName} />
        <Entry required type="password" autocomplete="current-password" label={t.password}
          value={password} onChange={setPassword} />
        {signIn.error && <SignInFailure error={signIn.error} />}
        <Button submits kind="primary" busy={signIn.isBusy}>
          {t.signIn}
        </Button>
        <p class="muted small">{t.how}</p>
      </form>
      <Switches />
    </main>
  );
}
