// What happened before and after one record: of its own service instance, or of all services.
import { useState } from 'preact/hooks';
import { get } from '../../api/client';
import { useLoad } from '../../frame/load';
import { range, toMoments } from '../../frame/range';
import { change, hrefWith, param } from '../../frame/router';
import { day, ofNanoseconds, precise } from '../../frame/time';
import { named } from '../../lib/query-syntax';
import { PartialNotice, ErrorNotice } from '../../components/error-notice';
import { List } from './list';
import { text } from './texts';

const STEP = 50;
const MARGIN_MS = 900_000;

export function Around({ position }: { position: string }) {
  const of = param('of') === 'all' ? 'all' : 'stream';
  const [before, setBefore] = useState(STEP);
  const [after, setAfter] = useState(STEP);
  const { value, error, again, isLate } = useLoad(`${position} ${of} ${before} ${after}`, (signal) =>
    get('/api/v1/logs/context', { id: position, of, before, after }, signal),
  );
  const record = value?.record;
  const at = record ? ofNanoseconds(record.time_unix_nano) : undefined;
  const time = at === undefined ? '' : `${day(at)} ${precise(at)}`;
  // The search that an old link came from is shown at the record's own time.
  const { start, end } = range();
  const back =
    at !== undefined && (at < start || (at >= end && param('end'))) ? toMoments(at - MARGIN_MS, at + MARGIN_MS) : {};
  return (
    <section class="around">
      <div class="finding">
        <h1>{record && text().context(time, record.service ?? '')}</h1>
      </div>
      <div class="bar">
        <span>
          <a class="act" href={hrefWith({ ...back, around: null, of: null })}>
            {text().back}
          </a>
        </span>
        <button type="button" aria-pressed={of === 'stream'} onClick={() => change({ of: null }, 'replace')}>
          {text().stream}
        </button>
        <button type="button" aria-pressed={of === 'all'} onClick={() => change({ of: 'all' }, 'replace')}>
          {text().everything}
        </button>
      </div>
      {error && <ErrorNotice error={error} again={again} />}
      {value && record && (
        <>
          {value.after.length >= after && (
            <button type="button" class="act" onClick={() => setAfter(Math.min(1000, after + 4 * STEP))}>
              {text().later}
            </button>
          )}
          <List
            lines={[...value.after, record, ...value.before].map((one) => ({ record: one }))}
            columns={named(param('columns'))}
            q={param('q')}
            centre={position}
            isLate={isLate}
          />
          {value.cut_short && <PartialNotice reason={value.cut_short} onward={again} />}
          {value.before.length >= before && (
            <button type="button" class="act" onClick={() => setBefore(Math.min(1000, before + 4 * STEP))}>
              {text().earlier}
            </button>
          )}
        </>
      )}
    </section>
  );
}
