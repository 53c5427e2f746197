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

// maxRequest bounds what a request of a Java node may be when it is unpacked.
const maxRequest = 512 << 20

// unpack returns the content of a request. Java says of contents that they are compressed and sends
// them as they are: so only the first bytes tell.
func unpack(body []byte) ([]byte, error) {
	if !bytes.HasPrefix(body, []byte{0x1f, 0x8b}) {
		return body, nil
	}
	z, err := gzip.NewReader(bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("unpack the request: %w", err)
	}
	b, err := io.ReadAll(io.LimitReader(z, maxRequest+1))
	if err == nil && len(b) > maxRequest {
		err = fmt.Errorf("it has more than %d bytes", maxRequest)
	}
	if err != nil {
		return nil, fmt.Errorf("unpack the request: %w", err)
	}
	return b, nil
}

// ParseChecksums reads PUT /v1/ns/distro/checksum: the [Checksum] of every list that the sender is
// responsible for.
func ParseChecksums(body []byte) (map[naming.Key]string, error) {
	b, err := unpack(body)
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

// ParseKeys reads GET /v1/ns/distro/datum: which lists the sender wants.
func ParseKeys(body []byte) ([]naming.Key, error) {
	var in struct{ Keys string }
	if err := json.Unmarshal(body, &in); err != nil {
		return nil, fmt.Errorf("read the names of lists: %w", err)
	}
	var keys []naming.Key
	for name := range strings.SplitSeq(in.Keys, ",") {
		if k, ok := parseDatumKey(name); ok {
			keys = append(keys, k)
		}
	}
	return keys, nil
}

// ParseStatus reads POST /v1/ns/service/status: a sum of every service that the sender is
// responsible for and that has instances. It covers health, persistent instances and what operators
// have set. How it is made does not matter here; it matters when it changes. from is the sender's
// ip:port.
func ParseStatus(body []byte) (from string, sums map[naming.Key]string, err error) {
	b, err := unpack(body)
	if err != nil {
		return "", nil, err
	}
	var in struct{ ClientIP, Statuses string }
	var statuses struct {
		NamespaceID          string
		ServiceName2Checksum map[string]string
	}
	if err := json.Unmarshal(b, &in); err != nil {
		return "", nil, fmt.Errorf("read the status of services: %w", err)
	}
	if err := json.Unmarshal([]byte(in.Statuses), &statuses); err != nil {
		return "", nil, fmt.Errorf("read the status of services: %w", err)
	}
	sums = make(map[naming.Key]string, len(statuses.ServiceName2Checksum))
	for grouped, sum := range statuses.ServiceName2Checksum {
		if k, ok := parseGrouped(statuses.NamespaceID, grouped); ok {
			sums[k] = sum
		}
	}
	return in.ClientIP, sums, nil
}

// ParseReport reads POST /v1/core/cluster/report: what a member says of itself.
func ParseReport(body []byte) (Member, error) {
	var m Member
	if err := json.Unmarshal(body, &m); err != nil {
		return Member{}, fmt.Errorf("read the report of a member: %w", err)
	}
	if strings.TrimSpace(m.IP) == "" || strings.TrimSpace(m.Address) == "" || m.Port <= 0 {
		return Member{}, fmt.Errorf("read the report of a member: it does not say where the member is")
	}
	return m, nil
}
