// The buyer's loop, for a page served over HTTPS. It calls your backend (relay.js), and never sees the gateway's token.

/** @typedef {{activity_id: string, sku_id: string, request_id: string, resume?: string}} Click */
/** @typedef {{code?: string, next?: string, retry_after_ms?: number, resume?: string, order_id?: string, error?: string}} Reply */

const DEADLINE_SECONDS = 120;

/**
 * Buys one unit, and returns the last reply. After `error` or the code UNDECIDED, the order may still come.
 * The ids are strings, because JavaScript rounds large numbers.
 * @param {string} backendUrl
 * @param {string} activityId
 * @param {string} skuId
 * @returns {Promise<Reply>}
 */
export async function buy(backendUrl, activityId, skuId) {
  /** @type {Click} */
  const click = { activity_id: activityId, sku_id: skuId, request_id: crypto.randomUUID() };
  const deadline = Date.now() + DEADLINE_SECONDS * 1000;
  let backoffMs = 250; // for calls without a reply

  while (Date.now() < deadline) {
    const reply = await post(backendUrl, click);
    if (reply.next === "stop") {
      return reply;
    }

    click.resume = reply.resume ?? click.resume ?? "retry";
    await new Promise((resolve) => setTimeout(resolve, reply.retry_after_ms ?? backoffMs * (1 + Math.random())));
    backoffMs = reply.next ? 250 : 2000;
  }

  return { code: "UNDECIDED" };
}

/**
 * Returns {} unless the gateway has replied.
 * @param {string} url
 * @param {Click} click
 * @returns {Promise<Reply>}
 */
async function post(url, click) {
  try {
    const response = await fetch(url, {
      method: "POST",
      headers: { "Content-Type": "application/json" },
      body: JSON.stringify(click),
      signal: AbortSignal.timeout(20_000),
    });
    const reply = await response.json();

    return reply.next ? reply : {};
  } catch {
    return {};
  }
}
