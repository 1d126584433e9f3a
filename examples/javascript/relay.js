// Your backend's part of buy.js, for Node.js 18 or later. It holds the token, and decides who buys.

/**
 * Makes one call of /v1/buy, and returns the reply for the browser. If it throws, send any error page: the app repeats.
 *
 * Every call can reserve, so first check the login and the user's eligibility, whatever `resume` says.
 * To turn a user away, answer {"code": "YOUR_CODE", "next": "stop", "error": "why"}.
 * @param {Record<string, unknown>} click the browser's JSON, which is not trusted
 * @param {string} userId from the user's login
 * @returns {Promise<unknown>}
 */
export async function relay({ activity_id, sku_id, request_id, resume }, userId) {
  const response = await fetch(`${process.env.GATEWAY_URL}/v1/buy`, {
    method: "POST",
    headers: { Authorization: `Bearer ${process.env.GATEWAY_TOKEN}` },
    body: JSON.stringify({ activity_id, sku_id, request_id, resume, user_id: userId }),
    signal: AbortSignal.timeout(15_000),
  });

  return response.json();
}
