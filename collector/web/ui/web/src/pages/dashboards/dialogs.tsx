// The dialogs that copy and export a dashboard.
import { useState } from 'preact/hooks';
import { get, UNLIMITED } from '../../api/client';
import { worded } from '../../api/wording';
import { useLoad } from '../../frame/load';
import { go } from '../../frame/router';
import { useChange } from '../../components/change';
import { FormDialog, FormError } from '../../components/form-dialog';
import { saveFile } from '../../lib/csv';
import { alterDashboard, dashboardHref } from '../../lib/dashboards';
import { asName, NAME_MAX } from '../../lib/panels';
import { text } from './texts';

interface DialogProps {
  name: string;
  close: () => void;
}

export function CopyDialog({ name, close }: DialogProps) {
  const [to, setTo] = useState(asName(text().copyOf(name)));
  const change = useChange();
  const copy = (event: Event) => {
    event.preventDefault();
    change.run(async () => {
      const { dashboard } = await alterDashboard('copy', { name, to: asName(to) });
      close();
      go(dashboardHref(dashboard));
    });
  };
  return (
    <FormDialog title={text().copyHeading} close={close}>
      <form onSubmit={copy}>
        <label class="whole">
          {text().copyName}
          <input required maxLength={NAME_MAX} value={to} onInput={(event) => setTo(event.currentTarget.value)} />
        </label>
        <FormError error={change.error} />
        <button type="submit" class="act" disabled={change.isBusy}>
          {text().copy}
        </button>
      </form>
    </FormDialog>
  );
}

export function ExportDialog({ name, close }: DialogProps) {
  const { value, error } = useLoad(name, (signal) => {
    const exported = (format: string) => get('/api/v1/dashboards/export', { name, format }, signal, UNLIMITED);
    return Promise.all([exported('yaml'), exported('grafana')]);
  });
  const [yaml, grafana] = value ?? [];
  const fileName =
    name
      .replace(/[^\p{L}\p{N}]+/gu, '-')
      .replace(/^-|-$/g, '')
      .toLowerCase() || 'dashboard';
  return (
    <FormDialog title={text().exportHeading} close={close}>
      <FormError error={error} />
      {yaml && grafana && (
        <>
          <p>
            <button
              type="button"
              class="act"
              onClick={() => saveFile(`${fileName}.yaml`, yaml.text, 'application/yaml')}
            >
              {text().yaml}
            </button>
            <br />
            {text().yamlHint}
          </p>
          <p>
            <button
              type="button"
              class="act"
              onClick={() => saveFile(`${fileName}.json`, grafana.text, 'application/json')}
            >
              {text().grafana}
            </button>
            <br />
            {text().grafanaHint} {grafana.notes.length === 0 && text().allTranslated}
          </p>
          <ul class="export-notes">
            {grafana.notes.map(({ panel, is_translated, wording }, index) => (
              <li key={index}>
                <b>{panel}</b> ({is_translated ? text().differs : text().notTranslated}): {worded(wording)}
              </li>
            ))}
          </ul>
        </>
      )}
    </FormDialog>
  );
}
