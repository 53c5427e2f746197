package distro

import "testing"

func TestRaftAddressOfIPv6Member(t *testing.T) {
	for address, want := range map[string]string{"[::1]:9000": "[::1]:8000", "[fd00:0:0:0:0:0:0:1]": "[fd00:0:0:0:0:0:0:1]:7848"} {
		if got := MemberAt(address).RaftAddress(); got != want {
			t.Errorf("%s has the raft address %s, want %s", address, got, want)
		}
	}
}
