// The Caches page: problems, request rate, hit rate, latency and memory use, their history, then keys and slow commands.
import { useEffect, useRef } from 'preact/hooks';
import { bytes, count, duration, share, short } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { hrefWith, param } from '../../frame/router';
import { dateTime } from '../../frame/time';
import { useTitle } from '../../frame/title';
import { BridgeChoice, useBridge } from '../../components/bridge-choice';
import { ErrorNotice } from '../../components/error-notice';
import { sought } from '../../lib/linked-row';
import '../../components/bridges.css';
import {
  between,
  hitsOf,
  hotKeys,
  lastMinute,
  missesOf,
  overview,
  readsOf,
  slowCommands,
  type Overview,
  type Stretch,
} from './calls';
import { History } from './history';
import { Keys } from './keys';
import { storedMinute } from './stored';
import { text } from './texts';
import './caches.css';

const LOOK_MS = 2000;
/** Until the page has watched the cache for this long, its rates come from the stored metrics. */
const WATCHED_SECONDS_LEAST = 45;
/** A shorter time without requests is normal for a cache with little traffic. */
const QUIET_SECONDS_LEAST = 10;
/** Share of hits below which eviction is worth a word. */
const HITS_LEAST = 0.8;
/** Share of requests that may be refused before it is the news. */
const REFUSED_MOST = 0.01;
const NOTHING_WATCHED = { seconds: 0, refused: 0, evicted: 0, p50: null, p95: null };

export default function Caches() {
  useTitle(text().title);
  const { all, chosen } = useBridge('caches');
  return (
    <>
      <BridgeChoice kind="caches" all={all} chosen={chosen} />
      {chosen !== undefined && <Cache key={chosen} name={chosen} isOnly={all.value?.length === 1} />}
    </>
  );
}

function Cache({ name, isOnly }: { name: string; isOnly: boolean }) {
  const { value, error, again } = useLoad(`cache ${name}`, (signal) => overview(name, signal));
  // The stored metrics are those of all caches. The page is complete without them, so a failure is not shown.
  const stored = useLoad(isOnly ? `minute ${name}` : null, storedMinute).value;
  const responses = useRef<Overview[]>([]);
  if (value && value !== responses.current.at(-1)) responses.current = lastMinute(responses.current, value);
  useEffect(() => {
    // The first rates come soon.
    const next = setTimeout(again, responses.current.length === 1 ? LOOK_MS / 2 : LOOK_MS);
    return () => clearTimeout(next);
  }, [value, error]);
  if (!value) return error ? <ErrorNotice error={error} again={again} /> : null;
  // A backend may have keys and clients of its own.
  const isUnused =
    !value.backend && readsOf(value) + value.commands.write + value.commands.other === 0 && value.keys === 0;
  // The headline and the figures cover a minute.
  const watched = between(responses.current[0] ?? value, value) ?? undefined;
  const isTooShort = (watched?.seconds ?? 0) < WATCHED_SECONDS_LEAST;
  const latest =
    stored && isTooShort && !isUnused && !value.backend ? { ...NOTHING_WATCHED, ...watched, ...stored } : watched;
  return (
    <>
      <Finding cache={value} latest={latest} isUnused={isUnused} />
      {error && <ErrorNotice error={error} again={again} />}
      <Figures cache={value} latest={latest} />
      <History hasBackend={value.backend !== null} isRemote={name !== 'local'} isShared={!isOnly} />
      <Keys cache={name} />
      {!value.backend && <Namespaces cache={value} />}
      {!isUnused && <Hot cache={name} />}
      <Slow cache={name} />
    </>
  );
}

/** What is wrong, else how it goes. */
function Finding({ cache, latest, isUnused }: { cache: Overview; latest: Stretch | undefined; isUnused: boolean }) {
  if (cache.backend && !cache.backend.up) {
    return (
      <div class="finding">
        <h1>
          <b>{text().away}</b>
        </h1>
        <p>{text().awayThen(count(cache.backend.failed))}</p>
      </div>
    );
  }
  // A full cache that finds most keys does what it should.
  if (latest && latest.evicted > 0 && latest.hits !== null && latest.hits < HITS_LEAST) {
    return (
      <div class="finding">
        <h1 class="warn">
          <b>{text().evicting(share(latest.hits))}</b>
        </h1>
        <p>{text().evictingThen(short(latest.evicted))}</p>
      </div>
    );
  }
  if (latest && latest.refused > (latest.reads + latest.writes) * REFUSED_MOST) {
    return (
      <div class="finding">
        <h1 class="warn">
          <b>{text().refusing(short(latest.refused))}</b>
        </h1>
        <p>{text().refusingThen}</p>
      </div>
    );
  }
  if (isUnused) {
    return (
      <>
        <div class="finding">
          <h1>{text().unused}</h1>
          <p>{text().use}</p>
        </div>
        <pre
          class="settings"
          tabIndex={0}
        >{`redis-cli -h ${location.hostname} -p ${cache.port} set greeting hello`}</pre>
      </>
    );
  }
  const rate = latest ? latest.reads + latest.writes : 0;
  if (!latest || (rate === 0 && latest.seconds < QUIET_SECONDS_LEAST)) {
    return (
      <div class="finding">
        <h1>{text().measuring}</h1>
      </div>
    );
  }
  const { hits } = latest;
  return (
    <div class="finding">
      <h1>{rate > 0 ? text().calm(short(rate)) : text().quiet(count(Math.round(latest.seconds)))}</h1>
      {hits !== null && <p>{text().hitShare(share(hits))}</p>}
    </div>
  );
}

