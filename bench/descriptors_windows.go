package bench

// checkFileLimit does nothing, because Windows has no such limit.
func checkFileLimit(int) error { return nil }
