// One trace: what went wrong in it, its spans over time, its logs in order of time, and the span that is chosen.
import { useEffect, useMemo, useState } from 'preact/hooks';
import { count, duration } from '../../frame/figures';
import { useKeys } from '../../frame/keys';
import { useLoad } from '../../frame/load';
import { change, go, href, hrefWith, param, path } from '../../frame/router';
import { day, precise, zone, zoneName } from '../../frame/time';
import { useTitle } from '../../frame/title';
import { QueryBox } from '../../components/query-box';
import { Download } from '../../components/download';
import { PartialNotice, ErrorNotice } from '../../components/error-notice';
import { Colours, coloursAmong } from '../../lib/services';
import { readTrace, type Trace } from '../../lib/spans';
import { traceIdIn } from '../../lib/trace-id';
import { useFoundSpans, type FoundSpans } from './find';
import { Journey } from './journey';
import { Logs } from './logs';
import { isRepeat, repeatsIn, rowsOf } from './repeats';
import { SpanDetail } from './span-detail';
import { text } from './texts';
import { refusalOfSpan, roleOf } from '../../lib/proxies';
import { causeOf, httpStatusOf, slowestOf, treeOf, visible, type Cause, type Node, type Tree } from '../../lib/tree';
import { useUsual } from './usual';
import { Waterfall, type Zoom } from './waterfall';
import './trace.css';

export default function TracePage() {
  const id = decodeURIComponent(path.value.split('/')[2] ?? '').toLowerCase();
  const { value, error, again } = useLoad(id, (signal) => readTrace(id, signal));
  const tree = useMemo(() => (value?.spans.length ? treeOf(value.spans) : null), [value]);
  const colours = useMemo(() => coloursAmong(tree?.nodes.map((node) => node.span.service) ?? []), [tree]);
  const search = useFoundSpans(id, value, tree, param('find'));
  const run = (requested: string) => {
    const other = traceIdIn(requested);
    if (other) go(href(`/trace/${other}`));
    else change({ find: requested }, 'replace');
  };
  const start = tree ? Number(tree.begun / 1_000_000n) : null;
  return (
    <>
      <QueryBox query={param('find')} label={text().label} hint={text().hint} run={run} error={search.error}>
        {start !== null && (
          <span class="when">
            <b>{precise(start)}</b> {day(start)}, {zoneName(zone())}
          </span>
        )}
      </QueryBox>
      {error && <ErrorNotice error={error} again={again} />}
      {search.error && search.error.details.parameter !== 'q' && (
        <ErrorNotice error={search.error} again={search.again} />
      )}
      {value && tree && (
        <Colours.Provider value={colours}>
          <Spans id={id} trace={value} tree={tree} search={search} again={again} />
        </Colours.Provider>
      )}
      {value && !tree && <Logs trace={value} begun={null} chosen="" id={id} />}
    </>
  );
}

interface SpansProps {
  id: string;
  trace: Trace;
  tree: Tree;
  search: FoundSpans;
  again: () => void;
}

