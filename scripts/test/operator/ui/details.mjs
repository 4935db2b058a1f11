// The lists and pages of instances, volumes and drills, with names that are too long for a phone.
import assert from "node:assert/strict";
import { cluster, headline, logIn, look, nodes, open, say, tokens, until } from "./browser.mjs";

const home = nodes[0].api;
const instance = "5e0f7c1a-93d4-4b62-8a57-c1f0d2e3b4a5";
const names = ["postgres_primary_write_ahead_log_of_the_billing_department", "db-root", ...Array.from({ length: 7 }, (_, i) => `web-${i}`)];

async function call(page, path, data) {
  const headers = { "X-Auth-Token": tokens.admin, "OpenStack-API-Version": "volume 3.54" };
  const answer = await page.request.fetch(`${home}${path}`, { method: data ? "POST" : "GET", data, headers });
  assert.ok(answer.ok(), await answer.text());
  return answer.json();
}

async function createVolume(page, name, type) {
  const { id } = (await call(page, "/v3/volumes", { volume: { name, size: 1, volume_type: type } })).volume;
  await until(`${name} is available`, async () => (await call(page, `/v3/volumes/${id}`)).volume.status === "available");
  return id;
}

async function createCloud(page) {
  for (const [name, replicated] of [["mirrored", "<is> True"], ["scratch", "<is> False"]]) {
    await call(page, "/v3/types", { volume_type: { name, extra_specs: { replication_enabled: replicated } } });
  }
  await createVolume(page, "cache", "scratch");
  const ids = await Promise.all(names.map((name) => createVolume(page, name, "mirrored")));
  for (const [i, id] of ids.slice(0, 2).entries()) {
    const connector = { host: "compute-17.rack-4.fra1.example.net", mountpoint: `/dev/vd${"ba"[i]}` };
    await call(page, "/v3/attachments", { attachment: { volume_uuid: id, instance_uuid: instance, connector } });
  }
  await until("the volumes are protected", async () => (await call(page, "/v1/protection")).volume_counts.protected === names.length);
  await call(page, "/v1/drills", { cluster, backend_id: "site-b", sample: 7 });
}

export async function details() {
  const page = await open();
  const follow = (name) => page.getByRole("link", { name }).first().click();
  const shoot = async (name) => look(await page.context().storageState(), page.url(), `details-${name}`);
  await logIn(page, `${home}/ui`, "operator");
  await createCloud(page);

  await follow("Drills");
  await follow("has passed with 7 of 9 volumes");
  await headline(page, "7 of 9 volumes");
  await page.getByText("Show 7").waitFor();
  await shoot("drill");
  await follow("Drills");
  await page.getByRole("heading", { name: "Reports" }).waitFor();
  await shoot("drills");

  await follow("Instances");
  await page.getByRole("cell", { name: "compute-17" }).waitFor();
  await shoot("instances");
  await follow(instance);
  await page.getByRole("heading", { name: "Disks" }).waitFor();
  await shoot("instance");
  await follow(names[0]);
  await page.getByRole("heading", { name: "Attachments" }).waitFor();
  await shoot("volume");

  await follow("Volumes");
  await page.setViewportSize({ width: 390, height: 844 });
  await page.getByRole("row").filter({ hasText: "cache" }).locator(".reason").waitFor();
  await shoot("volumes");
  say("The pages of an instance, a volume and a drill fit on a phone.");
}
