package settings

import (
	"reflect"
	"strings"
	"testing"

	"nactor/internal/webhook"
)

func TestWebhooks(t *testing.T) {
	home := homeWithProperties(t, "nactor.webhook.url = https://oapi.dingtalk.com/robot/send?access_token=t \r\n"+
		"nactor.webhook.secret=s\r\nnactor.webhook.kinds.1=service, node.lost\r\nnactor.webhook.namespaces.1=public, prod，Team A,\r\n")
	c := mustLoad(t, Options{Home: home, Mode: "standalone", Environ: []string{"NACTOR_WEBHOOK_URL_1=http://localhost/in"}})
	want := []webhook.Target{
		{
			Name: "webhook", URL: "https://oapi.dingtalk.com/robot/send?access_token=t", Secret: "s",
			Format: webhook.DingTalk, Namespaces: []string{},
		},
		{
			Name: "webhook.1", URL: "http://localhost/in", Format: webhook.JSON, Namespaces: []string{"public", "prod", "Team A"},
			Kinds: []webhook.Kind{webhook.ServiceUnavailable, webhook.ServiceRecovered, webhook.NodeLost},
		},
	}
	if !reflect.DeepEqual(c.Webhooks, want) || len(c.Warnings) > 0 {
		t.Errorf("%+v, warnings %q", c.Webhooks, c.Warnings)
	}
}

func TestWebhookConsoleURL(t *testing.T) {
	for set, want := range map[string]string{
		"server.port=8848":                                       "",
		keyOIDCExternalURL + "=https://a/nacos":                  "https://a/nacos/",
		keyWebhookConsoleURL + "=http://a:1/nacos/index.html#/b": "http://a:1/nacos/",
	} {
		if got := mustLoad(t, Options{Home: t.TempDir(), Mode: "standalone", Set: []string{set}}).WebhookConsoleURL; got != want {
			t.Errorf("%s: got %q, want %q", set, got, want)
		}
	}
}

func TestInvalidWebhooks(t *testing.T) {
	for _, set := range []string{"url=example.org/s3cret", "url.2=https://example.org/%s3cret", "format=teams", "kinds=services", "console-url=a:1"} {
		_, err := Load(Options{Home: t.TempDir(), Environ: []string{}, Set: []string{"nactor.webhook.url=http://localhost", "nactor.webhook." + set}})
		name, _, _ := strings.Cut(set, "=")
		if err == nil || !strings.Contains(err.Error(), "nactor.webhook."+name) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: %v", set, err)
		}
	}
}

func TestDescribeHidesSecrets(t *testing.T) {
	o := Options{Home: t.TempDir(), Set: []string{"server.port=${PORT}"}, Environ: []string{"PORT=9000"}}
	hidden := []string{
		keyDBURL + ".0", keyDBPassword + ".1", keyDBPoolInit, keyTokenSecret, keyTokenSecret20, keyIdentityValue, keyAdminPassword,
		keyLDAPPassword, keyOIDCSecret, keySSLKey, keySSLKeyPassword, keyClusterKey, keyEncryptKey, keyWebhookURL + ".3", keyWebhookSecret,
	}
	for _, key := range hidden {
		o.Set = append(o.Set, key+"=s3cret")
	}
	p, err := LoadProperties(o)
	if err != nil {
		t.Fatal(err)
	}
	text, secrets := p.Describe()
	if strings.Contains(text, "s3cret") || strings.Count(text, "(hidden)") != len(hidden) || len(secrets) == 0 {
		t.Error(text)
	}
	if !strings.Contains(text, "server.port = ${PORT}  # --set") {
		t.Error(text)
	}
}

func TestEmptyWebhookSecretWarns(t *testing.T) {
	for variable, properties := range map[string]string{
		"HOOK":                  "nactor.webhook.url.1=http://localhost\nnactor.webhook.secret.1=${HOOK}",
		"NACTOR_WEBHOOK_SECRET": "nactor.webhook.url=http://localhost",
	} {
		c := mustLoad(t, Options{Home: homeWithProperties(t, properties), Mode: "standalone", Environ: []string{variable + "="}})
		if len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], variable+", so messages are not signed") {
			t.Errorf("%s: got the warnings %q", variable, c.Warnings)
		}
	}
}
