package http

import (
	"encoding/json"

	"nactor/internal/audit"
)

func webhookRows() []row {
	return []row{
		{post, "/v1/core/ops/webhooks/test", op(coreArea, admin, (*request).testWebhooks).with(nactorOnly)},
	}
}

// testWebhooks sends a test message to each target, and responds with the results.
func (r *request) testWebhooks() error {
	r.note(audit.New("webhook.test"))
	results, err := r.s.cfg.Webhooks.Test(r.s.stopping)
	if err != nil {
		return err
	}
	return r.result(results)
}

// appendWebhookWarnings appends a field of the server's state, if there are any warnings.
func appendWebhookWarnings(b []byte, warnings []string) []byte {
	if len(warnings) == 0 {
		return b
	}
	list, _ := json.Marshal(warnings) // cannot fail for strings
	return append(append(b, `,"webhook_warnings":`...), list...)
}
