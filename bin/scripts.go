// Package bin embeds the scripts, so that the binary alone can install them in the home of a Nacos.
package bin

import "embed"

// Scripts has startup.sh and shutdown.sh.
//
//go:embed startup.sh shutdown.sh
var Scripts embed.FS
