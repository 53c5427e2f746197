package grpc

import (
	"testing"

	"nactor/test/harness/leaktest"
)

// TestMain checks that the server leaks no goroutines.
func TestMain(m *testing.M) { leaktest.Main(m) }
