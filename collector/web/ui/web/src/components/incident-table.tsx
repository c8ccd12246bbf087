// The table of incidents: how bad each is, whose it is, what is wrong, and since when. Only what is going on has a colour.
import type { ComponentChildren } from 'preact';
import { environment, get, type Params } from '../api/client';
import { environmentName } from '../frame/environment';
import { duration } from '../frame/figures';
import { isFile, present } from '../frame/file';
import { useLoad, type Loaded } from '../frame/load';
import { type Range } from '../frame/range';
import { href, hrefWith } from '../frame/router';
import { isOpen, trackedRow, type IncidentList, type IncidentRow } from '../lib/incidents';
import { sought } from '../lib/linked-row';
import { useAlertsKey } from './alerts';
import { briefly, summarise } from './finding-text';
import { text } from './incident-texts';
import { Acknowledge, toTheMinute } from './incident-work';
import { legible } from './message';
import './incident-table.css';

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

/** Loads the tracked incidents, and keeps them up to date. An incident file has none. */
export function useIncidents(params: Params): Loaded<IncidentList> & { rows: IncidentRow[] } {
  const key = `${useAlertsKey()} ${JSON.stringify(params)}`;
  const loaded = useLoad(isFile ? null : key, (signal) => get('/api/v1/incidents', params, signal));
  const rows = (loaded.value?.incidents ?? []).map((tracked) => trackedRow(tracked, environment.value));
  return { ...loaded, rows };
}

/** The time within which the findings of a row are looked up. That of a tracked incident does not depend on the page. */
export function rangeOfRow(row: IncidentRow, within: Range | undefined): Range {
  return row.tracked || !within
    ? { start: Date.parse(row.since), end: Math.max(present(), Date.parse(row.since) + 1) }
    : within;
}

/** How long an incident has lasted. Seconds matter only in its first minute. */
export function lasted({ since, until }: Pick<IncidentRow, 'since' | 'until'>, time = present()): string {
  const length = Math.max(1000, (until === null ? time : Date.parse(until)) - Date.parse(since));
  if (length >= 2 * DAY_MS) return text().days(Math.floor(length / DAY_MS));
  if (length < MINUTE_MS) return text().seconds(Math.floor(length / 1000));
  if (length < 2 * MINUTE_MS) return text().minute;
  return duration(Math.floor(length / MINUTE_MS) * MINUTE_MS * 1e6);
}

/** Says how many incidents are open, and how many of them need someone. `open` counts those that are not among the rows too. */
export function IncidentHeading({ rows, open, calm }: { rows: IncidentRow[]; open: number; calm: string }) {
  const listed = rows.filter(isOpen);
  const detected = rows.filter(({ state, severity }) => state === 'detected' && severity !== 'info');
  const ongoing = open > 0 ? listed : detected;
  const critical = ongoing.filter(({ severity }) => severity === 'critical').length;
  if (open === 0 && detected.length === 0) return <h1 class="calm">{calm}</h1>;
  const waiting = listed.filter(({ state }) => state === 'open').length;
  const facts = [
    critical > 0 ? text().critical(critical) : '',
    listed.length === 0 ? '' : waiting > 0 ? text().unacknowledged(waiting) : text().allAcknowledged,
  ];
  return (
    <>
      <h1 class={critical > 0 ? undefined : 'warn'}>
        <b>{open > 0 ? text().open(open) : text().detected(detected.length)}</b>
      </h1>
      <p>{facts.filter(Boolean).join(', ')}</p>
    </>
  );
}

interface TableProps {
  rows: IncidentRow[];
  /** The range in which the incidents that are not tracked were found. */
  within?: Range;
  /** Says who the caller is, and what it may do. */
  list: IncidentList | undefined;
  /** Tells it from another table of the page. */
  label?: string;
  /** With it, a row opens in place. Without it, a row leads to the Incidents page. */
  detail?: { id: string; render: (row: IncidentRow) => ComponentChildren };
}

export function IncidentTable({ rows, within, list, label = text().incidents, detail }: TableProps) {
  if (rows.length === 0) return null;
  return (
    <table class="incidents" aria-label={label}>
      <thead>
        <tr>
          {(['severity', 'suspect', 'headline', 'state', 'start', 'duration'] as const).map((name) => (
            <th key={name} scope="col" class={name}>
              {text()[name]}
            </th>
          ))}
          <th scope="col">
            <span class="unseen">{text().actions}</span>
          </th>
        </tr>
      </thead>
      {rows.map((row) => {
        const isExpanded = detail?.id === row.id;
        const details = detail ? hrefWith({ id: isExpanded ? null : row.id }) : href('/incidents', { id: row.id });
        return (
          <tbody key={row.id} class={toneOf(row)} {...sought(isExpanded)}>
            <tr>
              <Cells row={row} within={rangeOfRow(row, within)} />
              <td class="actions">
                {list?.may_change && row.state === 'open' && !isExpanded && <Acknowledge id={row.id} list={list} />}{' '}
                <a class="act" href={details} aria-expanded={detail && isExpanded}>
                  {text().details}
                </a>
              </td>
            </tr>
            {isExpanded && (
              <tr>
                <td class="incident-detail" colSpan={7}>
                  {detail.render(row)}
                </td>
              </tr>
            )}
          </tbody>
        );
      })}
    </table>
  );
}

function toneOf(row: IncidentRow): string {
  const isOngoing = isOpen(row) || row.state === 'detected';
  return isOngoing ? row.severity : 'over';
}

function Cells({ row, within }: { row: IncidentRow; within: Range }) {
  const [cause] = row.findings;
  const summary = cause && summarise(cause, within, row.affects);
  const notes = row.tracked?.events.filter(({ kind }) => kind === 'note').length ?? 0;
  const facts = [
    row.tracked?.recurrences ? text().again(row.tracked.recurrences) : '',
    notes > 0 ? text().notes(notes) : '',
    ...(summary?.facts ?? []),
  ].filter(Boolean);
  const place = row.environment ? ` (${environmentName(row.environment)})` : '';
  const owner = row.state === 'acknowledged' && row.tracked?.acknowledged?.by;
  const state = [text().states[row.state], owner, row.tracked?.silence && text().silenced].filter(Boolean).join(' · ');
  return (
    <>
      <td class="severity">{text().severities[row.severity]}</td>
      <th class="suspect" scope="row" title={legible(row.service) + place}>
        <b>{legible(row.service)}</b>
        {place}
      </th>
      <td class="headline" title={typeof summary?.what === 'string' ? [summary.what, ...facts].join('\n') : undefined}>
        <a href={summary?.href ?? ''}>{typeof summary?.what === 'string' ? briefly(summary.what) : summary?.what}</a>
        {facts.length > 0 && <span> · {facts.join(', ')}</span>}
      </td>
      <td class="state" title={row.tracked ? state : text().untracked}>
        {state}
      </td>
      <td class="start">{toTheMinute(row.since)}</td>
      <td class="duration">{lasted(row)}</td>
    </>
  );
}
