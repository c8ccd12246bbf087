// The queues: which subscriptions are stuck, what waits and for how long. An open subscription takes the place of the table.
import { withPrefix } from '../../api/prefix';
import { count, duration } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { hrefWith, param } from '../../frame/router';
import { useTitle } from '../../frame/title';
import { BridgeChoice, useBridge } from '../../components/bridge-choice';
import { endpoints } from '../../lib/endpoints';
import { ErrorNotice } from '../../components/error-notice';
import { sought } from '../../lib/linked-row';
import '../../components/bridges.css';
import { topics, type Subscription, type Topic } from './calls';
import { currentRates, verdictOf, type Rates, type Verdict } from './flow';
import { usePolling } from './polling';
import { Opened } from './subscription';
import { text } from './texts';
import './queues.css';

const LOOK_MS = 3000;
/** The metrics are sampled every 15 seconds. */
const RATES_LOOK_MS = 10_000;
const UNKNOWN: Rates = { published: undefined, acknowledged: undefined };

export default function Queues() {
  useTitle(text().title);
  const { all, chosen } = useBridge('queues');
  return (
    <>
      <BridgeChoice kind="queues" all={all} chosen={chosen} />
      {chosen !== undefined && <Queue key={chosen} name={chosen} />}
    </>
  );
}

interface Row {
  topic: Topic;
  subscription: Subscription;
  rates: Rates;
  verdict: Verdict | undefined;
}

const rankOf = ({ verdict }: Row) => (verdict === 'stuck' ? 0 : verdict === 'behind' ? 1 : 2);

function Queue({ name }: { name: string }) {
  const loaded = useLoad(`queue ${name}`, (signal) => topics(name, signal));
  const measured = useLoad('rates', currentRates);
  usePolling(loaded, LOOK_MS);
  usePolling(measured, RATES_LOOK_MS);
  const { value, error, again } = loaded;
  if (!value) return error ? <ErrorNotice error={error} again={again} /> : null;
  if (value.length === 0) return <Empty queue={name} />;
  const rows = value
    .flatMap((topic) =>
      topic.subscriptions.map((subscription): Row => {
        // Rates from before a failed request say nothing about the present.
        const rates = (!measured.error && measured.value?.(topic.name, subscription.name)) || UNKNOWN;
        return { topic, subscription, rates, verdict: verdictOf(subscription, rates) };
      }),
    )
    .sort((a, b) => rankOf(a) - rankOf(b));
  const open = rows.find(
    ({ topic, subscription }) => topic.name === param('topic') && subscription.name === param('of'),
  );
  return (
    <>
      {open && (
        <p class="trail">
          <a class="act" href={hrefWith({ topic: null, of: null })}>
            {text().allSubscriptions}
          </a>{' '}
          / {open.topic.name} / <b>{open.subscription.name}</b>
        </p>
      )}
      <Finding rows={open ? [open] : rows} isOpen={Boolean(open)} />
      {error && <ErrorNotice error={error} again={again} />}
      {!error && measured.error && <ErrorNotice error={measured.error} again={measured.again} />}
      {open ? (
        <Opened key={`${open.topic.name} ${open.subscription.name}`} queue={name} {...open} changed={again} />
      ) : (
        <Table rows={rows} unread={value.filter((topic) => topic.subscriptions.length === 0)} />
      )}
    </>
  );
}

const addressOf = ({ topic, subscription }: Row) => hrefWith({ topic: topic.name, of: subscription.name });

/** The example goes through the collector, since only its address is known to work from here. */
function Empty({ queue }: { queue: string }) {
  const url = location.origin + withPrefix(`/api/v1/queues/${queue}/topics/orders/messages`);
  const { value, isLoading } = useLoad('endpoints', endpoints);
  return (
    <>
      <div class="finding">
        <h1>{text().empty}</h1>
        <p>{text().emptyThen}</p>
      </div>
      <pre class="settings" tabIndex={0}>
        {`curl ${url} -H 'content-type: text/plain' -d hello`}
      </pre>
      {!isLoading && <p class="remark">{value?.queue ? text().applicationsAt(value.queue) : text().applications}</p>}
    </>
  );
}

const ageOf = ({ subscription }: Row) => duration((subscription.oldest_age_ms ?? 0) * 1e6);

