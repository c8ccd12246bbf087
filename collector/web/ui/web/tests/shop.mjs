// @ts-check
// A small shop that sends its logs and spans by OTLP JSON, for browser tests and for looking at the page while it is built.
// After a while payment 2.14.0 is deployed and cannot reach its card server any more. One seed, one story.
//
//   node tests/shop.mjs http://127.0.0.1:4318 --minutes 30 --rate 8

/** @typedef {{ key: string, value: object }} KeyValue */

/** @param {number} seed */
function random(seed) {
  let state = seed;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 4294967296;
  };
}

/** @param {unknown} value @returns {object} */
function any(value) {
  if (typeof value === 'boolean') return { boolValue: value };
  if (typeof value === 'number') return Number.isInteger(value) ? { intValue: String(value) } : { doubleValue: value };
  if (Array.isArray(value)) return { arrayValue: { values: value.map(any) } };
  if (typeof value === 'object' && value !== null)
    return { kvlistValue: { values: pairs(/** @type {Record<string, unknown>} */ (value)) } };
  return { stringValue: String(value) };
}

/** @param {Record<string, unknown>} object @returns {KeyValue[]} */
export function pairs(object) {
  return Object.entries(object).map(([key, value]) => ({ key, value: any(value) }));
}

/** @param {number} milliseconds */
const nanoseconds = (milliseconds) => String(BigInt(Math.round(milliseconds * 1000)) * 1000n);

const VERSIONS = {
  gateway: '5.0.2',
  checkout: '2.9.1',
  stock: '1.31.0',
  payment: '2.13.4',
  catalog: '3.4.0',
  mailer: '1.2.7',
};
const CITIES = ['서울', '부산', '인천', '대전', '광주'];
const KINDS = { internal: 1, server: 2, client: 3, producer: 4, consumer: 5 };

/**
 * The story as batches, one for each minute.
 * @param {{ end?: number, minutes?: number, rate?: number, seed?: number, incident?: number }} [options] `rate` is requests a
 *   second; the deployment comes after the share `incident` of the time.
 */
