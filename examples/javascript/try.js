// Runs buy.js against a backend with relay.js, in which USER is logged in.
// Usage: GATEWAY_URL=... GATEWAY_TOKEN=... node try.js ACTIVITY SKU USER

import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

import { buy } from "./buy.js";
import { relay } from "./relay.js";

const [activityId, skuId, userId] = process.argv.slice(2);

const backend = createServer(async (request, response) => {
  try {
    const reply = await relay(JSON.parse(await text(request)), userId);
    response.writeHead(200, { "Content-Type": "application/json" }).end(JSON.stringify(reply));
  } catch (error) {
    console.error(`no reply: ${error}`);
    response.writeHead(502).end();
  }
});
await once(backend.listen(0, "127.0.0.1"), "listening");

const { port } = /** @type {import("node:net").AddressInfo} */ (backend.address());
const reply = await buy(`http://127.0.0.1:${port}`, activityId, skuId);
console.log(`${reply.code} ${reply.order_id ?? reply.error ?? ""}`.trim());

backend.close();
backend.closeAllConnections();
