package webhook

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"net/url"
	"strconv"
	"strings"
	"time"

	"nactor/internal/events"
)

// Format is the protocol of a target.
type Format string

// The formats.
const (
	JSON     Format = "json"
	Slack    Format = "slack"
	DingTalk Format = "dingtalk"
	Feishu   Format = "feishu"
)

// Valid reports whether f is one of the formats.
func (f Format) Valid() bool { return formats[f].encode != nil }

// FormatOf returns the format of the provider with a host name, or else [JSON].
func FormatOf(host string) Format {
	switch strings.ToLower(host) {
	case "hooks.slack.com":
		return Slack
	case "oapi.dingtalk.com":
		return DingTalk
	case "open.feishu.cn", "open.larksuite.com":
		return Feishu
	}
	return JSON
}

var formats = map[Format]struct {
	maxEvents int // in a message; a chat message only counts most of them
	encode    func(m *message, secret string, now time.Time) request
	check     func(body []byte) *failure // for errors that come with status 200; may be nil
}{
	JSON:     {1000, encodeJSON, nil},
	Slack:    {math.MaxInt, encodeSlack, nil},
	DingTalk: {math.MaxInt, encodeDingTalk, checkCode("errcode", dingTalkErrors)},
	Feishu:   {math.MaxInt, encodeFeishu, checkCode("code", feishuErrors)},
}

// message is what one request carries, and the body of the JSON format.
type message struct {
	ID      events.ID `json:"id"` // the same in each retry
	Node    string    `json:"node"`
	Events  []event   `json:"events"`
	Dropped int       `json:"dropped"` // since the previous message
}

func newMessage(node string, list []event, dropped int) *message {
	return &message{ID: list[0].ID.And(uint64(len(list))), Node: node, Events: list, Dropped: dropped}
}

type request struct {
	body   []byte
	header map[string]string
	query  url.Values
}

type object = map[string]any

func requestWith(body any) request {
	encoded, _ := json.Marshal(body) // cannot fail for strings, numbers and current times
	return request{body: encoded}
}

func mac(key, text string) []byte {
	h := hmac.New(sha256.New, []byte(key))
	h.Write([]byte(text))
	return h.Sum(nil)
}

func encodeJSON(m *message, secret string, now time.Time) request {
	r, timestamp := requestWith(m), strconv.FormatInt(now.Unix(), 10)
	r.header = map[string]string{"Nactor-Timestamp": timestamp}
	if secret != "" {
		r.header["Nactor-Signature"] = "sha256=" + hex.EncodeToString(mac(secret, timestamp+"."+string(r.body)))
	}
	return r
}

// encodeSlack uses plain_text blocks, which Slack does not parse. The text is for notifications.
func encodeSlack(m *message, _ string, _ time.Time) request {
	var blocks []object
	paragraphs := m.paragraphs()
	for _, p := range paragraphs {
		blocks = append(blocks, object{"type": "section", "text": object{"type": "plain_text", "text": p, "emoji": false}})
	}
	title, _, _ := strings.Cut(paragraphs[0], "\n")
	return requestWith(object{"text": title, "blocks": blocks})
}

func encodeDingTalk(m *message, secret string, now time.Time) request {
	r := requestWith(object{"msgtype": "text", "text": object{"content": m.text()}})
	if secret != "" {
		timestamp := strconv.FormatInt(now.UnixMilli(), 10)
		sign := base64.StdEncoding.EncodeToString(mac(secret, timestamp+"\n"+secret))
		r.query = url.Values{"timestamp": {timestamp}, "sign": {sign}}
	}
	return r
}

func encodeFeishu(m *message, secret string, now time.Time) request {
	body := object{"msg_type": "text", "content": object{"text": m.text()}}
	if secret != "" {
		timestamp := strconv.FormatInt(now.Unix(), 10)
		body["timestamp"] = timestamp
		body["sign"] = base64.StdEncoding.EncodeToString(mac(timestamp+"\n"+secret, "")) // the key, not the text
	}
	return requestWith(body)
}

// dingTalkBlocked lasts ten minutes.
var dingTalkBlocked = failure{"the rate limit was exceeded", true, 10 * time.Minute}

var dingTalkErrors = map[int]failure{
	-1:     {reason: "the provider is busy", temporary: true},
	130101: dingTalkBlocked,
	410100: dingTalkBlocked,
	300005: {reason: "the URL's access token is unknown"},
	310000: {reason: "check the secret, this node's clock, and the robot's keywords and allowed IP addresses"},
}

var feishuErrors = map[int]failure{
	11232: {reason: "the rate limit was exceeded", temporary: true},
	19021: {reason: "check the secret and this node's clock"},
	19022: {reason: "this node's IP address is not allowed"},
	19024: {reason: "the bot requires a keyword: add Nactor"},
}

// checkCode returns a check of responses that have an error code in a field, 0 for success.
func checkCode(field string, known map[int]failure) func([]byte) *failure {
	return func(body []byte) *failure {
		var fields map[string]json.RawMessage
		var code int
		if json.Unmarshal(body, &fields) != nil || json.Unmarshal(fields[field], &code) != nil {
			return &failure{reason: "the response has no " + field + ": check the URL and the format"}
		}
		if code == 0 {
			return nil
		}
		f := known[code]
		f.reason = fmt.Sprintf("the target returned %s %d: %s", field, code, cmp.Or(f.reason, "see the provider's documentation"))
		return &f
	}
}
