//go:build full && linux

package apps

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"nactor/test/harness/proctest"
)

var (
	binaryFlag = flag.String("apps.binary", "", "test this nactor binary instead of the working tree")
	nacosFlag  = flag.String("apps.nacos", "", "measure the Nacos 2.x release in this directory, standalone")
	serverFlag = flag.String("apps.server", "", "measure the running nodes host:port,..., without server faults")
	roundsFlag = flag.Int("apps.rounds", 1, "multiplies the rounds of the scenes that change providers, and of TestReplace")
	logsFlag   = flag.String("apps.logs", "", "keep the output of the applications in this directory")

	replaceFlag  = flag.String("apps.replace", "", "run TestReplace and TestNacosBaseline on three nodes of the Nacos 1.4 or 2.x release in this directory")
	compareFlag  = flag.Bool("apps.compare", false, "TestReplace also measures a return with --firewall=false, and a restart of Nacos")
	servicesFlag = flag.Int("apps.services", 1000, "services in those tests, at least 200")
)

func TestMain(m *testing.M) {
	code := proctest.Run(m)
	for _, r := range results {
		fmt.Println(r)
	}
	os.Exit(code)
}
