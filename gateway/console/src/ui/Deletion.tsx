/** The dialog that deletes a stored thing, unless somebody has changed it meanwhile. */
import type { ComponentChildren, JSX } from 'preact';
import { send } from '../core/api';
import { useAction } from '../core/load';
import { useSave } from '../core/saving';
import { common } from '../core/texts';
import { Dialog } from './controls';

type Props = Parameters<typeof useSave>[0] & {
  title: string;
  path: string;
  disabled?: boolean;
  onDeleted: () => void;
  onClose: () => void;
  children: ComponentChildren;
};

export function Deletion({ title, path, disabled, onDeleted, onClose, children, ...stored }: Props): JSX.Element {
  const save = useSave(stored);
  const drop = useAction(() => save(null, (version) => send('DELETE', `${path}?version=${version}`)).then(onDeleted));
  const confirm = { ...drop, text: common.delete, danger: true, disabled };
  return <Dialog title={title} confirm={confirm} onClose={onClose}>{children}</Dialog>;
}
