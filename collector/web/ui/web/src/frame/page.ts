// What a page tells the frame. A page is one folder under `src/pages`; `src/pages.ts` lists them.
import type { ComponentType } from 'preact';
import type { Language } from './texts';

export interface Page {
  /** The path below `/ui`; what follows in an address is the page's own: `/trace/ID`. */
  path: string;
  /** Its name in the rail; left out for a page that others lead to. */
  name?: Record<Language, string>;
  /** Marks this entry of the rail as the current one: the path of the page it belongs to. */
  under?: string;
  /** The letter that leads here behind `g`. */
  key?: string;
  /** Loads the view; code that only this page needs comes with it. */
  load: () => Promise<{ default: ComponentType }>;
}
