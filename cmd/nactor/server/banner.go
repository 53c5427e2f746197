package server

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"

	"nactor/internal/settings"
)

// printBanner prints the startup banner.
func printBanner(w io.Writer, cfg *settings.Config, version string, port, pid int) {
	fmt.Fprintf(w, `
Nactor %s, %s
Running in %s mode, `+modules(cfg.Functions)+`
Port: %d
Pid: %d
Home: %s
Logs: %s
Console: http://%s%s/
`, version, compatibility(cfg.AsVersion), modeName(cfg.Mode), port, pid, cfg.Home, cfg.LogDir(), net.JoinHostPort(cmp.Or(cfg.BindAddress, "localhost"), strconv.Itoa(port)), strings.TrimSuffix(cfg.ContextPath, "/"))
}

// compatibility names the clients that the server serves. The default version that it reports to
// them would suggest that later clients do not work, so only a chosen version is shown.
func compatibility(asVersion string) string {
	if asVersion != settings.NacosVersion {
		return "acting as Nacos " + asVersion
	}
	return "for Nacos 1.x, 2.x and 3.x clients"
}

// startedLine returns the log line that Nacos operators and scripts wait for. It must match Nacos
// exactly.
func startedLine(cfg *settings.Config) string {
	return fmt.Sprintf("Nacos started successfully in %s mode. use %s storage", modeName(cfg.Mode), cfg.Storage)
}

func modeName(m settings.Mode) string {
	if m == settings.Standalone {
		return "stand alone"
	}
	return string(m)
}

// modules describes the function mode in Nacos's words.
func modules(functions string) string {
	switch functions {
	case "naming":
		return "Naming function module"
	case "config":
		return "Config function module"
	}
	return "All function modules"
}
