package doctor

import (
	"slices"

	"nactor/internal/settings"
)

// checkManagement checks what the nodes without authentication protect all the same.
func checkManagement(all []member) []Finding {
	differences := reportMismatch(all, "settings", Wrong,
		"some nodes can be managed without a login, as can any of release 0.7.0: "+settings.ManagementAuthAdvice,
		func(m member) string {
			if m.AuthEnabled != "false" {
				return ""
			}
			return labeled(settings.KeyManagementAuth+"=", m.LoginPage)
		})
	if len(differences) > 0 || !slices.ContainsFunc(all, func(m member) bool { return m.OnlyV3 == "true" }) {
		return differences
	}
	return []Finding{newFinding("sign-in", Note,
		"the switches of Nacos 3 protect only /v3: the console and the management routes of v1 and v2 need no login", settings.ManagementAuthAdvice)}
}

// needsLogin reports whether a node lists its members only to callers with a valid token.
func (s serverState) needsLogin() bool { return s.AuthEnabled == "true" || s.LoginPage == "true" }