function Spans({ id, trace, tree, search, again }: SpansProps) {
  const [folded, setFolded] = useState(new Set<string>());
  const onlyErrors = param('errors') === '1';
  const isJourney = param('view') === 'journey';
  const wanted = param('find');
  const cause = useMemo(() => causeOf(tree), [tree]);
  const zoom = useMemo(() => zoomOf(param('zoom'), tree), [tree, param('zoom')]);
  const isZoomed = zoom.to - zoom.from < tree.length;
  const nodes = useMemo(() => visible(tree, { folded, onlyErrors, zoom }), [tree, folded, onlyErrors, zoom]);
  const zoomTo = ({ from, to }: Zoom) => change({ zoom: `${Math.max(0, Math.floor(from))}-${Math.ceil(to)}` });
  const found = search.nodes;
  const root = tree.nodes[0] as Node;
  const usual = useUsual(root.span.service, root.span.name);
  // At twice the usual duration, name the span that took the time.
  const slow = useMemo(
    () => (!cause && usual && root.span.duration_nano > 2 * usual ? slowestOf(tree) : null),
    [tree, usual],
  );
  const chosen = tree.byId.get(param('span')) ?? cause?.first ?? slow ?? root;
  const opened = param('repeats').split(' ').filter(Boolean);
  const repeats = useMemo(() => repeatsIn(nodes), [nodes]);
  const rows = useMemo(() => rowsOf(nodes, repeats, opened, chosen), [repeats, param('repeats'), chosen]);
  const switchRepeat = (id: string) =>
    change(
      { repeats: (opened.includes(id) ? opened.filter((one) => one !== id) : [...opened, id]).join(' ') },
      'replace',
    );
  const choose = (node: Node | undefined) => {
    if (!node) return;
    // What is looked for must not stay folded away.
    const open = new Set(folded);
    for (let at = node.parent; at; at = at.parent) open.delete(at.span.span_id);
    if (open.size !== folded.size) setFolded(open);
    change(
      { span: node.span.span_id, ...(node.end < zoom.from || node.start > zoom.to ? { zoom: null } : {}) },
      'replace',
    );
  };
  const step = (by: number) => {
    // A closed repeat is one step, which selects its first span.
    const stops = [...new Set(rows.map((row) => (isRepeat(row) ? row.spans[0] : row)))];
    choose(stops[Math.min(stops.length - 1, Math.max(0, stops.indexOf(chosen) + by))]);
  };
  const seek = (by: number) => choose(found[(found.indexOf(chosen as Node) + by + found.length) % found.length]);
  const isFolded = folded.size > 0;
  const foldAll = () =>
    setFolded(
      isFolded
        ? new Set()
        : new Set(
            tree.nodes.filter((node) => node.depth > 0 && node.children.length > 0).map((node) => node.span.span_id),
          ),
    );
  const margin = Math.max(500, (chosen.end - chosen.start) / 10);
  const switchZoom = () =>
    isZoomed ? change({ zoom: null }) : zoomTo({ from: chosen.start - margin, to: chosen.end + margin });
  useKeys({
    j: () => step(1),
    k: () => step(-1),
    ArrowDown: () => step(1),
    ArrowUp: () => step(-1),
    n: () => seek(1),
    p: () => seek(-1),
    e: foldAll,
    z: switchZoom,
  });
  useEffect(() => {
    if (wanted && found.length && !found.includes(chosen as Node)) choose(found[0]);
  }, [wanted, search.isLoading]);
  const failed = tree.nodes.filter((node) => node.failure === 'cause').length;
  const passed = tree.nodes.filter((node) => node.failure === 'passed').length;
  const facts = [
    text().services(new Set(tree.nodes.map((node) => node.span.service)).size),
    failed ? text().failed(failed) : '',
    passed ? text().passed(passed) : '',
  ].filter(Boolean);
  return (
    <>
      <Finding root={root} cause={cause} slow={slow} usual={usual} />
      <Clocks trace={trace} />
      <div class="bar">
        <span>
          <b>{text().spans(count(tree.nodes.length))}</b> {facts.join(', ')}
          {isZoomed && <>, {text().zoomed(duration(zoom.to - zoom.from), count(nodes.length))}</>}
          {wanted && !search.isLoading && !search.error && (
            <span role="status">
              ,{' '}
              {found.length
                ? text().matches(Math.max(1, found.indexOf(chosen as Node) + 1), found.length)
                : text().noMatch}
            </span>
          )}
        </span>
        <button
          type="button"
          aria-pressed={onlyErrors}
          onClick={() => change({ errors: onlyErrors ? null : '1' }, 'replace')}
        >
          {text().errors}
        </button>
        <button
          type="button"
          aria-pressed={isJourney}
          onClick={() => change({ view: isJourney ? null : 'journey' }, 'replace')}
        >
          {text().journey}
        </button>
        {!isJourney && (
          <button type="button" aria-pressed={isZoomed} onClick={switchZoom}>
            {isZoomed ? text().zoomOut : text().zoomIn} <kbd>z</kbd>
          </button>
        )}
        <button type="button" onClick={foldAll}>
          {isFolded ? text().expand : text().collapse} <kbd>e</kbd>
        </button>
        <Download class="wide" address={`/api/v1/traces/${id}`} name={`trace-${id}.json`}>
          {text().exports}
        </Download>
      </div>
      {isJourney ? (
        <Journey id={id} />
      ) : onlyErrors && nodes.length === 0 ? (
        <p class="remark">
          {isZoomed ? text().noErrorsInZoom : text().noErrors}{' '}
          <a href={hrefWith({ errors: null })}>{text().allSpans}</a>
        </p>
      ) : (
        <Waterfall
          zoom={zoom}
          zoomTo={zoomTo}
          nodes={rows}
          opened={opened}
          open={switchRepeat}
          folded={folded}
          chosen={chosen}
          found={new Set(found)}
          choose={choose}
          fold={(id) =>
            setFolded((before) =>
              before.has(id) ? new Set([...before].filter((one) => one !== id)) : new Set([...before, id]),
            )
          }
        />
      )}
      {trace.cut_short && <PartialNotice reason={trace.cut_short} onward={again} />}
      {trace.has_more_spans && <p class="cut missing">{text().tooMany(count(tree.nodes.length))}</p>}
      {tree.orphans.length > 0 && (
        <p class="cut missing">
          {text().orphans(
            tree.orphans.length,
            [...new Set(tree.orphans.map((node) => node.span.service ?? '–'))].join(', '),
          )}{' '}
          <button type="button" class="act" onClick={again}>
            {text().look}
          </button>
        </p>
      )}
      <div class="under">
        <Logs trace={trace} begun={tree.begun} chosen={chosen?.span.span_id ?? ''} id={id} />
        {chosen && <SpanDetail node={chosen} tree={tree} trace={trace} />}
      </div>
    </>
  );
}

