// Finds out who makes a change. Where callers have no credentials, the first change in a browser asks for a name.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { keep, kept } from '../frame/kept';
import { texts } from '../frame/texts';
import { dropRestOfDoubleClick } from './change';
import './author.css';

const text = texts({ en: { name: 'Your name', cancel: 'Cancel' }, ko: { name: '이름', cancel: '취소' } });

const NAME_MAX = 100;

interface AuthorInputProps {
  value: string;
  set: (name: string) => void;
  hasFocus?: boolean;
}

const focus = (input: HTMLElement | null) => input?.focus();

/** A form with this field is not sent without a name. */
export function AuthorInput({ value, set, hasFocus }: AuthorInputProps) {
  return (
    <input
      ref={hasFocus ? focus : null}
      class="author"
      required
      pattern=".*\S.*"
      maxLength={NAME_MAX}
      aria-label={text().name}
      placeholder={text().name}
      value={value}
      onInput={(event) => set(event.currentTarget.value)}
    />
  );
}

export interface Author {
  /** Calls `act` with the author's name, at once or when it has been entered. `label` is that of the clicked button. */
  sign: (label: string, act: (by: string) => void) => void;
  /** The form that asks for the name, to be shown in the place of the buttons; null while nothing is asked. */
  prompt: ComponentChildren;
}

/** `caller` is the name of the credential, which the server uses whatever name is sent. */
export function useAuthor(caller: string | null | undefined): Author {
  const [waiting, setWaiting] = useState<{ label: string; act: (by: string) => void }>();
  const [name, setName] = useState('');
  const sign: Author['sign'] = (label, act) => {
    const known = caller ? '' : kept('author').trim();
    if (caller || known) return act(known);
    dropRestOfDoubleClick();
    setWaiting({ label, act });
  };
  if (!waiting) return { sign, prompt: null };
  const submit = (event: Event) => {
    event.preventDefault();
    keep('author', name.trim());
    setWaiting(undefined);
    waiting.act(name.trim());
  };
  const prompt = (
    <form class="author-prompt" onSubmit={submit}>
      <AuthorInput value={name} set={setName} hasFocus />
      <button type="submit" class="act">
        {waiting.label}
      </button>
      <button type="button" class="act" onClick={() => setWaiting(undefined)}>
        {text().cancel}
      </button>
    </form>
  );
  return { sign, prompt };
}
