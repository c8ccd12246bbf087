// How the page is built. Names of files are stable, so that a build of the same sources gives the same folder and the
// repository shows what changed; the server tells browsers to ask again for each of them.
import { defineConfig } from 'vitest/config';

/** Where `npm run dev` finds a running collector. */
const collector = process.env.OUTRIGGER_URL ?? 'http://127.0.0.1:7070';

export default defineConfig(({ command }) => ({
  // Relative addresses work below any path of a reverse proxy.
  base: command === 'build' ? './' : '/ui/',
  oxc: { jsx: { runtime: 'automatic', importSource: 'preact' } },
  build: {
    outDir: '../dist',
    emptyOutDir: true,
    target: 'es2022',
    modulePreload: { polyfill: false },
    assetsInlineLimit: 0,
    cssCodeSplit: false,
    license: { fileName: 'licences.md' },
    rolldownOptions: {
      output: {
        entryFileNames: '[name].js',
        chunkFileNames: '[name].js',
        assetFileNames: '[name][extname]',
        // A file for each page, one for the frame and what most pages share, one for the editor that comes after the first response. What only
        // some pages share gets files of its own, so that the first page loads little.
        codeSplitting: {
          groups: [
            {
              name: 'shared',
              test: /src\/(frame|api)\/|src\/components\/(query-box|time-picker|finding-banner|finding-text|sparkline)\.tsx$|src\/lib\/(request-series|services)\.ts$|node_modules\/(preact|@preact)\//,
              priority: 2,
            },
            {
              name: 'editor',
              test: /query-editor|@codemirror\/(?!language|lint)|marijn|style-mod|crelt|w3c-keyname/,
              priority: 1,
            },
            // Only the page of metrics needs it.
            { name: 'promql', test: /src\/lib\/promql|codemirror|lezer|lru-cache/, priority: 0 },
          ],
        },
      },
    },
  },
  server: {
    host: '127.0.0.1',
    proxy: {
      '/api': { target: collector, changeOrigin: true, headers: { origin: collector } },
      '/ui/endpoints.json': { target: collector, changeOrigin: true },
    },
  },
  test: { environment: 'happy-dom', include: ['src/**/*.test.{ts,tsx}'] },
}));
