package doctor

import "nactor/internal/settings"

// checkManagement checks that the nodes without authentication agree on protecting management.
func checkManagement(all []member) []Finding {
	return reportMismatch(all, "settings", Wrong, "some nodes can be managed without a login: "+settings.ManagementAuthAdvice,
		func(m member) string {
			if m.AuthEnabled != "false" {
				return ""
			}
			return labeled(settings.KeyManagementAuth+"=", m.LoginPage)
		})
}

// needsLogin reports whether a node lists its members only to callers with a valid token.
func (s serverState) needsLogin() bool { return s.AuthEnabled == "true" || s.LoginPage == "true" }
