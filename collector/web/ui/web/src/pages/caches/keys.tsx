// The keys of a cache: a choice of database, prefixes as folders, and the open key. A scan advances when the user searches or asks for more.
import { Fragment } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { bytes, count, duration } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { change, hrefWith, param } from '../../frame/router';
import { Confirm } from '../../components/confirm';
import { ErrorNotice } from '../../components/error-notice';
import { databases, deleteKey, NOTHING_LISTED, scan, valueOf, type Database, type KeySummary } from './calls';
import { useCountdown } from './countdown';
import { text } from './texts';

/** The server returns this much of a string. */
const SHOWN_BYTES = 65_536;

const reveal = (element: HTMLElement | null) => element?.scrollIntoView({ block: 'nearest' });

export function Keys({ cache }: { cache: string }) {
  const [key, prefix] = [param('key'), param('prefix')];
  const at = { cache, database: param('db') };
  const [typed, setTyped] = useState(key || prefix);
  useEffect(() => setTyped(key || prefix), [key, prefix]);
  // Counts the user's requests to load everything again.
  const [round, setRound] = useState(0);
  const [deleted, setDeleted] = useState('');
  const lookedUp = useRef<string | null>(null);
  const all = useLoad(`databases ${round}`, (signal) => databases(cache, signal));
  const show = (changes: { key: string | null; prefix?: string }) => {
    change(changes);
    setDeleted('');
    setRound(round + 1);
  };
  const lookUp = (event: Event) => {
    event.preventDefault();
    lookedUp.current = typed;
    show(typed.endsWith(':') ? { key: null, prefix: typed } : { key: typed });
  };
  // What was typed may be the beginning of keys.
  const browseLookedUp = () => {
    if (lookedUp.current === key) change({ prefix: key }, 'replace');
    lookedUp.current = null;
  };
  const chosen = at.database || String(all.value?.default);
  const listed = all.value?.databases ?? [];
  return (
    <section class="listed look">
      <div class="bar">
        <h2>{text().keys}</h2>
        {all.value && (
          <select
            class="choice"
            aria-label={text().database}
            value={chosen}
            onChange={(event) => change({ db: event.currentTarget.value, key: null, prefix: null })}
          >
            {listed.map(({ number, keys }) => (
              <option key={number} value={number}>
                {text().database} {number}: {text().keyCount(count(keys))}
              </option>
            ))}
            {!listed.some(({ number }) => String(number) === chosen) && (
              <option value={chosen}>
                {text().database} {chosen}
              </option>
            )}
          </select>
        )}
      </div>
      {all.error && <ErrorNotice error={all.error} again={all.again} />}
      <form class="query-bar" onSubmit={lookUp}>
        <input
          class="q"
          aria-label={text().look}
          placeholder={text().lookHint}
          value={typed}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
        <button class="when act" type="submit">
          {text().show}
        </button>
        <button class="when act" type="button" onClick={() => show({ key: null, prefix: typed })}>
          {text().browse}
        </button>
      </form>
      <div class="panes">
        <Folder key={JSON.stringify([at, prefix, round])} at={at} prefix={prefix} />
        {key ? (
          <Key
            key={JSON.stringify([at, key, round])}
            at={at}
            name={key}
            database={all.value || at.database ? chosen : undefined}
            onMissing={browseLookedUp}
            onDeleted={() => {
              show({ key: null });
              setDeleted(key);
            }}
          />
        ) : (
          <p role="status">{deleted && text().deleted(deleted)}</p>
        )}
      </div>
    </section>
  );
}

function sizeOf({ bytes: length, elements }: KeySummary): string {
  if (elements !== undefined) return text().elements(count(elements));
  return length === undefined ? '' : bytes(length);
}

