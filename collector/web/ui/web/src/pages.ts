// All pages, in the order of the rail. An address opens the first page whose path it begins with.
import type { Page } from './frame/page';

export const pages: Page[] = [
  { path: '/services', name: { en: 'Services', ko: '서비스' }, key: 's', load: () => import('./pages/services') },
  { path: '/service', under: '/services', load: () => import('./pages/service') },
  { path: '/incidents', name: { en: 'Incidents', ko: '인시던트' }, key: 'n', load: () => import('./pages/incidents') },
  { path: '/incident', under: '/incidents', load: () => import('./pages/incident') },
  { path: '/logs', name: { en: 'Logs', ko: '로그' }, key: 'l', load: () => import('./pages/logs') },
  { path: '/traces', name: { en: 'Traces', ko: '트레이스' }, key: 't', load: () => import('./pages/traces') },
  { path: '/trace', under: '/traces', load: () => import('./pages/trace') },
  { path: '/compare-traces', under: '/traces', load: () => import('./pages/compare') },
  { path: '/compare-logs', under: '/logs', load: () => import('./pages/compare') },
  { path: '/exceptions', name: { en: 'Exceptions', ko: '예외' }, key: 'e', load: () => import('./pages/exceptions') },
  {
    path: '/statements',
    name: { en: 'Statements', ko: 'DB 쿼리' },
    key: 'd',
    load: () => import('./pages/statements'),
  },
  { path: '/infrastructure/host', under: '/infrastructure', load: () => import('./pages/infrastructure/details') },
  { path: '/infrastructure/workload', under: '/infrastructure', load: () => import('./pages/infrastructure/details') },
  { path: '/infrastructure/pod', under: '/infrastructure', load: () => import('./pages/infrastructure/details') },
  {
    path: '/infrastructure',
    name: { en: 'Infrastructure', ko: '인프라' },
    key: 'h',
    load: () => import('./pages/infrastructure'),
  },
  { path: '/metrics', name: { en: 'Metrics', ko: '메트릭' }, key: 'm', load: () => import('./pages/metrics') },
  {
    path: '/dashboards',
    name: { en: 'Dashboards', ko: '대시보드' },
    key: 'b',
    load: () => import('./pages/dashboards'),
  },
  { path: '/dashboard', under: '/dashboards', load: () => import('./pages/dashboards/dashboard') },
  { path: '/alerts', name: { en: 'Alerts', ko: '알림' }, key: 'a', load: () => import('./pages/alerts') },
  { path: '/slos', name: { en: 'SLOs', ko: 'SLO' }, key: 'o', load: () => import('./pages/slos') },
  { path: '/caches', name: { en: 'Caches', ko: '캐시' }, key: 'c', load: () => import('./pages/caches') },
  { path: '/queues', name: { en: 'Queues', ko: '큐' }, key: 'q', load: () => import('./pages/queues') },
  { path: '/ingest', name: { en: 'Ingestion', ko: '수집' }, key: 'i', load: () => import('./pages/ingest') },
  { path: '/welcome', load: () => import('./pages/welcome') },
];
