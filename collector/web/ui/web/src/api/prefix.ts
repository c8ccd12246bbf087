// The path that a reverse proxy puts before all addresses, such as `/outrigger`. The server never sees it, so it is read from the address of
// this script, which the build puts directly in `/ui/`.

/** Empty without a proxy, and in development. */
export const PREFIX = import.meta.env.PROD ? new URL(import.meta.url).pathname.replace(/\/ui\/[^/]*$/, '') : '';

/** A path of the server, such as `/ui/logs` or `/api/v1/views`, as the browser must write it. */
export const withPrefix = (path: string): string => PREFIX + path;

/** A path of the browser, as the server knows it. */
export const withoutPrefix = (path: string): string => path.slice(PREFIX.length);
