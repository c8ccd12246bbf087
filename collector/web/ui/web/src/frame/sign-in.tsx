// The sign-in, which stands in the place of a page while the server refuses its requests, and the signed-in person's corner of the rail.
import { useEffect, useState } from 'preact/hooks';
import { ApiError, tenant, type Schemas } from '../api/client';
import { RETRY_MS } from './load';
import { chooseTenant, refresh, session, signInWithProvider, signInWithToken, signOut } from './session';
import { texts } from './texts';
import { useTitle } from './title';

const text = texts({
  en: {
    title: 'Sign in to Outrigger',
    signIn: 'Sign in',
    signOut: 'Sign out',
    token: 'Token',
    tenant: 'Tenant',
    signedIn: 'Signed in as',
    with: (name: string) => `Sign in with ${name}`,
    otherAccount: 'Use another account',
    orToken: 'Or sign in with a token.',
    tokenHint: 'Enter a token with the query scope. You stay signed in on this browser. To create a token, run',
    wrongToken: 'This token is unknown or has been revoked.',
    weakToken: 'This token cannot access the web UI. It needs the query scope.',
    absent: 'The server is not responding. Try again.',
    notSignedOut: 'Sign-out failed. Try again.',
    providerFailed: (name: string) => `Signing in with ${name} failed.`,
    notBegun: 'That sign-in took too long or was started in another browser. Try again.',
    noRole: (name: string) => `${name} has no role assigned.`,
    askForRole: 'Ask an administrator to add you to a group with a role, or to update',
    groups: 'Your groups:',
    noGroups: 'The identity provider sent no groups.',
    more: (count: number) => `and ${count} more`,
    foreign: (name: string) => `You do not have access to the tenant ${name}.`,
    open: (name: string) => `Open ${name}`,
    ended: {
      expired: 'Your session has expired.',
      signed_out: 'You have signed out.',
      token_revoked: 'The token you signed in with has been revoked.',
      provider_ended: 'Your identity provider has ended this session.',
      role_lost: 'Your groups no longer give you access.',
      unknown: 'Your session has ended.',
    },
  },
  ko: {
    title: 'Outrigger에 로그인',
    signIn: '로그인',
    signOut: '로그아웃',
    token: '토큰',
    tenant: '테넌트',
    signedIn: '로그인한 사용자',
    with: (name: string) => `${name} 계정으로 로그인`,
    otherAccount: '다른 계정 사용',
    orToken: '토큰으로 로그인할 수도 있습니다.',
    tokenHint: 'query 권한이 있는 토큰을 입력하세요. 이 브라우저에서 로그인 상태가 유지됩니다. 토큰을 만드는 명령:',
    wrongToken: '등록되지 않았거나 폐기된 토큰입니다.',
    weakToken: '이 토큰으로는 웹 UI에 접근할 수 없습니다. query 권한이 필요합니다.',
    absent: '서버가 응답하지 않습니다. 다시 시도하세요.',
    notSignedOut: '로그아웃하지 못했습니다. 다시 시도하세요.',
    providerFailed: (name: string) => `${name} 계정으로 로그인하지 못했습니다.`,
    notBegun: '로그인 시간이 초과되었거나 다른 브라우저에서 시작한 로그인입니다. 다시 시도하세요.',
    noRole: (name: string) => `${name} 계정에 부여된 역할이 없습니다.`,
    askForRole: '관리자에게 역할이 있는 그룹에 추가하거나 다음 설정을 변경하도록 요청하세요:',
    groups: '소속 그룹:',
    noGroups: 'ID 공급자가 그룹 정보를 보내지 않았습니다.',
    more: (count: number) => `외 ${count}개`,
    foreign: (name: string) => `${name} 테넌트에 접근할 권한이 없습니다.`,
    open: (name: string) => `${name} 열기`,
    ended: {
      expired: '세션이 만료되었습니다.',
      signed_out: '로그아웃했습니다.',
      token_revoked: '로그인에 사용한 토큰이 폐기되었습니다.',
      provider_ended: 'ID 공급자가 이 세션을 종료했습니다.',
      role_lost: '소속 그룹이 바뀌어 더 이상 접근할 수 없습니다.',
      unknown: '세션이 종료되었습니다.',
    },
  },
});

