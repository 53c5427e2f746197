package javahome

import "testing"

func TestReadSwitches(t *testing.T) {
	home := t.TempDir()
	if s, err := ReadSwitches(home); err != nil || !s.HealthCheckEnabled {
		t.Errorf("without a file: got %+v, %v, want the defaults", s, err)
	}
	if err := WriteSwitches(home, []byte(`{"healthCheckEnabled": false}`)); err != nil {
		t.Fatal(err)
	}
	if s, err := ReadSwitches(home); err != nil || s.HealthCheckEnabled || !s.PushEnabled {
		t.Errorf("got %+v, %v, want only the health checks off", s, err)
	}
}