function Figures({ cache, latest }: { cache: Overview; latest: Stretch | undefined }) {
  const [hits, misses] = [hitsOf(cache), missesOf(cache)];
  const ever = hits + misses > 0 ? hits / (hits + misses) : null;
  const figures: [name: string, figure: string, more: string][] = [
    cache.backend
      ? [
          text().requests,
          latest ? text().aSecond(short(latest.reads)) : '–',
          text().failed(count(cache.backend.failed)),
        ]
      : [
          text().reads,
          latest ? text().aSecond(short(latest.reads)) : '–',
          latest ? `${text().writes} ${text().aSecond(short(latest.writes))}` : '',
        ],
    [
      text().hits,
      latest?.hits != null ? share(latest.hits) : ever === null ? '–' : share(ever),
      ever === null ? '' : text().sinceStart(share(ever)),
    ],
    [text().time, latest?.p50 ? duration(latest.p50) : '–', latest?.p95 ? text().p95(duration(latest.p95)) : ''],
  ];
  // The cache-proxy does not know these figures of a backend.
  if (!cache.backend) {
    figures.push(
      [text().memory, bytes(cache.bytes), text().of(bytes(cache.limit_bytes))],
      [text().keys, count(cache.keys), text().clients(count(cache.clients))],
      [text().gone, text().expired(count(cache.expired)), text().evicted(count(cache.evicted))],
    );
  }
  if (cache.near) figures.push([text().near, bytes(cache.near.bytes), text().stale(count(cache.near.stale))]);
  return (
    <dl class="figures">
      {figures.map(([name, figure, more]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>
            <b>{figure}</b> <span>{more}</span>
          </dd>
        </div>
      ))}
    </dl>
  );
}

function Namespaces({ cache }: { cache: Overview }) {
  return (
    <section class="listed">
      <h2>{text().namespaces}</h2>
      {cache.namespaces.length === 0 ? (
        <p class="remark">{text().none}</p>
      ) : (
        <table class="rows">
          <thead>
            <tr>
              {[text().namespace, text().hits, text().memory, text().share].map((name) => (
                <th key={name} scope="col">
                  {name}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {cache.namespaces.map((one) => (
              <tr key={one.name} {...sought(one.name === param('namespace'))}>
                <th scope="row">{one.name}</th>
                <td>{one.hits + one.misses > 0 ? share(one.hits / (one.hits + one.misses)) : '–'}</td>
                <td>{bytes(one.bytes)}</td>
                <td>{cache.bytes > 0 ? share(one.bytes / cache.bytes) : '–'}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}

function Hot({ cache }: { cache: string }) {
  const { value, error, again } = useLoad(`hot ${cache}`, (signal) => hotKeys(cache, signal));
  useEffect(() => {
    const next = setTimeout(again, 5 * LOOK_MS);
    return () => clearTimeout(next);
  }, [value, error]);
  return (
    <section class="listed hot">
      <h2>{text().hot}</h2>
      {error && <ErrorNotice error={error} again={again} />}
      {value?.length === 0 && <p class="remark">{text().noHot}</p>}
      {value && value.length > 0 && (
        <table class="rows">
          <thead>
            <tr>
              {[text().key, text().database, text().type, text().size, text().rate].map((name) => (
                <th key={name} scope="col">
                  {name}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {value.map((hot) => (
              <tr key={`${hot.database} ${hot.key}`}>
                <th scope="row">
                  <a
                    class="act"
                    href={hrefWith({
                      db: String(hot.database),
                      key: hot.key,
                      prefix: hot.key.slice(0, hot.key.lastIndexOf(':') + 1),
                    })}
                  >
                    {hot.key || '""'}
                  </a>
                </th>
                <td>{hot.database}</td>
                <td>{hot.type === 'none' ? text().absent : (hot.type ?? '–')}</td>
                <td>{hot.bytes === null ? '–' : bytes(hot.bytes)}</td>
                <td>{short(hot.requests_per_second)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}

function Slow({ cache }: { cache: string }) {
  const { value, error, again } = useLoad(`slow ${cache}`, (signal) => slowCommands(cache, signal));
  return (
    <section class="listed slow-commands">
      <div class="bar">
        <h2>{text().slow}</h2>
        <button type="button" class="act" onClick={again}>
          {text().refresh}
        </button>
      </div>
      {error && <ErrorNotice error={error} again={again} />}
      {value?.length === 0 && <p class="remark">{text().noSlow}</p>}
      {value && value.length > 0 && (
        <table class="rows">
          <thead>
            <tr>
              {[text().command, text().took, text().when, text().client].map((name) => (
                <th key={name} scope="col">
                  {name}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {value.map((one, index) => (
              <tr key={index}>
                <th scope="row" title={one.arguments.join(' ')}>
                  <code>{one.arguments.join(' ')}</code>
                </th>
                <td>{duration(one.took_us * 1e3)}</td>
                <td>{dateTime(Date.parse(one.time))}</td>
                <td title={one.client}>{one.client}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}