function Finding({ rows, isOpen }: { rows: Row[]; isOpen: boolean }) {
  const worstBy = (size: (row: Row) => number) =>
    rows.filter((row) => size(row) > 0).sort((a, b) => size(b) - size(a))[0];
  const deepest = (verdict: Verdict) => worstBy((row) => (row.verdict === verdict ? row.subscription.depth : 0));
  const trouble = (row: Row, head: string, more: string, tone?: 'warn') => (
    <div class="finding">
      <h1 class={tone}>
        {isOpen ? (
          <b>{head}</b>
        ) : (
          <a href={addressOf(row)}>
            <b>{head}</b>
          </a>
        )}
      </h1>
      <p>{more}</p>
    </div>
  );
  const [stuck, dead, behind] = [deepest('stuck'), worstBy((row) => row.subscription.dead_letters), deepest('behind')];
  if (stuck) {
    const { name, depth } = stuck.subscription;
    return trouble(stuck, text().isStuck(name), text().stuckThen(count(depth), stuck.topic.name, ageOf(stuck)));
  }
  if (dead) {
    const { name, dead_letters } = dead.subscription;
    return trouble(dead, text().dead(count(dead_letters)), text().deadOf(name, dead.topic.name));
  }
  if (behind) {
    const { name, depth } = behind.subscription;
    return trouble(
      behind,
      text().isBehind(name),
      text().behindThen(count(depth), behind.topic.name, ageOf(behind)),
      'warn',
    );
  }
  const sum = (of: (subscription: Subscription) => number) => rows.reduce((all, row) => all + of(row.subscription), 0);
  const [depth, inFlight] = [sum((one) => one.depth), sum((one) => one.in_flight)];
  const keepsUp = ({ verdict }: Row) => verdict === 'keeping-up';
  const isCalm = rows.some(keepsUp) && rows.every((row) => keepsUp(row) || row.subscription.depth === 0);
  const oldest = worstBy((row) => row.subscription.oldest_age_ms ?? 0);
  const counts = text().counts(count(depth - inFlight), count(inFlight));
  return (
    <div class="finding">
      <h1>
        {rows.length === 0 ? text().noSubscriptions : isCalm ? text().calm : depth === 0 ? text().idleQueue : counts}
      </h1>
      {isCalm ? <p>{counts}</p> : oldest && <p>{text().oldestThen(ageOf(oldest))}</p>}
    </div>
  );
}

function Table({ rows, unread }: { rows: Row[]; unread: Topic[] }) {
  const { topic, subscription, waiting, oldest, flight, published, acknowledged, deadShort } = text();
  const rate = (perSecond: number | undefined) => (perSecond === undefined ? '–' : text().perSecond(perSecond));
  return (
    <table class="rows queues">
      <thead>
        <tr>
          {[topic, subscription, waiting, oldest, flight, published, acknowledged, deadShort].map((name) => (
            <th key={name} scope="col">
              {name}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => {
          const { topic, rates, verdict } = row;
          const { name, depth, in_flight, oldest_age_ms, dead_letters } = row.subscription;
          return (
            <tr key={`${topic.name} ${name}`} data-state={verdict} {...sought(topic.name === param('topic'))}>
              <th scope="row" title={topic.name}>
                {topic.name}
              </th>
              <td>
                <a class="act" href={addressOf(row)} title={name}>
                  {name}
                </a>{' '}
                {(verdict === 'stuck' || verdict === 'behind') && <b>{text().verdicts[verdict]}</b>}
              </td>
              <td>{count(depth - in_flight)}</td>
              <td>{oldest_age_ms === undefined ? '–' : ageOf(row)}</td>
              <td>{count(in_flight)}</td>
              <td>{rate(rates.published)}</td>
              <td>{rate(rates.acknowledged)}</td>
              <td class={dead_letters > 0 ? 'bad' : undefined}>{count(dead_letters)}</td>
            </tr>
          );
        })}
        {unread.map((topic) => (
          <tr key={topic.name} {...sought(topic.name === param('topic'))}>
            <th scope="row" title={topic.name}>
              {topic.name}
            </th>
            <td class="unread">{text().unread(count(topic.messages))}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
