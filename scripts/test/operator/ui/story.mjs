// What users do with the web pages, step by step. Each step waits for what a user would
// see, and fails if it does not come. ui_test.go starts this program and the nodes.
import assert from "node:assert/strict";
import { browser, problems, story } from "./browser.mjs";
import { staleForm } from "./consent.mjs";
import { cycle } from "./cycle.mjs";
import { details } from "./details.mjs";
import { abort, failover, lost, run } from "./failover.mjs";
import { stale } from "./live.mjs";
import { picture } from "./picture.mjs";
import { sessions } from "./sessions.mjs";

try {
  await { failover, abort, lost, run, cycle, details, picture, sessions, stale, staleForm }[story]();
  assert.deepEqual(problems, [], problems.join("\n"));
} catch (error) {
  for (const [i, context] of browser.contexts().entries()) {
    for (const page of context.pages()) await page.screenshot({ path: `failed-${i}.png`, fullPage: true }).catch(() => {});
  }
  console.error(error);
  process.exitCode = 1;
} finally {
  await browser.close();
}
