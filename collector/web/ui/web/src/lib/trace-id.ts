// Trace ids as people paste them: out of a log line, a header or another tool.

/** 32 digits by themselves, in quotes, as `trace_id:…`, with the dashes of a UUID, or in a `traceparent` header. */
const FORMS = [
  /^(?:trace[_-]?id\s*[:=]+\s*)?["']?([0-9a-f]{32})["']?$/i,
  /^(?:trace[_-]?id\s*[:=]+\s*)?["']?([0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12})["']?$/i,
  /^(?:traceparent\s*[:=]\s*)?["']?[0-9a-f]{2}-([0-9a-f]{32})-[0-9a-f]{16}-[0-9a-f]{2}["']?$/i,
];

/** The trace ID that a query consists of, or null for any other query. */
export function traceIdIn(query: string): string | null {
  for (const form of FORMS) {
    const found = form.exec(query.trim())?.[1];
    if (found) return found.replaceAll('-', '').toLowerCase();
  }
  return null;
}
