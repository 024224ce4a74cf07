/** An account of the directory changes its own password. */
import { KeyRound } from 'lucide-preact';
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { post, send } from '../core/api';
import { useAction } from '../core/load';
import { isLost } from '../core/saving';
import { type Session, session } from '../core/session';
import { common, texts } from '../core/texts';
import { Button, Dialog } from '../ui/controls';
import { Entry } from '../ui/fields';
import { Notice, toast } from '../ui/states';

const t = texts({
  change: ['Change your password', '修改密码'],
  old: ['Present password', '当前密码'],
  fresh: ['New password', '新密码'],
  again: ['New password again', '再次输入新密码'],
  rule: ['At least 10 characters. Your other sessions end.', '至少 10 个字符。修改后，其他设备需要重新登录。'],
  differs: ['The two differ.', '两次输入不一致。'],
  changed: ['Your password is changed.', '密码已修改。'],
});

const LENGTH_MIN = 10;
const FRESH = { type: 'password', autocomplete: 'new-password' } as const;

function PasswordDialog({ onClose }: { onClose: () => void }): JSX.Element {
  const [old, setOld] = useState('');
  const [fresh, setFresh] = useState('');
  const [again, setAgain] = useState('');
  const isUnsure = useRef(false);
  const save = useAction(async () => {
    const name = session.value?.name;
    const signIn = (): Promise<Session | null> =>
      post<Session>('/v1/session', { name, password: fresh }).catch(() => null);
    const account = await send('PUT', '/v1/session/password', { old, new: fresh }).then(signIn, async (e: unknown) => {
      // After a lost answer, only a sign-in shows which password holds.
      isUnsure.current ||= isLost(e);
      const found = isUnsure.current && (await signIn());
      if (!found) throw e;
      return found;
    });
    // The session has ended, and a page's refresh may notice that before the new one begins.
    if (!account || !session.value) session.set(account);
    toast(t.changed);
    onClose();
  });
  const disabled = !old || fresh.length < LENGTH_MIN || fresh !== again;
  const confirm = { ...save, text: common.save, disabled };
  return (
    <Dialog title={t.change} confirm={confirm} onClose={onClose}>
      <Entry type="password" autocomplete="current-password" label={t.old} value={old} onChange={setOld} />
      <Entry {...FRESH} label={t.fresh} hint={t.rule} value={fresh} onChange={setFresh} />
      <Entry {...FRESH} label={t.again} value={again} onChange={setAgain} />
      {!fresh.startsWith(again) && <Notice tone="warn">{t.differs}</Notice>}
    </Dialog>
  );
}

export function PasswordButton(): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button kind="quiet" icon={KeyRound} label={t.change} onClick={() => setOpen(true)} />
      {isOpen && <PasswordDialog onClose={() => setOpen(false)} />}
    </>
  );
}
