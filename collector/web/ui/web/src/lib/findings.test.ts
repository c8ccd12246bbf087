import { expect, test } from 'vitest';
import { concerning, type Findings } from './findings';

const found = {
  patterns: [
    { service: 'payment', q: 'service=payment level>=warn body:"charge"' },
    { service: 'greeter', q: 'service=greeter body:"late"' },
  ],
  releases: [{ service: 'payment' }, { service: 'greeter' }],
} as unknown as Findings;

test('a query shows only the findings that concern it', () => {
  const summarise = (query: string) => {
    const { patterns, releases } = concerning(found, query);
    return [patterns, releases].map((all) => all.map((one) => one.service).join(' '));
  };
  expect(summarise('')).toEqual(['payment greeter', 'payment greeter']);
  expect(summarise('* | stats count()')).toEqual(['payment greeter', 'payment greeter']);
  expect(summarise('service:greeter')).toEqual(['greeter', 'greeter']);
  expect(summarise('service:Greeter level:info')).toEqual(['greeter', 'greeter']);
  expect(summarise('service:nobody')).toEqual(['', '']);
  expect(summarise('timeout')).toEqual(['', '']);
  // The query that a finding's headline links to.
  expect(summarise('service=payment level>=warn body:"charge"')).toEqual(['payment', 'payment']);
  expect(summarise('level>=warn')).toEqual(['payment', '']);
});
