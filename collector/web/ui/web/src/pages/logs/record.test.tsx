import { render } from 'preact';
import { expect, test } from 'vitest';
import type { Record_ } from '../../api/client';
import { RecordRow } from './record';

test('the row of a sidecar is marked', () => {
  const line = (resource: object) => {
    const record = { id: '1', time_unix_nano: '1', service: 'cart', body: 'GET /', resource } as unknown as Record_;
    const root = document.createElement('div');
    render(
      <RecordRow record={record} above="" hasDay={false} columns={[]} isOpen={false} zone="UTC" language="en" q="" />,
      root,
    );
    return root.querySelector('p')?.textContent;
  };
  expect([line({ 'outrigger.proxy': 'outbound' }), line({})]).toEqual(['sidecar out GET /', 'GET /']);
});
