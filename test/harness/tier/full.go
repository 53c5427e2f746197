//go:build full

package tier

const current = full
