// Has no signal handler, so SIGTERM ends it at once, even during a request.
const app = require('express')();
const sessions = new Map();

app.get('/shop/ready', (req, res) => res.send('ready'));

// Returns the worker's name and the number of requests in this session.
app.post('/shop/visit', (req, res) => {
  let id = /SESSION=([^;]+)/.exec(req.headers.cookie)?.[1];
  if (!sessions.has(id)) id = require('crypto').randomUUID();
  const visits = (sessions.get(id) ?? 0) + 1;
  sessions.set(id, visits);
  setTimeout(() => res.cookie('SESSION', id, {path: '/shop'}).send(`${process.env.QUORATE_AGENT_NAME} ${visits}`), 20);
});

// Keeps one CPU busy from now on.
app.get('/shop/burn', (req, res) => {
  new (require('worker_threads').Worker)('for (;;);', {eval: true});
  res.send('burning');
});

app.listen(process.env.QUORATE_AGENT_PORT, '127.0.0.1');
