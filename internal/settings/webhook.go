package settings

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"nactor/internal/auth/oidc"
	"nactor/internal/webhook"
)

// maxWebhookIndex is the highest suffix of a target's settings.
const maxWebhookIndex = 9

// perWebhook are the settings that each target has.
var perWebhook = []string{keyWebhookURL, keyWebhookFormat, keyWebhookSecret, keyWebhookKinds, keyWebhookNamespaces}

// namesOf returns the names of a setting: its own, and those for further webhook targets.
func namesOf(key string) []string {
	names := []string{key}
	for i := 0; i <= maxWebhookIndex && slices.Contains(perWebhook, key); i++ {
		names = append(names, key+"."+strconv.Itoa(i))
	}
	return names
}

func isWebhookKey(name string) bool {
	return slices.ContainsFunc(perWebhook, func(key string) bool { return slices.Contains(namesOf(key), name) })
}

// webhooks reads the targets. Each is named by the suffix of its settings.
func (r *reader) webhooks() (targets []webhook.Target) {
	for _, urlKey := range namesOf(keyWebhookURL) {
		suffix := strings.TrimPrefix(urlKey, keyWebhookURL)
		u := readOr(r, urlKey, webhookURL, nil)
		if u == nil {
			for _, key := range perWebhook[1:] {
				if r.isSet(key + suffix) {
					r.warn(key+suffix, "has no effect without "+urlKey)
				}
			}
			continue
		}
		t := webhook.Target{
			Name: "webhook" + suffix, URL: u.String(), Secret: r.string(keyWebhookSecret + suffix),
			Format:     readOr(r, keyWebhookFormat+suffix, webhookFormat, webhook.FormatOf(u.Hostname())),
			Kinds:      readOr(r, keyWebhookKinds+suffix, webhookKinds, nil),
			Namespaces: webhookNamespaces(r.string(keyWebhookNamespaces + suffix)),
		}
		if (t.Format == webhook.Slack || t.Format == webhook.WeCom) && t.Secret != "" {
			r.warn(keyWebhookSecret+suffix, "has no effect: the webhooks of Slack and WeCom have no signature")
		}
		if variable := r.p.blankVariable(keyWebhookSecret + suffix); variable != "" && t.Secret == "" {
			r.warn(keyWebhookSecret+suffix, "comes from the empty variable "+variable+", so messages are not signed")
		}
		targets = append(targets, t)
	}
	return targets
}

// webhookNamespaces splits a list at commas only, also full-width ones: a name may have spaces.
func webhookNamespaces(text string) []string {
	list := strings.Split(strings.ReplaceAll(text, "，", ","), ",")
	for i := range list {
		list[i] = strings.TrimSpace(list[i])
	}
	return slices.DeleteFunc(list, func(entry string) bool { return entry == "" })
}

func (r *reader) webhookConsoleURL() string {
	external, _ := consoleURL(r.string(keyOIDCExternalURL)) // reported with the other OIDC settings
	return readOr(r, keyWebhookConsoleURL, consoleURL, external)
}

// consoleURL also takes the address of a page, as copied from a browser.
func consoleURL(text string) (string, error) {
	text, _, _ = strings.Cut(strings.TrimSpace(text), "#")
	base, ok := oidc.ParseBaseURL(strings.TrimSuffix(text, "index.html"))
	if !ok {
		return "", errors.New("is not the URL of the console, such as https://nacos.example.org/nacos/")
	}
	return base, nil
}

func webhookURL(text string) (*url.URL, error) {
	u, err := url.Parse(strings.TrimSpace(text))
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, errors.New("is not a URL that starts with https:// or http://")
	}
	return u, nil
}

func webhookFormat(text string) (webhook.Format, error) {
	format := webhook.Format(strings.ToLower(strings.TrimSpace(text)))
	if !format.Valid() {
		return "", errors.New("is not one of json, slack, dingtalk, feishu and wecom")
	}
	return format, nil
}

// webhookKinds parses a list of kinds and families, such as node.lost,service.
func webhookKinds(text string) (kinds []webhook.Kind, err error) {
	for name := range strings.FieldsSeq(strings.ReplaceAll(text, ",", " ")) {
		before := len(kinds)
		for _, kind := range webhook.Kinds() {
			if string(kind) == name || strings.HasPrefix(string(kind), name+".") {
				kinds = append(kinds, kind)
			}
		}
		if len(kinds) == before {
			return nil, fmt.Errorf("is not a list of these kinds: %s", webhook.Kinds())
		}
	}
	return kinds, nil
}
