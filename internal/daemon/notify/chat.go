package notify

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/config"
)

// Lengths of a message, in bytes.
const (
	weComLength = 2048
	// DingTalk and Feishu take a body of 20,000 bytes, and Slack advises 4,000 characters.
	chatLength = 4000
)

// Pauses between two messages. They use half of a service's rate, since two instances may call at once.
const (
	slowChatPause = 6 * time.Second // DingTalk and WeCom take twenty a minute. Beyond that, DingTalk refuses everything for ten minutes.
	fastChatPause = 2 * time.Second // Slack takes one a second, and Feishu a hundred a minute.
)

type object = map[string]any

// chat is a channel on the internet, which many servers reach only through the proxy that HTTPS_PROXY names.
func chat(name string, gap time.Duration, write func(call) request, refuses func(call, codes) bool) channel {
	return channel{name: name, client: newClient(callTimeout, http.ProxyFromEnvironment), gap: gap, write: write, refuses: refuses}
}

// lacksErrCodeZero also minds an answer without a code: then the URL leads to something else.
func lacksErrCodeZero(_ call, answer codes) bool {
	return answer.ErrCode == nil || refuses(answer.ErrCode)
}

// https://open.dingtalk.com/document/group/custom-robot-access
func dingTalk(to config.SignedRobot) channel {
	return chat("dingtalk", slowChatPause, func(c call) request {
		r := request{
			url: to.URLFile.Current(to.URL), secret: to.SecretFile.Current(to.Secret),
			body: encode(object{"msgtype": "text", "text": object{"content": c.text(chatLength)}}),
		}
		if r.secret != "" {
			now, joint := strconv.FormatInt(time.Now().UnixMilli(), 10), "?"
			if strings.Contains(r.url, "?") {
				joint = "&"
			}
			r.url += joint + url.Values{"timestamp": {now}, "sign": {digest(r.secret, now+"\n"+r.secret)}}.Encode()
		}
		return r
	}, lacksErrCodeZero)
}

// https://open.feishu.cn/document/client-docs/bot-v3/add-custom-bot
func feishu(to config.SignedRobot) channel {
	return chat("feishu", fastChatPause, func(c call) request {
		body := object{"msg_type": "text", "content": object{"text": c.text(chatLength)}}
		secret := to.SecretFile.Current(to.Secret)
		if secret != "" {
			now := strconv.FormatInt(time.Now().Unix(), 10)
			body["timestamp"], body["sign"] = now, digest(now+"\n"+secret, "") // here the text is the key
		}
		return request{url: to.URLFile.Current(to.URL), secret: secret, body: encode(body)}
	}, func(_ call, answer codes) bool {
		code := cmp.Or(answer.Code, answer.StatusCode)
		return code == nil || refuses(code)
	})
}

// https://developer.work.weixin.qq.com/document/path/91770
func weCom(to config.Robot) channel {
	return chat("wecom", slowChatPause, func(c call) request {
		return request{url: to.URLFile.Current(to.URL), body: encode(object{"msgtype": "text", "text": object{"content": c.text(weComLength)}})}
	}, lacksErrCodeZero)
}

// https://docs.slack.dev/messaging/sending-messages-using-incoming-webhooks
func slack(to config.Robot) channel {
	return chat("slack", fastChatPause, func(c call) request {
		return request{url: to.URLFile.Current(to.URL), body: encode(object{"text": c.text(chatLength), "mrkdwn": false, "unfurl_links": false})}
	}, func(_ call, answer codes) bool { return answer.ofChatService() }) // Slack itself refuses by status
}

func digest(key, text string) string {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(text))
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}
