// Texts in English and Korean. Each page keeps its own catalogue beside its view; the compiler refuses one whose Korean
// lacks a text or has one too many.
import { signal } from '@preact/signals';
import { keep, kept } from './kept';

export type Language = 'en' | 'ko';

export const language = signal<Language>(first());

function first(): Language {
  const chosen = kept('language');
  if (chosen === 'en' || chosen === 'ko') return chosen;
  return typeof navigator !== 'undefined' && navigator.language.startsWith('ko') ? 'ko' : 'en';
}

export function setLanguage(next: Language): void {
  language.value = next;
  keep('language', next);
}

/** A count with a regular English noun: `1 span`, `2,000 spans`. */
export const plural = (count: number | string, noun: string) => `${count} ${noun}${String(count) === '1' ? '' : 's'}`;

/** A catalogue; call it while drawing, and the view is drawn anew when the language changes. */
export function texts<T extends object>(catalogue: { en: T; ko: NoInfer<T> }): () => T {
  return () => catalogue[language.value];
}
