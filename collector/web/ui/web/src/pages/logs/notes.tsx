// Beside the records: the patterns of their messages, new ones first, and the values of fields with their counts.
import { hrefWith } from '../../frame/router';
import { clock } from '../../frame/time';
import { Facets } from '../../components/facets';
import { sharedByAll, type NewPattern } from '../../lib/findings';
import { Patterns } from '../../components/patterns';
import type { Query } from './calls';
import { text } from './texts';

interface Noted {
  query: Query;
  /** What is counted; undefined while something else comes first. */
  of: string | undefined;
  /** When the first record of the range came; its end until that is known, so that nothing is called new too early. */
  begun: number;
  finding: NewPattern | undefined;
  /** They belong to an earlier search. */
  isOld: boolean;
  /** The list goes on beyond the end of the range. */
  isLive: boolean;
  /** Hears whether a warning or an error is new. */
  onNewPatterns: (hasNews: boolean) => void;
}

export function Notes({ query, of, begun, finding, isOld, isLive, onNewPatterns }: Noted) {
  return (
    <aside class={isOld ? 'notes late' : 'notes'}>
      {isLive && <p class="remark">{text().countedUntil(clock(query.range.end))}</p>}
      <Patterns
        {...query}
        to={(q) => hrefWith({ q, open: null })}
        of={of}
        begun={begun}
        onNewPatterns={onNewPatterns}
      />
      <Facets
        source="logs"
        query={query}
        of={of}
        always={['level', 'service']}
        significant={
          finding && sharedByAll(finding.shared).map(({ field }) => ({ field, service: finding.service }))[0]
        }
      />
    </aside>
  );
}
