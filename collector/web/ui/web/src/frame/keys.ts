// Keyboard shortcuts. A view registers its keys while it is on screen. This file decides when a key is a command: never while the user
// types or composes a syllable. A Korean keyboard uses the same physical keys.
import { signal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { keep, kept } from './kept';

type Action = (event: KeyboardEvent) => void;
export type Keys = Record<string, Action>;

const listeners: { current: Keys }[] = [];
/** Whether the list of all keys is shown. */
export const showsKeys = signal(false);
/** Whether the field that finds names is shown. */
export const showsFinder = signal(false);
/** Single letters as commands can be turned off, for those who speak to their computer. */
export const hasLetters = signal(kept('letters') !== 'off');

export function switchLetters(): void {
  hasLetters.value = !hasLetters.value;
  keep('letters', hasLetters.value ? 'on' : 'off');
}

/** Handles these keys while the view is mounted; the newest view has priority. */
export function useKeys(keys: Keys): void {
  const held = useRef(keys);
  held.current = keys;
  useEffect(() => {
    listeners.push(held);
    return () => {
      listeners.splice(listeners.indexOf(held), 1);
    };
  }, []);
}

/**
 * The name of the key that was meant: `j`, `C` (with shift), `Enter`. With Hangul on, the key J gives ㅓ; the place of the
 * key on the board then says which it was. Null while a syllable is being composed and with a modifier held.
 */
export function nameOf(event: KeyboardEvent): string | null {
  if (event.isComposing || event.keyCode === 229 || event.ctrlKey || event.metaKey || event.altKey) return null;
  const isLatin = event.key.length > 1 || event.key.charCodeAt(0) < 128;
  if (isLatin) return event.key;
  const letter = /^Key([A-Z])$/.exec(event.code)?.[1];
  if (!letter) return null;
  return event.shiftKey ? letter : letter.toLowerCase();
}

/** Ctrl K or Cmd K, in any keyboard layout. */
export function opensFinder(event: KeyboardEvent): boolean {
  const isK = /^[a-z]$/i.test(event.key) ? event.key.toLowerCase() === 'k' : event.code === 'KeyK';
  return isK && (event.ctrlKey || event.metaKey) && !event.altKey && !event.shiftKey;
}

/** True where keys write text. */
function writes(target: EventTarget | undefined): boolean {
  if (!(target instanceof HTMLElement)) return false;
  return target.isContentEditable || /^(INPUT|TEXTAREA|SELECT)$/.test(target.tagName);
}

let isGoing = false;

export function followKeys(): void {
  // Captured, so that it works in the editor and in dialogs too.
  addEventListener(
    'keydown',
    (event) => {
      if (!opensFinder(event)) return;
      event.preventDefault();
      event.stopPropagation();
      showsFinder.value = !showsFinder.value;
    },
    { capture: true },
  );
  addEventListener('keydown', (event) => {
    const name = nameOf(event);
    if (name === null || event.defaultPrevented || writes(event.composedPath()[0])) return;
    if (name.length === 1 && !hasLetters.value && name !== '/' && name !== '?') return;
    // `g` and a letter: another page.
    const wanted = isGoing ? `g ${name}` : name;
    isGoing = name === 'g' && !isGoing;
    if (isGoing) {
      setTimeout(() => {
        isGoing = false;
      }, 1500);
    }
    for (const listener of listeners.toReversed()) {
      const action = listener.current[wanted];
      if (action) {
        event.preventDefault();
        action(event);
        return;
      }
    }
  });
}

/** The keys `j` and `k` for a list of links: they move the focus, and Enter follows the link. */
export function listKeys(selector: string): Keys {
  const move = (by: number) => {
    const links = [...document.querySelectorAll<HTMLElement>(selector)];
    links[Math.max(0, links.indexOf(document.activeElement as HTMLElement) + by)]?.focus();
  };
  return { j: () => move(1), k: () => move(-1) };
}
