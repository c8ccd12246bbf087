// `/ui/`: leads to the page that can say something. Nothing ever received: how to send. Spans: the services. Else the logs.
import { useEffect } from 'preact/hooks';
import { collectors, withOthers } from '../lib/collectors';
import { ledger, receivedOf } from '../lib/ledger';
import { ErrorNotice } from '../components/error-notice';
import { useLoad } from './load';
import { carried } from './range';
import { go, href } from './router';

/** The page to start on, given the number of records of each signal. */
export function firstPage(received: Map<string, number>): string {
  if ([...received.values()].every((records) => records === 0)) return '/welcome';
  return (received.get('spans') ?? received.get('traces') ?? 0) > 0 ? '/services' : '/logs';
}

export function Start() {
  const response = useLoad('start', async (signal) => {
    const [own, all] = await Promise.all([ledger(signal), collectors(signal)]);
    return withOthers(receivedOf(own), all);
  });
  useEffect(() => {
    if (response.value) go(href(firstPage(response.value), carried()), 'replace');
  }, [response.value]);
  return response.error ? <ErrorNotice error={response.error} again={response.again} /> : null;
}
