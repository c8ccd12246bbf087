// Hosts and the workloads of Kubernetes, the worst first. The server filters, sorts and cuts both lists.
import { useEffect, useRef, useState } from 'preact/hooks';
import { get } from '../../api/client';
import { count } from '../../frame/figures';
import { listKeys, useKeys } from '../../frame/keys';
import { useLoad } from '../../frame/load';
import { now, range, rangeParams, useAutoRefresh } from '../../frame/range';
import { change, hrefWith, param } from '../../frame/router';
import { useTitle } from '../../frame/title';
import { ErrorNotice, PartialNotice } from '../../components/error-notice';
import { Filter, Filters } from '../../components/groups';
import type { Problem } from '../../lib/infrastructure';
import { Age, Begin, HOST_COLUMNS, Unmeasured, workloadColumns } from './advice';
import { Hosts, Workloads } from './tables';
import { text } from './texts';
import './infrastructure.css';

/** Rows of each list that are loaded at first, and the most that the server gives. */
const [LISTED, LISTED_MAX] = [50, 1000];
/** Hosts that are shown at first, so that the workloads stay in sight. Those with problems are always shown. */
const HOSTS_SHOWN = 8;
/** The pause in typing after which the filter applies. */
const TYPING_MS = 250;

export default function Infrastructure() {
  const [q, namespace] = [param('q'), param('namespace')];
  const isWhole = (list: 'hosts' | 'workloads') => param(list) === 'all';
  const limit = isWhole('hosts') || isWhole('workloads') ? LISTED_MAX : LISTED;
  const params = { q, namespace, limit, ...rangeParams(range()) };
  const { value, error, again, isLate, isLoading } = useLoad(JSON.stringify([params, now.value]), async (signal) => ({
    ...(await get('/api/v1/infrastructure', params, signal)),
    isFiltered: Boolean(q || namespace),
  }));
  useAutoRefresh({ isLoading });
  useTitle(text().title);
  useKeys(listKeys('.machines tbody th a'));
  const { hosts = [], workloads = [], unmeasured = [] } = value ?? {};
  const shownHosts = isWhole('hosts') ? hosts : hosts.slice(0, Math.max(HOSTS_SHOWN, troubled(hosts)));
  const shownWorkloads = isWhole('workloads') ? workloads : workloads.slice(0, LISTED);
  const isEmpty = hosts.length + workloads.length === 0;
  return (
    <>
      <Filters>
        <NameFilter />
        <Filter name="namespace" label={text().namespace} values={value?.namespaces ?? []} />
      </Filters>
      {error && <ErrorNotice error={error} again={again} />}
      {value && (
        <div class={isLate ? 'infrastructure late' : 'infrastructure'}>
          <Age asOf={value.as_of} />
          {hosts.length > 0 && (
            <section>
              <Heading name={text().hosts} rows={hosts} of={value.host_count} />
              <Hosts hosts={shownHosts} />
              <More list="hosts" left={value.host_count - shownHosts.length} />
              <Unmeasured all={unmeasured} columns={HOST_COLUMNS} />
            </section>
          )}
          {workloads.length > 0 && (
            <section>
              <Heading name={text().workloads} pods={value.pod_count} rows={workloads} of={value.workload_count} />
              <Workloads workloads={shownWorkloads} />
              <More list="workloads" left={value.workload_count - shownWorkloads.length} />
              <Unmeasured all={unmeasured} columns={workloadColumns(workloads)} />
            </section>
          )}
          {value.cut_short ? (
            <PartialNotice reason={value.cut_short} onward={again} />
          ) : value.isFiltered ? (
            isEmpty && (
              <p class="remark" role="status">
                <b>{text().noMatch}</b> <a href={hrefWith({ q: null, namespace: null })}>{text().unfiltered}</a>
              </p>
            )
          ) : (
            <Begin hasHosts={hosts.length > 0} hasWorkloads={workloads.length > 0} />
          )}
        </div>
      )}
    </>
  );
}

const troubled = (rows: { problems: Problem[]; is_silent?: boolean }[]) =>
  rows.filter((row) => row.problems.length > 0 || row.is_silent).length;

interface Counted {
  name: string;
  rows: { problems: Problem[] }[];
  /** All rows, with those beyond the limit. */
  of: number;
  pods?: number;
}

function Heading({ name, rows, of, pods }: Counted) {
  const bad = troubled(rows);
  // Rows beyond the limit may have problems too.
  const problems = count(bad) + (bad === rows.length && bad < of ? '+' : '');
  return (
    <header>
      <h2>{name}</h2>
      <span role="status">
        {text().total(count(of))}, {bad > 0 ? <b>{text().troubled(problems)}</b> : text().calm}
        {pods !== undefined && ` · ${text().podCount(count(pods))}`}
      </span>
      {pods !== undefined && <small>{text().shares}</small>}
    </header>
  );
}

function More({ list, left }: { list: 'hosts' | 'workloads'; left: number }) {
  const isWhole = param(list) === 'all';
  if (!isWhole && left <= 0) return null;
  return (
    <p class="more">
      {isWhole && left > 0 && `${text().narrow(count(left))} `}
      <button
        type="button"
        class="act"
        aria-expanded={isWhole}
        onClick={() => change({ [list]: isWhole ? null : 'all' }, 'replace')}
      >
        {isWhole ? text().fewer : text().more(count(left))}
      </button>
    </p>
  );
}

/** Sets the parameter `q` while the user types. */
function NameFilter() {
  const q = param('q');
  const input = useRef<HTMLInputElement>(null);
  const [typed, setTyped] = useState(q);
  // The address also changes with "back" and with links.
  useEffect(() => setTyped((old) => (old.trim() === q ? old : q)), [q]);
  useEffect(() => {
    if (typed.trim() === param('q')) return undefined;
    const timer = setTimeout(() => change({ q: typed.trim() }, 'replace'), TYPING_MS);
    return () => clearTimeout(timer);
  }, [typed]);
  useKeys({ '/': () => input.current?.focus() });
  return (
    <input
      ref={input}
      class="name-filter"
      type="search"
      aria-label={text().filter}
      placeholder={text().filter}
      autocomplete="off"
      spellcheck={false}
      value={typed}
      onInput={(event) => setTyped(event.currentTarget.value)}
      onKeyDown={(event) => {
        if (event.isComposing || !['Enter', 'Escape'].includes(event.key)) return;
        event.preventDefault();
        event.currentTarget.blur();
      }}
    />
  );
}
