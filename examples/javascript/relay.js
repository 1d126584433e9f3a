// Your backend's part of buy.js, for Node.js 26. It holds the token, and decides who buys.

/** @typedef {{code?: string, next?: string, reservation_id?: string, error?: string}} Reply */

/**
 * Answers one call of the app's loop. If it throws, send any error page: the app repeats.
 *
 * Every call can reserve, so check the login and the user's eligibility each time, whatever `resume` says.
 * @param {Record<string, unknown>} click the browser's JSON, which is not trusted
 * @param {string} userId from the user's login
 * @param {boolean} eligible whether your rules let this user buy now
 * @returns {Promise<Reply>}
 */
export async function relay({ activity_id, sku_id, request_id, resume }, userId, eligible = true) {
  const buyer = { activity_id, sku_id, user_id: userId };
  if (eligible) {
    return call("buy", { ...buyer, request_id, resume });
  }

  // This click's own order may have ended the eligibility, as in a sale for new customers. A lookup reserves nothing.
  let reply = await call("lookup", { ...buyer, request_id });
  if (reply.code === "USER_ALREADY_RESERVED") {
    reply = await call("lookup", { ...buyer, reservation_id: reply.reservation_id });
  }

  if (reply.code === "NOT_FOUND") {
    return { code: "NOT_ELIGIBLE", next: "stop", error: "this sale is not open to you" };
  }

  return reply.next === "poll" ? { ...reply, next: "repeat" } : reply;
}

/**
 * @param {string} route
 * @param {Record<string, unknown>} body
 * @returns {Promise<Reply>}
 */
async function call(route, body) {
  const response = await fetch(`${process.env.GATEWAY_URL}/v1/${route}`, {
    method: "POST",
    headers: { Authorization: `Bearer ${process.env.GATEWAY_TOKEN}` },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(15_000),
  });

  return response.json();
}
