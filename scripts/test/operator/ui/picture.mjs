// The README's picture. scripts/test/operator/ui/readme has started the nodes, and burnt their primary site.
import { headline, logIn, nodes, open } from "./browser.mjs";

export async function picture() {
  const page = await open({ viewport: { width: 1100, height: 600 }, colorScheme: "light" });
  await logIn(page, `${nodes[0].api}/ui`, "admin");
  await headline(page, /down|lost/);
  await page.locator('[data-fact="site site-b"]').filter({ hasText: "standby" }).waitFor();
  await page.locator('[data-fact="last drill"]').filter({ hasText: "tested" }).waitFor();
  const chart = await page.getByRole("figure").boundingBox(); // a new deployment has no history to show
  await page.screenshot({ path: "lost-site.png", fullPage: true, clip: { x: 0, y: 0, width: 1100, height: chart.y - 1 } });
}
