// What the rail loads by itself: how many incidents are open, how many alerts fire, and the saved views. It waits until the page has had its turn.
import { useEffect, useState } from 'preact/hooks';
import { withPrefix } from '../api/prefix';
import { isFile, present } from './file';
import { useFiringCount, useOpenIncidentCount } from '../components/alerts';
import { findings } from '../lib/findings';
import { useLoad } from './load';
import { language, plural, texts } from './texts';
import { savedViews, views } from './views';

const text = texts({
  en: {
    incidents: (count: number) => plural(count, 'open incident'),
    firing: (count: number) => `${count} firing`,
  },
  ko: {
    incidents: (count: number) => `진행 중인 인시던트 ${count}건`,
    firing: (count: number) => `발생 중인 알림 ${count}건`,
  },
});

const WAIT_MS = 2500;
const HOUR_MS = 3_600_000;
const VIEWS_SHOWN = 6;

/** True once the page's own requests have had a head start. */
export function useIsSettled(): boolean {
  const [isSettled, setSettled] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(true), WAIT_MS);
    return () => clearTimeout(timer);
  }, []);
  return isSettled;
}

function Count({ of, label }: { of: number | undefined; label: (count: number) => string }) {
  return of ? (
    <b title={label(of)}>
      <span aria-hidden="true">{of}</span>
      <span class="unseen">{label(of)}</span>
    </b>
  ) : null;
}

/** The incidents that receivers know to be open. A file has no watcher, so there the stored findings are counted. */
export function IncidentCount() {
  const open = useOpenIncidentCount();
  const lastHour = { start: present() - HOUR_MS, end: present() };
  const stored = useLoad(isFile ? 'incidents' : null, (signal) => findings(lastHour, signal)).value;
  const ongoing = stored?.incidents.filter(({ until, severity }) => until === null && severity !== 'info');
  return <Count of={isFile ? ongoing?.length : open} label={text().incidents} />;
}

export function FiringCount() {
  return <Count of={useFiringCount()} label={text().firing} />;
}

export function SavedViews() {
  useLoad('views', views);
  const shown = savedViews.value.toSorted((a, b) => a.name.localeCompare(b.name, language.value)).slice(0, VIEWS_SHOWN);
  return (
    <>
      {shown.map(({ name, path }) => (
        <li key={name} class="saved">
          <a href={withPrefix(path)} title={name}>
            {name}
          </a>
        </li>
      ))}
    </>
  );
}
