package http

import "slices"

// v1NamingRows returns the v1 naming API. Its tables and handlers are in naming_*.go, and the later
// API versions reuse their operations.
func v1NamingRows() []row {
	return slices.Concat(
		instanceRows(),     // /v1/ns/instance
		instanceListRows(), // /v1/ns/instance/list
		beatRows(),         // /v1/ns/instance/beat
		batchRows(),        // /v1/ns/instance/metadata/batch
		overrideRows(),     // /v1/ns/instance/override
		serviceRows(),      // /v1/ns/service
		subscriberRows(),   // /v1/ns/service/subscribers
		catalogRows(),      // /v1/ns/catalog
		healthCheckRows(),  // /v1/ns/cluster, /v1/ns/health
		operatorRows(),     // /v1/ns/operator
		responsibleRows(),  // /v1/ns/operator/distro
		targetRows(),       // /prometheus
	)
}

// belowOperator returns rows under both prefixes of Nacos's operator API.
func belowOperator(rows []row) []row {
	return slices.Concat(below("/v1/ns/operator", slices.Clone(rows)), below("/v1/ns/ops", rows))
}
