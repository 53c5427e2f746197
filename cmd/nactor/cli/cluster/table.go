package cluster

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/valyala/fastjson"

	"nactor/cmd/nactor/cli"
)

// printTable prints a JSON response in human-readable form, keeping the server's field order.
// Scalar values get one line each, followed by a table for each list of objects. It relies on no
// field names, so it shows responses from other server versions in full.
func printTable(w io.Writer, body []byte, omitColumns ...string) error {
	v, err := fastjson.ParseBytes(body)
	if err != nil {
		return fmt.Errorf("the response is not JSON: %w", err)
	}
	if data := v.Get("data"); data != nil && (data.Type() == fastjson.TypeObject || data.Type() == fastjson.TypeArray) {
		v = data // {"code":200,"data":…}
	}
	tw := cli.NewTable(w)
	switch v.Type() {
	case fastjson.TypeArray:
		printRows(tw, v.GetArray())
	case fastjson.TypeObject:
		lists := printFields(tw, "", v)
		for _, list := range lists {
			fmt.Fprintln(tw)
			if list.name != "actors" { // a list of actors needs no title
				fmt.Fprintf(tw, "%s:\n", list.name)
			}
			printRows(tw, list.rows, omitColumns...)
		}
	default:
		fmt.Fprintln(tw, formatCell(v))
	}
	return tw.Flush()
}

type namedList struct {
	name string
	rows []*fastjson.Value
}

// printFields prints one line per value of object, naming nested values outer.inner. It returns the
// lists of objects, which the caller prints as tables.
func printFields(w io.Writer, prefix string, object *fastjson.Value) (lists []namedList) {
	object.GetObject().Visit(func(key []byte, v *fastjson.Value) {
		name := prefix + cli.Sanitize(string(key))
		switch {
		case v.Type() == fastjson.TypeObject:
			lists = append(lists, printFields(w, name+".", v)...)
		case isRows(v.GetArray()):
			lists = append(lists, namedList{name, v.GetArray()})
		default:
			fmt.Fprintf(w, "%s\t%s\n", name, formatCell(v))
		}
	})
	return lists
}

func isRows(list []*fastjson.Value) bool {
	return len(list) > 0 && list[0].Type() == fastjson.TypeObject
}

// printRows prints a list of objects as a table with a header.
func printRows(w io.Writer, list []*fastjson.Value, omitColumns ...string) {
	var columns []string
	for _, row := range list {
		if o := row.GetObject(); o != nil {
			o.Visit(func(key []byte, _ *fastjson.Value) {
				if !slices.Contains(columns, string(key)) && !slices.Contains(omitColumns, string(key)) {
					columns = append(columns, string(key))
				}
			})
		}
	}
	if len(columns) == 0 {
		for _, v := range list {
			fmt.Fprintln(w, formatCell(v))
		}
		return
	}
	line := make([]string, len(columns))
	for i, c := range columns {
		line[i] = strings.ToUpper(cli.Sanitize(c))
	}
	fmt.Fprintln(w, strings.Join(line, "\t"))
	for _, row := range list {
		for i, c := range columns {
			line[i] = "-"
			if v := row.Get(c); v != nil {
				line[i] = formatCell(v)
			}
		}
		fmt.Fprintln(w, strings.Join(line, "\t"))
	}
}

// formatCell formats a value as a single table cell.
func formatCell(v *fastjson.Value) string {
	switch v.Type() {
	case fastjson.TypeString:
		return cmp.Or(cli.Sanitize(string(v.GetStringBytes())), "-")
	case fastjson.TypeNull:
		return "-"
	case fastjson.TypeArray:
		if len(v.GetArray()) == 0 {
			return "-"
		}
	}
	return cli.Sanitize(v.String())
}
