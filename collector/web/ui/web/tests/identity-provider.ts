// A real OpenID Connect provider for tests, behind TLS from a private authority. Any password opens an account of `groups`.
import { execFileSync } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { IncomingMessage, RequestListener, Server, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import Provider from 'oidc-provider';

/** It has characters that the token request must encode. */
export const CLIENT_SECRET = 'a secret: 100% +/&=';
export const ALGORITHMS = ['RS256', 'PS256', 'ES256', 'EdDSA'] as const;

/** Writes `authority.pem` into a folder, and returns a certificate of that authority for 127.0.0.1. */
export function certify(dir: string): { key: Buffer; cert: Buffer } {
  const request = (more: string) =>
    execFileSync('openssl', `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 2 ${more}`.split(' '), {
      cwd: dir,
      stdio: 'ignore',
    });
  request('-subj /CN=authority -keyout authority.key -out authority.pem');
  request(
    '-subj /CN=server -keyout server.key -out server.pem -CA authority.pem -CAkey authority.key -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1',
  );
  return { key: readFileSync(`${dir}/server.key`), cert: readFileSync(`${dir}/server.pem`) };
}

export function listen(server: Server): Promise<number> {
  return new Promise((resolve) => server.listen(0, '127.0.0.1', () => resolve((server.address() as AddressInfo).port)));
}

export class IdentityProvider {
  readonly groups = new Map<string, string[]>();
  /** Every refresh token that was issued. */
  readonly refreshTokens: string[] = [];
  isAway = false;
  /** Departs from the standard as others do: ID tokens lack `email_verified`, and a dead refresh token is quoted in an `invalid_request`. */
  hasQuirks = false;
  issuer = '';
  readonly server: Server;
  private response: RequestListener | undefined;

  constructor(
    tls: { key: Buffer; cert: Buffer },
    private readonly redirectUris: string[],
  ) {
    this.server = createServer(tls, (request: IncomingMessage, response: ServerResponse) => {
      if (this.isAway) request.socket.destroy();
      else this.response?.(request, response);
    });
  }

  /**
   * Starts with new keys. There is a client for each algorithm, named after it; `EdDSA` is a public one, and `PS256` gets no refresh tokens.
   * The groups are in userinfo, and with `id_token` in the ID token too.
   */
  async start(groupsIn: 'id_token' | 'userinfo'): Promise<void> {
    this.issuer ||= `https://127.0.0.1:${await listen(this.server)}`;
    const pairs = [
      generateKeyPairSync('rsa', { modulusLength: 2048 }),
      generateKeyPairSync('ec', { namedCurve: 'P-256' }),
      generateKeyPairSync('ed25519'),
    ];
    const provider = new Provider(this.issuer, {
      jwks: { keys: pairs.map(({ privateKey }) => ({ ...privateKey.export({ format: 'jwk' }), kid: randomUUID() })) },
      clients: ALGORITHMS.map((algorithm) => ({
        client_id: algorithm,
        redirect_uris: this.redirectUris,
        id_token_signed_response_alg: algorithm,
        grant_types: ['authorization_code', 'refresh_token'],
        ...(algorithm === 'EdDSA' ? { token_endpoint_auth_method: 'none' } : { client_secret: CLIENT_SECRET }),
      })),
      enabledJWA: { idTokenSigningAlgValues: [...ALGORITHMS] },
      claims: { openid: ['sub'], email: ['email', 'email_verified'], profile: ['groups'] },
      conformIdTokenClaims: groupsIn === 'userinfo',
      pkce: { required: () => true },
      issueRefreshToken: (_: unknown, client: { clientId: string }) => client.clientId !== 'PS256',
      // A refresh token that is used twice revokes its successors.
      rotateRefreshToken: true,
      findAccount: (_: unknown, sub: string) => {
        const groups = this.groups.get(sub);
        const claims = (use: string) => ({
          sub,
          email: `${sub}@example.com`,
          groups,
          ...(this.hasQuirks && use === 'id_token' ? {} : { email_verified: true }),
        });
        return groups && { accountId: sub, claims };
      },
    });
    provider.on('refresh_token.saved', ({ jti }: { jti: string }) => this.refreshTokens.push(jti));
    provider.use(
      async (
        context: {
          body?: { error?: string; error_description?: string };
          oidc?: { params?: { refresh_token?: string } };
        },
        next: () => Promise<void>,
      ) => {
        await next();
        if (!this.hasQuirks || context.body?.error !== 'invalid_grant') return;
        context.body = {
          error: 'invalid_request',
          error_description: `no such token: ${context.oidc?.params?.refresh_token}`,
        };
      },
    );
    this.response = provider.callback();
  }
}
