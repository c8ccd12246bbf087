// What the page of an incident shows while the findings are late: the requests of its service, which need no finding.
import { useLoad } from '../../frame/load';
import type { Range } from '../../frame/range';
import { VolumeChart } from '../../components/volume-chart';
import { courseOf } from '../../lib/request-series';
import { text } from './texts';

const BUCKETS = 120;

export function Pending({ service, within }: { service: string; within: Range }) {
  // The findings replace this chart, and report any failure themselves.
  const { value: course } = useLoad(JSON.stringify([service, within]), (signal) =>
    courseOf(within, BUCKETS, signal, service),
  );
  const series = course?.services.get(service);
  return (
    <>
      <div class="finding">
        <h1>{text().incident(service)}</h1>
        <p role="status">{text().analysing}</p>
      </div>
      {course && series && (
        <VolumeChart
          bars={series.all.map((all, index) => ({
            start: course.start + index * course.interval,
            all,
            errors: series.errors[index] ?? 0,
            warnings: series.slow[index] ?? 0,
          }))}
          interval={course.interval}
          range={within}
        />
      )}
    </>
  );
}
