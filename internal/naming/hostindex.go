package naming

import (
	"math"
	"math/bits"
	"sync/atomic"
)

// minIndexed is the size from which a binary search costs more cache misses than an index.
const minIndexed = 32

// hostIndex finds the instance at an ip:port in a large view. It is built once the view has had
// enough lookups to pay for it, so a service that keeps changing has none.
type hostIndex struct {
	lookups atomic.Int32
	slots   atomic.Pointer[[]uint16] // open addressing: 1 + the position of an instance, or 0
}

func hostHash(ip string, port int) uint64 { return Mix(Hash(ip) + uint64(port)) }

// narrow returns a part of all that has the instance at ip:port, if there is one. all must be the same
// in each call, with one instance for each ip:port.
func (x *hostIndex) narrow(all []*Instance, ip string, port int) []*Instance {
	if len(all) < minIndexed || len(all) > math.MaxUint16 {
		return all
	}
	built := x.slots.Load()
	if built == nil {
		if int(x.lookups.Add(1)) == len(all)/2 {
			x.slots.Store(new(indexHosts(all)))
		}
		return all
	}
	slots, mask := *built, uint64(len(*built)-1)
	for i := hostHash(ip, port); slots[i&mask] != 0; i++ {
		if at := slots[i&mask]; all[at-1].Port == port && all[at-1].IP == ip {
			return all[at-1 : at]
		}
	}
	return nil
}

func indexHosts(all []*Instance) []uint16 {
	slots := make([]uint16, 2<<bits.Len(uint(len(all))))
	mask := uint64(len(slots) - 1)
	for at, in := range all {
		i := hostHash(in.IP, in.Port)
		for slots[i&mask] != 0 {
			i++
		}
		slots[i&mask] = uint16(at + 1)
	}
	return slots
}
