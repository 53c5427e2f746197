package socket

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// scanning limits the lookups to one core. Each reads a line for every socket of the machine.
var scanning sync.Mutex

// SameUser reports whether the peer of a connection within this machine runs as root or as this
// process's user. It reports false if the peer has closed its socket, or is on another machine.
func SameUser(local, peer netip.AddrPort) bool {
	scanning.Lock()
	defer scanning.Unlock()
	uid, found := 0, false
	if peer.Addr().Unmap().Is4() {
		uid, found = findOwner("tcp", tableAddr(peer, 4)+" "+tableAddr(local, 4))
	}
	if !found { // Java uses IPv6 sockets for IPv4 addresses too
		uid, found = findOwner("tcp6", tableAddr(peer, 16)+" "+tableAddr(local, 16))
	}
	return found && (uid == 0 || (uid == os.Geteuid() && !sharedID()))
}

// sharedID reports whether the kernel shows other users under the ID of this process's user.
var sharedID = sync.OnceValue(func() bool {
	uidMap, _ := os.ReadFile("/proc/self/uid_map")             // absent without user namespaces
	overflow, _ := os.ReadFile("/proc/sys/kernel/overflowuid") // systemd's ProcSubset=pid hides it
	return showsUnmapped(os.Geteuid(), string(uidMap), string(overflow))
})

// showsUnmapped reports whether an ID stands for the users that a user namespace does not map.
func showsUnmapped(uid int, uidMap, overflow string) bool {
	mapsAll := uidMap == "" || slices.Equal(strings.Fields(uidMap), []string{"0", "0", "4294967295"})
	return !mapsAll && strconv.Itoa(uid) == cmp.Or(strings.TrimSpace(overflow), "65534")
}

// findOwner returns the user of the open socket with the given ends in one of the kernel's tables.
func findOwner(table, ends string) (uid int, found bool) {
	f, err := os.Open("/proc/self/net/" + table) // systemd's ProcSubset=pid hides /proc/net
	if err != nil {
		return 0, false
	}
	defer f.Close()
	const uidField, inodeField = 7, 9
	want := []byte(": " + ends + " ")
	for lines := bufio.NewScanner(f); lines.Scan(); {
		if !bytes.Contains(lines.Bytes(), want) {
			continue
		}
		// A socket that its process has closed has no inode, and is listed as root's.
		if fields := bytes.Fields(lines.Bytes()); len(fields) > inodeField && string(fields[inodeField]) != "0" {
			uid, err := strconv.Atoi(string(fields[uidField]))
			return uid, err == nil
		}
	}
	return 0, false
}

// tableAddr formats an address of 4 or 16 bytes as the tables do: in words of the machine's byte order.
func tableAddr(a netip.AddrPort, size int) string {
	ip := a.Addr().As16()
	var text []byte
	for word := range slices.Chunk(ip[len(ip)-size:], 4) {
		text = fmt.Appendf(text, "%08X", binary.NativeEndian.Uint32(word))
	}
	return fmt.Sprintf("%s:%04X", text, a.Port())
}
