package records

import (
	"bytes"
	"fmt"
	"testing"

	"go.etcd.io/bbolt"

	"nactor/internal/auth"
	"nactor/internal/auth/authtest"
	"nactor/internal/configs"
	"nactor/internal/naming"
	"nactor/persistence/file"
	"nactor/persistence/storetest"
)

// Fields that a later release added to a record survive a rewrite by this release.
func TestUnknownFieldsSurvive(t *testing.T) {
	log := open(t, t.TempDir())
	settings, store := settings(t, log), NewConfigStore(log)
	accounts, err := OpenAccounts(log)
	if err != nil {
		t.Fatal(err)
	}
	name := configs.Name{Key: configs.NewKey("", "G", "a")}
	ctx := t.Context()
	write := func(i int) {
		t.Helper()
		changes, err := Plan([]naming.Record{storetest.Service(storetest.Key, i), storetest.Instance(storetest.Key, 1), storetest.Override(storetest.Key, 1)})
		if err == nil {
			err = submit(t.Context(), log, file.Batch{Changes: changes})
		}
		if err != nil {
			t.Fatal(err)
		}
		if err := settings.SetSwitch(ctx, "healthCheckTimes", fmt.Sprint(i), false); err != nil {
			t.Fatal(err)
		}
		if err := store.UpdateCapacity(ctx, configs.Scope{Group: "G"}, func(c *configs.Capacity) { *c = configs.Capacity{Quota: i} }); err != nil {
			t.Fatal(err)
		}
		if err := store.Change(ctx, []configs.Name{name}, func([]*configs.Config) (configs.Changes, error) {
			return configs.Changes{Write: []*configs.Config{{Name: name, Content: fmt.Sprint("a\nb", i)}}}, nil
		}); err != nil {
			t.Fatal(err)
		}
	}
	write(1)
	if _, err := settings.CreateNamespace(ctx, naming.Namespace{ID: "dev", Name: "1"}); err != nil {
		t.Fatal(err)
	}
	ann := authtest.User(t, "ann", "secret")
	if err := accounts.Change(ctx, auth.CreateUser{User: ann}); err != nil {
		t.Fatal(err)
	}

	// Add fields as a later release would.
	rewrite(t, log, file.BucketServices, []byte(storetest.Key.String()), `"threshold"`, `"later":{"a":1},"threshold"`, `"name":"d"`, `"later":12345678901234567890,"name":"d"`, `"type":"HTTP"`, `"later":true,"type":"HTTP"`)
	addr := addrKey(storetest.Key.String(), storetest.Instance(storetest.Key, 1).Addr)
	for _, bucket := range [][]byte{file.BucketInstances, file.BucketOverrides} {
		rewrite(t, log, bucket, addr, `"weight"`, `"later":"x","weight"`)
	}
	rewrite(t, log, file.BucketNamespaces, []byte("dev"), `{`, `{"later":1,`)
	rewrite(t, log, file.BucketSettings, file.KeySwitches, `{`, `{"later":1,`)
	rewrite(t, log, file.BucketSettings, capacityKey(configs.Scope{Group: "G"}), `{`, `{"later":1,`)
	rewrite(t, log, file.BucketSettings, configKey(name), `{`, `{"later":1,`)
	value, version, err := log.Document(accountsDocument)
	if err != nil {
		t.Fatal(err)
	}
	value = bytes.Replace(value, []byte(`"username":"ann"`), []byte(`"later":1,"username":"ann"`), 1)
	if _, err := log.PutDocument(ctx, accountsDocument, version, value); err != nil {
		t.Fatal(err)
	}

	write(2)
	if err := settings.UpdateNamespace(ctx, naming.Namespace{ID: "dev", Name: "2"}); err != nil {
		t.Fatal(err)
	}
	ann.Hash = authtest.User(t, "ann", "other").Hash
	if err := accounts.Change(ctx, auth.SetPassword{User: ann}); err != nil {
		t.Fatal(err)
	}

	want := func(what string, text []byte, fields ...string) {
		t.Helper()
		for _, f := range fields {
			if !bytes.Contains(text, []byte(f)) {
				t.Errorf("%s lacks %s: %s", what, f, text)
			}
		}
	}
	want("the service", payloadOf(t, log, file.BucketServices, []byte(storetest.Key.String())), `"later":{"a":1}`, `"later":12345678901234567890`, `"later":true`, `"a":"2"`)
	want("the instance", payloadOf(t, log, file.BucketInstances, addr), `"later":"x"`)
	want("the override", payloadOf(t, log, file.BucketOverrides, addr), `"later":"x"`)
	want("the namespace", payloadOf(t, log, file.BucketNamespaces, []byte("dev")), `"later":1`, `"name":"2"`)
	want("the switches", payloadOf(t, log, file.BucketSettings, file.KeySwitches), `"later":1`, `"checkTimes":2`)
	want("the limits", payloadOf(t, log, file.BucketSettings, capacityKey(configs.Scope{Group: "G"})), `"later":1`, `"quota":2`)
	want("the config", payloadOf(t, log, file.BucketSettings, configKey(name)), `"later":1`, "}\na\nb2")
	value, _, err = log.Document(accountsDocument)
	if err != nil {
		t.Fatal(err)
	}
	want("the user", value, `"later":1`, ann.Hash)
	if c, err := store.Get(name); err != nil || c.Content != "a\nb2" {
		t.Errorf("%+v %v", c, err)
	}
}

// payloadOf returns a record's stored payload.
func payloadOf(t *testing.T, log Log, bucket, key []byte) (payload []byte) {
	t.Helper()
	if err := log.View(func(tx *bbolt.Tx) error {
		p, err := file.Unseal(bucket, key, tx.Bucket(bucket).Get(key))
		payload = bytes.Clone(p)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return payload
}

// rewrite replaces strings in a record, each once.
func rewrite(t *testing.T, log Log, bucket, key []byte, oldnew ...string) {
	t.Helper()
	before := payloadOf(t, log, bucket, key)
	after := before
	for i := 0; i < len(oldnew); i += 2 {
		if !bytes.Contains(after, []byte(oldnew[i])) {
			t.Fatalf("%s has no %s", after, oldnew[i])
		}
		after = bytes.Replace(after, []byte(oldnew[i]), []byte(oldnew[i+1]), 1)
	}
	if err := submit(t.Context(), log, file.Batch{Changes: []file.Change{{Bucket: bucket, Key: key, Payload: after}}}); err != nil {
		t.Fatal(err)
	}
}
