// Incidents: those that are open, the worst first, and the history of the ended ones. A row opens with its findings and its timeline.
// The time range applies only to the findings that are not tracked; the history is always whole.
import { useState } from 'preact/hooks';
import { worded } from '../../api/wording';
import { count } from '../../frame/figures';
import { isFile } from '../../frame/file';
import { listKeys, useKeys } from '../../frame/keys';
import { useLoad } from '../../frame/load';
import { now, range, rangeParams, refresh, useAutoRefresh, type Range } from '../../frame/range';
import { change, hrefWith, param } from '../../frame/router';
import { texts } from '../../frame/texts';
import { dateTime, zone } from '../../frame/time';
import { useTitle } from '../../frame/title';
import { ErrorNotice, PartialNotice } from '../../components/error-notice';
import { FindingList } from '../../components/finding-banner';
import { summarise } from '../../components/finding-text';
import { IncidentHeading, IncidentTable, rangeOfRow, useIncidents } from '../../components/incident-table';
import { text as words } from '../../components/incident-texts';
import { IncidentActions, IncidentTimeline } from '../../components/incident-work';
import { QueryBox } from '../../components/query-box';
import { TimePicker } from '../../components/time-picker';
import { findings } from '../../lib/findings';
import { byUrgency, isOpen, narrowedTo, untrackedRows, type IncidentList, type IncidentRow } from '../../lib/incidents';
import './incidents.css';

const text = texts({
  en: {
    label: 'Search incidents',
    hint: 'Search by service, headline or note',
    history: 'History',
    ended: (count: string) => `${count} ended, the latest first`,
    noHistory: 'No incident has ended yet. Ended incidents stay here for 400 days, with their notes.',
    noMatch: 'No incident matches.',
    clear: 'Show all incidents',
    ofService: (service: string) => `Only the incidents that blame or affect ${service}.`,
    more: (count: string) => `${count} more`,
    narrow: (count: string) => `${count} more are not listed. Use the search to find them.`,
    others: 'Other findings',
    during: (start: string, end: string) => `from ${start} to ${end}`,
    noOthers: 'Nothing else was found in this range.',
    looking: 'Checking for other problems…',
  },
  ko: {
    label: '인시던트 검색',
    hint: '서비스, 내용 또는 메모로 검색',
    history: '이력',
    ended: (count: string) => `끝난 인시던트 ${count}건, 최신순`,
    noHistory: '아직 끝난 인시던트가 없습니다. 끝난 인시던트는 메모와 함께 400일간 보관됩니다.',
    noMatch: '일치하는 인시던트가 없습니다.',
    clear: '모든 인시던트 보기',
    ofService: (service: string) => `원인이나 영향 대상이 ${service}인 인시던트만 표시합니다.`,
    more: (count: string) => `${count}건 더`,
    narrow: (count: string) => `${count}건은 표시되지 않았습니다. 검색으로 찾아보세요.`,
    others: '기타 감지 항목',
    during: (start: string, end: string) => `${start} ~ ${end}`,
    noOthers: '이 범위에서 그 밖에 감지된 항목이 없습니다.',
    looking: '다른 문제 확인 중…',
  },
});

/** Ended incidents at first; each "more" lists the next number. All open ones are always listed. */
const LISTED = [20, 100, 500];
/** The server keeps at most this many incidents open. */
const OPEN_MAX = 100;

