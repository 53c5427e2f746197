//go:build !ci && !full

package tier

const current = quick
