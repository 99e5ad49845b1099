#!/usr/bin/env node
// An acknowledged, retrying broadcast in JavaScript. It knows nothing of Seedbed.
const readline = require("node:readline");

const RETRY_AFTER_MS = 1000;

let neighbours = [];
const seen = new Set();
// For each neighbour and message without an acknowledgement, the timer of the next attempt.
const timers = new Map();

function send(src, dest, body) {
  console.log(JSON.stringify({ src, dest, body }));
}

function deliver(me, neighbour, message) {
  send(me, neighbour, { type: "broadcast", message });
  const after = RETRY_AFTER_MS * (1 + Math.random() / 10);
  timers.set(`${neighbour} ${message}`, setTimeout(deliver, after, me, neighbour, message));
}

readline.createInterface({ input: process.stdin }).on("line", (line) => {
  const { src, dest: me, body } = JSON.parse(line);
  const reply = { type: `${body.type}_ok`, in_reply_to: body.msg_id };
  // Only nodes get this field: Maelstrom's clients refuse it.
  if (src.startsWith("n")) {
    reply.message = body.message;
  }
  if (body.type === "broadcast_ok") {
    clearTimeout(timers.get(`${src} ${body.message}`));
    timers.delete(`${src} ${body.message}`);
    return;
  }
  if (body.type === "topology") {
    neighbours = body.topology[me];
  } else if (body.type === "read") {
    reply.messages = [...seen];
  } else if (body.type === "broadcast" && !seen.has(body.message)) {
    seen.add(body.message);
    neighbours.filter((other) => other !== src).forEach((other) => deliver(me, other, body.message));
  }
  send(me, src, reply);
});