export function* story({ end = Date.now(), minutes = 30, rate = 8, seed = 7, incident = 0.7 } = {}) {
  const chance = random(seed);
  const start = end - minutes * 60_000;
  const deployed = start + minutes * 60_000 * incident;
  /** @param {number} size */
  const id = (size) => Array.from({ length: size * 2 }, () => Math.floor(chance() * 16).toString(16)).join('');
  /** @param {number} usual */
  const took = (usual) => usual * (0.7 + 0.6 * chance()) * (chance() < 0.04 ? 2.5 : 1);
  let order = 88_000;
  /** @type {Map<string, { logs: object[], spans: object[] }>} */
  let batch = new Map();

  /** @param {string} service @param {number} time */
  const of = (service, time) => {
    const version =
      service === 'payment' && time >= deployed ? '2.14.0' : VERSIONS[/** @type {keyof typeof VERSIONS} */ (service)];
    const key = `${service} ${version}`;
    const found = batch.get(key) ?? { logs: [], spans: [] };
    batch.set(key, found);
    return found;
  };

  /**
   * @param {string} service @param {number} time @param {string} level @param {string} body
   * @param {{ trace?: string, span?: string }} where @param {Record<string, unknown>} [attributes]
   */
  const log = (service, time, level, body, where, attributes = {}) => {
    of(service, time).logs.push({
      timeUnixNano: nanoseconds(time),
      severityNumber: { DEBUG: 5, INFO: 9, WARN: 13, ERROR: 17 }[level],
      severityText: level,
      body: { stringValue: body },
      attributes: pairs(attributes),
      ...(where.trace ? { traceId: where.trace } : {}),
      ...(where.span ? { spanId: where.span } : {}),
    });
  };

  /**
   * @param {{ service: string, name: string, kind: keyof typeof KINDS, trace: string, parent?: string, start: number, length: number,
   *   error?: string, attributes?: Record<string, unknown>, events?: object[], id?: string }} wanted
   */
  const span = ({
    service,
    name,
    kind,
    trace,
    parent,
    start: begun,
    length,
    error,
    attributes = {},
    events = [],
    id: given,
  }) => {
    const spanId = given ?? id(8);
    of(service, begun).spans.push({
      traceId: trace,
      spanId,
      ...(parent ? { parentSpanId: parent } : {}),
      name,
      kind: KINDS[kind],
      startTimeUnixNano: nanoseconds(begun),
      endTimeUnixNano: nanoseconds(begun + length),
      attributes: pairs(attributes),
      events,
      status: error ? { code: 2, message: error } : {},
    });
    return spanId;
  };

  /** @param {number} time */
  const browse = (time) => {
    const trace = id(16);
    const product = 1000 + Math.floor(chance() * 5000);
    const [length, peer] = [took(11), `203.0.113.${Math.floor(chance() * 250)}`];
    const root = span({
      service: 'gateway',
      name: 'GET /products/{id}',
      kind: 'server',
      trace,
      start: time,
      length,
      attributes: {
        'http.request.method': 'GET',
        'http.route': '/products/{id}',
        'http.response.status_code': 200,
        'client.address': peer,
      },
    });
    const call = span({
      service: 'gateway',
      name: 'GET catalog',
      kind: 'client',
      trace,
      parent: root,
      start: time + 0.5,
      length: length - 1,
      attributes: { 'server.address': 'catalog' },
    });
    const inner = span({
      service: 'catalog',
      name: 'GET /products/{id}',
      kind: 'server',
      trace,
      parent: call,
      start: time + 1,
      length: length - 2.5,
    });
    span({
      service: 'catalog',
      name: 'GET product',
      kind: 'client',
      trace,
      parent: inner,
      start: time + 1.5,
      length: took(0.5),
      attributes: { 'db.system.name': 'redis', 'db.operation.name': 'GET', 'server.address': 'cache' },
    });
    log(
      'gateway',
      time + length,
      'INFO',
      `GET /products/${product} answered 200 after ${Math.round(length)} ms to ${peer}`,
      { trace, span: root },
      { 'http.route': '/products/{id}' },
    );
    if (chance() < 0.01) log('catalog', time + 2, 'DEBUG', `cache miss for product ${product}`, { trace, span: inner });
  };

  /** @param {number} time */
  const buy = (time) => {
    const trace = id(16);
    order += 1;
    const number = order;
    const items = 1 + Math.floor(chance() * 4);
    const price = `${(Math.floor(chance() * 300) * 300 + 9900).toLocaleString('en')} KRW`;
    const city = CITIES[Math.floor(chance() * CITIES.length)];
    const peer = `198.51.100.${Math.floor(chance() * 250)}`;
    const fails = time >= deployed + 24_000 && chance() < 0.94;
    const [root, placed] = [id(8), id(8)];
    const about = { 'order.id': number, 'delivery.city': city, 'thread.name': `worker-${Math.floor(chance() * 16)}` };
    log('gateway', time, 'INFO', `POST /checkout from ${peer}`, { trace, span: root });
    log(
      'checkout',
      time + 12,
      'INFO',
      `order ${number} opened with ${items} items, ${price}`,
      { trace, span: placed },
      about,
    );
    let at = time + 14;
    /** @param {string} name @param {string} service @param {string | undefined} parent @param {number} usual */
    const sql = (name, service, parent, usual) => {
      const length = took(usual);
      span({
        service,
        name,
        kind: 'client',
        trace,
        ...(parent ? { parent } : {}),
        start: at,
        length,
        attributes: {
          'db.system.name': 'postgresql',
          'db.query.text': `${name} WHERE order_id = $1`,
          'server.address': 'database',
        },
      });
      at += length;
    };
    sql('SELECT cart_items', 'checkout', placed, 34);
    const reserve = { id: id(8), call: id(8), start: at };
    at += 2;
    sql('SELECT stock FOR UPDATE', 'stock', reserve.id, 50);
    sql('UPDATE stock', 'stock', reserve.id, 60);
    span({
      service: 'checkout',
      name: 'POST stock',
      kind: 'client',
      trace,
      parent: placed,
      start: reserve.start,
      length: at - reserve.start + 2,
      id: reserve.call,
      attributes: { 'server.address': 'stock' },
    });
    span({
      service: 'stock',
      name: 'POST /reservations',
      kind: 'server',
      trace,
      parent: reserve.call,
      start: reserve.start + 1,
      length: at - reserve.start,
      id: reserve.id,
    });
    log(
      'stock',
      at,
      'INFO',
      `주문 ${number}: 상품 ${items}개 예약됨 (창고 ${city} ${1 + (number % 3)})`,
      { trace, span: reserve.id },
      about,
    );
    at += 4;
    const charge = { id: id(8), call: id(8), start: at };
    log('payment', at, 'INFO', `charge of ${price} for order ${number} begins`, { trace, span: charge.id }, about);
    at += 2;
    sql('SELECT customer', 'payment', charge.id, 20);
    for (let attempt = 1; attempt <= (fails ? 3 : 1); attempt += 1) {
      const length = fails ? 480 + chance() : took(41);
      const stack =
        'ConnectTimeout: cards.acme.internal:8443 did not accept a connection in 480 ms\n' +
        Array.from(
          { length: 16 },
          (_, line) =>
            `  at ${['CardClient.charge', 'chargeOrder', 'Retry.run', 'Queue.next'][line % 4]} (payment/${['cards/client', 'charge', 'retry', 'queue'][line % 4]}.ts:${88 + line * 7})`,
        ).join('\n');
      const one = span({
        service: 'payment',
        name: 'POST cards.acme.internal',
        kind: 'client',
        trace,
        parent: charge.id,
        start: at,
        length,
        ...(fails ? { error: 'no answer' } : {}),
        attributes: {
          'server.address': 'cards.acme.internal',
          'server.port': 8443,
          'http.request.resend_count': attempt - 1,
          ...(fails ? { 'error.type': 'connect_timeout' } : {}),
        },
        events: fails
          ? [
              {
                name: 'exception',
                timeUnixNano: nanoseconds(at + length),
                attributes: pairs({
                  'exception.type': 'ConnectTimeout',
                  'exception.message': 'no connection in 480 ms',
                  'exception.stacktrace': stack,
                }),
              },
            ]
          : [],
      });
      at += length;
      const where = { 'server.address': 'cards.acme.internal', 'error.type': 'connect_timeout', ...about };
      if (fails && attempt < 3)
        log(
          'payment',
          at,
          'WARN',
          `no answer from cards.acme.internal:8443 in 480 ms, attempt ${attempt} of 3`,
          { trace, span: one },
          where,
        );
      if (fails && attempt === 3)
        log(
          'payment',
          at,
          'ERROR',
          `charge of ${price} for order ${number} failed: no answer from cards.acme.internal:8443 in 3 attempts`,
          { trace, span: charge.id },
          { ...where, 'exception.stacktrace': stack },
        );
      at += fails ? attempt * 50 : 0;
    }
    span({
      service: 'checkout',
      name: 'POST payment',
      kind: 'client',
      trace,
      parent: placed,
      start: charge.start,
      length: at - charge.start + 2,
      id: charge.call,
      ...(fails ? { error: '503' } : {}),
      attributes: { 'server.address': 'payment' },
    });
    span({
      service: 'payment',
      name: 'POST /charges',
      kind: 'server',
      trace,
      parent: charge.call,
      start: charge.start + 1,
      length: at - charge.start,
      id: charge.id,
      ...(fails ? { error: 'no answer from cards' } : {}),
    });
    at += 4;
    const published = span({
      service: 'checkout',
      name: fails ? 'publish order.failed' : 'publish order.placed',
      kind: 'producer',
      trace,
      parent: placed,
      start: at,
      length: took(2),
      attributes: { 'messaging.system': 'outrigger', 'messaging.destination.name': 'orders' },
    });
    span({
      service: 'mailer',
      name: 'process orders',
      kind: 'consumer',
      trace,
      parent: published,
      start: at + 20,
      length: took(60),
      attributes: { 'messaging.system': 'outrigger', 'messaging.destination.name': 'orders' },
    });
    at += 3;
    if (fails)
      log(
        'checkout',
        at,
        'ERROR',
        `order ${number} not placed: payment refused it (no answer)`,
        { trace, span: placed },
        about,
      );
    const status = fails ? 502 : 201;
    const [whole, inner] = [at - time + 4, id(8)];
    span({
      service: 'gateway',
      name: 'POST checkout',
      kind: 'client',
      trace,
      parent: root,
      start: time + 1,
      length: whole - 2,
      id: inner,
      ...(fails ? { error: '502' } : {}),
      attributes: { 'server.address': 'checkout' },
    });
    span({
      service: 'checkout',
      name: 'POST /orders',
      kind: 'server',
      trace,
      parent: inner,
      start: time + 10,
      length: whole - 12,
      id: placed,
      ...(fails ? { error: 'payment refused it' } : {}),
      attributes: about,
    });
    span({
      service: 'gateway',
      name: 'POST /checkout',
      kind: 'server',
      trace,
      start: time,
      length: whole,
      id: root,
      ...(fails ? { error: '502' } : {}),
      attributes: {
        'http.request.method': 'POST',
        'http.route': '/checkout',
        'http.response.status_code': status,
        'client.address': peer,
      },
    });
    log(
      'gateway',
      time + whole,
      fails ? 'ERROR' : 'INFO',
      `POST /checkout answered ${status} after ${Math.round(whole).toLocaleString('en')} ms to ${peer}`,
      { trace, span: root },
      { 'http.route': '/checkout', 'http.response.status_code': status },
    );
  };

  for (let minute = start; minute < end; minute += 60_000) {
    batch = new Map();
    for (let time = minute; time < Math.min(minute + 60_000, end - 3_000); time += (1000 / rate) * (0.5 + chance())) {
      if (chance() < 0.2) buy(time);
      else browse(time);
      if (chance() < 0.004)
        log(
          'stock',
          time,
          'WARN',
          `stock of product ${1000 + Math.floor(chance() * 5000)} is low: ${Math.floor(chance() * 5)} left`,
          {},
        );
    }
    const resources = [...batch].map(([key, { logs, spans }]) => {
      const [service = '', version = ''] = key.split(' ');
      const resource = {
        attributes: pairs({
          'service.name': service,
          'service.version': version,
          'k8s.pod.name': `${service}-7c9f4d-x2kqp`,
          'k8s.node.name': 'seoul-b-04',
          'deployment.environment.name': 'production',
        }),
      };
      return { resource, scope: { name: 'shop' }, logs, spans };
    });
    yield {
      logs: {
        resourceLogs: resources
          .filter(({ logs }) => logs.length)
          .map(({ resource, scope, logs }) => ({ resource, scopeLogs: [{ scope, logRecords: logs }] })),
      },
      traces: {
        resourceSpans: resources
          .filter(({ spans }) => spans.length)
          .map(({ resource, scope, spans }) => ({ resource, scopeSpans: [{ scope, spans }] })),
      },
    };
  }
}

