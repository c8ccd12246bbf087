import { render } from 'preact';
import { expect, test, vi } from 'vitest';
import Services from '.';

vi.mock('../../components/query-box', () => ({ QueryBox: () => null }));
vi.mock('../../components/alerts', () => ({ Alerts: () => null }));
vi.mock('./incidents', () => ({ TopIncidents: () => null }));
vi.mock('../../lib/findings', async (original) => ({
  ...(await original<object>()),
  findings: async () => ({ incidents: [], faults: [], patterns: [], releases: [] }),
}));
vi.mock('./calls', async (original) => {
  const figures = { requests: 100, errors: 0, rate_per_s: 1, p50_nano: 1, p95_nano: 1, p99_nano: 1 };
  const names = ['checkout', 'payment'];
  const proxy = { retries: 0, refused: [{ reason: 'circuit_breaker', requests: 94 }] };
  const graph = {
    nodes: names.map((name) => ({ name, kind: 'service', ...figures })),
    edges: [{ from: 'checkout', to: 'payment', ...figures, proxy }],
  };
  const services = names.map((service) => ({ service, ...figures }));
  const load = async () => ({
    graph,
    services,
    series: new Map(),
    current: new Map(),
    before: [],
    order: names,
    shown: { start: 0, end: 1000 },
  });
  return { ...(await original<object>()), sketch: load, overview: load };
});

test('a callee shows the calls to it that were refused, and the page leads to services that only log', async () => {
  const root = document.createElement('div');
  render(<Services />, root);
  const having = (selector: string, words: string) =>
    [...root.querySelectorAll(selector)].map((element) => element.textContent.includes(words));
  await expect.poll(() => having('.services tbody tr', '94 refused'), { timeout: 4000 }).toEqual([false, true]);
  expect(having('.map a', '94 inbound calls refused')).toEqual([false, true]);
  const link = new URL(root.querySelector('.to-it')?.getAttribute('href') ?? '', 'http://localhost');
  expect(link.searchParams.get('q')).toBe('(service=checkout OR service=payment) outrigger.proxy.refusal:*');
  expect(root.querySelector('.services + .remark a')?.getAttribute('href')).toContain('/logs');
});
