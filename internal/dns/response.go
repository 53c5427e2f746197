package dns

import "github.com/miekg/dns"

// response is a message with the memory for its records and its wire format. The UDP reader reuses it,
// because garbage costs more with a large registry than with a small registry.
type response struct {
	dns.Msg
	a      []dns.A
	aaaa   []dns.AAAA
	srv    []dns.SRV
	packed []byte
}

// reset makes the response an empty reply to a query.
func (r *response) reset(query *dns.Msg) {
	r.Msg = dns.Msg{Answer: r.Answer[:0], Extra: r.Extra[:0]}
	r.a, r.aaaa, r.srv = r.a[:0], r.aaaa[:0], r.srv[:0]
	r.SetReply(query)
}

// place appends a record to a list, and returns its address there.
func place[T any](list *[]T, record T) *T {
	*list = append(*list, record)
	return &(*list)[len(*list)-1]
}
