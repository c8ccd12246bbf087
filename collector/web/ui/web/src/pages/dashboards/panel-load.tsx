// What the content of every panel is given, and how it loads its one result.
import type { ComponentChildren } from 'preact';
import { refuseSharedResults } from '../../api/client';
import { usePatientLoad } from '../../frame/load';
import type { Range } from '../../frame/range';
import type { Changes } from '../../frame/router';
import { ErrorNotice, PartialNotice, SampledNotice } from '../../components/error-notice';
import type { Panel } from '../../lib/panels';
import { text } from './texts';

export interface PanelProps {
  panel: Panel;
  range: Range;
  /** Changes when the result must be loaded again. */
  of: string;
  /** The height of the content, in pixels. */
  high: number;
  /** The address of the panel's query on its own page, with some changes. */
  hrefWith: (changes: Changes) => string;
}

/** What a result says about itself. */
interface Outline {
  isEmpty: boolean;
  cutShort?: string | null | undefined;
  isSampled?: boolean | undefined;
}

interface LoadedPanelProps<T> {
  props: PanelProps;
  load: (signal: AbortSignal) => Promise<T>;
  outline: (result: T) => Outline;
  /** Draws a result for the range that it was loaded for. */
  draw: (result: T, range: Range) => ComponentChildren;
}

/** Loads a result, and draws it below whatever must be said about it. */
export function LoadedPanel<T>({ props: { of, range }, load, outline, draw }: LoadedPanelProps<T>) {
  const { value, error, again, isLate, isLoading } = usePatientLoad(of, async (signal) => ({
    result: await load(signal),
    range,
  }));
  const { isEmpty, cutShort, isSampled } = value ? outline(value.result) : ({ isEmpty: false } as Outline);
  const retry = () => {
    refuseSharedResults();
    again();
  };
  return (
    <div aria-busy={isLoading}>
      {error && <ErrorNotice error={error} again={retry} />}
      {cutShort && <PartialNotice reason={cutShort} onward={retry} />}
      {isEmpty && !cutShort && !error && <p class="remark">{text().noData}</p>}
      {value && !isEmpty && <div class={isLate ? 'late' : undefined}>{draw(value.result, value.range)}</div>}
      {isSampled && <SampledNotice />}
    </div>
  );
}