/** @param {string} url @param {string} path @param {object} body @param {string} [token] */
export async function send(url, path, body, token) {
  const response = await fetch(url + path, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...(token ? { authorization: `Bearer ${token}` } : {}) },
    body: JSON.stringify(body),
  });
  if (!response.ok) throw new Error(`${path} answered ${response.status}: ${await response.text()}`);
}

/**
 * What the services of the story measure, a point every 15 seconds: orders, their duration with an example, and a queue.
 * @param {{ end?: number, minutes?: number, trace?: string }} [options]
 */
export function figures({ end = Date.now(), minutes = 30, trace = '' } = {}) {
  const steps = minutes * 4;
  const start = end - steps * 15_000;
  /** @param {string} service @param {number} share */
  const of = (service, share) => {
    /** @param {(step: number) => object} point @param {Record<string, unknown>} [attributes] */
    const points = (point, attributes = {}) =>
      Array.from({ length: steps }, (_, step) => ({
        attributes: pairs(attributes),
        startTimeUnixNano: nanoseconds(start),
        timeUnixNano: nanoseconds(start + (step + 1) * 15_000),
        ...point(step),
      }));
    /** @param {number} step */
    const counts = (step) => [0.2, 0.5, 0.25, 0.05].map((part) => Math.round(part * share * 60 * (step + 1)));
    const exemplars = trace
      ? [{ traceId: trace, spanId: '00000000000000a1', asDouble: 0.12, timeUnixNano: nanoseconds(end - 60_000) }]
      : [];
    return {
      resource: { attributes: pairs({ 'service.name': service, 'service.instance.id': `${service}-1` }) },
      scopeMetrics: [
        {
          metrics: [
            {
              name: 'shop.orders',
              unit: '{order}',
              description: 'Orders that were placed',
              sum: {
                aggregationTemporality: 2,
                isMonotonic: true,
                dataPoints: ['card', 'cash'].flatMap((method, index) =>
                  points((step) => ({ asInt: String(Math.round((step + 1) * share * (20 + 10 * index))) }), { method }),
                ),
              },
            },
            {
              name: 'queue.length',
              description: 'Orders that wait',
              gauge: {
                dataPoints: points((step) => ({ asDouble: Math.round(1000 * share * (1 + Math.sin(step / 6))) / 100 })),
              },
            },
            {
              name: 'http.server.request.duration',
              unit: 's',
              description: 'Duration of HTTP server requests',
              histogram: {
                aggregationTemporality: 2,
                dataPoints: points((step) => ({
                  count: String(counts(step).reduce((a, b) => a + b, 0)),
                  sum: step * share * 5,
                  explicitBounds: [0.05, 0.1, 0.25],
                  bucketCounts: counts(step).map(String),
                  ...(step === steps - 1 ? { exemplars } : {}),
                })),
              },
            },
          ],
        },
      ],
    };
  };
  return { resourceMetrics: [of('checkout', 1), of('payment', 0.6)] };
}

/** Sends the whole story. A server that keeps no spans yet gets the logs. @param {string} url @param {Parameters<typeof story>[0]} [options] */
export async function tell(url, options) {
  let takesSpans = true;
  for (const { logs, traces } of story(options)) {
    await send(url, '/v1/logs', logs);
    if (takesSpans) {
      await send(url, '/v1/traces', traces).catch((/** @type {Error} */ error) => {
        if (!/ 40[04]|501/.test(error.message)) throw error;
        takesSpans = false;
        console.warn(`no spans: ${error.message}`);
      });
    }
  }
}

if (process.argv[1] && import.meta.url.endsWith(process.argv[1].split('/').at(-1) ?? '-')) {
  const [url = 'http://127.0.0.1:4318', ...rest] = process.argv.slice(2);
  /** @param {string} name @param {number} usual */
  const option = (name, usual) => (rest.includes(`--${name}`) ? Number(rest[rest.indexOf(`--${name}`) + 1]) : usual);
  await send(url, '/v1/metrics', figures({ minutes: option('minutes', 30) }));
  await tell(url, { minutes: option('minutes', 30), rate: option('rate', 8), seed: option('seed', 7) });
}
