package service

import (
	"testing"

	"nactor/internal/naming"
	"nactor/test/harness/fieldtest"
)

func TestInstanceFields(t *testing.T) {
	fieldtest.Compares(t, func(a, b *naming.Instance) bool {
		kind, _ := transition{before: a, after: b}.describe()
		return kind == ""
	}, fieldtest.NonAttributes...)
}
