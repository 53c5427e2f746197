package http

import (
	"hash/maphash"
	"sync/atomic"

	"nactor/internal/naming"
)

func (r *request) metadata() naming.Metadata {
	if m, ok := r.s.metadata.find(r.optional("metadata")); ok {
		return m
	}
	s := r.textOf("metadata")
	if s == "" || r.err != nil {
		return nil
	}
	m, err := naming.ParseMetadata(s)
	if err == nil {
		err = naming.CheckMetadata(m)
	}
	r.faultIf(withCode(metadataError, err))
	if err == nil {
		r.s.metadata.keep(s, m)
	}
	return m
}

// sharedMetadata has metadata that was read lately. The instances of an application have the same, often those of all
// applications: they share its memory, and it is read once.
type sharedMetadata [256]atomic.Pointer[readMetadata]

type readMetadata struct {
	text string
	naming.Metadata
}

// maxShared bounds the length of a text that is kept.
const maxShared = 1 << 10

var metadataSeed = maphash.MakeSeed()

func (s *sharedMetadata) find(text []byte) (naming.Metadata, bool) {
	if len(text) == 0 || len(text) > maxShared {
		return nil, false
	}
	if kept := s[maphash.Bytes(metadataSeed, text)%uint64(len(s))].Load(); kept != nil && kept.text == string(text) {
		return kept.Metadata, true
	}
	return nil, false
}

func (s *sharedMetadata) keep(text string, m naming.Metadata) {
	if len(text) <= maxShared {
		s[maphash.String(metadataSeed, text)%uint64(len(s))].Store(&readMetadata{text, m})
	}
}
