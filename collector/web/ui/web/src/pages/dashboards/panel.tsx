// The frame of one panel. A panel loads by itself, and neither its errors nor its delays reach the others.
import { useErrorBoundary, useState } from 'preact/hooks';
import { ApiError } from '../../api/client';
import { range } from '../../frame/range';
import { href, type Changes } from '../../frame/router';
import { zone } from '../../frame/time';
import { CreateChartAlert } from '../../components/create-alert';
import { ErrorNotice } from '../../components/error-notice';
import { pageOf, type Panel } from '../../lib/panels';
import { MetricPanel } from './metric-panels';
import { DRAGGED, movePanel, PanelControls, type Controls } from './panel-controls';
import type { PanelProps } from './panel-load';
import { SearchPanel } from './search-panels';
import { text } from './texts';

/** The height of one row of panels, and of a panel's heading, in pixels. */
const ROW = 272;
const HEADING = 48;

interface PanelFrameProps {
  id: string;
  panel: Panel;
  /** How often the user has refreshed the page. */
  refreshes: number;
  /** Set while the dashboard is edited. */
  controls: Controls | undefined;
}

export function PanelFrame({ id, panel, refreshes, controls }: PanelFrameProps) {
  const [isTarget, setTarget] = useState(false);
  const page = pageOf(panel);
  const hrefWith = (changes: Changes) => href(page.path, { ...page.params, ...changes });
  const within = range();
  const high = panel.height * ROW - HEADING;
  const dragOver = (event: DragEvent) => {
    if (!controls || !event.dataTransfer?.types.includes(DRAGGED)) return;
    event.preventDefault();
    setTarget(true);
  };
  const drop = (event: DragEvent) => {
    const dragged = event.dataTransfer?.getData(DRAGGED);
    setTarget(false);
    if (!controls || !dragged) return;
    event.preventDefault();
    void movePanel(controls, dragged, (_, keys) => keys.indexOf(id));
  };
  return (
    <section
      class={isTarget ? 'panel target' : 'panel'}
      style={{ '--span': panel.width, '--high': `${high}px` }}
      onDragOver={dragOver}
      onDragLeave={() => setTarget(false)}
      onDrop={drop}
    >
      {controls ? (
        <PanelControls id={id} panel={panel} controls={controls} />
      ) : (
        <header>
          <h2>
            <a href={hrefWith({})} title={text().open(panel.title)}>
              {panel.title}
            </a>
          </h2>
          <CreateChartAlert chart={{ ...panel, unit: panel.unit ?? undefined, order: panel.order ?? undefined }} />
        </header>
      )}
      <div class="content" role="group" tabIndex={0} aria-label={text().contentOf(panel.title)}>
        <Content
          panel={panel}
          range={within}
          of={JSON.stringify([within, zone(), refreshes])}
          high={high}
          hrefWith={hrefWith}
        />
      </div>
    </section>
  );
}

function Content(props: PanelProps) {
  const [error, reset] = useErrorBoundary();
  if (error) return <ErrorNotice error={new ApiError(0, text().broken)} again={reset} />;
  return props.panel.language === 'promql' ? <MetricPanel {...props} /> : <SearchPanel {...props} />;
}
