// A program as users write it: it lists the clusters of a node, with the types that
// openapi-typescript has made of the node's description.
import createClient from "openapi-fetch";
import type { components, paths } from "./schema.js";

declare const process: { argv: string[] };

type Cluster = components["schemas"]["cluster_truth"];

const client = createClient<paths>({ baseUrl: process.argv[2], headers: { "X-Auth-Token": "alice:storage" } });

const describe = (cluster: Cluster): string => `${cluster.name} serves ${cluster.active_backend_id || "default"}`;

const { data, error } = await client.GET("/v1/clusters", { params: { query: { consistency: "linearizable" } } });
if (error) throw new Error(error.detail);
for (const cluster of data.clusters) console.log(describe(cluster));

// A plan changes nothing, but its request has a body.
const plan = await client.POST("/v1/failovers", {
  params: { query: { dry_run: "true" } },
  body: { cluster: data.clusters[0]?.name, backend_id: "site-b" },
});
if (!plan.data || !("checks" in plan.data)) throw new Error("no plan");
console.log(`possible: ${plan.data.possible}`);
