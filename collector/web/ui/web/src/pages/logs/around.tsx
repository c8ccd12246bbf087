// What happened before and after one record: of its own service instance, or of all services.
import { range, toMoments } from '../../frame/range';
import { change, hrefWith, param } from '../../frame/router';
import { day, ofNanoseconds, precise } from '../../frame/time';
import { named } from '../../lib/query-syntax';
import { PartialNotice, ErrorNotice } from '../../components/error-notice';
import { useContextOf } from './context';
import { List } from './list';
import { text } from './texts';

const MARGIN_MS = 900_000;

export function Around({ position }: { position: string }) {
  const of = param('of') === 'all' ? 'all' : 'stream';
  const { value, error, again, isLate, widen } = useContextOf(position, of);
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
          {value.hasMore.after && (
            <button type="button" class="act" onClick={() => widen('after')}>
              {text().later}
            </button>
          )}
          <List
            lines={value.records.map((one) => ({ record: one }))}
            columns={named(param('columns'))}
            q={param('q')}
            centre={position}
            isLate={isLate}
          />
          {value.cutShort && <PartialNotice reason={value.cutShort} onward={again} />}
          {value.hasMore.before && (
            <button type="button" class="act" onClick={() => widen('before')}>
              {text().earlier}
            </button>
          )}
        </>
      )}
    </section>
  );
}
