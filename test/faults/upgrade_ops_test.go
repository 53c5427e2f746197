//go:build (ci || full) && linux

package faults

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"nactor/test/harness/loadtest"
)

// explanation is a node's report on the state of the upgrade.
type explanation struct {
	Mode        string
	Epoch       int
	DoubleWrite bool
	DecidedAt   string
	Cause       string
	Phase       string
	WaitsFor    []string
	Members     []struct {
		ID, Address, Version, Status string
		Ready                        *bool
		Mode                         string
		Epoch                        int
		ReportAge                    string
		Reasons                      []string
		Services, Pending            int
		OldestPending                string
		Differing                    []struct {
			Service     string
			Differences []string
		}
	}
}

func (e api) explain() (x explanation, err error) {
	err = e.Get("/v1/ns/upgrade/ops/explain", &x)
	return x, err
}

// checkConsistent returns an error if the two data models differ or double writes are pending.
func (x explanation) checkConsistent() error {
	for _, m := range x.Members {
		if m.Pending > 0 || len(m.Differing) > 0 {
			return fmt.Errorf("%s: %d double writes pending, differing services: %v", m.Address, m.Pending, m.Differing)
		}
	}
	return nil
}

// upgradeMetrics is the response of the upgrade metrics endpoint.
type upgradeMetrics struct {
	Upgraded        bool `json:"upgraded"`
	All20X          bool `json:"isAll20XVersion"`
	DoubleWrite     bool `json:"isDoubleWriteEnabled"`
	Pending         int  `json:"doubleWriteDelayTaskCount"`
	Services1       int  `json:"serviceCountV1"`
	Instances1      int  `json:"instanceCountV1"`
	Services2       int  `json:"serviceCountV2"`
	Instances2      int  `json:"instanceCountV2"`
	Subscribers2    int  `json:"subscribeCountV2"`
	OwnServices1    int  `json:"responsibleServiceCountV1"`
	OwnInstances1   int  `json:"responsibleInstanceCountV1"`
	Ephemeral2      int  `json:"ephemeralServiceCountV2"`
	Persistent2     int  `json:"persistentServiceCountV2"`
	EphemeralInsts2 int  `json:"ephemeralInstanceCountV2"`
	PersistInsts2   int  `json:"persistentInstanceCountV2"`

	Only1 string `json:"service.V1.not.in.V2"`
	Only2 string `json:"service.V2.not.in.V1"`
}

func (e api) metrics() (c upgradeMetrics, err error) {
	err = e.Get("/v1/ns/upgrade/ops/metrics?json=true", &c)
	return c, err
}

// metricKeys are the keys of the text-format metrics, in order.
var metricKeys = []string{
	"upgraded", "isAll20XVersion", "isDoubleWriteEnabled", "doubleWriteDelayTaskCount",
	"serviceCountV1", "instanceCountV1", "serviceCountV2", "instanceCountV2", "subscribeCountV2",
	"responsibleServiceCountV1", "responsibleInstanceCountV1",
	"ephemeralServiceCountV2", "persistentServiceCountV2", "ephemeralInstanceCountV2", "persistentInstanceCountV2",
	"service.V1.not.in.V2", "service.V2.not.in.V1",
}

var countFormat = regexp.MustCompile(`^ *\d+$`)

// checkMetricsFormat returns an error if the text-format metrics are malformed.
func (e api) checkMetricsFormat() error {
	var text string
	if err := e.Do(http.MethodGet, "/v1/ns/upgrade/ops/metrics", nil, loadtest.ReadTimeout, func(body []byte) error {
		text = string(body)
		return nil
	}); err != nil {
		return err
	}
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	if len(lines) != len(metricKeys) {
		return fmt.Errorf("%d lines, want %d:\n%s", len(lines), len(metricKeys), text)
	}
	for i, key := range metricKeys {
		value, ok := strings.CutPrefix(lines[i], fmt.Sprintf("%-30s = ", key))
		switch {
		case !ok:
			return fmt.Errorf("line %q, want the key %s", lines[i], key)
		case i < 3:
			if _, err := strconv.ParseBool(value); err != nil {
				return fmt.Errorf("line %q: %w", lines[i], err)
			}
		case strings.Contains(key, "Count") && (!countFormat.MatchString(value) || len(value) < 5):
			return fmt.Errorf("line %q: want a number, padded to five columns", lines[i])
		}
	}
	return nil
}

// closeDoubleWrite asks a node to close double write.
func (e api) closeDoubleWrite() error { return e.setDoubleWrite(false) }

func (e api) setDoubleWrite(on bool) error {
	return e.Do(http.MethodPut, fmt.Sprintf("/v1/ns/operator/switches?entry=doubleWriteEnabled&value=%v", on), nil, 2*loadtest.WriteTimeout, nil)
}
