// The buttons that edit and delete a saved rule.
import { useState } from 'preact/hooks';
import { get } from '../../api/client';
import { useLoad } from '../../frame/load';
import { change } from '../../frame/router';
import { Confirm } from '../../components/confirm';
import { ErrorNotice } from '../../components/error-notice';
import { alter } from './calls';
import { text } from './texts';

export function EditRule({ name }: { name: string }) {
  const [isOpen, setOpen] = useState(false);
  // The rule is read when the dialog opens, so that the edit starts from its latest version.
  const { value, error, again } = useLoad(isOpen ? name : null, async (signal) => {
    const [dialog, { rules }] = await Promise.all([
      import('../../components/alert-dialog'),
      get('/api/v1/rules/saved', {}, signal),
    ]);
    return { dialog, saved: rules.find(({ rule }) => rule.name === name) };
  });
  const close = (newName?: string) => {
    setOpen(false);
    if (newName !== undefined && newName !== name) change({ rule: newName, open: null }, 'replace');
  };
  return (
    <>
      <button type="button" aria-haspopup="dialog" onClick={() => setOpen(true)}>
        {text().edit}
      </button>
      {error && <ErrorNotice error={error} again={again} />}
      {value && !value.saved && <p role="alert">{text().isGone}</p>}
      {isOpen && value?.saved && (
        <value.dialog.EditAlertDialog saved={value.saved} heading={text().edit} close={close} />
      )}
    </>
  );
}

export function RemoveRule({ name }: { name: string }) {
  const [isAsking, setAsking] = useState(false);
  return (
    <div>
      <button type="button" aria-expanded={isAsking} onClick={() => setAsking(!isAsking)}>
        {text().remove}
      </button>
      {isAsking && (
        <Confirm
          question={text().removeQuestion(name)}
          yes={text().reallyRemove}
          run={() => alter('rules/saved/remove', { name })}
          close={() => setAsking(false)}
        />
      )}
    </div>
  );
}
