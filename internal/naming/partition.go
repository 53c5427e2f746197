package naming

// Partitions is how many shares the services are divided into. A share has one owner and
// moves as a whole.
const Partitions = 1024

// PartitionOf returns the share that the grain of an identity belongs to. All that are no services belong to one.
func PartitionOf(identity string) int {
	key, _ := ParseIdentity(identity)
	return key.Partition()
}

// Hash returns the FNV-1a hash, 64 bits, of some texts behind each other. Nodes tell each other what
// follows from it.
func Hash(texts ...string) uint64 {
	h := uint64(14695981039346656037)
	for _, s := range texts {
		for i := range len(s) {
			h = (h ^ uint64(s[i])) * 1099511628211
		}
	}
	return h
}

// Mix spreads the bits of a number (the finalizer of splitmix64): [Hash] spreads its low bits badly.
func Mix(x uint64) uint64 {
	x ^= x >> 30
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 27
	x *= 0x94d049bb133111eb
	return x ^ x>>31
}
