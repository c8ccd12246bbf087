// Hosts, workloads and pods: their types, their addresses, and their states and problems in words. The server knows their metrics.
import { get, type Schemas } from '../api/client';
import { count, duration, share } from '../frame/figures';
import { rangeParams, type Range } from '../frame/range';
import { hrefOf, type Changes } from '../frame/router';
import { plural, texts } from '../frame/texts';

export type Details = Schemas['InfrastructureDetails'];
export type Host = Schemas['Infrastructure']['hosts'][number];
export type Workload = Schemas['Infrastructure']['workloads'][number];
export type Measurement = Schemas['Measurements']['measurements'][number];
export type Pod = Details['pods'][number];
export type Problem = Host['problems'][number];
export type ProblemFacts = Omit<Problem, 'kind' | 'severity' | 'title' | 'since'>;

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
    out_of_memory: (container: string, restarts: string) =>
      `out of memory${container && ` in container ${container}`}${restarts && ` (${plural(restarts, 'restart')})`}`,
    crash_loop: (container: string, restarts: string) =>
      `crash loop${container && ` in container ${container}`}${restarts && ` (${plural(restarts, 'restart')})`}`,
    rollout: 'rollout stuck',
    rolloutAt: (ready: string, desired: string) => `rollout stuck with ${ready} of ${plural(desired, 'new pod')} ready`,
    unavailable: 'pods not starting',
    unavailableAt: (ready: string, desired: string) => `${ready} of ${plural(desired, 'pod')} ready`,
    node_not_ready: 'node not ready',
    pressures: {
      MemoryPressure: 'node low on memory',
      DiskPressure: 'node low on disk space',
      PIDPressure: 'node low on process IDs',
      NetworkUnavailable: 'node network unavailable',
    },
    pressure: (condition: string) => `node under pressure${condition && ` (${condition})`}`,
    withPods: (problem: string, pods: string) => `${problem} (${plural(pods, 'pod')} on it)`,
    disk: (name: string) => `disk ${name}`,
    volume: (name: string) => `volume ${name}`,
    full: (what: string, part: string) => `${what} ${part} full`,
    inodes: (what: string, part: string) => `${what} using ${part} of its inodes`,
    filling: (what: string, part: string, left: string) => `${what} filling up (${part} used, about ${left} left)`,
    host_cpu: (part: string) => `CPU at ${part}`,
    host_memory: (part: string) => `memory at ${part}`,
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
    out_of_memory: (container: string, restarts: string) =>
      `${container && `${container} 컨테이너 `}메모리 부족${restarts && `(${restarts}회 재시작)`}`,
    crash_loop: (container: string, restarts: string) =>
      `${container && `${container} 컨테이너 `}크래시 루프${restarts && `(${restarts}회 재시작)`}`,
    rollout: '롤아웃 정체',
    rolloutAt: (ready: string, desired: string) => `롤아웃 정체(새 파드 ${desired}개 중 ${ready}개 준비됨)`,
    unavailable: '파드가 시작되지 않음',
    unavailableAt: (ready: string, desired: string) => `파드 ${desired}개 중 ${ready}개 준비됨`,
    node_not_ready: '노드 준비 안 됨',
    pressures: {
      MemoryPressure: '노드 메모리 부족',
      DiskPressure: '노드 디스크 공간 부족',
      PIDPressure: '노드 프로세스 ID 부족',
      NetworkUnavailable: '노드 네트워크 사용 불가',
    },
    pressure: (condition: string) => `노드 리소스 부족${condition && `(${condition})`}`,
    withPods: (problem: string, pods: string) => `${problem}(파드 ${pods}개)`,
    disk: (name: string) => `디스크 ${name}`,
    volume: (name: string) => `볼륨 ${name}`,
    full: (what: string, part: string) => `${what} 사용률 ${part}`,
    inodes: (what: string, part: string) => `${what} inode 사용률 ${part}`,
    filling: (what: string, part: string, left: string) => `${what} 사용량 급증(${part} 사용, 약 ${left} 후 가득 참)`,
    host_cpu: (part: string) => `CPU 사용률 ${part}`,
    host_memory: (part: string) => `메모리 사용률 ${part}`,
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

/** A problem without the name of its host or workload. */
export function problemText(kind: Problem['kind'], { part, reason, value, target }: ProblemFacts): string {
  const because = (problem: string) => (reason ? `${problem}: ${reasonText(reason)}` : problem);
  const withPods = (problem: string) => (value > 0 ? text().withPods(problem, count(value)) : problem);
  const restarts = value > 0 ? count(value) : '';
  switch (kind) {
    case 'out_of_memory':
      return text().out_of_memory(part, restarts);
    case 'crash_loop':
      // That a crash ends with an error is no news.
      return reason === 'Error' ? text().crash_loop(part, restarts) : because(text().crash_loop(part, restarts));
    case 'rollout':
      return because(target > 0 ? text().rolloutAt(count(value), count(target)) : text().rollout);
    case 'unavailable':
      // A pod of a Job, or an additional one of a rollout, may stay pending while none is missing.
      return because(value < target ? text().unavailableAt(count(value), count(target)) : text().unavailable);
    case 'node_not_ready':
      return withPods(text().node_not_ready);
    case 'node_pressure':
      return withPods(lookUp(text().pressures, reason) ?? text().pressure(reason));
    case 'disk':
    case 'volume':
      if (reason === 'filling')
        return text().filling(text()[kind](part), share(value), duration(Math.max(1, Math.round(target / 60)) * 6e10));
      return text()[reason === 'inodes' ? 'inodes' : 'full'](text()[kind](part), share(value));
    case 'host_cpu':
    case 'host_memory':
      return text()[kind](share(value));
  }
}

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
  const field = (key: string) =>
    [resource?.[key], attributes?.[key]].find((value) => value && typeof value === 'string');
  const [pod, namespace, node, hostName] = ['k8s.pod.name', 'k8s.namespace.name', 'k8s.node.name', 'host.name'].map(
    field,
  ) as (string | undefined)[];
  const host = node ?? (hostName === pod ? undefined : hostName);
  return [
    ...(pod ? [{ href: toPod({ name: pod, namespace }, time), text: text().viewPod }] : []),
    ...(host ? [{ href: toHost({ name: host }, time), text: text().host(host) }] : []),
  ];
}
