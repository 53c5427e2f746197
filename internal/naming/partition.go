package naming

// Partitions is the number of partitions that services are divided into. A partition has one owner
// and moves as a whole.
const Partitions = 1024

// PartitionOf returns the partition of a grain identity. All identities that are not services share
// one partition.
func PartitionOf(identity string) int {
	key, _ := ParseIdentity(identity)
	return key.Partition()
}

// Hash returns the 64-bit FNV-1a hash of the concatenated parts. It must not change: nodes exchange
// values derived from it.
func Hash(parts ...string) uint64 {
	h := uint64(14695981039346656037)
	for _, s := range parts {
		for i := range len(s) {
			h = (h ^ uint64(s[i])) * 1099511628211
		}
	}
	return h
}

// Mix scrambles the bits of x with the splitmix64 finalizer. The low bits of [Hash] are poorly
// distributed.
func Mix(x uint64) uint64 {
	x ^= x >> 30
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 27
	x *= 0x94d049bb133111eb
	return x ^ x>>31
}
