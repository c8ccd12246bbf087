// Who is signed in, and for which tenant. The session is in a cookie that no script can read. Signing in, signing out and choosing another
// tenant load the page anew, so nothing of the previous view stays in memory.
import { computed, effect, signal } from '@preact/signals';
import { get, open, post, tenant, UNLIMITED, wantsSignIn, type Schemas } from '../api/client';
import { readJson } from '../api/json';
import { withoutPrefix } from '../api/prefix';
import { go, hrefWith } from './router';

const PATH = '/api/v1/session';

export const session = signal<Schemas['SessionState'] | undefined>(undefined);

/** True when the address names a tenant that this person may not see. */
export const isForeignTenant = computed(() => {
  const who = session.value?.signed_in;
  return Boolean(
    who && tenant.value && !who.tenants.includes(tenant.value) && (!who.any_tenant || tenant.value === '_self'),
  );
});

/** Checks the session now, after each refused request, and when the tab regains focus: another tab may have signed in or out. */
export function followSession(): void {
  void refresh();
  effect(() => {
    if (wantsSignIn.value) void refresh();
  });
  const again = () => {
    if (!document.hidden && (wantsSignIn.value || session.value?.signed_in)) void refresh();
  };
  addEventListener('focus', again);
  document.addEventListener('visibilitychange', again);
}

export async function refresh(): Promise<void> {
  const state = await get(PATH, {}, undefined, UNLIMITED).catch(() => undefined);
  if (!state) return;
  const before = session.peek();
  // The server reports a failure only once.
  session.value = { ...state, failure: state.failure ?? before?.failure ?? null };
  const who = state.signed_in;
  if (!who) {
    if (before?.signed_in) wantsSignIn.value = true;
    return;
  }
  if (before && before.signed_in?.name !== who.name) location.reload();
  // A link names its tenant wherever a colleague's default could be another one.
  if (!tenant.value && (who.any_tenant || who.tenants.some((name) => name !== 'default'))) {
    tenant.value = who.tenants[0] ?? '';
    go(hrefWith({}) + location.hash, 'replace');
  }
}

export async function signInWithToken(token: string): Promise<void> {
  await post(PATH, { token });
  location.reload();
}

export async function signInWithProvider(account: 'usual' | 'other'): Promise<void> {
  const requested = {
    return_to: withoutPrefix(location.pathname) + location.search + location.hash,
    other_account: account === 'other',
  };
  const { url } = (await readJson(await post(`${PATH}/oidc`, requested))) as Schemas['LoginPage'];
  location.assign(url);
}

export async function signOut(): Promise<void> {
  await open(PATH, { method: 'DELETE' });
  location.reload();
}

export function chooseTenant(name: string): void {
  if (name && name !== tenant.value) location.assign(hrefWith({ tenant: name, env: null }));
}
