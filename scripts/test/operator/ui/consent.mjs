// A story about a form that outlasts the situation which it shows.
import assert from "node:assert/strict";
import { renameSync } from "node:fs";
import { cluster, judge, logIn, nodes, open, say, sites, tokens, until } from "./browser.mjs";

export async function staleForm() {
  const page = await open();
  const home = nodes[0].api;
  const read = async (path) => (await page.request.get(home + path, { headers: { "X-Auth-Token": tokens.operator } })).json();
  const primaryIs = (state) => until(`the primary site is ${state}`, async () => {
    const [primary] = (await read(`/v1/clusters/${cluster}?outlook=true`)).outlook ?? [];
    return primary?.state === state && !primary.silent_for;
  });
  const mode = (name) => page.getByRole("radio", { name: new RegExp(`^${name}`) });

  await logIn(page, `${home}/ui`, "operator");
  await primaryIs("working");
  renameSync(sites.default, `${sites.default}.away`);
  await primaryIs("lost");
  await page.goto(`${home}/ui/clusters/${cluster}/failover`);
  assert.ok(await mode("Forced").isChecked(), "the form proposes a planned failover from a lost site");
  await page.getByLabel("Reason").fill("power cut");
  await page.getByLabel("to confirm").fill(cluster);

  renameSync(`${sites.default}.away`, sites.default);
  await primaryIs("working");

  // Another choice brings a new plan, and must not renew the consent.
  await page.getByRole("radio", { name: /^site-c/ }).check();
  await page.locator("#plan").getByRole("heading", { name: /site-c/ }).waitFor();
  await page.getByRole("button", { name: "Fail over" }).click();
  await page.getByRole("alert").filter({ hasText: "The site works again; read the plan again." }).waitFor();
  assert.deepEqual((await read("/v1/failovers")).failovers, [], "the old form has started a failover");
  assert.ok(await mode("Planned").isChecked(), "the form still proposes a forced failover");
  assert.equal(await page.getByLabel("Reason").inputValue(), "power cut");
  assert.equal(await page.getByLabel("to confirm").inputValue(), "");
  await page.screenshot({ path: "stale-form.png", fullPage: true });
  await judge(page, "stale-form");
  say("The old form has moved nothing, and shows the new plan.");
}