/** The zoom of an address, `FROM-TO` in nanoseconds; the whole trace without one. */
function zoomOf(written: string, { length }: Tree): Zoom {
  const [from = 0, to = 0] = written.split('-').map(Number);
  return from >= 0 && from < Math.min(to, length) ? { from, to: Math.min(to, length) } : { from: 0, to: length };
}

/** A line for each service whose clock differs from that of the root. */
export function Clocks({ trace }: { trace: Pick<Trace, 'trace'> }) {
  // The offset is an estimate, so two digits are enough.
  const by = (nanos: number) => duration(Number(Math.abs(nanos).toPrecision(2)));
  return (
    <>
      {trace.trace?.clock_skews?.map(({ service, offset_nano }) => (
        <p key={service} class="cut">
          {text().clock(service, by(offset_nano), offset_nano < 0)}
        </p>
      ))}
    </>
  );
}

interface SummaryProps {
  root: Node;
  cause: Cause | null;
  slow: Node | null;
  usual: number | undefined;
}

/** What went wrong, where, and how that compares with what is usual. */
export function Finding({ root, cause, slow, usual }: SummaryProps) {
  const name = `${root.span.service ? `${root.span.service} ` : ''}${root.span.name}`;
  useTitle(name);
  const took = duration(root.span.duration_nano);
  const facts = usual ? `, ${text().usually(duration(usual))}` : '';
  if (slow && slow !== root) {
    return (
      <div class="finding">
        <h1 class="warn">
          <b>{slow.span.service}</b>: {slow.span.name}{' '}
          <b>
            {text().took} {duration(slow.span.duration_nano)}
          </b>
        </h1>
        <p>
          {name}, {duration(root.span.duration_nano)}
          {facts}
        </p>
      </div>
    );
  }
  if (!cause)
    return (
      <div class="finding">
        <h1>{name}</h1>
        <p>
          {text().took} {took}
          {facts}
        </p>
      </div>
    );
  const { span } = cause.first;
  const time =
    cause.times > 1
      ? text().times(cause.times, duration(span.duration_nano))
      : text().after(duration(span.duration_nano));
  // A callee's sidecar that refuses a request does not mark its own span as failed.
  const why =
    [cause.first, ...cause.first.children].map((node) => refusalOfSpan(node.span)).find(Boolean) ?? span.status_message;
  // A proxy's span seldom has a message, and its name is only an address.
  const failed =
    roleOf(span) || !why ? ` ${text().failedAs(httpStatusOf(span) >= 400 ? String(httpStatusOf(span)) : '')}` : '';
  const status = httpStatusOf(root.span) || (root.span.status_message ?? '');
  return (
    <div class="finding">
      <h1>
        <b>{span.service}</b>: {span.name}
        {failed}
        {why ? `, ${why}` : ''} <b>{time}</b>
      </h1>
      <p>
        {root.failure ? text().failedWith(root.span.name, String(status), took) : `${name}, ${took}`}
        {facts}
      </p>
    </div>
  );
}
