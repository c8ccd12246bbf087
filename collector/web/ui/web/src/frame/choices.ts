// What the finder offers for a text, and where each choice leads.
import { withPrefix } from '../api/prefix';
import { pages } from '../pages';
import { patternText } from '../components/patterns';
import { followingStep } from '../lib/histogram-queries';
import { messageFacts, messageHref, messagePage, type Message, type Name } from '../lib/names';
import { isQuery, phrase } from '../lib/query-syntax';
import { traceIdIn } from '../lib/trace-id';
import { href, hrefOf, path } from './router';
import { language } from './texts';
import type { View } from './views';

export interface Choice {
  kind: Name['kind'] | 'message' | 'exception' | 'page' | 'view' | 'trace' | 'search';
  name: string;
  /** What it belongs to, or its help text. For a message: its service, count and last time. */
  about: string;
  /** The path of the page that opens. */
  page: string;
  address: string;
}

/** The page of each signal. */
const PAGES: Record<string, string> = { spans: '/traces', logs: '/logs', metrics: '/metrics' };

/** Messages follow this many other choices, so that a long list of names does not push them out of sight. */
const BEFORE_MESSAGES = 5;
const MESSAGES_MAX = 5;

export function choices(typed: string, names: Name[], messages: Message[], views: View[]): Choice[] {
  const trace = traceIdIn(typed);
  if (trace)
    return [
      { kind: 'trace', name: trace, about: '', page: '/traces', address: href(`/trace/${trace}`) },
      search(trace),
    ];
  // The best match is offered on each page that has it, the others once.
  const found = (wanted: Name[]) =>
    wanted.flatMap((name) => ofName(name).slice(0, typed && name === names[0] ? undefined : 1));
  if (!typed) return [...found(names), ...ofViews('', views)];
  const [begun, whole] = [
    ofPages(typed).filter((page) => !isNamed(page, typed)),
    ofPages(typed).filter((page) => isNamed(page, typed)),
  ];
  const named = [
    ...whole,
    ...found(names.filter((name) => !name.has_typo)),
    ...begun,
    ...ofViews(typed, views),
    ...found(names.filter((name) => name.has_typo)),
  ];
  if (isQuery(typed)) return [search(typed), ...named];
  const best = messages.slice(0, MESSAGES_MAX);
  return [
    ...named.slice(0, BEFORE_MESSAGES),
    ...best.filter((message) => message.has_all_words).map(ofMessage),
    ...named.slice(BEFORE_MESSAGES),
    search(typed),
    // Enter must not open a message that has only some of the words.
    ...best.filter((message) => !message.has_all_words).map(ofMessage),
  ];
}

function ofMessage(message: Message): Choice {
  return {
    kind: message.exception_id ? 'exception' : 'message',
    name: patternText(message.text),
    about: messageFacts(message),
    page: messagePage(message),
    address: messageHref(message),
  };
}

const isNamed = (choice: Choice, typed: string) => choice.name.toLowerCase() === typed.toLowerCase();

/** One choice for each page that shows the name, the current page first. */
function ofName({ kind, name, parent, help, metric_type, queries }: Name): Choice[] {
  const choice = (page: string, params: Record<string, string | null | undefined>): Choice => ({
    kind,
    name,
    about: help ?? parent ?? metric_type ?? '',
    page,
    address: href(page, params),
  });
  if (kind === 'topic') return [choice('/queues', { bridge: parent, topic: name })];
  if (kind === 'namespace') return [choice('/caches', { bridge: parent, namespace: name })];
  const order = [
    path.value,
    ...(kind === 'service' ? ['/services', '/traces', '/logs'] : ['/logs', '/traces']),
    '/metrics',
  ];
  const lists = queries.map(({ signal, q }) =>
    choice(PAGES[signal] ?? '/logs', { q: signal === 'metrics' ? followingStep(q, Infinity) : q }),
  );
  const own = kind === 'service' ? [{ ...choice('/services', {}), address: hrefOf('/service', name) }] : [];
  return [...own, ...lists].sort((a, b) => order.indexOf(a.page) - order.indexOf(b.page));
}

function ofPages(typed: string): Choice[] {
  const isMeant = (name: string) => name.toLowerCase().startsWith(typed.toLowerCase());
  return pages.flatMap(({ path: page, name }) =>
    name && Object.values(name).some(isMeant)
      ? [{ kind: 'page' as const, name: name[language.value], about: '', page: '', address: href(page) }]
      : [],
  );
}

function ofViews(typed: string, views: View[]): Choice[] {
  const meant = views.filter((view) => view.name.toLowerCase().includes(typed.toLowerCase())).slice(0, 5);
  return meant.map((view) => ({ kind: 'view', name: view.name, about: '', page: '', address: withPrefix(view.path) }));
}

function search(typed: string): Choice {
  return {
    kind: 'search',
    name: typed,
    about: '',
    page: '/logs',
    address: href('/logs', { q: isQuery(typed) ? typed : phrase(typed) }),
  };
}
