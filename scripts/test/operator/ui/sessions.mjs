// Sessions: what a logout ends, and what a lost node does not.
import assert from "node:assert/strict";
import { headline, judge, logIn, look, nodes, open, say, tokens, until } from "./browser.mjs";

const logOut = (page) => page.getByRole("button", { name: "Log out" }).click();

// statusOf returns what a stranger gets with some headers.
async function statusOf(stranger, url, headers) {
  return (await stranger.request.get(url, { headers })).status();
}

async function wantUseless(stranger, cookie, running) {
  const asCookie = { Cookie: `${cookie.name}=${cookie.value}` };
  for (const node of running) {
    for (const path of ["/ui", "/ui/live", "/v1/status"]) {
      assert.equal(await statusOf(stranger, node.api + path, asCookie), 401, `the old cookie at ${node.name}${path}`);
    }
  }
}

export async function sessions() {
  const [first, second, third] = nodes;
  const page = await open();
  const stranger = await open();

  await logIn(page, `${first.api}/ui/`, "viewer");
  assert.equal(new URL(page.url()).pathname, "/ui/volumes", "the first page of a viewer");
  const viewer = await page.context().storageState();
  await look(viewer, `${first.api}/ui/volumes`, "sessions-1-viewer");
  await look(viewer, `${first.api}/ui/nodes`, "sessions-2-refused");
  await page.goto(`${first.api}/ui/nodes`);
  await logOut(page);
  await headline(page, "Log in");
  say("A viewer sees its volumes, and can log out from a refusal.");

  // Browsers send a cookie to every port of a host, as they would to every node behind a proxy.
  await logIn(page, `${first.api}/ui/login`, "operator");
  const [cookie] = await page.context().cookies();
  const decoded = Buffer.from(cookie.value.split(".").at(-1), "base64url").toString("latin1");
  assert.ok(!(cookie.value + decoded).includes(tokens.operator), "the cookie shows the token");
  assert.equal(await statusOf(stranger, `${third.api}/ui`, { Cookie: `${cookie.name}=${cookie.value}` }), 200, "a copy before the logout");
  assert.equal(await statusOf(stranger, `${third.api}/v1/status`, { "X-Auth-Token": cookie.value }), 401, "the cookie as a token");

  // This tab keeps a copy of the cookie, so only the node can end it.
  const tab = await open();
  await tab.context().addCookies([cookie]);
  const live = tab.waitForResponse((answer) => answer.url().includes("/ui/live"));
  await tab.goto(`${second.api}/ui/nodes`);
  await live;
  await logOut(page);
  await headline(page, "Log in");
  const began = Date.now();
  await tab.getByRole("alert").filter({ hasText: "Your session has ended" }).waitFor();
  say(`The tab on ${second.name} has ended ${Date.now() - began} ms after the logout on ${first.name}.`);
  await wantUseless(stranger, cookie, nodes);

  await logIn(page, `${first.api}/ui`, "operator");
  process.kill(first.pid, "SIGKILL");
  await page.goto(`${second.api}/ui/nodes`);
  await page.getByRole("button", { name: "Log out" }).waitFor();
  say("A session outlives the node on which it began.");

  process.kill(second.pid, "SIGKILL");
  const asOperator = { headers: { "X-Auth-Token": tokens.operator } };
  await until("there is no leader", async () => !(await (await stranger.request.get(`${third.api}/v1/status?consistency=stale`, asOperator)).json()).leader);
  await logIn(tab, `${third.api}/ui`, "admin");
  const [last] = await tab.context().cookies();
  await logOut(tab);
  await headline(tab, "not yet on every node");
  await tab.getByText(`No answer came from ${first.name}, ${second.name}.`).waitFor();
  await judge(tab, "sessions-3-logout");
  await tab.screenshot({ path: "sessions-3-logout.png" });
  await wantUseless(stranger, last, [third]);
  say("Without a leader, a login works, and a logout says which nodes it has not reached.");
}
