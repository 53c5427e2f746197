package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"unicode"

	"github.com/valyala/fastjson"
)

// printTable prints a JSON answer for people, in the order in which the server wrote it:
// a list of objects as a table below the values that stand beside it, an object as a line
// a value. It needs no field by name, so a server of another version is shown in full.
func printTable(w io.Writer, body []byte) error {
	v, err := fastjson.ParseBytes(body)
	if err != nil {
		return fmt.Errorf("the answer is not JSON: %w", err)
	}
	if data := v.Get("data"); data != nil && (data.Type() == fastjson.TypeObject || data.Type() == fastjson.TypeArray) {
		v = data // {"code":200,"data":…}
	}
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	switch v.Type() {
	case fastjson.TypeArray:
		rows(tw, v.GetArray())
	case fastjson.TypeObject:
		lists := fields(tw, "", v)
		for _, list := range lists {
			fmt.Fprintln(tw)
			if list.name != "actors" { // a list of actors needs no title
				fmt.Fprintf(tw, "%s:\n", list.name)
			}
			rows(tw, list.rows)
		}
	default:
		fmt.Fprintln(tw, cell(v))
	}
	return tw.Flush()
}

type namedList struct {
	name string
	rows []*fastjson.Value
}

// fields prints a line for each value of an object, nested ones as outer.inner, and returns the
// lists of objects, which are left for tables.
func fields(w io.Writer, prefix string, object *fastjson.Value) (lists []namedList) {
	object.GetObject().Visit(func(key []byte, v *fastjson.Value) {
		name := prefix + plain(string(key))
		switch {
		case v.Type() == fastjson.TypeObject:
			lists = append(lists, fields(w, name+".", v)...)
		case isRows(v.GetArray()):
			lists = append(lists, namedList{name, v.GetArray()})
		default:
			fmt.Fprintf(w, "%s\t%s\n", name, cell(v))
		}
	})
	return lists
}

func isRows(list []*fastjson.Value) bool {
	return len(list) > 0 && list[0].Type() == fastjson.TypeObject
}

// rows prints a list of objects with a heading.
func rows(w io.Writer, list []*fastjson.Value) {
	var columns []string
	for _, row := range list {
		if o := row.GetObject(); o != nil {
			o.Visit(func(key []byte, _ *fastjson.Value) {
				if !slices.Contains(columns, string(key)) {
					columns = append(columns, string(key))
				}
			})
		}
	}
	if len(columns) == 0 {
		for _, v := range list {
			fmt.Fprintln(w, cell(v))
		}
		return
	}
	line := make([]string, len(columns))
	for i, c := range columns {
		line[i] = strings.ToUpper(plain(c))
	}
	fmt.Fprintln(w, strings.Join(line, "\t"))
	for _, row := range list {
		for i, c := range columns {
			line[i] = "-"
			if v := row.Get(c); v != nil {
				line[i] = cell(v)
			}
		}
		fmt.Fprintln(w, strings.Join(line, "\t"))
	}
}

// cell returns a value as text that stays within its cell.
func cell(v *fastjson.Value) string {
	switch v.Type() {
	case fastjson.TypeString:
		return cmp.Or(plain(string(v.GetStringBytes())), "-")
	case fastjson.TypeNull:
		return "-"
	case fastjson.TypeArray:
		if len(v.GetArray()) == 0 {
			return "-"
		}
	}
	return plain(v.String())
}

// plain escapes what would move a terminal's cursor: names come from strangers.
func plain(s string) string {
	for _, r := range s {
		if !unicode.IsPrint(r) {
			return strconv.Quote(s)
		}
	}
	return s
}
