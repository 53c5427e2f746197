package distro

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"nactor/internal/naming"
)

// maxRequestSize limits the decompressed size of a Java node's request.
const maxRequestSize = 512 << 20

// decompress gunzips body if it starts with gzip's magic number. Content-Encoding cannot be
// trusted: Java declares gzip for bodies that it sends uncompressed.
func decompress(body []byte) ([]byte, error) {
	if !bytes.HasPrefix(body, []byte{0x1f, 0x8b}) {
		return body, nil
	}
	z, err := gzip.NewReader(bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("decompress request: %w", err)
	}
	b, err := io.ReadAll(io.LimitReader(z, maxRequestSize+1))
	if err == nil && len(b) > maxRequestSize {
		err = fmt.Errorf("body exceeds %d bytes", maxRequestSize)
	}
	if err != nil {
		return nil, fmt.Errorf("decompress request: %w", err)
	}
	return b, nil
}

// ParseChecksums parses the body of PUT /v1/ns/distro/checksum: the [Checksum] of every list that
// the sender owns.
func ParseChecksums(body []byte) (map[naming.Key]string, error) {
	b, err := decompress(body)
	if err != nil {
		return nil, err
	}
	var in map[string]string
	if err := json.Unmarshal(b, &in); err != nil {
		return nil, fmt.Errorf("read checksums: %w", err)
	}
	sums := make(map[naming.Key]string, len(in))
	for name, sum := range in {
		if k, ok := parseDatumKey(name); ok {
			sums[k] = sum
		}
	}
	return sums, nil
}

// ParseKeys parses the body of GET /v1/ns/distro/datum: the services that the sender requests.
func ParseKeys(body []byte) ([]naming.Key, error) {
	var in struct{ Keys string }
	if err := json.Unmarshal(body, &in); err != nil {
		return nil, fmt.Errorf("read datum keys: %w", err)
	}
	var keys []naming.Key
	for name := range strings.SplitSeq(in.Keys, ",") {
		if k, ok := parseDatumKey(name); ok {
			keys = append(keys, k)
		}
	}
	return keys, nil
}

// ParseStatus parses the body of POST /v1/ns/service/status: a checksum for every non-empty service
// that the sender owns. The checksum covers health, persistent instances and service settings. It
// is opaque to Nactor, which only watches for changes. from is the sender's ip:port.
func ParseStatus(body []byte) (from string, sums map[naming.Key]string, err error) {
	b, err := decompress(body)
	if err != nil {
		return "", nil, err
	}
	var in struct{ ClientIP, Statuses string }
	var statuses struct {
		NamespaceID          string
		ServiceName2Checksum map[string]string
	}
	if err := json.Unmarshal(b, &in); err != nil {
		return "", nil, fmt.Errorf("read service status: %w", err)
	}
	if err := json.Unmarshal([]byte(in.Statuses), &statuses); err != nil {
		return "", nil, fmt.Errorf("read service status: %w", err)
	}
	sums = make(map[naming.Key]string, len(statuses.ServiceName2Checksum))
	for grouped, sum := range statuses.ServiceName2Checksum {
		if k, ok := parseGrouped(statuses.NamespaceID, grouped); ok {
			sums[k] = sum
		}
	}
	return in.ClientIP, sums, nil
}
