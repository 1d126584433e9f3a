#!/bin/bash
# Buys one unit, and waits for the outcome. It needs curl, jq and openssl.
usage='usage: GATEWAY_URL=... GATEWAY_TOKEN=... buy.sh ACTIVITY SKU USER'
: "${GATEWAY_URL:?$usage}" "${GATEWAY_TOKEN:?$usage}" "${3:?$usage}"

DEADLINE_SECONDS=120
backoff_ms=250 # for calls without a reply

click=$(jq -n --arg activity "$1" --arg sku "$2" --arg user "$3" --arg request "$(openssl rand -hex 16)" \
  '{activity_id: $activity, sku_id: $sku, user_id: $user, request_id: $request}') || exit

while ((SECONDS < DEADLINE_SECONDS)); do
  reply=$(curl -sS --max-time 15 -H "Authorization: Bearer $GATEWAY_TOKEN" -d "$click" "$GATEWAY_URL/v1/buy" |
    jq 'select(.next)' 2>/dev/null)
  [[ $reply ]] || reply='{}' # no reply, or a proxy's error page

  if [[ $(jq -r .next <<<"$reply") == stop ]]; then
    jq -r '[.code, .order_id // .error // empty] | join(" ")' <<<"$reply"
    exit
  fi

  click=$(jq --argjson reply "$reply" '.resume = ($reply.resume // .resume // "retry")' <<<"$click")
  sleep "$(jq "(.retry_after_ms // $((backoff_ms + RANDOM % backoff_ms))) / 1000" <<<"$reply")"
  backoff_ms=$(jq 'if .next then 250 else 2000 end' <<<"$reply")
done

echo UNDECIDED # the order may still come
