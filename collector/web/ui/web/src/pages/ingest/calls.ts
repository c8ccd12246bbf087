// The API calls about ingestion rules. A rule applies in every environment, so none of them is limited to the selected one.
import { get, post, UNLIMITED, type Params, type Schemas } from '../../api/client';
import { readJson } from '../../api/json';
import { noteMissing } from '../../api/missing';
import { rangeParams, type Range } from '../../frame/range';

export type Preview = Schemas['RulesPreview'];
export type SavedRules = Schemas['SavedIngestionRules'];
export type RuleSet = Schemas['SavedRuleSet'];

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

const SAVED = '/api/v1/ingest/rules/saved';

export function savedRules(signal: AbortSignal): Promise<SavedRules> {
  return get(SAVED, {}, signal, UNLIMITED);
}

/** Puts rules into effect. `replaces` is the id of the saved rules whose place they take. */
export async function saveRules(rules: string, replaces: string | null): Promise<RuleSet> {
  return (await readJson(await post(`${SAVED}/add`, { rules, replaces }, undefined, UNLIMITED))) as RuleSet;
}

export async function removeRules(id: string): Promise<void> {
  await post(`${SAVED}/remove`, { id }, undefined, UNLIMITED);
}