function Folder({ at, prefix }: { at: Database; prefix: string }) {
  const [before, setBefore] = useState(NOTHING_LISTED);
  const { value, error, again, isLoading, isLate } = useLoad(`after ${before.cursor}`, (signal) =>
    scan(at, prefix, before, signal),
  );
  const parts = prefix.match(/[^:]*:|[^:]+/g) ?? [];
  const isPartial = value?.cursor !== undefined;
  const isEmpty = value?.prefixes.length === 0 && value.keys.length === 0;
  return (
    <div class="folder">
      <p>
        <a class="act" href={hrefWith({ prefix: null })}>
          {text().allKeys}
        </a>
        {parts.map((part, index) => (
          <Fragment key={index}>
            {' / '}
            <a class="act" href={hrefWith({ prefix: parts.slice(0, index + 1).join('') })}>
              {part}
            </a>
          </Fragment>
        ))}
      </p>
      <ul>
        {value?.prefixes.map(([name, keys]) => (
          <li key={`prefix ${name}`}>
            <a class="act" href={hrefWith({ prefix: name })} title={name}>
              {name}…
            </a>
            <span>{(isPartial ? text().atLeast : text().keyCount)(count(keys))}</span>
          </li>
        ))}
        {value?.keys.map((one) => (
          <li key={`key ${one.key}`} aria-current={one.key === param('key') ? 'true' : undefined}>
            <a href={hrefWith({ key: one.key })} title={one.key}>
              {one.key || '""'}
            </a>
            <span>{[one.type, sizeOf(one)].filter(Boolean).join(', ')}</span>
          </li>
        ))}
      </ul>
      {isLate && isLoading && <p role="status">{text().scanning}</p>}
      {error && <ErrorNotice error={error} again={again} />}
      {isEmpty && !isPartial && <p class="remark">{prefix ? text().noneWithPrefix : text().noKeys}</p>}
      {isPartial && !error && (
        <p class="cut">
          {isEmpty ? text().noneYet : text().partial}{' '}
          <button type="button" class="act" aria-busy={isLoading} onClick={() => setBefore(value)}>
            {text().more}
          </button>
        </p>
      )}
    </div>
  );
}

interface KeyProps {
  at: Database;
  name: string;
  /** Its number, if that is known. */
  database: string | undefined;
  onMissing: () => void;
  onDeleted: () => void;
}

function Key({ at, name, database, onMissing, onDeleted }: KeyProps) {
  const { value, error, again } = useLoad('key', (signal) => valueOf(at, name, signal));
  const [isConfirming, setConfirming] = useState(false);
  const leftMs = useCountdown(value, again);
  useEffect(() => {
    if (error?.status === 404) onMissing();
  }, [error]);
  if (error)
    return (
      <div ref={reveal}>
        <ErrorNotice error={error} again={again} />
      </div>
    );
  if (!value) return null;
  const { type, entries, elements = 0 } = value;
  const expiry = leftMs === undefined ? text().forever : text().left(duration(leftMs * 1e6));
  return (
    <div class="content" ref={reveal}>
      <p class="bar">
        <span>
          <b>{name}</b> {[type, sizeOf(value), expiry].filter(Boolean).join(', ')}
        </span>
        <button type="button" class="act" onClick={() => setConfirming(true)}>
          {text().delete}
        </button>
        <button type="button" onClick={() => change({ key: null })}>
          {text().close}
        </button>
      </p>
      {isConfirming && (
        <Confirm
          question={text().sure(name, database)}
          yes={text().sureYes}
          run={() => deleteKey(at, name).then(onDeleted)}
          close={() => setConfirming(false)}
        />
      )}
      {value.value !== undefined && (
        <pre class="settings" tabIndex={0}>
          {value.value}
        </pre>
      )}
      {(value.bytes ?? 0) > SHOWN_BYTES && <p class="cut">{text().begins}</p>}
      {entries && <Entries type={type} entries={entries} />}
      {entries && entries.length < elements && (
        <p class="cut">{text().someOf(count(entries.length), count(elements))}</p>
      )}
      {!entries && value.value === undefined && <p class="remark">{text().noContent}</p>}
    </div>
  );
}

function Entries({ type, entries }: { type: string; entries: string[][] }) {
  const fields = (texts: string[]) => texts.map((one, index) => (index % 2 === 0 ? `${one}=` : `${one}\n`)).join('');
  const rows = entries.map(([first = '', ...rest], index) =>
    type === 'list' ? [String(index), first] : type === 'stream' ? [first, fields(rest)] : [first, ...rest],
  );
  return (
    <div class="settings" tabIndex={0}>
      <table>
        <thead>
          <tr>
            {text().columns[type]?.map((name) => (
              <th key={name} scope="col">
                {name}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((cells, index) => (
            <tr key={index}>
              {cells.map((cell, column) => (
                <td key={column}>{cell}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
