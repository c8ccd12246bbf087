// SLOs: their texts and figures, and how they are loaded.
import { signal } from '@preact/signals';
import { useEffect, useState } from 'preact/hooks';
import { ALL_ENVIRONMENTS, get, post, type Schemas } from '../api/client';
import { readJson } from '../api/json';
import { useLoad, type Loaded } from '../frame/load';
import { toMoments, toSince, type Range } from '../frame/range';
import { href } from '../frame/router';
import { language, texts } from '../frame/texts';
import { condition, IS_REQUEST } from './query-syntax';

export type Slos = Schemas['SloList'];
export type Slo = Slos['slos'][number];

export const sloText = texts({
  en: {
    title: 'SLOs',
    slo: 'SLO',
    objective: 'Objective',
    achieved: 'Achieved',
    remaining: 'Budget left',
    burnRate: 'Burn rate, 1 h',
    state: 'State',
    period: 'Period',
    availability: 'availability',
    within: (latency: string) => `within ${latency}`,
    states: {
      fast_burn: 'Fast burn',
      slow_burn: 'Slow burn',
      exhausted: 'Exhausted',
      unknown: 'Unknown',
      ok: 'OK',
      no_requests: 'No requests',
    },
    counting: 'Counting…',
    wholePeriod: '30 days',
    onlyDays: (days: number) => `only ${days} days`,
    onlyMinutes: (minutes: number) => `only ${minutes} min`,
    onlyHours: (hours: number) => `only ${hours} h`,
    add: 'Add SLO',
    noneForService: 'Set an availability or latency objective to get an error budget and burn-rate alerts.',
  },
  ko: {
    title: 'SLO',
    slo: 'SLO',
    objective: '목표',
    achieved: '달성률',
    remaining: '남은 예산',
    burnRate: '소진 속도(1시간)',
    state: '상태',
    period: '기간',
    availability: '가용성',
    within: (latency: string) => `${latency} 이내 응답`,
    states: {
      fast_burn: '빠른 소진',
      slow_burn: '느린 소진',
      exhausted: '예산 소진',
      unknown: '알 수 없음',
      ok: '정상',
      no_requests: '요청 없음',
    },
    counting: '집계 중…',
    wholePeriod: '30일',
    onlyDays: (days: number) => `${days}일치만 있음`,
    onlyMinutes: (minutes: number) => `${minutes}분치만 있음`,
    onlyHours: (hours: number) => `${hours}시간치만 있음`,
    add: 'SLO 추가',
    noneForService: '가용성이나 지연 시간 목표를 정하면 오류 예산과 소진 속도 알림을 받을 수 있습니다.',
  },
});

const MINUTE_MS = 60_000;
const REFRESH_MS = 30_000;
/** The pause while the server is still counting. Each request continues its count. */
const COUNTING_MS = 500;
/** The rules of a changed SLO are evaluated within moments, and may change its state. */
const AFTER_CHANGE_MS = 2_000;

/** When this page last changed an SLO. */
const changedAt = signal(0);

/** Saves or removes an SLO, and returns its name. All views of SLOs then load again. */
export async function alterSlo(action: 'add' | 'remove', body: object): Promise<string> {
  const { name } = (await readJson(await post(`/api/v1/slos/${action}`, body))) as Schemas['SloName'];
  changedAt.value = Date.now();
  return name;
}

/** Loads the SLOs of a service, or all, and keeps them current. A hidden tab does not poll. */
export function useSlos(service = ''): Loaded<Slos> {
  const [round, setRound] = useState(0);
  const loaded = useLoad(`${service} ${round} ${changedAt.value}`, (stop) => get('/api/v1/slos', { service }, stop));
  const isCounting = !loaded.error && loaded.value?.slos.some((slo) => slo.is_counting);
  useEffect(() => {
    if (loaded.isLoading) return undefined;
    const isChanged = Date.now() - changedAt.value < AFTER_CHANGE_MS;
    const pause = isCounting ? COUNTING_MS : isChanged ? AFTER_CHANGE_MS : REFRESH_MS;
    const timer = setInterval(() => document.hidden || setRound(round + 1), pause);
    return () => clearInterval(timer);
  }, [round, loaded.isLoading, isCounting]);
  return loaded;
}

/** A percentage, rounded down: a missed objective never looks met, and a spent budget never looks whole. */
export function percent(value: number, digits: number): string {
  const scale = 10 ** digits;
  const shown = Math.floor(value * scale + 1e-6) / scale;
  return `${shown.toLocaleString(language.value, { maximumFractionDigits: digits })}%`;
}

/** The share of good requests, with two more decimals than the objective. */
export function achievedText(achieved: number, objective: number): string {
  return percent(achieved, (String(objective).split('.')[1]?.length ?? 0) + 2);
}

export function remainingText(remaining: number): string {
  return percent(remaining, Math.abs(remaining) < 100 ? 1 : 0);
}

/** What an SLO measures: `POST /orders within 300ms`. */
export function indicatorText({ route, latency }: Slo): string {
  return [route, latency ? sloText().within(latency) : sloText().availability].filter(Boolean).join(' ');
}

/** The address of the requests that an SLO counts as bad: in a selected time, or else in its whole period. */
export function toBadRequests({ service, route, latency, environment }: Slo, selected: Range | null): string {
  const terms = [condition('service', service), route && condition('name', route)];
  const q = [...terms, latency ? `duration>${latency}` : 'status:error', IS_REQUEST].filter(Boolean).join(' ');
  const times = selected ? toMoments(selected.start, selected.end) : toSince('30d');
  return href('/traces', { ...times, q, env: environment ?? ALL_ENVIRONMENTS });
}

/** How much data the budget is based on. */
export function periodText({ since, is_partial }: NonNullable<Slo['budget']>, now: number): string {
  if (!is_partial) return sloText().wholePeriod;
  const minutes = Math.max(1, Math.floor((now - Date.parse(since)) / MINUTE_MS));
  if (minutes < 120) return sloText().onlyMinutes(minutes);
  const hours = Math.floor(minutes / 60);
  return hours < 48 ? sloText().onlyHours(hours) : sloText().onlyDays(Math.floor(hours / 24));
}
