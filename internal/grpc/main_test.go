package grpc

import (
	"testing"

	"go.uber.org/goleak"
)

// TestMain checks that the server leaks no goroutines.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