export default function Incidents() {
  const find = param('find');
  const service = param('service');
  const [step, setStep] = useState(0);
  const open = useIncidents({ state: 'open', find, service, limit: OPEN_MAX });
  const ended = useIncidents({ state: 'ended', find, service, limit: LISTED[step] });
  const isFiltered = find !== '' || service !== '';
  const list = open.value;
  const error = open.error ?? ended.error;
  useTitle(list?.open ? words().open(list.open) : words().incidents);
  useKeys(listKeys('.incidents .actions a'));
  const run = (requested: string) => {
    refresh();
    change({ find: requested, id: null });
  };
  const left = (ended.value?.total ?? 0) - ended.rows.length;
  return (
    <>
      <QueryBox query={find} label={text().label} hint={text().hint} run={run}>
        <TimePicker />
      </QueryBox>
      {error && <ErrorNotice error={error} again={() => [open, ended].forEach((load) => load.again())} />}
      {list && ended.value && (
        <div class={error ? 'incident-list late' : 'incident-list'}>
          <div class="finding">
            <IncidentHeading
              rows={open.rows}
              open={list.open}
              calm={isFiltered && ended.value.total === 0 ? text().noMatch : words().noneOpen}
            />
            {isFiltered && (
              <p>
                {service && text().ofService(service)}{' '}
                <a class="act" href={hrefWith({ find: null, service: null })}>
                  {text().clear}
                </a>
              </p>
            )}
          </div>
          {list.problem_wordings.map(worded).map((problem) => (
            <p key={problem} class="error-text" role="alert">
              <b>{problem}</b>
            </p>
          ))}
          <Table rows={open.rows} list={list} />
          <Linked listed={[...open.rows, ...ended.rows]} />
          {!(isFiltered && ended.value.total === 0) && (
            <h2>
              {text().history} <span>{ended.value.total > 0 && text().ended(count(ended.value.total))}</span>
            </h2>
          )}
          {ended.value.total === 0 && !isFiltered && <p class="remark">{text().noHistory}</p>}
          <Table rows={ended.rows} list={list} label={text().history} />
          {left > 0 && (
            <p class="remark">
              {step + 1 < LISTED.length ? (
                <button type="button" class="act" onClick={() => setStep(step + 1)}>
                  {text().more(count(left))}
                </button>
              ) : (
                text().narrow(count(left))
              )}
            </p>
          )}
        </div>
      )}
      {!isFiltered && (isFile || (list && ended.value)) && <OtherFindings />}
    </>
  );
}

interface TableProps {
  rows: IncidentRow[];
  list?: IncidentList | undefined;
  within?: Range;
  label?: string;
}

function Table({ list, ...table }: TableProps) {
  const render = (row: IncidentRow) => (
    <>
      <FindingList
        all={row.findings.map((finding, index) =>
          summarise(finding, rangeOfRow(row, table.within), index === 0 ? row.affects : []),
        )}
        kind={isOpen(row) ? 'others' : 'related'}
      />
      {row.tracked && list ? (
        <>
          <IncidentActions incident={row.tracked} list={list} />
          <IncidentTimeline incident={row.tracked} list={list} />
        </>
      ) : (
        !isFile && <p class="remark">{words().untracked}</p>
      )}
    </>
  );
  return <IncidentTable {...table} list={list} detail={{ id: param('id'), render }} />;
}

/** The incident that the address names, if it is older than those that are listed, or filtered out. */
function Linked({ listed }: { listed: IncidentRow[] }) {
  const id = param('id');
  return id && !listed.some((row) => row.id === id) ? <Single key={id} id={id} /> : null;
}

function Single({ id }: { id: string }) {
  const { rows, value, error, again } = useIncidents({ id });
  if (error) return <ErrorNotice error={error} again={again} />;
  return <Table rows={rows} list={value} label={id} />;
}

/** What a search of the range finds beyond the tracked incidents. It loads by itself, since it may take long. */
function OtherFindings() {
  const within = range();
  const of = JSON.stringify([within, now.value, zone()]);
  const found = useLoad(of, (signal) => findings(within, signal));
  const tracked = useIncidents({ ...rangeParams(within), limit: LISTED.at(-1) });
  useAutoRefresh({ isLoading: found.isLoading || param('id') !== '' });
  const isKnown = found.value !== undefined && (isFile || tracked.value !== undefined);
  const facts = found.value && found.of !== of ? narrowedTo(found.value, within) : found.value;
  const error = found.error ?? tracked.error;
  const rows = facts && isKnown ? byUrgency(untrackedRows(facts, tracked.value?.incidents ?? [])) : [];
  return (
    <div class={found.isLate ? 'incident-list late' : 'incident-list'}>
      {isFile ? (
        <div class="finding">
          <h1>{words().incidents}</h1>
        </div>
      ) : (
        <h2>
          {text().others} <span>{text().during(dateTime(within.start), dateTime(within.end))}</span>
        </h2>
      )}
      {error && <ErrorNotice error={error} again={() => [found, tracked].forEach((load) => load.again())} />}
      {!isKnown && !error && <p class="remark">{text().looking}</p>}
      <Table rows={rows} within={within} label={text().others} />
      {found.value?.cut_short ? (
        <PartialNotice reason={found.value.cut_short} onward={found.again} />
      ) : (
        isKnown && rows.length === 0 && <p class="remark">{text().noOthers}</p>
      )}
    </div>
  );
}
