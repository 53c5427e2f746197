//go:build ci || full

package chart

import (
	"flag"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the manifest")

const manifest = "../../deploy/kubernetes/nactor.yaml"

const manifestHeader = `# Generated from deploy/helm/nactor by "make manifest".
#
# A three-node cluster. Set the image, and before the first deployment create the cluster key:
#
#   openssl rand -hex 32 | kubectl create secret generic nactor --from-file=cluster-key=/dev/stdin
#   kubectl apply -f deploy/kubernetes/nactor.yaml
#
# Applications use the address nactor:8848. A rolling upgrade replaces one node at a time and waits until it is ready.
`

// helmLines matches what Helm adds to the templates, which differs between its versions.
var helmLines = regexp.MustCompile(`(?m)^(# Source: .*)?\n`)

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(text), "\r\n", "\n")
}

func TestManifestIsCurrent(t *testing.T) {
	text, err := template(t, "nactor")
	if err != nil {
		t.Fatal(err)
	}
	want := manifestHeader + strings.TrimPrefix(helmLines.ReplaceAllString(text, ""), "---\n")
	if *update {
		if err := os.WriteFile(manifest, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if read(t, manifest) != want {
		t.Error("deploy/kubernetes/nactor.yaml differs from the chart: run make manifest")
	}
}

// testdata/released.yaml is the manifest of 0.9.0. Kubernetes rejects a change of most of these
// fields, and the old pods need the others during the rolling upgrade.
func TestManifestAppliesOverReleased(t *testing.T) {
	released, current := parse(t, read(t, "testdata/released.yaml")), parse(t, read(t, manifest))
	for name, paths := range map[string][]string{
		"Service nactor":             {"spec.selector", "spec.ports.0", "spec.ports.1.name", "spec.ports.1.port"},
		"Service nactor-nodes":       {"spec.selector", "spec.clusterIP", "spec.publishNotReadyAddresses"},
		"PodDisruptionBudget nactor": {"spec"},
		"StatefulSet nactor": {
			"spec.serviceName", "spec.selector", "spec.podManagementPolicy", "spec.replicas",
			"spec.volumeClaimTemplates.0.metadata", "spec.volumeClaimTemplates.0.spec",
			"spec.template.metadata.labels.app", pod + "securityContext", container + "name", container + "ports", container + "volumeMounts.0",
		},
	} {
		for _, path := range paths {
			got, want := field(current[name], path), field(released[name], path)
			if want == nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%s: %s is %v, and was %v", name, path, got, want)
			}
		}
	}
}

func TestChartHasTheVersion(t *testing.T) {
	version := strings.TrimSpace(read(t, "../../VERSION"))
	for _, key := range []string{"version", "appVersion"} {
		if line := key + ": " + version; !strings.Contains(read(t, chartDir+"/Chart.yaml"), "\n"+line+"\n") {
			t.Errorf("Chart.yaml lacks %q: set it, and run make manifest", line)
		}
	}
}
