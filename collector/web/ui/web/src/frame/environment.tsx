// The deployment environment that all pages are limited to. It is the parameter `env` of the address.
//
// Always true: while the address names no environment, requests wait until it is known whether the range mixes several.
// If it does, the primary one is selected first, so that figures of staging never appear as those of production.
// If the server cannot tell, they go out for all environments, and it is asked again until it can.
import { effect, signal, untracked } from '@preact/signals';
import { ALL_ENVIRONMENTS, environment, environmentParam, get, holdRequests, UNLIMITED } from '../api/client';
import type { Schemas } from '../api/client';
import { and, condition } from '../lib/query-syntax';
import { range, rangeParams, type Range } from './range';
import { go, hrefWith } from './router';
import { texts } from './texts';

const text = texts({
  en: { environment: 'Environment', all: 'All environments', none: 'No environment' },
  ko: { environment: '환경', all: '모든 환경', none: '환경 미지정' },
});

/** The server's name for senders without an environment. */
const NONE = 'none';
/** A response also holds for a range that ends this much later, so that most navigation need not wait for another. */
const FRESH_MS = 10_000;
const TIMEOUT_MS = 10_000;
const RETRY_MS = 5_000;

const known = signal<Schemas['Environments'] | undefined>(undefined);

export const environmentName = (name: string) => (name === NONE ? text().none : name);

/** Limits a search to the selected environment, for what cannot send the header: an alerting rule or a download. */
export function inEnvironment(q: string): string {
  const name = environment.value;
  if (!name) return q;
  const listed = known.value?.environments.find((one) => one.name === name);
  const keys = ['deployment.environment.name', 'deployment.environment'];
  const unlisted =
    name === NONE
      ? keys.map((key) => `NOT ${key}:*`).join(' ')
      : `(${keys.map((key) => condition(key, name)).join(' OR ')})`;
  return and(q, listed?.q ?? unlisted);
}

/** Keeps the list of environments up to date with the range, and selects the default. */
export function followEnvironments(): void {
  let requested: Range | undefined;
  const load = async (within: Range) => {
    requested = within;
    const response = await get('/api/v1/environments', rangeParams(within), AbortSignal.timeout(TIMEOUT_MS), UNLIMITED)
      // The page's own requests report what is wrong with the server.
      .catch(() => undefined);
    if (requested !== within) return;
    if (response) known.value = response;
    else setTimeout(() => requested === within && void load(within), RETRY_MS);
  };
  effect(() => {
    const within = range();
    if (requested && within.start >= requested.start && within.end <= requested.end + FRESH_MS) return;
    holdRequests(untracked(() => load(within)));
  });
  effect(() => {
    const { are_mixed, primary } = known.value ?? {};
    if (!environmentParam.value && are_mixed && primary)
      untracked(() => go(hrefWith({ env: primary }) + location.hash, 'replace'));
  });
}

export function EnvironmentChoice() {
  // A link may name an environment that has no data in the range, and the user needs a way out of it.
  const names = new Set([...(known.value?.environments ?? []).map(({ name }) => name), environment.value]);
  names.delete('');
  if (names.size < 2 && (!environment.value || known.value?.environments.length !== 0)) return null;
  return (
    <label class="environment">
      <small>{text().environment}</small>
      <select
        value={environment.value || ALL_ENVIRONMENTS}
        onChange={(event) => go(hrefWith({ env: event.currentTarget.value }))}
      >
        <option value={ALL_ENVIRONMENTS}>{text().all}</option>
        {[...names].map((name) => (
          <option key={name} value={name}>
            {environmentName(name)}
          </option>
        ))}
      </select>
    </label>
  );
}
