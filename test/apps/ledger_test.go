//go:build full && linux

package apps

import (
	"context"
	"fmt"
	"net/url"
	"sync"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/clienttest"
	"nactor/test/harness/proctest"
)

// The fleet's writers are too slow to hit the last moment before a switch. So each API also has a ledger: a
// service of persistent instances that are registered once, and of which every other is deregistered later.

// ledgerInterval makes three ledgers 20 writes a second.
const ledgerInterval = 150 * time.Millisecond

type ledger struct {
	service
	write  func(ip, state string) error
	writes int
}

// ledgers returns one for each API that a version of Nacos has for persistent instances.
func (f *fleet) ledgers(name string, version naming.NacosVersion) (all []*ledger) {
	add := func(api string, write func(service, ip, state string) error) {
		l := &ledger{service: service{name: name + "-" + api, instances: map[string]*entry{}}}
		l.write = func(ip, state string) error { return write(l.name, ip, state) }
		all = append(all, l)
	}
	overHTTP := func(api string) {
		add(api, func(service, ip, state string) error {
			params := url.Values{"serviceName": {service}, "ip": {ip}, "port": {fmt.Sprint(f.port)}, "ephemeral": {"false"},
				"metadata": {`{"zone":"a"}`}, "accessToken": {f.servers.token}}
			_, err := send(map[string]string{plain: "POST", unlisted: "DELETE"}[state], "http://"+f.anyNode()+"/nacos/"+api+"/ns/instance?"+params.Encode())
			return err
		})
	}
	if version.AtLeast(2, 0) {
		overHTTP("v1")
	}
	if version.AtLeast(2, 2) {
		overHTTP("v2")
	}
	if version.AtLeast(2, 3) {
		add("grpc", func(service, ip, state string) error {
			_, err := f.provider.Do(clienttest.Args{Op: map[string]string{plain: "register", unlisted: "deregister"}[state], Service: service,
				IP: ip, Port: f.port, Cluster: "DEFAULT", Weight: 1, Metadata: map[string]string{"zone": "a"}, Enabled: true})
			return err
		})
	}
	return all
}

// keep writes until stop is closed. It repeats each write until that is acknowledged.
func (l *ledger) keep(ctx context.Context, stop <-chan struct{}) {
	const lifetime = 21 // in registrations
	ipOf := func(i int) string { return fmt.Sprintf("127.2.%d.%d", i/250, 1+i%250) }
	tick := time.Tick(ledgerInterval)
	set := func(e *entry, state string) bool {
		select {
		case <-stop:
			return false
		case <-tick:
		}
		l.writes++
		return e.update(ctx, func(string) string { return state }) == nil
	}
	for i := 0; ; i++ {
		if !set(l.add(persistent, ipOf(i), func(state string) error { return l.write(ipOf(i), state) }), plain) {
			return
		}
		if i >= lifetime && i%2 == 0 && !set(l.instances[ipOf(i-lifetime)], unlisted) {
			return
		}
	}
}

// keepLedgers writes during an action. The returned function adds the writes to the journal, and finds the lost ones.
func (f *fleet) keepLedgers(t *testing.T, all []*ledger, action func(*testing.T)) (audit func() []mismatch) {
	var writers sync.WaitGroup
	stop := make(chan struct{})
	for _, l := range all {
		writers.Go(func() { l.keep(t.Context(), stop) })
	}
	t.Cleanup(writers.Wait)
	defer close(stop)
	action(t)
	return func() (lost []mismatch) {
		writers.Wait()
		for _, l := range all {
			t.Logf("%s got %d writes", l.name, l.writes)
			for range l.writes {
				f.journal.addWrite(persistent, 0)
			}
			proctest.Eventually(t, proctest.Timeout, "a node lists "+l.name, func() error {
				list, err := f.query(f.anyNode(), &l.service)
				lost = append(lost, list.wrong...)
				return err
			})
		}
		return lost
	}
}
