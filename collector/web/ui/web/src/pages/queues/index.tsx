// The queues: what waits, for how long, and who gave up on what. Dead letters open below the subscription they belong to.
import { useEffect } from 'preact/hooks';
import { count, duration } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { hrefWith, param } from '../../frame/router';
import { useTitle } from '../../frame/title';
import { BridgeChoice, useBridge } from '../../components/bridge-choice';
import { ErrorNotice } from '../../components/error-notice';
import { sought } from '../../components/linked-row';
import '../../components/bridges.css';
import { topics, type Subscription, type Topic } from './calls';
import { Dead } from './dead';
import { text } from './texts';
import './queues.css';

const LOOK_MS = 3000;
/** Messages that have not been pulled for this long count as abandoned. */
const LEFT_MS = 60_000;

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
  subscription?: Subscription;
}

function Queue({ name }: { name: string }) {
  const { value, error, again } = useLoad(`queue ${name}`, (signal) => topics(name, signal));
  useEffect(() => {
    const next = setTimeout(again, LOOK_MS);
    return () => clearTimeout(next);
  }, [value, error]);
  if (!value) return error ? <ErrorNotice error={error} again={again} /> : null;
  const rows = value.flatMap((topic): Row[] =>
    topic.subscriptions.length ? topic.subscriptions.map((subscription) => ({ topic, subscription })) : [{ topic }],
  );
  const worst = rows.reduce<Row | undefined>(
    (most, row) => ((row.subscription?.dead_letters ?? 0) > (most?.subscription?.dead_letters ?? 0) ? row : most),
    undefined,
  );
  const open = rows.find(
    ({ topic, subscription }) => topic.name === param('topic') && subscription?.name === param('of'),
  );
  return (
    <>
      <Finding rows={rows} worst={worst} />
      {error && <ErrorNotice error={error} again={again} />}
      {rows.length > 0 && <Table rows={rows} open={open} />}
      {open?.subscription && (
        <Dead
          key={`${open.topic.name} ${open.subscription.name}`}
          place={{ queue: name, topic: open.topic.name, subscription: open.subscription.name }}
          number={open.subscription.dead_letters}
          changed={again}
        />
      )}
    </>
  );
}

const addressOf = ({ topic, subscription }: Row) => hrefWith({ topic: topic.name, of: subscription?.name ?? null });

function Finding({ rows, worst }: { rows: Row[]; worst: Row | undefined }) {
  if (rows.length === 0) {
    const example = `# queue.http.listen has the port; 7072 is its default\ncurl http://${location.hostname}:7072/api/v1/queue/topics/orders/messages -d 'hello'`;
    return (
      <>
        <div class="finding">
          <h1>{text().empty}</h1>
          <p>{text().emptyThen}</p>
        </div>
        <pre class="settings" tabIndex={0}>
          {example}
        </pre>
      </>
    );
  }
  if (worst?.subscription) {
    const { name, dead_letters } = worst.subscription;
    return (
      <div class="finding">
        <h1>
          <a href={addressOf(worst)}>
            <b>{text().dead(count(dead_letters))}</b>
          </a>
        </h1>
        <p>{text().deadOf(name, worst.topic.name)}</p>
      </div>
    );
  }
  const isLeft = ({ subscription }: Row) =>
    subscription !== undefined && subscription.in_flight === 0 && (subscription.oldest_age_ms ?? 0) > LEFT_MS;
  const left = rows.find(isLeft);
  if (left?.subscription) {
    const { name, depth, oldest_age_ms = 0 } = left.subscription;
    return (
      <div class="finding">
        <h1 class="warn">
          <b>{text().left(count(depth))}</b>
        </h1>
        <p>{text().leftOf(name, left.topic.name, duration(oldest_age_ms * 1e6))}</p>
      </div>
    );
  }
  const sum = (of: (subscription: Subscription) => number) =>
    count(rows.reduce((all, { subscription }) => all + (subscription ? of(subscription) : 0), 0));
  return (
    <div class="finding">
      <h1>{text().calm}</h1>
      <p>
        {text().calmThen(
          sum(({ depth, in_flight }) => depth - in_flight),
          sum(({ in_flight }) => in_flight),
        )}
      </p>
    </div>
  );
}

function Table({ rows, open }: { rows: Row[]; open: Row | undefined }) {
  return (
    <table class="rows queues">
      <thead>
        <tr>
          {[text().topic, text().subscription, text().waiting, text().oldest, text().flight, text().deadShort].map(
            (name) => (
              <th key={name} scope="col">
                {name}
              </th>
            ),
          )}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => {
          const { topic, subscription } = row;
          const marked = sought(!open && topic.name === param('topic'));
          if (!subscription)
            return (
              <tr key={topic.name} {...marked}>
                <th scope="row">{topic.name}</th>
                <td class="unread">{text().unread(count(topic.messages))}</td>
              </tr>
            );
          const { name, depth, in_flight, oldest_age_ms, dead_letters } = subscription;
          return (
            <tr key={`${topic.name} ${name}`} class={row === open ? 'open' : undefined} {...marked}>
              <th scope="row">{topic.name}</th>
              <td>{name}</td>
              <td>{count(depth - in_flight)}</td>
              <td>{oldest_age_ms === undefined ? '–' : duration(oldest_age_ms * 1e6)}</td>
              <td>{count(in_flight)}</td>
              <td>
                {dead_letters > 0 ? (
                  <a class="bad" href={addressOf(row)}>
                    {count(dead_letters)}
                  </a>
                ) : (
                  '0'
                )}
              </td>
            </tr>
          );
        })}
      </tbody>
    </table>
  );
}
