// The dead letters of a subscription: grouped by reason and error, each with its trace, sent back or deleted.
// Every request names its dead letters by sequence, so one that dies after the user has looked is never included.
import { useState } from 'preact/hooks';
import { count } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { toMoments } from '../../frame/range';
import { href } from '../../frame/router';
import { dateTime } from '../../frame/time';
import { ChangeError, useChange } from '../../components/change';
import { Confirm } from '../../components/confirm';
import { ErrorNotice } from '../../components/error-notice';
import {
  changeLetters,
  deadLetters,
  grouped,
  sequencesFrom,
  sequencesOf,
  traceOf,
  type Action,
  type Group,
  type Letter,
  type Place,
} from './calls';
import { Content } from './content';
import { isSilent, readException } from './exception';
import { usePolling } from './polling';
import { text } from './texts';

/** Dead letters shown per group until the user asks for the rest. */
const SHOWN = 5;
/** One dead letter may replace another while their number stays the same. */
const LOOK_MS = 10_000;
/** How long after a dead letter its consumer's span may still arrive. */
const EXPORT_MS = 120_000;

interface Wanted {
  place: Place;
  /** How many there are. */
  number: number;
  /** Called when some have gone. */
  changed: () => void;
}

/** What the user is asked to confirm. */
interface Request {
  action: Action;
  sequences: number[];
}

export function Dead({ place, number, changed }: Wanted) {
  // A change of the number is news of dead letters.
  const loaded = useLoad(`dead ${JSON.stringify(place)} ${number}`, (signal) => deadLetters(place, signal));
  const { value, error, again } = loaded;
  usePolling(loaded, number > 0 ? LOOK_MS : undefined);
  const [chosen, setChosen] = useState(new Set<number>());
  const [confirming, setConfirming] = useState<Request | null>(null);
  const [notice, setNotice] = useState('');
  const change = useChange();
  const letters = value?.dead_letters ?? [];
  const selected = sequencesOf(letters).filter((sequence) => chosen.has(sequence));
  const choose = (sequences: number[], isOn: boolean) => {
    const some = new Set(sequences);
    setChosen((before) => new Set(isOn ? [...before, ...some] : [...before].filter((one) => !some.has(one))));
  };
  const send = async ({ action, sequences }: Request) => {
    let total = 0;
    setNotice('');
    try {
      // If a batch fails, the notice still tells what the earlier ones did.
      for await (const batch of changeLetters(place, action, sequences)) {
        total += batch;
        setNotice(text().changed[action](count(total)));
      }
      const absent = sequences.length - total;
      if (absent > 0) setNotice(`${text().changed[action](count(total))}. ${text().absent(count(absent))}`);
      choose(sequences, false);
    } finally {
      again();
      changed();
    }
  };
  const redrive = (sequences: number[]) => change.run(() => send({ action: 'redrive', sequences }));
  const askAboutAll = (action: Action) =>
    change.run(async () => value && setConfirming({ action, sequences: await sequencesFrom(place, value, number) }));
  const isSome = selected.length > 0;
  if (number === 0 && !notice && !confirming && !change.error) return null;
  return (
    <section class="listed dead">
      <div class="bar">
        <h2>{text().dead(count(number))}</h2>
        {letters.length > 0 && (
          <>
            <button
              type="button"
              class="act"
              disabled={change.isBusy}
              onClick={() => (isSome ? redrive(selected) : askAboutAll('redrive'))}
            >
              {isSome ? text().backChosen(count(selected.length)) : text().backAll}
            </button>
            <button
              type="button"
              class="act"
              disabled={change.isBusy}
              onClick={() =>
                isSome ? setConfirming({ action: 'delete', sequences: selected }) : askAboutAll('delete')
              }
            >
              {isSome ? text().deleteChosen(count(selected.length)) : text().deleteAll}
            </button>
          </>
        )}
      </div>
      <p role="status">{notice}</p>
      <ChangeError error={change.error} />
      {confirming && (
        <Confirm
          question={text().sure[confirming.action](count(confirming.sequences.length))}
          yes={text().sureYes[confirming.action]}
          run={() => send(confirming)}
          close={() => setConfirming(null)}
        />
      )}
      {error && <ErrorNotice error={error} again={again} />}
      {grouped(letters).map((group) => (
        <OfGroup
          key={group.reason + group.error}
          place={place}
          group={group}
          chosen={chosen}
          choose={choose}
          back={(sequences) =>
            sequences.length > 1 ? setConfirming({ action: 'redrive', sequences }) : redrive(sequences)
          }
        />
      ))}
      {value?.next !== undefined && <p class="cut">{text().first(count(letters.length), count(number))}</p>}
    </section>
  );
}

