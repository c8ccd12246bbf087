import { render } from 'preact';
import { expect, test } from 'vitest';
import { useLoad } from './load';

test('an old response never looks like that of a new query', async () => {
  const seen: string[] = [];
  function View({ requested }: { requested: string }) {
    const { value, isLoading } = useLoad(requested, () => Promise.resolve(`answer to ${requested}`));
    seen.push(`${requested}: ${value ?? 'nothing'}${isLoading ? ', loading' : ''}`);
    return null;
  }
  const root = document.createElement('div');
  for (const requested of ['one', 'two']) {
    render(<View requested={requested} />, root);
    await expect.poll(() => seen.at(-1)).toBe(`${requested}: answer to ${requested}`);
  }
  expect(seen).toContain('two: answer to one, loading');
  expect(seen).not.toContain('two: answer to one');
});

test('a held load keeps its response, is aborted while it runs, and is not requested twice', async () => {
  const requested: string[] = [];
  const given: string[] = [];
  let shown = '';
  function View({ of }: { of: string | undefined }) {
    const { value, isLoading } = useLoad(of, async (signal) => {
      requested.push(String(of));
      signal.addEventListener('abort', () => given.push(String(of)));
      if (of === 'slow') await new Promise(() => undefined);
      return `answer to ${of}`;
    });
    shown = `${value}${isLoading ? ', loading' : ''}`;
    return null;
  }
  const root = document.createElement('div');
  const draw = async (of: string | undefined, wanted: string) => {
    render(<View of={of} />, root);
    await expect.poll(() => shown).toBe(wanted);
  };
  await draw('one', 'answer to one');
  await draw('slow', 'answer to one, loading');
  await draw(undefined, 'answer to one');
  expect(given).toContain('slow');
  await draw('one', 'answer to one');
  expect(requested).toEqual(['one', 'slow']);
});
