// A file from the server. The browser fetches it by itself with the session's cookie, however large it is.
import { tenant } from '../api/client';
import { withPrefix } from '../api/prefix';

export function Download({
  address,
  name,
  children,
  class: look = 'act',
}: {
  address: string;
  name: string;
  children: string;
  class?: string;
}) {
  // A link cannot set a header, so the server also takes the tenant as the last parameter.
  const forTenant =
    tenant.value && `${address.includes('?') ? '&' : '?'}x-scope-orgid=${encodeURIComponent(tenant.value)}`;
  return (
    <a class={look} href={withPrefix(address) + forTenant} download={name}>
      {children}
    </a>
  );
}