interface OfGroupWanted {
  place: Place;
  group: Group;
  chosen: Set<number>;
  choose: (sequences: number[], isOn: boolean) => void;
  back: (sequences: number[]) => void;
}

function OfGroup({ place, group, chosen, choose, back }: OfGroupWanted) {
  const [showsAll, setShowsAll] = useState(false);
  const { letters } = group;
  const sequences = sequencesOf(letters);
  const shown = showsAll ? letters : letters.slice(0, SHOWN);
  return (
    <section class="group">
      <h3>
        <input
          type="checkbox"
          aria-label={text().chooseAll}
          checked={sequences.every((sequence) => chosen.has(sequence))}
          onChange={(event) => choose(sequences, event.currentTarget.checked)}
        />
        <b>{group.error || text().noError}</b>{' '}
        <span>
          {count(letters.length)}, {text().reasons[group.reason] ?? group.reason}
        </span>
        <button type="button" class="act" onClick={() => back(sequences)}>
          {text().back}
        </button>
      </h3>
      <ul>
        {shown.map((letter, index) => (
          <Row
            key={letter.sequence}
            place={place}
            letter={letter}
            isAmongFirst={index < SHOWN}
            isChosen={chosen.has(letter.sequence)}
            choose={choose}
            back={back}
          />
        ))}
      </ul>
      {letters.length > shown.length && (
        <button type="button" class="act more" onClick={() => setShowsAll(true)}>
          {text().more(count(letters.length - shown.length))}
        </button>
      )}
    </section>
  );
}

interface RowWanted {
  place: Place;
  letter: Letter;
  /** The first rows of a group search for their exceptions at once, and the others when they are opened. */
  isAmongFirst: boolean;
  isChosen: boolean;
  choose: (sequences: number[], isOn: boolean) => void;
  back: (sequences: number[]) => void;
}

function Row({ place, letter, isAmongFirst, isChosen, choose, back }: RowWanted) {
  const [isOpen, setOpen] = useState(false);
  const trace = traceOf(letter);
  const isWanted = isSilent(letter) && (isAmongFirst || isOpen);
  const exception = useLoad(isWanted ? `exception ${letter.sequence} ${letter.dead_since}` : null, (signal) =>
    readException(place, letter, signal),
  );
  // A consumer exports its spans some seconds after they end.
  usePolling(
    exception,
    exception.value === null && Date.now() - Date.parse(letter.dead_since) < EXPORT_MS ? LOOK_MS : undefined,
  );
  const [published, died] = [Date.parse(letter.published_at), Date.parse(letter.dead_since)];
  const around = toMoments(published - 60_000, died + 60_000);
  return (
    <li>
      <input
        type="checkbox"
        aria-label={text().choose(letter.id)}
        checked={isChosen}
        onChange={(event) => choose([letter.sequence], event.currentTarget.checked)}
      />
      <time>{dateTime(died)}</time>
      <span class="id" title={letter.id}>
        {letter.id}
      </span>
      <span>{text().attempts(count(letter.attempts))}</span>
      <span class="ways">
        {trace && (
          <a class="act" href={href(`/trace/${trace}`)}>
            {text().trace}
          </a>
        )}
        {trace && (
          <a class="act" href={href('/logs', { q: `trace_id:${trace}`, ...around })}>
            {text().logs}
          </a>
        )}
        <button type="button" class="act" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          {text().content}
        </button>
        <button type="button" class="act" onClick={() => back([letter.sequence])}>
          {text().back}
        </button>
      </span>
      {exception.value && <p class="exception">{exception.value}</p>}
      {isOpen && <Content message={letter} error={letter.error} />}
    </li>
  );
}
