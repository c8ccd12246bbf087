// One dashboard: its panels under one time range and environment, and the controls that edit it.
import { useLayoutEffect, useState } from 'preact/hooks';
import { environment, post, refuseSharedResults, UNLIMITED } from '../../api/client';
import { environmentName } from '../../frame/environment';
import { spelled } from '../../frame/figures';
import { now, range, refresh, since, useAutoRefresh } from '../../frame/range';
import { change, go, href, hrefOf, named, param } from '../../frame/router';
import { useTitle } from '../../frame/title';
import { ChangeError, dropRestOfDoubleClick } from '../../components/change';
import { Confirm } from '../../components/confirm';
import { ErrorNotice } from '../../components/error-notice';
import { TimePicker } from '../../components/time-picker';
import { asSince, defaultsOf, type ShownDashboard } from '../../lib/dashboards';
import { CopyDialog, ExportDialog } from './dialogs';
import { useDashboard, type Editing } from './editing';
import { HowToPin } from './index';
import { keysOf } from './merge';
import { PanelFrame } from './panel';
import { NameInput } from './panel-controls';
import { text } from './texts';
import './dashboards.css';

export default function DashboardPage() {
  const name = named();
  const wantsEditing = param('edit') === '1';
  // An editor is not interrupted. If another person changes the dashboard meanwhile, the next change is merged with theirs.
  useAutoRefresh({ isLoading: wantsEditing });
  const editing = useDashboard(name, String(now.value));
  const { shown } = editing;
  const [dialog, setDialog] = useState<'copy' | 'export' | null>(null);
  const [refreshes, setRefreshes] = useState(0);
  const [announcement, announce] = useState('');
  useTitle(name);
  const hasRange = Boolean(param('since') || param('start') || param('end'));
  useLayoutEffect(() => {
    if (shown && !hasRange) change(defaultsOf(shown.dashboard), 'replace');
  }, [shown, hasRange]);
  const reload = () => {
    refuseSharedResults();
    refresh();
    setRefreshes(refreshes + 1);
  };
  const isEditing = wantsEditing && shown?.file === null;
  const toggleEditing = () => {
    dropRestOfDoubleClick();
    change({ edit: isEditing ? null : '1' }, 'replace');
  };
  const panels = shown && hasRange ? shown.dashboard.panels : [];
  const keys = keysOf(panels);
  return (
    <div class="dashboard">
      <div class="query-bar">
        <h1 class="q">{name}</h1>
        <TimePicker />
      </div>
      <div class="bar">
        <span>
          <a href={href('/dashboards')}>{text().all}</a>
          {shown?.file && ` · ${text().readOnly(shown.file)}`}
        </span>
        {shown && (
          <>
            <button type="button" class="act" onClick={reload}>
              {text().refresh}
            </button>
            <button type="button" class="act" aria-haspopup="dialog" onClick={() => setDialog('export')}>
              {text().export}
            </button>
            <button type="button" class="act" aria-haspopup="dialog" onClick={() => setDialog('copy')}>
              {text().copy}
            </button>
            {!shown.file && (
              <button type="button" class="act" onClick={toggleEditing}>
                {isEditing ? text().done : text().edit}
              </button>
            )}
          </>
        )}
      </div>
      {editing.loadError && <ErrorNotice error={editing.loadError} again={editing.reload} />}
      {shown && isEditing && <Settings shown={shown} editing={editing} />}
      <Refusals editing={editing} />
      <p class="unseen" role="status">
        {announcement}
      </p>
      {shown?.dashboard.panels.length === 0 && <HowToPin>{text().empty}</HowToPin>}
      <div class="panels">
        {panels.map((panel, index) => (
          <PanelFrame
            key={keys[index]}
            id={keys[index] ?? ''}
            panel={panel}
            refreshes={refreshes}
            controls={
              isEditing
                ? { change: editing.change, announce, isFirst: index === 0, isLast: index === panels.length - 1 }
                : undefined
            }
          />
        ))}
      </div>
      {dialog === 'copy' && <CopyDialog name={name} close={() => setDialog(null)} />}
      {dialog === 'export' && <ExportDialog name={name} close={() => setDialog(null)} />}
    </div>
  );
}

/** The edits that were not saved. They stay after editing has ended, and when the dashboard is gone. */
function Refusals({ editing: { refusals, shown, change, discard } }: { editing: Editing }) {
  return (
    <div class="refused-change">
      {refusals.map(({ edit, error }, index) => (
        <p key={index} class="remark">
          <b>{text().notSaved(edit.description)}</b>
          <ChangeError error={error} />
          {shown && (
            <button type="button" class="act" onClick={() => void change(edit)}>
              {text().saveAgain}
            </button>
          )}{' '}
          <button type="button" class="act" onClick={() => discard(edit)}>
            {text().discard}
          </button>
        </p>
      ))}
    </div>
  );
}

/** The name of the dashboard, what it opens with, and its deletion. */
function Settings({ shown: { dashboard, revision }, editing }: { shown: ShownDashboard; editing: Editing }) {
  const [isDeleting, setDeleting] = useState(false);
  const { start, end } = range();
  const current = { since: since() ? asSince(end - start) : dashboard.since, environment: environment.value };
  const isCurrent =
    (since() === dashboard.since || current.since === dashboard.since) && current.environment === dashboard.environment;
  const rename = (name: string) =>
    editing.change({
      description: text().edits.rename(dashboard.name, name),
      make: () => ({ settings: { name } }),
      onSaved: () => {
        // The name is also saved by a click that leaves the page.
        if (named() === dashboard.name) go(hrefOf('/dashboard', name, { edit: param('edit') }), 'replace');
      },
    });
  const keepView = () => editing.change({ description: text().keepView, make: () => ({ settings: current }) });
  const remove = async () => {
    try {
      await post('/api/v1/dashboards/remove', { name: dashboard.name, revision }, undefined, UNLIMITED);
    } catch (thrown) {
      // The next attempt is about the version that the user then sees.
      editing.reload();
      throw thrown;
    }
    go(href('/dashboards'), 'replace');
  };
  return (
    <>
      <div class="dashboard-settings">
        <label>
          {text().dashboardName} <NameInput value={dashboard.name} save={rename} />
        </label>
        <span>
          {text().opens(spelled(dashboard.since), environmentName(dashboard.environment))}{' '}
          {!isCurrent && (
            <button type="button" class="act" onClick={() => void keepView()}>
              {text().keepView}
            </button>
          )}
        </span>
        <button type="button" class="act" onClick={() => setDeleting(true)}>
          {text().delete}
        </button>
      </div>
      {isDeleting && (
        <Confirm
          question={text().deleteQuestion(dashboard.name)}
          yes={text().delete}
          run={remove}
          close={() => setDeleting(false)}
        />
      )}
    </>
  );
}
