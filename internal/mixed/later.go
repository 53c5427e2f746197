package mixed

// A "later Nacos" runs the 2.x logic: it is a 2.0 that has switched, or any newer release. Nactor cannot
// copy its data, so it never gets the lead, and counts as a missing member.

// LaterNacosAdvice is for a cluster in which no Nactor node serves yet.
const LaterNacosAdvice = "Such a cluster cannot be replaced node by node: " +
	"with Java running on all machines, run nactor upgrade replace on each, or move applications with nactor bridge start; see docs/migration.md"

// DescribeLaterNacos says that a later Nacos runs at an address.
func DescribeLaterNacos(address, version string) string {
	return address + " is Nacos " + version + ", which already runs the 2.0 logic"
}

// LaterNacosProblem is [DescribeLaterNacos] with the advice.
func LaterNacosProblem(address, version string) string {
	return DescribeLaterNacos(address, version) + ". " + LaterNacosAdvice
}

// LaterNacosAt returns the version of the later Nacos at an address, or "" if there is none.
func (v *View) LaterNacosAt(address string) string {
	for _, p := range v.Observed.Peers() {
		if p.Address == address {
			return p.LaterNacos
		}
	}
	return ""
}

// LaterNacos returns the [LaterNacosProblem] of the first member that has one, or "".
func (v *View) LaterNacos() string {
	for _, p := range v.Observed.Peers() {
		if p.LaterNacos != "" {
			return LaterNacosProblem(p.Address, p.LaterNacos)
		}
	}
	return ""
}
