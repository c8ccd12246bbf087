// What the browser remembers between visits: language and theme, and nothing that came from the server. A browser that
// refuses to remember only forgets the choice.

type Name = 'author' | 'language' | 'theme' | 'zone' | 'letters';

export function kept(name: Name): string {
  try {
    return localStorage.getItem(`outrigger.${name}`) ?? '';
  } catch {
    return '';
  }
}

export function keep(name: Name, value: string): void {
  try {
    localStorage.setItem(`outrigger.${name}`, value);
  } catch {
    // Storage is full or forbidden; the choice holds until the tab closes.
  }
}
