package doctor

import "slices"

// checkWebhooks reports the namespace filters that match nothing, each once for all nodes.
func checkWebhooks(all []member) (out []Finding) {
	for _, m := range all {
		for _, text := range m.WebhookWarnings {
			f := newFinding("webhooks", Note, text, "correct the setting on all nodes and restart them one by one, or create the namespace")
			if m.notReady == "" && !slices.Contains(out, f) { // a starting node may lack namespaces
				out = append(out, f)
			}
		}
	}
	return out
}
