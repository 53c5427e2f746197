//go:build linux

package machine

import (
	"net"
	"os"
	"testing"

	"nactor/internal/settings"
)

func TestDNSPortMustBeFreeOrJavas(t *testing.T) {
	taken, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	port := taken.LocalAddr().(*net.UDPAddr).Port
	for name, tt := range map[string]struct {
		java, port int
		wantErr    bool
	}{
		"it is free":             {os.Getppid(), 0, false},
		"Java has it":            {os.Getpid(), port, false},
		"another program has it": {os.Getppid(), port, true},
	} {
		m := &Machine{Config: &settings.Config{}, JavaProc: &Process{PID: tt.java}}
		m.Config.DNS.Enabled, m.Config.DNS.BindAddress, m.Config.DNS.Port = true, "127.0.0.1", tt.port
		if err := m.CheckDNSPort(t.Context()); (err != nil) != tt.wantErr {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
