import { afterEach, expect, test } from 'vitest';
import { setLanguage } from '../frame/texts';
import { objectLink, originLinks, reasonText, toHost, type ProblemFacts } from './infrastructure';

afterEach(() => setLanguage('en'));

const facts = (more: Partial<ProblemFacts>): ProblemFacts => ({
  object_kind: 'Deployment',
  object_name: 'cart',
  namespace: 'shop',
  cluster: '',
  part: '',
  reason: '',
  value: 0,
  target: 0,
  pods: [],
  nodes: [],
  ...more,
});

test('an unknown reason is shown as Kubernetes says it', () => {
  expect(['OOMKilled', 'Unknown', 'toString', ''].map(reasonText)).toEqual([
    'out of memory',
    'Unknown',
    'toString',
    '',
  ]);
});

test('a problem links to its workload, and a volume without a pod to nothing', () => {
  expect(objectLink(facts({ cluster: 'eu' }))?.href).toBe(
    '/ui/infrastructure/workload/cart?namespace=shop&kind=Deployment&cluster=eu',
  );
  expect(objectLink(facts({ object_kind: 'Volume' }))).toBeUndefined();
  expect(toHost({ name: '../a' })).toBe('/ui/infrastructure/host?name=..%2Fa');
});

test('a record links to its pod and its node, and to its host only where that is not the pod', () => {
  const links = (resource: object, attributes = {}) =>
    originLinks({ resource: { ...resource }, attributes }, {}).map(({ href }) => href);
  const pod = { 'k8s.pod.name': 'cart-1', 'k8s.namespace.name': 'shop' };
  const toPod = '/ui/infrastructure/pod/cart-1?namespace=shop';
  expect(links({ ...pod, 'k8s.node.name': 'node-1', 'host.name': 'agent-x' })).toEqual([
    toPod,
    '/ui/infrastructure/host/node-1',
  ]);
  expect(links({ 'k8s.node.name': '', 'host.name': 'cart-1' }, pod)).toEqual([toPod]);
  expect(links({ 'host.name': 'db-1' })).toEqual(['/ui/infrastructure/host/db-1']);
  expect(links({ 'host.name': 7 })).toEqual([]);
});
