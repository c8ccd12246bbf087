// A real nginx that serves a collector below `/outrigger/`, configured as the documentation says.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, vi } from 'vitest';
import { listen } from './identity-provider';

export const PREFIX = '/outrigger';

export async function freePort(): Promise<number> {
  const server = createServer();
  const port = await listen(server);
  await once(server.close(), 'close');
  return port;
}

/** Runs nginx until the test ends. With `tlsDir`, it ends TLS with the `server.pem` and `server.key` in that folder. */
export async function startNginx(port: number, collector: string, tlsDir?: string): Promise<void> {
  const dir = mkdtempSync(`${tmpdir()}/nginx-`);
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${dir};`);
  const tls = ` ssl; ssl_certificate ${tlsDir}/server.pem; ssl_certificate_key ${tlsDir}/server.key`;
  writeFileSync(
    `${dir}/nginx.conf`,
    `daemon off; master_process off; pid ${dir}/nginx.pid; events {}
    http {
      access_log off; ${temporary.join(' ')}
      server {
        listen 127.0.0.1:${port}${tlsDir ? tls : ''};
        location / { return 404; }
        location ${PREFIX}/ {
          proxy_pass ${collector}/;
          proxy_set_header Host $http_host;
          proxy_set_header X-Forwarded-Proto $scheme;
          proxy_set_header X-Forwarded-Prefix ${PREFIX};
          client_max_body_size 64m;
        }
      }
    }`,
  );
  const nginx = spawn('nginx', ['-e', 'stderr', '-c', `${dir}/nginx.conf`], { stdio: 'inherit' });
  await once(nginx, 'spawn');
  onTestFinished(async () => {
    if (nginx.kill()) await once(nginx, 'exit');
    rmSync(dir, { recursive: true });
  });
  // nginx writes this file after it has bound its port.
  await vi.waitFor(() => expect(existsSync(`${dir}/nginx.pid`)).toBe(true), { timeout: 60_000 });
}
