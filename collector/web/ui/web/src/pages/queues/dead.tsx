// The dead letters of a subscription: grouped by reason and error, each with its trace, sent back or deleted.
import { useState } from 'preact/hooks';
import type { ApiError } from '../../api/client';
import { count } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { toMoments } from '../../frame/range';
import { href } from '../../frame/router';
import { dateTime } from '../../frame/time';
import { Confirm } from '../../components/confirm';
import { ErrorNotice } from '../../components/error-notice';
import {
  deadLetters,
  grouped,
  payloadOf,
  remove,
  sendBack,
  traceOf,
  type Group,
  type Letter,
  type Meant,
  type Place,
} from './calls';
import { text } from './texts';

/** Dead letters shown per group until the user asks for the rest. */
const SHOWN = 5;

interface Wanted {
  place: Place;
  /** How many there are. */
  number: number;
  /** Called when some have gone. */
  changed: () => void;
}

export function Dead({ place, number, changed }: Wanted) {
  // A change of the number is news of dead letters.
  const { value, error, again } = useLoad(`dead ${JSON.stringify(place)} ${number}`, (signal) =>
    deadLetters(place, signal),
  );
  const [chosen, setChosen] = useState(new Set<number>());
  const [confirming, setConfirming] = useState<{ meant: Meant; number: number } | null>(null);
  const [notice, setNotice] = useState('');
  const [problem, setProblem] = useState<ApiError>();
  const letters = value?.dead_letters ?? [];
  const done = (what: string) => {
    setNotice(what);
    setProblem(undefined);
    setChosen(new Set());
    again();
    changed();
  };
  const redrive = (meant: Meant, size: number) =>
    sendBack(place, meant).then(() => done(text().done(count(size))), setProblem);
  const choose = (sequences: number[], isOn: boolean) => {
    const next = new Set(chosen);
    for (const sequence of sequences)
      if (isOn) next.add(sequence);
      else next.delete(sequence);
    setChosen(next);
  };
  const [meant, size]: [Meant, number] = chosen.size
    ? [{ sequences: [...chosen] }, chosen.size]
    : [{ all: true }, number];
  if (number === 0 && !notice) return null;
  return (
    <section class="listed dead">
      <div class="bar">
        <h2>{text().dead(count(number))}</h2>
        {letters.length > 0 && (
          <>
            <button type="button" class="act" onClick={() => void redrive(meant, size)}>
              {chosen.size ? text().backChosen(count(size)) : text().backAll}
            </button>
            <button type="button" class="act" onClick={() => setConfirming({ meant, number: size })}>
              {chosen.size ? text().deleteChosen(count(size)) : text().deleteAll}
            </button>
          </>
        )}
      </div>
      <p role="status">{notice}</p>
      {confirming && (
        <Confirm
          question={text().sure(count(confirming.number))}
          yes={text().sureYes}
          run={() => remove(place, confirming.meant).then(() => done(text().gone(count(confirming.number))))}
          close={() => setConfirming(null)}
        />
      )}
      {(problem ?? error) && <ErrorNotice error={(problem ?? error) as ApiError} again={again} />}
      {grouped(letters).map((group) => (
        <OfGroup
          key={group.reason + group.error}
          group={group}
          chosen={chosen}
          choose={choose}
          back={(sequences) => void redrive({ sequences }, sequences.length)}
        />
      ))}
      {value?.next !== undefined && <p class="cut">{text().first(count(letters.length), count(number))}</p>}
    </section>
  );
}

interface OfGroupWanted {
  group: Group;
  chosen: Set<number>;
  choose: (sequences: number[], isOn: boolean) => void;
  back: (sequences: number[]) => void;
}

function OfGroup({ group, chosen, choose, back }: OfGroupWanted) {
  const [showsAll, setShowsAll] = useState(false);
  const { letters } = group;
  const sequences = letters.map(({ sequence }) => sequence);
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
        {shown.map((letter) => (
          <Row
            key={letter.sequence}
            letter={letter}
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
  letter: Letter;
  isChosen: boolean;
  choose: (sequences: number[], isOn: boolean) => void;
  back: (sequences: number[]) => void;
}

function Row({ letter, isChosen, choose, back }: RowWanted) {
  const [isOpen, setOpen] = useState(false);
  const trace = traceOf(letter);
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
      {isOpen && (
        <pre class="settings" tabIndex={0}>
          {letter.error && `${letter.error}\n\n`}
          {payloadOf(letter)}
        </pre>
      )}
    </li>
  );
}
