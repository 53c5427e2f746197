// Package console uses the web console in a real Chromium, against real servers. Its tests are
// skipped where there is no Chromium, but for CI, which has to have one.
package console
