package http

import (
	"hash/maphash"
	"sync/atomic"

	"nactor/internal/naming"
)

func (r *request) metadata() naming.Metadata {
	if m, ok := r.s.metadata.get(r.optional("metadata")); ok {
		return m
	}
	s := r.optionalText("metadata")
	if s == "" || r.err != nil {
		return naming.Metadata{}
	}
	m, err := naming.ParseMetadata(s)
	if err == nil {
		err = naming.CheckMetadata(m)
	}
	r.setErrIf(withCode(codeMetadataError, err))
	if err == nil {
		r.s.metadata.put(s, m)
	}
	return m
}

// metadataCache interns recently parsed metadata. The instances of an application, and often of all
// applications, have identical metadata, so it is parsed once and its memory is shared.
type metadataCache [256]atomic.Pointer[cachedMetadata]

type cachedMetadata struct {
	text string
	naming.Metadata
}

// maxCachedMetadata is the length of the longest input that is cached.
const maxCachedMetadata = 1 << 10

var metadataSeed = maphash.MakeSeed()

func (s *metadataCache) get(text []byte) (naming.Metadata, bool) {
	if len(text) == 0 || len(text) > maxCachedMetadata {
		return naming.Metadata{}, false
	}
	if entry := s[maphash.Bytes(metadataSeed, text)%uint64(len(s))].Load(); entry != nil && entry.text == string(text) {
		return entry.Metadata, true
	}
	return naming.Metadata{}, false
}

func (s *metadataCache) put(text string, m naming.Metadata) {
	if len(text) <= maxCachedMetadata {
		s[maphash.String(metadataSeed, text)%uint64(len(s))].Store(&cachedMetadata{text, m})
	}
}
