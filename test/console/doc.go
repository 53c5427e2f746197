// Package console tests the web console in a real Chromium against real servers. The tests are
// skipped if Chromium is missing, except in CI, where they fail.
package console
