// The server words its errors and findings in each language. The web UI only chooses one.
import { language } from '../frame/texts';
import type { components } from './schema';

export type Wording = components['schemas']['Wording'];

/** A text of the server in the user's language. Call it while drawing, and the view follows a change of language. */
export function worded(wording: Wording): string {
  return wording[language.value];
}
