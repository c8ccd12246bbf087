// The chosen span: how long it took and what is usual, its attributes, events and links, and the ways on.
import { useMemo } from 'preact/hooks';
import { duration } from '../../frame/figures';
import { toAround } from '../../frame/range';
import { href } from '../../frame/router';
import { nanoseconds } from '../../frame/time';
import { CopyText } from '../../components/copy-text';
import { JsonTree, structureOf } from '../../components/json-tree';
import { plain } from '../../components/message';
import { originLinks } from '../../lib/infrastructure';
import { condition, fieldName } from '../../lib/query-syntax';
import type { Trace } from '../../lib/spans';
import { StackTrace } from '../../components/stack-trace';
import { rangeOf, recordsOf } from './logs';
import { text } from './texts';
import type { Node, Tree } from '../../lib/tree';
import { useUsual } from './usual';

const shown = (value: unknown) => (typeof value === 'string' ? plain(value) : JSON.stringify(value));

export function SpanDetail({ node, tree, trace }: { node: Node; tree: Tree; trace: Trace }) {
  const { span } = node;
  const usual = useUsual(span.service, span.name);
  const isSlow = usual !== undefined && span.duration_nano > 2 * usual;
  const like = [
    span.service && condition('service', span.service),
    condition('name', span.name),
    span.status === 'error' && 'status:error',
  ]
    .filter(Boolean)
    .join(' ');
  const records = recordsOf(span, trace);
  const whole = useMemo(() => rangeOf(trace), [trace]);
  const around = toAround(Date.parse(span.time));
  return (
    <section class="span">
      <h2 class="whole">
        {span.service} {span.name}
      </h2>
      <dl>
        <div>
          <dt>{text().took}</dt>
          <dd>
            {duration(span.duration_nano)}
            {usual !== undefined && (
              <>
                , <em class={isSlow ? 'bad' : undefined}>{text().usually(duration(usual))}</em>
              </>
            )}
          </dd>
        </div>
        <div>
          <dt>{text().began}</dt>
          <dd>{duration(node.start)}</dd>
        </div>
        {span.kind && (
          <div>
            <dt>{text().kind}</dt>
            <dd>{span.kind}</dd>
          </div>
        )}
        {span.status_message && (
          <div>
            <dt>status_message</dt>
            <dd class="bad">{span.status_message}</dd>
          </div>
        )}
        <Values of={span.attributes} />
      </dl>
      {span.failure && <p class="remark">{text().failure[span.failure]}</p>}
      {span.uncounted && <p class="remark">{text().uncounted[span.uncounted]}</p>}
      {span.ends_before_start && <p class="remark">{text().backwards}</p>}
      {(span.events ?? []).map((event, index) => (
        <dl key={index}>
          <div>
            <dt>
              {event.time ? text().event(duration(Number(nanoseconds(event.time) - tree.begun) - node.start)) : '–'}
            </dt>
            <dd>{event.name}</dd>
          </div>
          <Values of={event.attributes} />
        </dl>
      ))}
      {(span.links ?? []).map((link, index) => (
        <dl key={index}>
          <div>
            <dt>{text().link}</dt>
            <dd>
              {link.trace_id ? (
                <a class="act" href={href(`/trace/${link.trace_id}`, { span: link.span_id })}>
                  {link.trace_id.slice(0, 8)}…
                </a>
              ) : (
                '–'
              )}
            </dd>
          </div>
          <Values of={link.attributes} />
        </dl>
      ))}
      {(span.dropped_events_count ?? 0) + (span.dropped_links_count ?? 0) + (span.dropped_attributes_count ?? 0) >
        0 && (
        <p class="remark">
          {text().dropped(
            (span.dropped_events_count ?? 0) + (span.dropped_links_count ?? 0) + (span.dropped_attributes_count ?? 0),
          )}
        </p>
      )}
      <details class="resource">
        <summary>
          {text().from} ({Object.keys(span.resource ?? {}).length})
        </summary>
        <dl>
          <Values of={span.resource} />
        </dl>
      </details>
      <p class="go">
        <a href={href('/traces', { q: like, ...around })}>{text().like}</a>
        <a href={href('/logs', { q: records.q, ...whole })}>{records.label}</a>
        {originLinks(span, around).map((link) => (
          <a key={link.href} href={link.href}>
            {link.text}
          </a>
        ))}
        <CopyText value={JSON.stringify(span, null, 2)} hint="y" hasKey />
      </p>
    </section>
  );
}

function Values({ of }: { of: Record<string, unknown> | undefined }) {
  return (
    <>
      {Object.entries(of ?? {}).map(([key, value]) => {
        const written = shown(value);
        const structure = written.length > 40 ? structureOf(value) : undefined;
        if (structure)
          return (
            <div key={key} class="long">
              <dt title={key}>{fieldName(key)}</dt>
              <dd>
                <JsonTree value={structure} />
              </dd>
            </div>
          );
        return written.includes('\n') || written.length > 160 ? (
          <div key={key} class="long">
            <dt title={key}>{fieldName(key)}</dt>
            <dd>{written.includes('\n') ? <StackTrace value={written} /> : <pre tabIndex={0}>{written}</pre>}</dd>
          </div>
        ) : (
          <div key={key}>
            <dt title={key}>{fieldName(key)}</dt>
            <dd>{written}</dd>
          </div>
        );
      })}
    </>
  );
}
