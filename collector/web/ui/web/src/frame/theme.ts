// Light or dark: as the system says, until the person chooses. Colours themselves are in tokens.css.
import { signal } from '@preact/signals';
import { kept, keep } from './kept';

export type Theme = 'light' | 'dark';

const chosen = signal<Theme | ''>(asTheme(kept('theme')));

function asTheme(text: string): Theme | '' {
  return text === 'light' || text === 'dark' ? text : '';
}

/** The theme that is seen now. */
export function theme(): Theme {
  return chosen.value || (matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light');
}

export function applyTheme(): void {
  document.documentElement.dataset.theme = chosen.value;
}

export function switchTheme(): void {
  chosen.value = theme() === 'dark' ? 'light' : 'dark';
  keep('theme', chosen.value);
  applyTheme();
}
