import { expect, test } from 'vitest';
import { concerning, type Findings } from './findings';

const found = {
  patterns: [
    { service: 'payment', q: 'service=payment level>=warn body:"charge"' },
    { service: 'greeter', q: 'service=greeter body:"late"' },
  ],
  releases: [{ service: 'payment' }, { service: 'greeter' }],
} as unknown as Findings;

test('a question is answered with findings that concern it alone', () => {
  const told = (question: string) => {
    const { patterns, releases } = concerning(found, question);
    return [patterns, releases].map((all) => all.map((one) => one.service).join(' '));
  };
  expect(told('')).toEqual(['payment greeter', 'payment greeter']);
  expect(told('* | stats count()')).toEqual(['payment greeter', 'payment greeter']);
  expect(told('service:greeter')).toEqual(['greeter', 'greeter']);
  expect(told('service:Greeter level:info')).toEqual(['greeter', 'greeter']);
  expect(told('service:nobody')).toEqual(['', '']);
  expect(told('timeout')).toEqual(['', '']);
  // The question of a finding itself, as its headline leads to it.
  expect(told('service=payment level>=warn body:"charge"')).toEqual(['payment', 'payment']);
  expect(told('level>=warn')).toEqual(['payment', '']);
});
