// The browser, and what all stories do with it. ui_test.go describes the nodes on standard input.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { chromium } from "playwright-core";

export const { story, browser: program, short, cluster, nodes, sites, tokens, holdFile } = JSON.parse(readFileSync(0, "utf8"));
const axe = createRequire(import.meta.url).resolve("axe-core/axe.min.js");
const began = Date.now();
export const patience = 40_000;

const desk = { width: 1280, height: 860 };
const phone = { width: 390, height: 844 };
const forms = [
  { name: "desk-light", viewport: desk, colorScheme: "light" },
  { name: "phone-dark", viewport: phone, colorScheme: "dark" },
  ...(short ? [] : [
    { name: "desk-dark", viewport: desk, colorScheme: "dark" },
    { name: "phone-light", viewport: phone, colorScheme: "light" },
  ]),
];

export const browser = await chromium.launch({
  executablePath: program,
  args: ["--disable-gpu", "--disable-quic", "--disable-background-networking", "--disable-component-update", "--disable-sync"],
});

export const say = (text) => console.log(`${((Date.now() - began) / 1000).toFixed(1).padStart(6)}s  ${text}`);

// open returns a page of a new browser. A violation of the Content-Security-Policy or an
// error in a script fails the test.
export const problems = [];
export async function open(form = forms[0]) {
  const context = await browser.newContext({ ...form, ignoreHTTPSErrors: true });
  context.setDefaultTimeout(patience);
  const page = await context.newPage();
  page.on("pageerror", (error) => problems.push(`${page.url()}: ${error}`));
  page.on("console", (message) => {
    if (/Content Security Policy/i.test(message.text())) problems.push(`${page.url()}: ${message.text()}`);
  });
  return page;
}

export const headline = (page, text) => page.getByRole("heading", { level: 1 }).filter({ hasText: text }).waitFor();
// Names in a headline have invisible characters that keep them on one line.
export const named = (text) => new RegExp(text.replaceAll("-", "-\u2060?"));

export async function logIn(page, at, role) {
  await page.goto(at);
  await page.getByLabel("Token").fill(tokens[role]);
  await page.getByRole("button", { name: "Log in" }).click();
  await page.getByText(role, { exact: false }).first().waitFor();
}

// look takes a picture of a page in all forms at once, and has axe judge each.
const eyes = new Map(); // pages by form
export function look(state, url, name) {
  return Promise.all(forms.map(async (form) => {
    if (!eyes.has(form)) {
      eyes.set(form, await open(form));
    }
    const page = eyes.get(form);
    await page.context().addCookies(state.cookies);
    await page.goto(url);
    await page.screenshot({ path: `${name}-${form.name}.png`, fullPage: true });
    const wide = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
    assert.ok(wide <= 0, `${name} in ${form.name} is ${wide} pixels too wide`);
    await judge(page, `${name}-${form.name}`);
    await page.goto("about:blank"); // ends its stream
  }));
}

export async function judge(page, name) {
  // The policy forbids the script that axe would insert, so it comes through the debugger.
  await page.evaluate(readFileSync(axe, "utf8"));
  const { violations } = await page.evaluate(() => globalThis.axe.run());
  for (const v of violations) {
    problems.push(`${name}: ${v.id} (${v.impact}): ${v.help}\n    ${v.nodes.map((n) => n.target.join(" ")).join("\n    ")}`);
  }
}

// until waits for something that no page shows.
export async function until(what, check) {
  for (const end = Date.now() + patience; !(await check()); await sleep(100)) {
    assert.ok(Date.now() < end, `waited in vain until ${what}`);
  }
}

export async function ready(page, starting) {
  for (const node of starting) {
    await until(`${node.name} is ready`, () => page.request.get(`${node.api}/readyz`).then((answer) => answer.ok(), () => false));
  }
}
