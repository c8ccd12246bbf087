// Colours of services. A colour is derived from the name alone, so it is the same on every page, for every user and after every reload.
// Five colours can be distinguished at a glance; two services may share one, and the name is always shown beside it.
// Only within a trace does a service give way to another, because there the colour is all that a bar has.
import { createContext } from 'preact';

const COLOURS = 5;
/** Any number would do; with this one common names of a shop differ. */
const SEED = 100;

export function colourOf(service: string | undefined): string {
  // Grey is for what has no name of its own.
  if (!service) return 's6';
  let hash = SEED;
  for (const sign of service) hash = Math.imul(hash ^ (sign.codePointAt(0) ?? 0), 0x01000193);
  hash ^= hash >>> 15;
  return `s${((hash >>> 0) % COLOURS) + 1}`;
}

/** Colours for services that are shown together. Each keeps its own unless an earlier one has it; then it gets the least used. */
export function coloursAmong(services: (string | undefined)[]): typeof colourOf {
  const names = [...new Set(services)].filter((name): name is string => Boolean(name));
  const uses = new Map(Array.from({ length: COLOURS }, (_, index) => [`s${index + 1}`, 0]));
  const chosen = new Map<string | undefined, string>();
  const give = (name: string, colour: string) => {
    chosen.set(name, colour);
    uses.set(colour, (uses.get(colour) ?? 0) + 1);
  };
  for (const name of names) if (uses.get(colourOf(name)) === 0) give(name, colourOf(name));
  for (const [index, name] of names.entries()) {
    if (chosen.has(name)) continue;
    const beside = [names[index - 1], names[index + 1]].map((other) => chosen.get(other));
    const cost = ([colour, used]: [string, number]) => 2 * used + Number(beside.includes(colour));
    give(name, [...uses].reduce((best, one) => (cost(one) < cost(best) ? one : best))[0]);
  }
  return (service) => chosen.get(service) ?? colourOf(service);
}

/** The colours of the trace that is shown. */
export const Colours = createContext(colourOf);
