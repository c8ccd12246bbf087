// One subscription: its figures and history, dead letters, consumers and waiting messages, with publish and purge.
import { useState } from 'preact/hooks';
import { bytes, count, duration } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { href } from '../../frame/router';
import { dateTime } from '../../frame/time';
import { Confirm } from '../../components/confirm';
import { ErrorNotice } from '../../components/error-notice';
import {
  binarySizeOf,
  consumers,
  payloadOf,
  peek,
  publish,
  traceOf,
  type Place,
  type Subscription,
  type Topic,
  type Unsettled,
} from './calls';
import { Content } from './content';
import { Dead } from './dead';
import type { Rates } from './flow';
import { History } from './history';
import { usePolling } from './polling';
import { Purge } from './purge';
import { text } from './texts';

const CONSUMERS_LOOK_MS = 10_000;
const CONSUMERS_SHOWN = 20;

interface OpenedProps {
  queue: string;
  topic: Topic;
  subscription: Subscription;
  rates: Rates;
  changed: () => void;
}

export function Opened({ queue, topic, subscription, rates, changed }: OpenedProps) {
  const place = { queue, topic: topic.name, subscription: subscription.name };
  const { depth, in_flight, oldest_age_ms, dead_letters } = subscription;
  const figures = [
    [text().waiting, count(depth - in_flight)],
    [text().flight, count(in_flight)],
    [text().oldest, oldest_age_ms === undefined ? '' : duration(oldest_age_ms * 1e6)],
    [text().published, rates.published === undefined ? '' : text().perSecond(rates.published)],
    [text().acknowledged, rates.acknowledged === undefined ? '' : text().perSecond(rates.acknowledged)],
  ].filter(([, figure]) => figure);
  return (
    <>
      <dl class="figures">
        {figures.map(([name, figure]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>
              <b>{figure}</b>
            </dd>
          </div>
        ))}
      </dl>
      <History place={place} />
      <Dead place={place} number={dead_letters} changed={changed} />
      <Consumers place={place} />
      <Messages place={place} depth={depth} receivers={topic.subscriptions.length} changed={changed} />
    </>
  );
}

function Consumers({ place }: { place: Place }) {
  const loaded = useLoad('consumers', (signal) => consumers(place, signal));
  const { value, error, again } = loaded;
  usePolling(loaded, CONSUMERS_LOOK_MS);
  return (
    <section class="listed consumers">
      <h2>{text().consumers}</h2>
      {error && <ErrorNotice error={error} again={again} />}
      {value?.length === 0 && <p class="remark">{text().noConsumers}</p>}
      {value && value.length > 0 && (
        <table class="rows">
          <thead>
            <tr>
              {[text().consumer, text().idle, text().delivered].map((name) => (
                <th key={name} scope="col">
                  {name}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {value.slice(0, CONSUMERS_SHOWN).map(({ name, address, user_agent, idle_ms, delivered }) => (
              <tr key={`${name} ${address} ${user_agent}`}>
                <th scope="row">{[name, address, user_agent].filter(Boolean).join(', ')}</th>
                <td>{text().ago(duration(Math.max(1, idle_ms) * 1e6))}</td>
                <td>{count(delivered)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {value && value.length > CONSUMERS_SHOWN && (
        <p class="cut">{text().first(count(CONSUMERS_SHOWN), count(value.length))}</p>
      )}
    </section>
  );
}

interface MessagesProps {
  place: Place;
  depth: number;
  /** The number of subscriptions of the topic. */
  receivers: number;
  changed: () => void;
}

/** The list is not polled, so it stays still while it is read. */
function Messages({ place, depth, receivers, changed }: MessagesProps) {
  const { value, error, again } = useLoad(`messages ${depth > 0}`, (signal) => peek(place, signal));
  const [action, setAction] = useState<'publish' | 'purge' | null>(null);
  const [notice, setNotice] = useState('');
  const done = (what: string) => {
    setNotice(what);
    setAction(null);
    again();
    changed();
  };
  const toggle = (which: 'publish' | 'purge') => {
    setNotice('');
    setAction(action === which ? null : which);
  };
  const shown = value?.messages ?? [];
  return (
    <section class="listed unsettled">
      <div class="bar">
        <h2>{text().messages}</h2>
        <button type="button" class="act" onClick={again}>
          {text().refresh}
        </button>
        <button type="button" class="act" aria-expanded={action === 'publish'} onClick={() => toggle('publish')}>
          {text().publishOne}
        </button>
        {depth > 0 && (
          <button type="button" class="act" aria-expanded={action === 'purge'} onClick={() => toggle('purge')}>
            {text().purge}
          </button>
        )}
      </div>
      <p role="status">{notice}</p>
      {action === 'publish' && (
        <Publish place={place} receivers={receivers} done={() => done(text().wasPublished(place.topic))} />
      )}
      {action === 'purge' && (
        <Purge
          place={place}
          depth={depth}
          done={(dropped) => done(text().wasPurged(count(dropped)))}
          close={() => setAction(null)}
        />
      )}
      {error && <ErrorNotice error={error} again={again} />}
      {value && depth === 0 && shown.length === 0 && <p class="remark">{text().noMessages}</p>}
      <ul>
        {shown.map((message) => (
          <MessageRow key={message.sequence} message={message} />
        ))}
      </ul>
      {value?.limitation ? (
        <p class="cut">{text().limited}</p>
      ) : (
        shown.length > 0 && depth > shown.length && <p class="cut">{text().first(count(shown.length), count(depth))}</p>
      )}
    </section>
  );
}

function MessageRow({ message }: { message: Unsettled }) {
  const [isOpen, setOpen] = useState(false);
  const trace = traceOf(message);
  const size = binarySizeOf(message);
  const state = [
    message.is_in_flight && text().flight,
    message.attempts > 0 && text().attempts(count(message.attempts)),
  ];
  return (
    <li>
      <time>{dateTime(Date.parse(message.published_at))}</time>
      <code>
        {size !== undefined && `${text().binary(bytes(size))} `}
        {payloadOf(message).slice(0, 300)}
      </code>
      <span>{state.filter(Boolean).join(', ')}</span>
      {trace && (
        <a class="act" href={href(`/trace/${trace}`)}>
          {text().trace}
        </a>
      )}
      <button type="button" class="act" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        {text().content}
      </button>
      {isOpen && <Content message={message} />}
    </li>
  );
}

function Publish({ place, receivers, done }: { place: Place; receivers: number; done: () => void }) {
  const [contentType, setContentType] = useState('application/json');
  const [payload, setPayload] = useState('');
  const [isConfirming, setConfirming] = useState(false);
  const submit = (event: Event) => {
    event.preventDefault();
    setConfirming(true);
  };
  return (
    <form class="publish" onSubmit={submit}>
      <label>
        {text().contentType}{' '}
        <input
          class="choice"
          required
          pattern="[ -~]+"
          value={contentType}
          onInput={(event) => setContentType(event.currentTarget.value)}
        />
      </label>
      <textarea
        class="settings"
        aria-label={text().content}
        placeholder={text().content}
        rows={4}
        spellcheck={false}
        value={payload}
        onInput={(event) => setPayload(event.currentTarget.value)}
      />
      {isConfirming ? (
        <Confirm
          question={text().surePublish(place.topic, count(receivers))}
          yes={text().publishYes}
          run={() => publish(place, payload, contentType).then(done)}
          close={() => setConfirming(false)}
        />
      ) : (
        <button type="submit" class="act">
          {text().publish}
        </button>
      )}
    </form>
  );
}
