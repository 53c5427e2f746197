package cutover

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/sys/firewall"
)

// slowFirewall takes some time to extend a rule.
type slowFirewall struct {
	delay   time.Duration
	flushed error
}

func (*slowFirewall) Raise(_ firewall.Fence, limit time.Duration) (time.Time, error) {
	return time.Now().Add(limit), nil
}

func (s *slowFirewall) Extend(f firewall.Fence, limit time.Duration) (time.Time, error) {
	time.Sleep(s.delay)
	return s.Raise(f, limit)
}

func (s *slowFirewall) Intact(string) error { return s.flushed }
func (*slowFirewall) Remove(string) error   { return nil }

// Java may have acknowledged writes during a gap, so no extension may hide the gap.
func TestFenceHoldsOnlyWithoutAGap(t *testing.T) {
	flushed := errors.New("flushed")
	for name, tt := range map[string]struct {
		extendAfter time.Duration
		tool        slowFirewall
		want        error
	}{
		"extended in time":       {extendAfter: fenceLimit - time.Second},
		"extended too late":      {extendAfter: fenceLimit + time.Millisecond, want: errFenceExpired},
		"expired while extended": {extendAfter: fenceLimit - time.Second, tool: slowFirewall{delay: 2 * time.Second}, want: errFenceExpired},
		"flushed":                {tool: slowFirewall{flushed: flushed}, want: flushed},
	} {
		synctest.Test(t, func(t *testing.T) {
			var f fence
			if err := f.raise(&tt.tool, firewall.Fence{}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(tt.extendAfter)
			f.extend()
			time.Sleep(2 * time.Second)
			if err := f.check(0); !errors.Is(err, tt.want) {
				t.Errorf("%s: got %v, want %v", name, err, tt.want)
			}
		})
	}
}
