// Stories about the failover of one cluster.
import assert from "node:assert/strict";
import { renameSync, rmSync } from "node:fs";
import { cluster, headline, holdFile, judge, logIn, look, named, nodes, open, patience, ready, say, sites } from "./browser.mjs";

// run begins while the nodes start with two steps that always fail.
export async function run() {
  const page = await open();
  await ready(page, nodes);
  await logIn(page, `${nodes[0].api}/ui/clusters/${cluster}/failover`, "operator");
  const state = await page.context().storageState();
  for (const until = Date.now() + patience; !(await page.locator("#plan").textContent()).includes("dns"); await page.reload()) {
    assert.ok(Date.now() < until, "the plan lacks the steps");
  }
  await page.getByRole("radio", { name: /^Forced/ }).check();
  await page.getByRole("checkbox", { name: "Enable" }).check();
  await page.locator("#plan").getByText(/mail.*enable/).waitFor();
  await page.getByLabel("to confirm").fill(cluster);
  await page.getByRole("button", { name: "Fail over" }).click();
  await headline(page, "has stopped at step dns");
  await page.getByRole("button", { name: "Retry" }).click();
  await page.getByText(/^attempt \d+ on \S+ failed/).waitFor();
  await headline(page, "has stopped at step dns");
  await look(state, page.url(), "run-1-stopped");
  await page.getByText("Continue without step dns").click();
  await page.getByRole("button", { name: "Skip dns" }).click();
  await headline(page, "has stopped at step mail");
  await page.getByText("Give up the remaining steps").click();
  await judge(page, "run-cancel");
  await page.getByRole("button", { name: "Cancel the run" }).click();
  await headline(page, "was cancelled");
  await page.getByRole("link", { name: "Show the failover" }).click();
  await page.getByText("step dns: skipped by operator").waitFor();
  await look(state, page.url(), "run-2-failover");
  say("The operator has retried a step, skipped it, and cancelled the run.");
}

// abort begins while two nodes start and the third is lost, so a failover waits for its lease.
export async function abort() {
  const page = await open();
  await ready(page, nodes.slice(0, 2));
  await logIn(page, `${nodes[0].api}/ui/clusters/${cluster}/failover`, "operator");
  await page.getByRole("radio", { name: /^Forced/ }).check();
  await page.getByLabel("to confirm").fill(cluster);
  await page.getByRole("button", { name: "Fail over" }).click();
  await page.getByRole("link", { name: "Show the failover" }).click();
  await page.getByText(`It waits for ${nodes[2].name}@`).waitFor();
  await page.getByRole("button", { name: "Abort" }).click();
  await headline(page, `The failover was aborted: ${cluster} stayed at the primary site`);
  await judge(page, "aborted");
  await page.screenshot({ path: "aborted.png", fullPage: true });
  say(`The operator has aborted a failover that waited for ${nodes[2].name}.`);
}

// lost takes the site in use away, and does only what the page proposes. The first target is
// away, too, so the form cannot be right by chance.
export async function lost() {
  const page = await open();
  const home = nodes[0].api;
  const fact = (name, text) => page.locator(`[data-fact="${name}"]`).filter({ hasText: text }).waitFor();
  const lose = (site) => renameSync(sites[site], `${sites[site]}.away`);
  await logIn(page, `${home}/ui`, "operator");
  const state = await page.context().storageState();
  await fact("ready site-c", /^ready/);
  lose("site-b");
  await fact("site site-b", "away");
  lose("default");
  await fact("site default", "lost");
  await fact("ready site-c", "forced only");
  await fact("loses site-c", "writes");
  await fact("fault", "None of the 3 members");
  await look(state, `${home}/ui`, "lost-1-clusters");
  await look(state, `${home}/ui/clusters/${cluster}`, "lost-2-cluster");
  say("The page shows which site is lost, and which one has a copy.");

  const raw = page.locator(".faults").getByText(sites.default);
  assert.equal(await raw.count(), 1, "how often the page has the error of three members");
  assert.ok(await raw.isHidden(), "the driver's text shows before the user asks for it");
  await page.locator(".faults summary").click();
  await page.evaluate(() => new Promise((done) => document.addEventListener("lockstep:message", () => done())));
  assert.ok(await raw.isVisible(), "an update has hidden the driver's text again");

  await page.getByRole("link", { name: "Fail over to site-c" }).click();
  await page.getByRole("heading", { name: "the primary site → site-c" }).waitFor();
  assert.ok(await page.getByRole("radio", { name: /^Forced/ }).isChecked(), "the form proposes a planned failover");
  await look(state, page.url(), "lost-3-request");
  await page.getByLabel("to confirm").fill(cluster);
  await page.getByLabel("Reason").fill("fire \u202e in hall 2");
  await page.getByRole("button", { name: "Fail over" }).click();
  await headline(page, `The failover of ${cluster} finished`);
  await page.getByRole("link", { name: "Show the failover" }).click();
  await headline(page, named(`${cluster} switched to site-c in`));
  await fact("more", "fire \\u202e in hall 2");
  await look(state, `${home}/ui`, "lost-4-after");
  say("One button and a confirmation have led to a forced failover.");
}

