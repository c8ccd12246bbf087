// Levels that want attention have a letter as well as a colour.
import { texts } from '../frame/texts';

const text = texts({
  en: { fatal: 'fatal', error: 'error', warn: 'warning' },
  ko: { fatal: '치명적', error: '오류', warn: '경고' },
});

export interface Sign {
  letter: string;
  /** `e` for errors, `w` for warnings: the class of the row. */
  kind: 'e' | 'w';
  name: string;
}

export function sign(level: string | undefined): Sign | null {
  if (level === 'fatal') return { letter: 'F', kind: 'e', name: text().fatal };
  if (level === 'error') return { letter: 'E', kind: 'e', name: text().error };
  if (level === 'warn') return { letter: 'W', kind: 'w', name: text().warn };
  return null;
}
