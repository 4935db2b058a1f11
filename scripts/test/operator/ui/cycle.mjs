// The whole cycle of two clusters. After the login, the user only clicks and types. The test
// itself plays the tenants, their guests and the fire.
import assert from "node:assert/strict";
import { closeSync, existsSync, openSync, readdirSync, readFileSync, readSync, renameSync, writeFileSync } from "node:fs";
import { headline, logIn, look, named, nodes, open, ready, say, sites, tokens, until } from "./browser.mjs";

const backends = ["db", "web"];
const home = nodes[0].api;
const away = `${sites.default}.away`;
const volumes = {}; // ids by backend

const fileOf = (site, backend, id = volumes[backend], folder = "volumes") => `${site}/${backend}/${folder}/volume-${id}`;
const write = (file, text) => writeFileSync(file, text.padEnd(64), { flag: "r+" });

function read(file) {
  const [fd, bytes] = [openSync(file), Buffer.alloc(64)];
  readSync(fd, bytes);
  closeSync(fd);
  return bytes.toString().trimEnd();
}

const follow = (page, name) => page.getByRole("link", { name }).first().click();
const press = (page, name) => page.getByRole("button", { name }).click();
const shoot = async (page, name) => look(await page.context().storageState(), page.url(), `cycle-${name}`);

async function visit(page, backend) {
  await follow(page, "Overview");
  await page.getByRole("link", { name: `prod@${backend}`, exact: true }).click();
  await page.getByRole("heading", { name: "Members", exact: true }).waitFor();
}

// both waits until the overview shows a fact for both clusters.
const both = (page, fact, text) => page.locator(`[data-fact="${fact}"]`).filter({ hasText: text }).nth(1).waitFor();

async function createVolumes(page) {
  const post = async (path, data) => {
    const answer = await page.request.post(`${home}/v3/${path}`, { data, headers: { "X-Auth-Token": tokens.admin } });
    assert.ok(answer.ok(), await answer.text());
    return answer.json();
  };
  for (const name of backends) {
    await post("types", { volume_type: { name, extra_specs: { volume_backend_name: name, replication_enabled: "<is> True" } } });
    volumes[name] = (await post("volumes", { volume: { name: `${name}-data`, size: 1, volume_type: name } })).volume.id;
    const replica = fileOf(sites["site-b"], name, volumes[name], "replicas");
    await until(`${name} has a replica`, () => existsSync(replica));
    write(fileOf(sites.default, name), "replicated");
    await until(`${name} is replicated`, () => read(replica) === "replicated");
  }
}

async function promise(page) {
  await visit(page, "db");
  await follow(page, "Set RPO target");
  await page.getByLabel("Lose at most").fill("soon");
  await page.keyboard.press("Enter");
  await page.getByRole("alert").filter({ hasText: "soon" }).waitFor();
  await page.getByLabel("Lose at most").fill("15m");
  await page.keyboard.press("Enter");
  await page.getByText("Objectives: lose at most 15m").waitFor();
  say("The administrator has set a promise.");
}

async function drill(page) {
  await visit(page, "db");
  await follow(page, "Drill…");
  await page.getByLabel("to confirm").fill("prod@db");
  await shoot(page, "drill");
  await page.getByText("More options").click();
  await page.getByLabel("Volumes to copy").fill("5");
  await page.keyboard.press("Tab");
  await page.getByText("a sample of 5").waitFor();
  await press(page, "Start the drill");
  await headline(page, "has passed with 1 of 1 volume");
  await page.getByText("All test copies and snapshots were removed").waitFor();
  await follow(page, "Show the cluster");
  await follow(page, "All reports");
  const [report] = await Promise.all([page.waitForEvent("download"), follow(page, "Export")]);
  assert.match(readFileSync(await report.path(), "utf8"), /db-data/);
  await shoot(page, "drills");
  say("The operator has drilled, and has the report.");
}

// protection opens that page until its headline has a text, because it does not update itself.
async function protection(page, text) {
  await until(text, async () => {
    await follow(page, "Protection");
    await page.getByRole("link", { name: "Check again" }).waitFor();
    return (await page.getByRole("heading", { level: 1 }).textContent()).includes(text);
  });
}