export async function failover() {
  const page = await open();
  await page.goto(nodes[0].api + "/ui/nodes");
  await judge(page, "login");
  await page.screenshot({ path: "login.png" });
  await page.getByLabel("Token").fill("lockstep_0011223344556677_00");
  await page.getByRole("button", { name: "Log in" }).click();
  await page.getByRole("alert").filter({ hasText: "unknown, revoked or expired" }).waitFor();
  assert.equal((await page.context().cookies()).length, 0, "a wrong token begins a session");
  say("A wrong token is refused.");

  await logIn(page, nodes[0].api + "/ui/nodes", "reader");
  const leads = await page.getByText(/^node\d leads\./).textContent();
  const leader = nodes.find((n) => leads.startsWith(n.name));
  const others = nodes.filter((n) => n !== leader);
  await page.goto(`${nodes[0].api}/ui/clusters/${cluster}`);
  await headline(page, `${cluster} is active at the primary site`);
  assert.equal(await page.getByRole("link", { name: "Fail over" }).count(), 0, "a reader is offered a failover");
  const refused = await page.request.post(`${nodes[0].api}/ui/clusters/${cluster}/failover`, { form: { mode: "forced", confirm: cluster, target: "site-b" } });
  assert.equal(refused.status(), 403, "a failover by a reader");
  await page.getByRole("button", { name: "Log out" }).click();
  await headline(page, "Log in");
  say(`A reader sees ${cluster}, and may not fail it over.`);

  const home = others[0].api;
  await logIn(page, `${home}/ui/clusters/${cluster}`, "operator");
  const [cookie] = await page.context().cookies();
  assert.deepEqual([cookie.httpOnly, cookie.secure, cookie.sameSite, cookie.path], [true, true, "Strict", "/ui"], "the session's cookie");
  assert.equal(await page.evaluate(() => document.cookie), "", "a script can read the session");
  const state = await page.context().storageState();
  await page.keyboard.press("Tab");
  assert.equal(await page.evaluate(() => document.activeElement.textContent), "Skip to the content");
  await look(state, `${home}/ui`, "1-clusters");
  await look(state, `${home}/ui/clusters/${cluster}/failover`, "2-request");

  await page.getByRole("link", { name: "Fail over" }).click();
  await page.getByRole("radio", { name: "site-c" }).check();
  await page.getByRole("heading", { name: "the primary site → site-c" }).waitFor();
  await page.getByRole("radio", { name: "site-b" }).check();
  await page.getByRole("radio", { name: /^Forced/ }).check();
  await page.getByRole("button", { name: "Fail over" }).click();
  await page.getByRole("alert").filter({ hasText: "Not confirmed" }).waitFor();
  await page.getByLabel("to confirm").fill(cluster);
  await page.getByLabel("Reason").fill("storage is down");
  await page.getByRole("button", { name: "Fail over" }).click();
  await page.getByRole("link", { name: "Show the failover" }).click();
  await headline(page, named("switching to site-b: .* makes site-b writable"));
  await page.evaluate(() => { globalThis.same = true; });
  say("The operator has confirmed a forced failover, and its promotion has begun.");

  process.kill(leader.pid, "SIGKILL");
  await headline(page, /attempt [2-9]/); // a busy machine may need more than one
  await look(state, page.url(), "3-running");
  rmSync(holdFile);
  await headline(page, named(`${cluster} switched to site-b in`));
  await page.getByText(`Start the agent of ${leader.name}`).waitFor();
  assert.ok(await page.evaluate(() => globalThis.same), "the page was loaded again instead of updated");
  say(`${leader.name}, the leader, was killed. The page has followed the failover to its end.`);

  const saved = await page.request.get(page.url() + "/postmortem.md");
  assert.match(await saved.text(), /^# Failover of [\s\S]*storage is down[\s\S]*## Timeline/);
  for (const [name, path] of [["4-done", page.url()], ["5-history", `${home}/ui/failovers`], ["6-nodes", `${home}/ui/nodes`], ["7-cluster", `${home}/ui/clusters/${cluster}`], ["8-attachments", `${home}/ui/attachments`]]) {
    await look(state, path, name);
  }
  say("Every page is accessible, and fits its screen.");

  await page.goto(`${home}/ui`);
  process.kill(others[1].pid, "SIGKILL");
  await headline(page, "There is no leader");
  await page.locator('[data-fact="more"]').getByText(`what ${others[0].name} knew`).waitFor();
  await look(state, `${home}/ui`, "9-no-leader");
  say("Without a leader, the page says who is missing, and how old its content is.");

  process.kill(others[0].pid, "SIGTERM");
  await page.getByRole("alert").filter({ hasText: "is not live" }).waitFor();
  say("Without its node, the page says that it is no longer live.");
}
