package distro

import (
	"crypto/md5"
	"encoding/hex"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"

	"nactor/internal/naming/wire"
)

// Checksum returns the checksum that Java nodes use to compare a service's instance list. It does
// not cover the time of the last heartbeat.
func Checksum(list []Instance) string {
	type entry struct {
		order []uint16
		in    *Instance
	}
	sorted := make([]entry, len(list))
	for i := range list {
		in := &list[i]
		s := Address(in) + ":unknown:" + in.Cluster + "_" + javaDouble(in.Weight) + "_" + strconv.FormatBool(in.Healthy) +
			"_" + strconv.FormatBool(in.IsMarked()) + "_" + in.Cluster
		sorted[i] = entry{utf16.Encode([]rune(s)), in} // Java compares UTF-16 code units
	}
	slices.SortStableFunc(sorted, func(a, b entry) int { return slices.Compare(a.order, b.order) })

	var b strings.Builder
	for _, e := range sorted {
		in := e.in
		b.WriteString(Address(in) + "_" + javaDouble(in.Weight) + "_" + strconv.FormatBool(in.Healthy) +
			"_" + strconv.FormatBool(in.Enabled) + "_" + in.Cluster + "_")
		for _, k := range slices.Sorted(maps.Keys(in.Metadata)) {
			b.WriteString(k + ":" + in.Metadata[k] + ",")
		}
		b.WriteByte(',')
	}
	sum := md5.Sum([]byte(b.String()))
	return hex.EncodeToString(sum[:])
}

// Address returns ip:port, by which Java nodes identify the instance.
func Address(in *Instance) string { return address(in.IP, in.Port) }

func address(ip string, port int) string {
	if port == 0 {
		return ip
	}
	return ip + ":" + strconv.Itoa(port)
}

func javaDouble(f float64) string { return string(wire.AppendDouble(nil, f)) }
