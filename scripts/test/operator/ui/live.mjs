// The story of pages that get no news.
import assert from "node:assert/strict";
import { judge, logIn, nodes, open, say } from "./browser.mjs";

const banner = (page) => page.getByRole("alert").filter({ hasText: "This page is not live" });
const filterOf = (page) => page.locator("main").evaluate((main) => getComputedStyle(main).filter);
const message = (page) => page.evaluate(() => new Promise((done) => document.addEventListener("lockstep:message", () => done())));

async function isStale(page, why) {
  await banner(page).waitFor();
  assert.equal(await filterOf(page), "grayscale(1)", `the colours ${why}`);
}

async function isLive(page, why) {
  await message(page);
  assert.ok(await banner(page).isHidden(), `the banner shows ${why}`);
  assert.equal(await filterOf(page), "grayscale(0)", `the colours ${why}`);
}

export async function stale() {
  const [silent, healthy] = nodes;
  const page = await open();
  await logIn(page, `${silent.api}/ui`, "operator");
  await isLive(page, "at first");

  // tab opens a page of a node that keeps working. Requests for the pattern go to handle.
  async function tab(path, pattern, handle) {
    const other = await open();
    await other.route(pattern, handle);
    await other.context().addCookies(await page.context().cookies());
    await other.goto(healthy.api + path, { waitUntil: "commit" });
    await other.locator("main").waitFor();
    return other;
  }
  let release;
  const released = new Promise((resolve) => { release = resolve; });
  const undisturbed = await tab("/ui/nodes", "**/none", () => {});
  const late = await tab("/ui", "**/htmx.min.js*", (route) => released.then(() => route.continue()));
  const scriptless = await tab("/ui", "**/*.js*", (route) => route.abort());
  const unopened = await tab("/ui", "**/ui/live", () => {});

  process.kill(silent.pid, "SIGSTOP");
  try {
    await isStale(page, "with a silent node");
    assert.equal(await banner(page).getByRole("link").count(), nodes.length - 1, "links to the other nodes");
    await page.screenshot({ path: "stale-silent.png" });
    await judge(page, "stale-silent");
  } finally {
    process.kill(silent.pid, "SIGCONT");
  }
  await isLive(page, "after the node has returned");
  await page.screenshot({ path: "stale-renewed.png" });
  say("The page of a silent node has turned grey, and has recovered with the node.");

  await isStale(late, "before the scripts have come");
  await isStale(scriptless, "without scripts");
  await isStale(unopened, "with a stream that never opens");
  assert.ok(await banner(undisturbed).isHidden(), "a page with messages has expired");
  release();
  await late.waitForLoadState("load");
  await isLive(late, "after a late script");
  say("Without a script or a stream, a page turns grey. A late script revives it.");

  // A sleep shows only on the wall clock. The answer comes before any message can.
  const afterSleep = await late.evaluate(() => {
    const now = Date.now;
    Date.now = () => now() + 3_600_000;
    document.dispatchEvent(new Event("visibilitychange"));
    return getComputedStyle(document.querySelector("main")).filter;
  });
  assert.equal(afterSleep, "grayscale(1)", "the colours after a sleep");
  await isLive(late, "after a sleep and a message");

  await undisturbed.setViewportSize({ width: 390, height: 844 });
  await undisturbed.goto(`${healthy.api}/ui/protection`);
  assert.ok(await banner(undisturbed).isHidden(), "a page without a stream begins as outdated");
  await undisturbed.evaluate(() => dispatchEvent(new PageTransitionEvent("pageshow", { persisted: true })));
  await isStale(undisturbed, "after the back button");
  await undisturbed.screenshot({ path: "stale-restored.png" });
  say("A page that wakes or is restored does not trust its content.");

  await late.context().clearCookies();
  await late.evaluate(() => dispatchEvent(new PageTransitionEvent("pagehide"))); // ends the stream
  await late.getByRole("button", { name: "Log in" }).waitFor();
  say("A stream that is refused leads to the login.");
}
