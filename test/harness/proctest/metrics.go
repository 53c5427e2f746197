package proctest

import (
	"fmt"
	"strconv"
	"strings"
)

// Metrics returns the Prometheus metrics of the server at addr, by name and labels as written.
func Metrics(addr string) (map[string]float64, error) {
	r, err := Send(addr, "", "GET", "/nacos/actuator/prometheus", "")
	if err := OK(r, err); err != nil {
		return nil, fmt.Errorf("read the metrics of %s: %w", addr, err)
	}
	all := map[string]float64{}
	for line := range strings.Lines(r.Body) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		all[name], _ = strconv.ParseFloat(value, 64) // 0 for a comment
	}
	return all, nil
}

// CheckEmpty returns an error if the server at addr has a service or a 2.x connection.
func CheckEmpty(addr string) error {
	all, err := Metrics(addr)
	if err != nil {
		return err
	}
	for _, name := range []string{"nactor_connections", `nacos_monitor{module="naming",name="serviceCount"}`} {
		value, found := all[name]
		if !found {
			return fmt.Errorf("metric %s is missing", name)
		}
		if value != 0 {
			return fmt.Errorf("%s is %v", name, value)
		}
	}
	return nil
}
