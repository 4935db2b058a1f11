// Follows the page's stream. The style sheet turns a page grey by itself, and only a message postpones that.
// So a page never stays green because this script is late, missing or wrong.
(() => {
  const live = document.getElementById("live");
  if (!live) return;
  const stream = live.dataset.stream; // without one, nothing renews the page

  // In milliseconds.
  const tickEvery = 1000;
  const sleptAfter = 5000; // between two ticks
  const silentAfter = 30_000;
  const retryAfter = 2000;

  const timers = () => live.getAnimations({ subtree: true }).filter((a) => a.animationName?.startsWith("fresh-"));
  const renew = () => timers().forEach((timer) => { timer.currentTime = 0; });
  const expire = () => timers().forEach((timer) => { timer.finish(); });

  // These follow the wall clock, because the clock of an animation stops while a computer sleeps.
  let tickedAt = Date.now();
  let heardAt = 0; // the last message, or else the request
  let retryAt = 0;
  let connection = null;

  function disconnect() {
    connection?.abort();
    connection = null;
  }

  async function show(html) {
    if (globalThis.htmx) {
      await globalThis.htmx.swap({ text: html, sourceElement: live, target: live, swap: "innerMorph" }); // keeps the focus
    } else {
      live.innerHTML = html;
    }
  }

  // events yields the data of each server-sent event. The server sends each in one line.
  async function* events(body) {
    const reader = body.pipeThrough(new TextDecoderStream()).getReader();
    let rest = "";
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      const complete = (rest + chunk.value).split("\n\n");
      rest = complete.pop();
      yield* complete.map((event) => event.replace(/^data: /, ""));
    }
  }

  // follow uses fetch, because an EventSource does not tell why it was refused.
  async function follow(signal) {
    const answer = await fetch(stream, { signal, cache: "no-store", headers: { Accept: "text/event-stream" } });
    if (answer.status === 401 || answer.status === 403) {
      retryAt = Infinity;
      location.reload(); // shows the login
    }
    if (!answer.ok || !answer.headers.get("Content-Type")?.startsWith("text/event-stream")) {
      throw new Error(`${stream} has answered ${answer.status}`);
    }
    for await (const html of events(answer.body)) {
      tick(); // a message may have waited for this tab to wake
      signal.throwIfAborted();
      heardAt = Date.now();
      await show(html);
      signal.throwIfAborted();
      renew();
      document.dispatchEvent(new Event("lockstep:message"));
    }
  }

  async function connect() {
    const own = new AbortController();
    connection = own;
    heardAt = Date.now();
    retryAt = heardAt + retryAfter;
    try {
      await follow(own.signal); // the server ends each stream after a while
    } catch {
      if (connection === own) expire();
    }
    if (connection === own) disconnect();
  }

  function tick() {
    const now = Date.now();
    const hasSlept = Math.abs(now - tickedAt) > sleptAfter;
    tickedAt = now;
    if (hasSlept) {
      expire();
      retryAt = 0;
    }
    // A browser has few connections to a node, so a hidden tab gives its own up.
    if (hasSlept || document.hidden || now - heardAt > silentAfter) disconnect();
    if (stream && !connection && !document.hidden && now >= retryAt) connect();
  }

  setInterval(tick, tickEvery);
  document.addEventListener("visibilitychange", tick);
  tick();

  // The browser may keep the page for its back button, with stopped clocks.
  addEventListener("pagehide", disconnect);
  addEventListener("pageshow", (event) => {
    if (event.persisted) expire();
  });
})();
