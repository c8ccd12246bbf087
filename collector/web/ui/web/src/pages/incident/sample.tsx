// One trace of an incident and its log lines side by side: each line stands beside the span that wrote it.
import { useMemo } from 'preact/hooks';
import type { Record_ } from '../../api/client';
import { count, duration } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { type Range } from '../../frame/range';
import { change, href, param } from '../../frame/router';
import { precise } from '../../frame/time';
import { toSearch } from '../../components/finding-text';
import { countedOf, type Fault } from '../../lib/findings';
import { sign } from '../../lib/levels';
import { bodyText, Message } from '../../components/message';
import { valueText } from '../../lib/query-syntax';
import { ErrorNotice } from '../../components/error-notice';
import { coloursAmong } from '../../lib/services';
import { readTrace } from '../../lib/spans';
import { httpStatusOf, ownWork, treeOf, type Node, type Tree } from '../../lib/tree';
import { samplesOf, servicesOf } from './calls';
import { text } from './texts';

const ROWS_MAX = 12;
const LINES_MAX = 2;

/** The spans that tell the story: the affected one, the way to it, what failed or took the time below it, and those that logged a warning. */
export function significant(tree: Tree, affected: Node | undefined, warned: Set<string>): Node[] {
  const isBelow = (node: Node | null): boolean =>
    node !== null &&
    node.depth >= (affected?.depth ?? 0) &&
    (node === affected || (node.depth < 64 && isBelow(node.parent)));
  const isLong = (node: Node) => node.span.duration_nano * 5 >= (affected?.span.duration_nano ?? Infinity);
  const wanted = [
    ...(affected ? [affected] : tree.nodes.slice(0, 1)),
    ...tree.nodes.filter((node) => (node.failure || isLong(node)) && isBelow(node)),
    ...tree.nodes.filter((node) => node.failure || warned.has(node.span.span_id)),
  ];
  const kept = new Set<Node>();
  for (const node of wanted) {
    // Of a way that is too long, the end is kept.
    for (let at: Node | null = node; at && !kept.has(at) && kept.size < ROWS_MAX; at = at.parent) kept.add(at);
  }
  return tree.nodes.filter((node) => kept.has(node));
}

const weight = ({ level }: Record_) => ['warn', 'error', 'fatal'].indexOf(level ?? '');

export function Sample({ fault, range, traces }: { fault: Fault; range: Range; traces: number | undefined }) {
  // The example does not change under the reader when the page refreshes.
  const samples = useLoad(fault.q, (signal) => samplesOf(fault, range, signal));
  const all = samples.value ?? [];
  const chosen = all.find(({ span_id }) => span_id === param('span')) ?? all[0];
  const {
    value: trace,
    error,
    again,
    isLate,
  } = useLoad(chosen ? chosen.trace_id : null, (signal) => readTrace(chosen?.trace_id ?? '', signal));
  const tree = useMemo(() => (trace?.spans.length ? treeOf(trace.spans) : null), [trace]);
  const failure = samples.error ?? error;
  if (failure)
    return (
      <ErrorNotice
        error={failure}
        again={() => {
          samples.again();
          again();
        }}
      />
    );
  const root = tree?.nodes[0];
  if (!trace || !tree || !root || !chosen) return null;
  const affected = tree.byId.get(chosen.span_id);
  const rows = significant(
    tree,
    affected,
    new Set(trace.logs.filter((record) => weight(record) >= 0).map(({ span_id }) => span_id ?? '')),
  );
  const colourOf = coloursAmong([...servicesOf(fault), ...rows.map(({ span }) => span.service)]);
  const place = (from: number, to: number) => ({
    left: `${(from / tree.length) * 100}%`,
    width: `${((to - from) / tree.length) * 100}%`,
  });
  const toTrace = (span?: string) => href(`/trace/${root.span.trace_id}`, { span });
  const other = all
    .slice(all.indexOf(chosen) + 1)
    .concat(all)
    .find(({ trace_id }) => trace_id !== chosen.trace_id);
  return (
    <section class={isLate ? 'pair late' : 'pair'}>
      <header>
        <h2>{traces ? text().oneOf(count(traces)) : text().one}</h2>
        <small>
          {text().at(root.span.name, precise(Number(tree.begun / 1_000_000n)), duration(root.span.duration_nano))}
        </small>
        <small>{text().wrote}</small>
      </header>
      <ol>
        {rows.map((node) => {
          const { span, failure: fails } = node;
          const lines = trace.logs
            .filter(({ span_id }) => span_id === span.span_id)
            .sort((a, b) => weight(b) - weight(a))
            .slice(0, LINES_MAX);
          const work = ownWork(node)
            .filter(([from, to]) => node.children.length === 0 || (to - from) * 50 > tree.length)
            .slice(0, 20);
          const isSlow =
            fault.kind === 'delay' &&
            work.some(([from, to]) => (to - from) * 2 > (affected?.span.duration_nano ?? Infinity));
          return (
            <li
              key={span.span_id}
              class={fails === 'cause' ? 'cause' : fails === 'passed' ? 'passed' : isSlow ? 'slow' : undefined}
            >
              <a
                href={toTrace(span.span_id)}
                title={`${span.service ?? ''} ${span.name}`}
                style={{ paddingLeft: `${Math.min(8, node.depth - (rows[0]?.depth ?? 0)) * 14}px` }}
              >
                <b class={colourOf(span.service)}>{span.service}</b> {span.name}
                {fails && httpStatusOf(span) >= 400 && <em> {httpStatusOf(span)}</em>}
              </a>
              <span>{duration(span.duration_nano)}</span>
              <div class={colourOf(span.service)}>
                <u style={place(node.start, node.end)} />
                {work.map(([from, to]) => (
                  <i key={from} style={place(from, to)} />
                ))}
              </div>
              <div class="lines">
                {lines.map((record) => {
                  const level = sign(record.level);
                  return (
                    <p key={record.id} class={level?.kind} title={bodyText(record.body).slice(0, 1000)}>
                      <abbr title={level?.name}>{level?.letter}</abbr>
                      <Message body={record.body} />
                    </p>
                  );
                })}
                {lines.length === 0 && fails === 'cause' && span.status_message && (
                  <p title={span.status_message.slice(0, 1000)}>
                    <abbr />
                    <Message body={span.status_message} />
                  </p>
                )}
              </div>
            </li>
          );
        })}
      </ol>
      <p class="onward">
        {tree.nodes.length > rows.length && <span>{text().others(tree.nodes.length - rows.length)}</span>}
        <a href={toTrace(chosen.span_id)}>{text().whole}</a>
        {other && (
          <button type="button" onClick={() => change({ span: other.span_id }, 'replace')}>
            {text().another}
          </button>
        )}
        <a href={toSearch('/traces', fault.q, countedOf(fault, range))}>{text().allTraces}</a>
        <a
          href={href('/logs', {
            q: `service in (${servicesOf(fault).slice(0, 20).map(valueText).join(', ')})`,
          })}
        >
          {text().logs}
        </a>
      </p>
    </section>
  );
}
