// Hosts, workloads and pods: their types, their addresses, and their states in words. The server knows their metrics.
import { get, type Schemas } from '../api/client';
import { rangeParams, type Range } from '../frame/range';
import { hrefOf, type Changes } from '../frame/router';
import { texts } from '../frame/texts';
import conventions from './conventions.json';

export type Details = Schemas['InfrastructureDetails'];
export type Host = Schemas['Infrastructure']['hosts'][number];
export type Workload = Schemas['Infrastructure']['workloads'][number];
export type Measurement = Schemas['Measurements']['measurements'][number];
export type Pod = Details['pods'][number];
export type Problem = Host['problems'][number];
export type ProblemFacts = Omit<Problem, 'kind' | 'severity' | 'title' | 'wording' | 'since'>;

/** Names a host, a workload, a pod or the pods of a service, as the API takes it. */
export type Subject = Partial<
  Record<'host' | 'workload' | 'pod' | 'service' | 'namespace' | 'kind' | 'cluster', string>
>;

export interface Link {
  href: string;
  text: string;
}

const text = texts({
  en: {
    reasons: {
      OOMKilled: 'out of memory',
      Error: 'crashed',
      Completed: 'exited',
      ContainerCannotRun: 'could not start',
      StartError: 'could not start',
      RunContainerError: 'could not start',
      DeadlineExceeded: 'timed out',
      Evicted: 'evicted',
      CrashLoopBackOff: 'crash loop',
      ImagePullBackOff: 'image cannot be pulled',
      ErrImagePull: 'image cannot be pulled',
      InvalidImageName: 'invalid image name',
      CreateContainerConfigError: 'invalid container configuration',
      CreateContainerError: 'container cannot be created',
      ContainerCreating: 'creating container',
      PodInitializing: 'initialising',
      Pending: 'pending',
      Unscheduled: 'not scheduled on any node',
      ProgressDeadlineExceeded: 'deadline exceeded',
    },
    viewHost: 'View host',
    viewWorkload: 'View workload',
    viewPod: 'View pod',
    host: (name: string) => `Host ${name}`,
    claim: (name: string) => `Volume ${name}`,
  },
  ko: {
    reasons: {
      OOMKilled: '메모리 부족',
      Error: '비정상 종료',
      Completed: '정상 종료',
      ContainerCannotRun: '시작 실패',
      StartError: '시작 실패',
      RunContainerError: '시작 실패',
      DeadlineExceeded: '시간 초과',
      Evicted: '축출됨',
      CrashLoopBackOff: '크래시 루프',
      ImagePullBackOff: '이미지 가져오기 실패',
      ErrImagePull: '이미지 가져오기 실패',
      InvalidImageName: '잘못된 이미지 이름',
      CreateContainerConfigError: '컨테이너 설정 오류',
      CreateContainerError: '컨테이너 생성 실패',
      ContainerCreating: '컨테이너 생성 중',
      PodInitializing: '초기화 중',
      Pending: '대기 중',
      Unscheduled: '노드에 배치되지 않음',
      ProgressDeadlineExceeded: '진행 기한 초과',
    },
    viewHost: '호스트 보기',
    viewWorkload: '워크로드 보기',
    viewPod: '파드 보기',
    host: (name: string) => `호스트 ${name}`,
    claim: (name: string) => `볼륨 ${name}`,
  },
});

const PROBLEM_KINDS: Record<Problem['kind'], true> = {
  out_of_memory: true,
  crash_loop: true,
  rollout: true,
  unavailable: true,
  node_not_ready: true,
  node_pressure: true,
  disk: true,
  volume: true,
  host_cpu: true,
  host_memory: true,
};

export const isProblemKind = (kind: string) => Object.hasOwn(PROBLEM_KINDS, kind);

export const readDetails = (subject: Subject, range: Range, limit: number, signal: AbortSignal): Promise<Details> =>
  get('/api/v1/infrastructure/details', { ...subject, ...rangeParams(range), limit }, signal);

/** The entry of a key that comes from stored data. */
export const lookUp = (words: Record<string, string>, key: string) =>
  Object.hasOwn(words, key) ? words[key] : undefined;

/** Why a container ended or waits, in plain words. */
export const reasonText = (reason: string) => lookUp(text().reasons, reason) ?? reason;

type Place = { name: string; namespace?: string | undefined; cluster?: string | undefined };

export const toHost = ({ name, cluster }: Place, time: Changes = {}) =>
  hrefOf('/infrastructure/host', name, { cluster, ...time });

export const toPod = ({ name, namespace, cluster }: Place, time: Changes = {}) =>
  hrefOf('/infrastructure/pod', name, { namespace, cluster, ...time });

export const toWorkload = ({ name, namespace, kind, cluster }: Place & { kind: string }, time: Changes = {}) =>
  hrefOf('/infrastructure/workload', name, { namespace, kind, cluster, ...time });

/** The host or workload of a problem; null for a volume that no known pod uses. */
export function subjectOf({ object_kind: kind, object_name: name, namespace, cluster }: ProblemFacts): Subject | null {
  if (kind === 'Volume') return null;
  return kind === 'Host' ? { host: name, cluster } : { workload: name, namespace, kind, cluster };
}

/** The link to the page of a problem's host or workload. */
export function objectLink(facts: ProblemFacts, time: Changes = {}): Link | undefined {
  const { object_kind: kind, object_name: name, namespace, cluster } = facts;
  if (kind === 'Volume') return undefined;
  return kind === 'Host'
    ? { href: toHost({ name, cluster }, time), text: text().viewHost }
    : { href: toWorkload({ name, namespace, kind, cluster }, time), text: text().viewWorkload };
}

/** `Host node-1`, `Deployment shop/cart`. */
export function objectText({ object_kind: kind, object_name: name, namespace }: ProblemFacts): string {
  const qualified = namespace ? `${namespace}/${name}` : name;
  if (kind === 'Host') return text().host(name);
  return kind === 'Volume' ? text().claim(qualified) : `${kind} ${qualified}`;
}

/** The links from a log record or a span to its pod and its host. In a pod, `host.name` is mostly the pod's own name. */
export function originLinks(
  { resource, attributes }: Partial<Record<'resource' | 'attributes', Record<string, unknown> | undefined>>,
  time: Changes,
): Link[] {
  // A plain name such as `pod` is an agent's label only in the resource.
  const field = (keys: string[]) =>
    keys
      .flatMap((key) => [resource?.[key], key.includes('.') && attributes?.[key]])
      .find((value): value is string => typeof value === 'string' && value !== '');
  const [pod, namespace, node, hostName] = [
    conventions.pod,
    conventions.namespace,
    conventions.node,
    ['host.name'],
  ].map(field);
  const host = node ?? (hostName === pod ? undefined : hostName);
  return [
    ...(pod ? [{ href: toPod({ name: pod, namespace }, time), text: text().viewPod }] : []),
    ...(host ? [{ href: toHost({ name: host }, time), text: text().host(host) }] : []),
  ];
}
