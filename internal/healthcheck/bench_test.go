package healthcheck

import (
	"context"
	"fmt"
	"net"
	"testing"

	"nactor/internal/naming"
)

func largeView(n int, ephemeral bool) *naming.View {
	v := view(nil)
	for i := range n {
		in := persistent(fmt.Sprintf("10.%03d.%03d.1", i/1000, i%1000), true)
		in.Ephemeral = ephemeral
		v.Instances = append(v.Instances, in)
	}
	return v
}

// Measures Watch with an unchanged view of 10,000 instances.
func BenchmarkWatch(b *testing.B) {
	for _, ephemeral := range []bool{false, true} {
		b.Run(fmt.Sprintf("ephemeral=%v", ephemeral), func(b *testing.B) {
			w := start(b, Config{})
			v := largeView(10000, ephemeral)
			w.Watch(v)
			b.ReportAllocs()
			for b.Loop() {
				w.Watch(v)
			}
		})
	}
}

// Measures the prober's overhead per check with 10,000 watched instances, without the network.
func BenchmarkCheck(b *testing.B) {
	p := New(Config{
		Switches: naming.DefaultSwitches,
		Report:   func(context.Context, naming.Key, naming.SetHealth) error { return nil },
		Dial:     func(context.Context, string, string) (net.Conn, error) { return eofConn{}, nil },
	})
	defer p.Stop()
	p.Watch(largeView(10000, false))
	b.ReportAllocs()
	for b.Loop() {
		p.mu.Lock()
		t := p.due.first()
		p.due.remove(t)
		p.mu.Unlock()
		p.check(t)
	}
}

// Measures one check over loopback, including the server side.
func BenchmarkNetwork(b *testing.B) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			c.Close()
		}
	}()
	p := New(Config{AllowThisHost: true, Switches: naming.DefaultSwitches, Report: func(context.Context, naming.Key, naming.SetHealth) error { return nil }})
	defer p.Stop()
	a := addrOf(l.Addr())
	b.ReportAllocs()
	for b.Loop() {
		if out := p.probe(defaultPlan, a); out.result != passed {
			b.Fatal(out)
		}
	}
	l.Close()
	<-done
}
