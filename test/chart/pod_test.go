//go:build ci || full

package chart

import "testing"

func TestPodValues(t *testing.T) {
	_, statefulSet := load(t, "image.tag=20261231,podAnnotations.scrape=true,priorityClassName=high",
		"topologySpreadConstraints[0].maxSkew=1,topologySpreadConstraints[0].topologyKey=zone")
	expect(t, statefulSet, map[string]string{
		container + "image":                                               "nactor:20261231",
		"spec.template.metadata.annotations.scrape":                       "true",
		pod + "priorityClassName":                                         "high",
		pod + "topologySpreadConstraints.0.topologyKey":                   "zone",
		pod + "topologySpreadConstraints.0.labelSelector.matchLabels.app": "nactor",
	})
}