export function SignIn() {
  const [error, setError] = useState<{ by: 'token' | 'provider'; cause: unknown }>();
  const state = session.value;
  useTitle(text().signIn);
  useEffect(() => {
    const timer = state ? undefined : setInterval(() => void refresh(), RETRY_MS);
    return () => clearInterval(timer);
  }, [state]);
  const { provider, failure, ended } = state ?? {};
  const byProvider = (account: 'usual' | 'other') =>
    signInWithProvider(account).catch((cause: unknown) => setError({ by: 'provider', cause }));
  const byToken = (event: Event & { currentTarget: HTMLFormElement }) => {
    event.preventDefault();
    const token = String(new FormData(event.currentTarget).get('token')).trim();
    event.currentTarget.reset();
    signInWithToken(token).catch((cause: unknown) => setError({ by: 'token', cause }));
  };
  return (
    <div class="sign-in">
      <div class="finding">
        <h1>{text().title}</h1>
      </div>
      {failure && !error ? (
        <Failure failure={failure} />
      ) : (
        ended && (
          <p class="remark" role="status">
            <b>{text().ended[ended]}</b>
          </p>
        )
      )}
      {provider && (
        <p class="ways">
          <button class="way" type="button" autofocus onClick={() => void byProvider('usual')}>
            {text().with(provider)}
          </button>
          {failure?.reason === 'no_role' && (
            <button class="act" type="button" onClick={() => void byProvider('other')}>
              {text().otherAccount}
            </button>
          )}
        </p>
      )}
      {error?.by === 'provider' && (
        <Failure failure={{ reason: 'provider', message: (error.cause as Error).message || text().absent }} />
      )}
      {state?.takes_tokens && (
        <form onSubmit={byToken}>
          {provider && <p class="remark">{text().orToken}</p>}
          <div class="query-bar">
            <input
              class="q"
              name="token"
              type="password"
              aria-label={text().token}
              placeholder={text().token}
              autocomplete="off"
              required
              autofocus={!provider}
            />
            <button class="when act" type="submit">
              {text().signIn}
            </button>
          </div>
          {error?.by === 'token' && (
            <p class="error-text" role="alert">
              <b>{tokenProblem(error.cause)}</b>
            </p>
          )}
          <p class="remark">
            {text().tokenHint} <code>outrigger token new NAME --scope query</code>
          </p>
        </form>
      )}
    </div>
  );
}

function tokenProblem(cause: unknown): string {
  if (!(cause instanceof ApiError) || cause.isSilence) return text().absent;
  if (cause.status === 401) return text().wrongToken;
  return cause.message.includes('`query`') ? text().weakToken : cause.message;
}

function Failure({ failure }: { failure: Schemas['SignInFailure'] }) {
  if (failure.reason === 'not_begun_here')
    return (
      <p class="error-text" role="alert">
        <b>{text().notBegun}</b>
      </p>
    );
  if (failure.reason === 'provider') {
    return (
      <p class="error-text" role="alert">
        <b>{text().providerFailed(session.value?.provider ?? '')}</b> <span lang="en">{failure.message}</span>
      </p>
    );
  }
  const more = failure.more_groups > 0 ? ` ${text().more(failure.more_groups)}` : '';
  return (
    <div role="alert">
      <p class="error-text">
        <b>{text().noRole(failure.name)}</b>
      </p>
      <p class="remark">
        {failure.groups.length > 0 ? (
          <>
            {text().groups} <b>{failure.groups.join(', ')}</b>
            {more}
          </>
        ) : (
          text().noGroups
        )}
      </p>
      <p class="remark">
        {text().askForRole} <code>collector.sign_in.oidc.roles</code>
      </p>
    </div>
  );
}

/** Stands in the place of a page whose address names someone else's tenant. */
export function ForeignTenant() {
  const own = session.value?.signed_in?.tenants[0] ?? '';
  return (
    <div class="sign-in">
      <div class="finding">
        <h1>{text().foreign(tenant.value)}</h1>
      </div>
      <p class="ways">
        <button class="way" type="button" onClick={() => chooseTenant(own)}>
          {text().open(own)}
        </button>
      </p>
    </div>
  );
}

export function Account() {
  const [hasFailed, setHasFailed] = useState(false);
  const who = session.value?.signed_in;
  if (!who) return null;
  return (
    <ul class="account">
      <li class="name" title={who.name}>
        <span>
          <span class="unseen">{text().signedIn} </span>
          {who.name}
        </span>
      </li>
      {(who.any_tenant || who.tenants.length > 1) && (
        <li>
          <TenantChoice who={who} />
        </li>
      )}
      <li>
        <button type="button" onClick={() => void signOut().catch(() => setHasFailed(true))}>
          {text().signOut}
        </button>
      </li>
      {hasFailed && (
        <li class="error-text">
          <b role="alert">{text().notSignedOut}</b>
        </li>
      )}
    </ul>
  );
}

/** A list where the tenants are known, and a field where any name will do. */
function TenantChoice({ who }: { who: Schemas['SignedIn'] }) {
  const options = who.tenants.map((name) => (
    <option key={name} value={name}>
      {name}
    </option>
  ));
  if (!who.any_tenant) {
    return (
      <select
        aria-label={text().tenant}
        title={text().tenant}
        value={tenant.value}
        onChange={(event) => chooseTenant(event.currentTarget.value)}
      >
        {options}
      </select>
    );
  }
  return (
    <>
      <input
        aria-label={text().tenant}
        title={text().tenant}
        list="tenants"
        defaultValue={tenant.value}
        spellcheck={false}
        onChange={(event) => chooseTenant(event.currentTarget.value.trim())}
      />
      <datalist id="tenants">{options}</datalist>
    </>
  );
}
