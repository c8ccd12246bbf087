// Which bridge a page shows where there are several, and what to do where there is none.
import { hrefWith, param } from '../frame/router';
import { texts } from '../frame/texts';
import { useLoad, type Loaded } from '../frame/load';
import { bridges, type BridgeKind } from '../lib/bridges';
import { ErrorNotice } from './error-notice';

const SETTINGS = {
  caches: 'collector:\n  bridges:\n    caches: [{ name: shop, url: "http://cache.internal:7071" }]',
  queues: 'collector:\n  bridges:\n    queues: [{ name: shop, url: "http://queue.internal:7072" }]',
};

const text = texts({
  en: {
    none: { caches: 'No cache-proxy is configured', queues: 'No queue-bridge is configured' },
    start:
      'Running “outrigger” with no arguments starts one with the collector. To connect a remote one, add it to outrigger.yaml:',
  },
  ko: {
    none: { caches: '설정된 cache-proxy가 없습니다', queues: '설정된 queue-bridge가 없습니다' },
    start: '“outrigger”를 인자 없이 실행하면 컬렉터와 함께 시작됩니다. 원격 인스턴스는 outrigger.yaml에 추가하세요:',
  },
});

/** The bridges of a kind, and the one that the address names, else the first. */
export function useBridge(kind: BridgeKind): { all: Loaded<string[]>; chosen: string | undefined } {
  const all = useLoad(kind, (signal) => bridges(kind, signal));
  const named = param('bridge');
  return { all, chosen: all.value?.includes(named) ? named : all.value?.[0] };
}

export function BridgeChoice({
  kind,
  all,
  chosen,
}: {
  kind: BridgeKind;
  all: Loaded<string[]>;
  chosen: string | undefined;
}) {
  if (all.error) return <ErrorNotice error={all.error} again={all.again} />;
  if (!all.value) return null;
  if (all.value.length === 0) {
    return (
      <>
        <div class="finding">
          <h1>{text().none[kind]}</h1>
        </div>
        <p class="remark">{text().start}</p>
        <pre class="settings" tabIndex={0}>
          {SETTINGS[kind]}
        </pre>
      </>
    );
  }
  if (all.value.length === 1) return null;
  return (
    <ul class="bridges">
      {all.value.map((name) => (
        <li key={name}>
          <a
            href={hrefWith({ bridge: name, topic: null, of: null, db: null, prefix: null, key: null, namespace: null })}
            aria-current={name === chosen ? 'true' : undefined}
          >
            {name}
          </a>
        </li>
      ))}
    </ul>
  );
}
