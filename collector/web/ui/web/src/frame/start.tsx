// `/ui/`: leads to the page that can say something. Nothing stored: how to send. Else the services, the logs or the metrics.
import { useEffect } from 'preact/hooks';
import { collectors, withOthers } from '../lib/collectors';
import { ledger, storedOf } from '../lib/ledger';
import { ErrorNotice } from '../components/error-notice';
import { firstPage } from './arrival';
import { useLoad } from './load';
import { go, href } from './router';

export function Start() {
  const response = useLoad('start', async (signal) => {
    const [own, all] = await Promise.all([ledger(signal), collectors(signal)]);
    return withOthers(storedOf(own), all);
  });
  useEffect(() => {
    if (response.value) go(href(firstPage(response.value)), 'replace');
  }, [response.value]);
  return response.error ? <ErrorNotice error={response.error} again={response.again} /> : null;
}
