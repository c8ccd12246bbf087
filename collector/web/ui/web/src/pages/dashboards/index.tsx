// The list of dashboards, the errors of provisioned files, and the import of a YAML file.
import { useRef, useState } from 'preact/hooks';
import { ApiError, post, UNLIMITED, type Schemas } from '../../api/client';
import { worded } from '../../api/wording';
import { readJson } from '../../api/json';
import { environmentName } from '../../frame/environment';
import { count } from '../../frame/figures';
import { isFile } from '../../frame/file';
import { useLoad } from '../../frame/load';
import { now } from '../../frame/range';
import { go, href, hrefOf } from '../../frame/router';
import { language } from '../../frame/texts';
import { dateTime } from '../../frame/time';
import { useTitle } from '../../frame/title';
import { Confirm } from '../../components/confirm';
import { ErrorNotice } from '../../components/error-notice';
import { FormError } from '../../components/form-dialog';
import { dashboardHref, listDashboards } from '../../lib/dashboards';
import { text } from './texts';
import '../../components/bridges.css';
import './dashboards.css';

export default function Dashboards() {
  const { value, error, again } = useLoad(`dashboards ${now.value}`, listDashboards);
  useTitle(text().title);
  const dashboards = value?.dashboards.toSorted((a, b) => a.name.localeCompare(b.name, language.value)) ?? [];
  return (
    <div class="dashboard-list">
      <Import>{value && text().dashboards(count(dashboards.length))}</Import>
      {error && <ErrorNotice error={error} again={again} />}
      {value && value.problems.length > 0 && (
        <section class="file-problems">
          <h2>{text().problems}</h2>
          <ul>
            {value.problem_wordings.map((problem, index) => (
              <li key={index}>{worded(problem)}</li>
            ))}
          </ul>
        </section>
      )}
      {value && dashboards.length === 0 && <HowToPin>{text().none}</HowToPin>}
      {dashboards.length > 0 && (
        <table class="rows">
          <thead>
            <tr>
              {[text().name, text().panels, text().opensWith, text().source].map((name) => (
                <th key={name} scope="col">
                  {name}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {dashboards.map((dashboard) => (
              <tr key={dashboard.name}>
                <th scope="row">
                  <a href={dashboardHref(dashboard)}>{dashboard.name}</a>
                </th>
                <td>{count(dashboard.panels)}</td>
                <td>{[dashboard.since, environmentName(dashboard.environment)].filter(Boolean).join(', ')}</td>
                <td>
                  {dashboard.file
                    ? text().provisioned(dashboard.file)
                    : text().changed(dateTime(Date.parse(dashboard.changed_at ?? '')), dashboard.changed_by)}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </div>
  );
}

export function HowToPin({ children }: { children: string }) {
  return (
    <p class="remark">
      <b>{children}</b> {text().howToPin}{' '}
      {Object.entries(text().pages).map(([path, name], index) => (
        <span key={path}>
          {index > 0 && ', '}
          <a href={href(path)}>{name}</a>
        </span>
      ))}
    </p>
  );
}

/** The bar above the list, with the button that applies a file. */
function Import({ children }: { children: string | undefined }) {
  const input = useRef<HTMLInputElement>(null);
  const [error, setError] = useState<ApiError>();
  const [conflicting, setConflicting] = useState<File>();
  const apply = async (file: File, force: boolean) => {
    const response = await post('/api/v1/dashboards/apply', { yaml: await file.text(), force }, undefined, UNLIMITED);
    const { name } = (await readJson(response)) as Schemas['AppliedDashboard'];
    go(hrefOf('/dashboard', name, {}));
  };
  const choose = () => {
    const file = input.current?.files?.[0];
    if (!input.current || !file) return;
    // The same file may be chosen again once it is corrected.
    input.current.value = '';
    setError(undefined);
    apply(file, false).catch((thrown: unknown) => {
      if (!(thrown instanceof ApiError)) setError(new ApiError(0, String(thrown)));
      else if (thrown.details.code === 'conflict') setConflicting(file);
      else setError(thrown);
    });
  };
  return (
    <>
      <div class="bar">
        <span role="status">
          <b>{children}</b>
        </span>
        {!isFile && (
          <button type="button" class="act" onClick={() => input.current?.click()}>
            {text().import}
          </button>
        )}
        <input ref={input} type="file" accept=".yaml,.yml" hidden onChange={choose} />
      </div>
      <FormError error={error} />
      {conflicting && (
        <Confirm
          question={text().overwrite(conflicting.name)}
          yes={text().replace}
          run={() => apply(conflicting, true)}
          close={() => setConflicting(undefined)}
        />
      )}
    </>
  );
}
