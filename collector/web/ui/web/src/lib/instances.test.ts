import { expect, test } from 'vitest';
import { isGone, joined, ofJob, type Measured } from './instances';

const times = [0, 60, 120, 180, 240, 300];
const series = (metric: Record<string, string>, values: (number | null)[]): Measured => ({
  metric,
  values: values.flatMap((value, index): [number, string][] => (value === null ? [] : [[index * 60, String(value)]])),
});
const seen = (row: object, first = 0, last = 300) => ({
  ...row,
  first: new Date(first * 1000).toISOString(),
  last: new Date(last * 1000).toISOString(),
});

test('a pod is one instance though its process starts again with another id, and Kubernetes says why', () => {
  const { instances, versions } = joined(
    [
      seen({ id: 'a', pod: 'cart-1', version: '2' }, 0, 100),
      seen({ id: 'b', pod: 'cart-1', version: '2' }, 130),
      seen({ id: 'c', pod: 'cart-2', version: '1' }),
    ],
    [
      series({ __name__: 'jvm_memory_used_bytes', instance: 'a' }, [1, 1]),
      series({ __name__: 'container_memory_working_set_bytes', pod: 'cart-1' }, [400, 500, 100, 110, 120, 130]),
      series({ __name__: 'kube_pod_container_resource_limits', pod: 'cart-1' }, [512, 512, 512, 512, 512, 512]),
      series({ __name__: 'kube_pod_container_status_restarts_total', pod: 'cart-1' }, [3, 3, 4, 4, 4, 4]),
      series(
        { __name__: 'kube_pod_container_status_last_terminated_reason', pod: 'cart-1', reason: 'Error' },
        [1, 1, 1],
      ),
      series({ __name__: 'kube_pod_container_status_last_terminated_reason', pod: 'cart-1', reason: 'OOMKilled' }, [
        null,
        null,
        null,
        1,
        1,
        1,
      ]),
    ],
    [],
    times,
  );
  expect(instances).toMatchObject([
    {
      name: 'cart-1',
      q: 'k8s.pod.name=cart-1',
      memory: [400, 500, 100, 110, 120, 130],
      limit: 512,
      restarts: [{ time: 120_000, reason: 'OOMKilled' }],
    },
    { name: 'cart-2', memory: [], limit: null, cpu: null, restarts: [] },
  ]);
  expect(versions.map(({ version, instances: count }) => [version, count])).toEqual([
    ['2', 1],
    ['1', 1],
  ]);
});

test('without Kubernetes, a process tells its restarts and its processor time itself', () => {
  const of = { instance: 'web-1:77' };
  const [instance] = joined(
    [seen({ host: 'web-1', pid: 77 })],
    [
      series({ __name__: 'process_uptime_seconds', ...of }, [900, 960, 20, 80, 140, 200]),
      series({ __name__: 'process_cpu_time_seconds_total', ...of }, [50, 56, 1, 31, 61, 91]),
    ],
    [],
    times,
  ).instances;
  expect(instance).toMatchObject({
    name: 'web-1',
    started: 100_000,
    cpu: 0.5,
    restarts: [{ time: 100_000, reason: '' }],
  });
});

/** A process that sends its memory each minute from one step to another. Queries repeat its last sample. */
function sender(instance: string, from: number, to: number, bytes: number) {
  const each = (value: (step: number) => number) =>
    times.map((_, step) => (step < from ? null : value(Math.min(step, to))));
  return {
    memory: series(
      { __name__: 'process_memory_usage_bytes', instance },
      each(() => bytes),
    ),
    sampled: series(
      { instance },
      each((step) => step * 60),
    ),
  };
}
const fleet = (rows: object[], ...all: ReturnType<typeof sender>[]) =>
  joined(
    rows.map((row) => ({ ...row })),
    all.map(({ memory }) => memory),
    [],
    times,
    all.map(({ sampled }) => sampled),
  ).instances;