async function protectedAtHome(page) {
  await visit(page, "db");
  await page.getByRole("figure").filter({ hasText: /site-b was up to .* within the RPO target of 15m/ }).getByRole("img", { name: "The lag in the last 30 days" }).waitFor();
  await protection(page, "2 volumes are protected");
  await follow(page, "List all volumes");
  await page.getByLabel("Name or id").fill("web");
  await press(page, "Search");
  await page.getByText("db-data").waitFor({ state: "hidden" });
  await page.getByRole("row").filter({ hasText: "web-data" }).getByText("replicates to site-b").waitFor();
  await shoot(page, "volumes");
  await follow(page, "web-data");
  await headline(page, named("Volume web-data is protected by site-b"));
  await shoot(page, "volume");
  say("Both volumes are protected, and the lag is within the promise.");
}

// policy waits until the page of policies has a headline, and takes a picture.
async function policy(page, text, picture) {
  await follow(page, "Protection");
  await follow(page, "Automatic failover");
  await headline(page, text);
  await shoot(page, picture);
}

async function changePolicy(page, method, data) {
  const answer = await page.request.fetch(`${home}/v1/auto/berlin`, { method, data, headers: { "X-Auth-Token": tokens.admin } });
  assert.ok(answer.ok(), await answer.text());
}

// Only one of the two clusters has a promise, so the policy must refuse when the site is lost.
async function advise(page) {
  await policy(page, named("No auto-failover policy is in use"), "auto-none");
  await changePolicy(page, "PUT", { clusters: ["prod@db", "prod@web"], target: "site-b", mode: "advise", after: "30s" });
  await policy(page, "Policy berlin could not fail over now.", "auto-unready");
  await page.getByRole("listitem").filter({ hasText: /^\s*failed\s+loss/ }).getByText("prod@web").waitFor();
}

async function refused(page) {
  await policy(page, "Policy berlin has found the active site unreachable, and does not fail over.", "auto-refused");
  await page.getByRole("heading", { name: "When the site of berlin was unreachable" }).waitFor();
  await changePolicy(page, "DELETE");
  await follow(page, "Overview");
  say("The policy has said why it would not act.");
}

async function unprotectedAway(page) {
  await protection(page, "2 volumes are not protected");
  await page.getByText("Make the primary site reachable again").first().waitFor();
  await shoot(page, "protection");
}

async function loseSite(page) {
  await follow(page, "Overview");
  renameSync(sites.default, away);
  await headline(page, named("The primary site is down. Fail over its 2 clusters to site-b."));
  await both(page, "site site-b", "standby");
  await both(page, "fault", "None of the 3 members");
  write(fileOf(away, "db"), "the last order");
  await shoot(page, "lost");

  const reader = await open();
  await logIn(reader, `${home}/ui`, "reader");
  assert.ok(await reader.getByRole("button", { name: "Move all clusters away from the primary site" }).first().isDisabled());
  await reader.getByText("lockstep:failovers:create").waitFor();
  await reader.screenshot({ path: "cycle-reader.png", fullPage: true });
  await reader.context().close();
}

async function failOver(page) {
  await follow(page, "Move all clusters away from the primary site");
  await page.getByRole("heading", { name: "The plan: 2 failovers" }).waitFor();
  await shoot(page, "site");
  await page.getByRole("checkbox", { name: "Enable" }).uncheck();
  await press(page, "Fail over");
  await page.getByRole("alert").filter({ hasText: "Not confirmed" }).waitFor();
  await page.getByLabel("to confirm").fill("default"); // it must outlast two new plans
  await page.getByText("Leave clusters out").press("Enter");
  await page.keyboard.press("Tab");
  for (const name of ["The plan: 1 failover", "The plan: 2 failovers"]) {
    await page.keyboard.press("Space");
    await page.getByRole("heading", { name }).waitFor();
  }
  await page.getByRole("button", { name: "Fail over" }).dblclick();
  await headline(page, "2 of 2 clusters have left the primary site.");
  await page.getByRole("link", { name: "switched to site-b" }).nth(1).waitFor();
  await shoot(page, "left");
  for (const name of backends) {
    assert.equal(read(fileOf(sites["site-b"], name)), "replicated");
    await follow(page, "Overview");
    await follow(page, `Enable prod@${name}`);
    await press(page, "Enable");
    await headline(page, named(`prod@${name} is active at site-b`));
    await page.getByRole("link", { name: "Enable" }).waitFor({ state: "hidden" });
    write(fileOf(sites["site-b"], name), "written at site-b");
  }
  say("One form has moved both clusters, and they are enabled.");
}

