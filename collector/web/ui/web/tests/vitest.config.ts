// Browser tests: a real Chromium, the real server. One after the other, since they share its store. A machine that does much
// else beside them is slow, not wrong: the time they get is no measure.
import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    environment: 'node',
    include: ['tests/**/*.test.ts'],
    fileParallelism: false,
    testTimeout: 180_000,
    hookTimeout: 180_000,
    retry: 0,
  },
});