test('a process that is killed and starts again with a random id is one instance with a restart', () => {
  for (const host of ['web-1', null]) {
    expect(
      fleet(
        [seen({ id: 'a', host }, 0, 100), seen({ id: 'b', host }, 130)],
        sender('a', 0, 1, 500),
        sender('b', 3, 5, 100),
      ),
    ).toMatchObject([
      {
        name: 'b',
        q: 'service.instance.id in (a, b)',
        memory: [500, 500, null, 100, 100, 100],
        started: 130_000,
        restarts: [{ time: 130_000 }],
      },
    ]);
  }
});

test('a new replica, a new version or another host is no restart, and what ended does not count as running', () => {
  const summarise = (rows: object[], last: number) =>
    fleet(rows, sender('a', 0, last, 500), sender('b', 3, 5, 100))
      .map((one) => `${one.name} ${one.restarts.length} ${isGone(one, { start: 0, end: 300_000 }) ? 'ended' : 'runs'}`)
      .sort();
  expect(summarise([seen({ id: 'a' }, 0, 100), seen({ id: 'b' }, 130)], 5)).toEqual(['a 0 runs', 'b 0 runs']);
  for (const key of ['version', 'host'])
    expect(summarise([seen({ id: 'a', [key]: '1' }, 0, 100), seen({ id: 'b', [key]: '2' }, 130)], 1)).toEqual([
      'a 0 ended',
      'b 0 runs',
    ]);
});

test('metrics that are late for all end no instance, and a process that lived between two long steps has ended', () => {
  expect(
    fleet([seen({ id: 'a' }, 0, 100)], sender('a', 0, 1, 500)).map((one) => isGone(one, { start: 0, end: 300_000 })),
  ).toEqual([false]);
  const [brief] = fleet([seen({ id: 'a' }, -900, -600), seen({ id: 'b' })], sender('b', 0, 5, 500));
  expect(brief && isGone(brief, { start: -30 * 86_400_000, end: 300_000 })).toBe(true);
});

test('pods of one name in two namespaces are two instances', () => {
  const memory = (namespace: string, bytes: number) =>
    series({ __name__: 'container_memory_working_set_bytes', namespace, pod: 'db-0' }, [bytes]);
  const { instances } = joined(
    [seen({ pod: 'db-0', k8s: 'a' }), seen({ pod: 'db-0', k8s: 'b' })],
    [memory('a', 1), memory('b', 2)],
    [],
    times,
  );
  expect(instances.map(({ name, q, memory: [bytes] }) => [name, q, bytes])).toEqual([
    ['a/db-0', 'k8s.namespace.name=a k8s.pod.name=db-0', 1],
    ['b/db-0', 'k8s.namespace.name=b k8s.pod.name=db-0', 2],
  ]);
});

test('a restart is found by a processor time that falls, and by an uptime that grew less than a long step', () => {
  const restarts = (one: Measured) => joined([], [one], [], times).instances[0]?.restarts;
  expect(restarts(series({ __name__: 'jvm_cpu_time_seconds_total', instance: 'a' }, [5, 9, 1, 2]))).toMatchObject([
    { time: 120_000 },
  ]);
  expect(
    restarts({
      metric: { __name__: 'process_uptime_seconds', instance: 'a' },
      values: [
        [0, '100'],
        [21_600, '20000'],
        [43_200, '41400'],
      ],
    }),
  ).toMatchObject([{ time: 1_600_000 }]);
});

test('the job of a service may have a namespace, and its name is no pattern', () => {
  const matches = (service: string, job: string) =>
    new RegExp(`^(?:${JSON.parse(ofJob(service).slice(5)) as string})$`).test(job);
  expect([
    matches('cart', 'shop/cart'),
    matches('cart.shop', 'shop/cart'),
    matches('a.b (c)', 'a.b (c)'),
    matches('cart', 'supercart'),
    matches('a.b', 'axb'),
  ]).toEqual([true, true, true, false, false]);
});