// rescue returns the id of the new volume.
async function rescue(page) {
  renameSync(away, sites.default);
  await visit(page, "db");
  await page.locator('[data-fact="site default"]').filter({ hasText: "following" }).waitFor();
  await page.getByRole("link", { name: "Rescue unreplicated writes" }).waitFor();
  await shoot(page, "returned");
  await follow(page, "Failback guide for prod@db");
  await page.locator('[data-fact="stage"]').filter({ hasText: "Rescue the unreplicated writes" }).waitFor();
  await shoot(page, "guide");
  await follow(page, "Rescue unreplicated writes");
  await page.getByRole("checkbox", { name: "db-data" }).check();
  await shoot(page, "lost-writes");
  await press(page, "Rescue the chosen");
  await headline(page, named("db-data-rescued is available"));
  await shoot(page, "rescued");
  const id = await page.locator('[data-fact="volume"]').textContent();
  assert.equal(read(fileOf(sites["site-b"], "db", id)), "the last order");
  await follow(page, "Rescue unreplicated writes");
  await follow(page, "Show the rescues");
  await headline(page, named("Rescued 1 volume of prod@db"));
  await shoot(page, "rescues");
  say("The site has returned, and a new volume has the lost bytes.");
  return id;
}

async function reprotect(page) {
  const aside = () => readdirSync(`${sites.default}/db`, { recursive: true }).some((path) => path.startsWith("aside/") && path.includes(volumes.db));
  await visit(page, "db");
  await follow(page, "Reprotect the primary site");
  await press(page, "Discard and reprotect");
  await page.getByRole("alert").filter({ hasText: "Not confirmed" }).waitFor();
  await shoot(page, "reprotect");
  assert.ok(aside(), "the copy is gone without consent");
  await page.getByLabel("to confirm").fill("prod@db");
  await press(page, "Discard and reprotect");
  await headline(page, named("prod@db is active at site-b"));
  await page.getByRole("link", { name: "Reprotect" }).waitFor({ state: "hidden" });
  assert.ok(!aside(), "the copy is still there");
  say("The old site has discarded its copy, but only after the confirmation.");
}

async function failBack(page) {
  await follow(page, "Overview");
  await both(page, "ready default", /^ready/);
  await shoot(page, "away");
  await follow(page, "Move all clusters back from site-b");
  assert.ok(await page.getByRole("radio", { name: /^Planned/ }).isChecked(), "the form proposes a forced failback");
  await press(page, "Fail back");
  await headline(page, named("2 of 2 clusters have left site-b."));
  await follow(page, "Failovers");
  await headline(page, "No failover is under way.");
  assert.equal(await page.locator(".past li").count(), 4, "failovers in the history");
  await follow(page, "Overview");
  await both(page, "site default", "in use");
  await both(page, "site site-b", "following");
  await shoot(page, "home");
}

// rearm pauses a new policy, and ends the pause.
async function rearm(admin, page) {
  await changePolicy(admin, "PUT", { clusters: ["prod@db"], target: "site-b", mode: "advise", after: "30s" });
  await follow(page, "Protection");
  await follow(page, "Automatic failover");
  await follow(page, "Pause policy berlin");
  await page.getByLabel("Duration").fill("2h");
  await page.keyboard.press("Enter");
  await follow(page, "End the pause of policy berlin");
  await shoot(page, "arm");
  await press(page, "End the pause");
  await headline(page, /Policy berlin (monitors|could not)/);
  await changePolicy(admin, "DELETE");
  say("The operator has paused a policy, and has ended the pause.");
}

export async function cycle() {
  const [admin, page] = [await open(), await open()];
  await ready(page, nodes);
  await logIn(admin, `${home}/ui`, "admin");
  await logIn(page, `${home}/ui`, "operator");
  await both(page, "site site-b", "following");
  assert.match(await page.locator('[data-fact="version"]').textContent(), /^\d+\.\d+\.\d+/);
  await createVolumes(admin);
  await promise(admin);
  await drill(page);
  await protectedAtHome(page);
  await advise(page);
  await loseSite(page);
  await refused(page);
  await failOver(page);
  await unprotectedAway(page);
  const rescued = await rescue(page);
  await reprotect(page);
  await failBack(page);
  for (const name of backends) assert.equal(read(fileOf(sites.default, name)), "written at site-b");
  assert.equal(read(fileOf(sites.default, "db", rescued)), "the last order");
  await rearm(admin, page);

  await follow(admin, "Set RPO target");
  await headline(admin, "RPO target and drill schedule of prod@db");
  await shoot(admin, "promise");
  await press(admin, "Clear target and schedule");
  await admin.getByText("Objectives: no RPO target").waitFor();
  say("Both clusters are at home with every byte, and the promise is cleared.");
}
