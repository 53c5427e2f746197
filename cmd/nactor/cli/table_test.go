package cli

import (
	"strings"
	"testing"
)

func TestTableAlignsChineseNames(t *testing.T) {
	var got strings.Builder
	table := NewTable(&got)
	table.WriteString("NAME\tID\n生产（一）\ta\ncafé\tb\n")
	want := "NAME        ID\n生产（一）  a\ncafé        b\n"
	if err := table.Flush(); err != nil || got.String() != want {
		t.Errorf("got error %v and\n%swant\n%s", err, &got, want)
	}
}
