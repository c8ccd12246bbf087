// The API calls about ingestion rules. A rule applies in every environment, so none of them is limited to the selected one.
import { get, post, UNLIMITED, type Params, type Schemas } from '../../api/client';
import { readJson } from '../../api/json';
import { noteMissing } from '../../api/missing';
import { rangeParams, type Range } from '../../frame/range';

export type Preview = Schemas['RulesPreview'];

export function storageUsage(range: Range, signal: AbortSignal) {
  return get('/api/v1/ingest/usage', rangeParams(range), signal, UNLIMITED);
}

/** Tries a draft on the stored records of a period. It changes nothing. */
export async function previewRules(draft: string, period: Params, signal: AbortSignal): Promise<Preview> {
  const response = await post('/api/v1/ingest/preview', { rules: draft, ...period }, signal, UNLIMITED);
  const preview = (await readJson(response)) as Preview;
  noteMissing(preview);
  return preview;
}
