package http

import "slices"

var v1API = &api{version: 1}

// v1Rows returns the v1 API, and the other routes that follow its conventions. Each table is at the
// top of the file that has its handlers.
func v1Rows() []row {
	return slices.Concat(
		v1NamingRows(),
		upgradeRows(), dataModelRows(),
		actorRows(),
		healthRows(),
		namespaceRows(),
		backupRows(),
		bridgeRows(),
		unsupportedRows(),

		// auth_*.go
		accountRows(), oidcRows(),

		// configs*.go
		configRows(), configCatalogRows(), configConsoleRows(), listenerRows(), historyRows(),
		capacityRows(), databaseRows(), rolloutRows(),

		// cluster_*.go
		nodeRows(), loaderRows(),

		// console*.go
		consoleRows(), accessRows(), changeRows(), clientRows(), figureRows(), hostRows(),
		problemRows(), sampleRows(), searchRows(), contentSearchRows(), unhealthyRows(),

		// monitor_*.go
		eventRows(), logRows(), metricRows(), profileRows(), webhookRows(),
	)
}
