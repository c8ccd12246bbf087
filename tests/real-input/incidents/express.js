// Node.js services without tracing code. `pricing`, which the library calls, and `search`, which only users call, listen on the port in
// the argument. Without a port this is `mailer`, which consumes orders from the queue and hangs while FAULTS has the file `mailer-hangs`.
const { existsSync } = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');

function serve(port) {
  const app = require('express')();
  app.get('/prices/:number', (request, response) => response.json({ cents: 500 + (request.params.number % 1000) }));
  app.get('/search', (request, response) => response.json({ hits: [] }));
  app.listen(port, '127.0.0.1');
}

async function post(action, body) {
  const response = await fetch(`${process.env.TOPIC_URL}/subscriptions/mailer/${action}`, { method: 'POST', body: JSON.stringify(body) });
  return response.json();
}

async function consume() {
  for (;;) {
    const { messages = [] } = await post('pull', { max_messages: 1, wait_ms: 30000 });
    for (const { receipt } of messages) {
      while (existsSync(`${process.env.FAULTS}/mailer-hangs`)) await sleep(1000);
      await post('settle', [{ receipt, action: 'ack' }]);
    }
  }
}

if (process.argv[2]) serve(Number(process.argv[2]));
else consume();
