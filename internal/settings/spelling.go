package settings

import (
	"slices"
	"strings"
)

// similar returns the known key that differs from key only in case and punctuation, "" for none.
func similar(key string) string {
	for _, k := range keys {
		if bare(k.Name) == bare(key) {
			return k.Name
		}
	}
	return ""
}

// bare returns a name without what people write in several ways.
func bare(name string) string {
	return strings.ToLower(strings.NewReplacer("-", "", "_", "", ".", "").Replace(name))
}

// mistyped returns the known key that somebody meant who made a slip or two, "" for none. Nacos has settings that this
// server does not know: none of their names is so close to a known one.
func mistyped(key string) string {
	best, least := "", 3
	for _, k := range keys {
		if n := slips(bare(key), bare(k.Name), least); n < least && len(key) >= 8 {
			best, least = k.Name, n
		}
	}
	return best
}

// slips returns how many letters are wrong, missing or too many in a, compared with b; most, if there are as many or more.
func slips(a, b string, most int) int {
	if len(a)-len(b) >= most || len(b)-len(a) >= most {
		return most
	}
	row := make([]int, len(b)+1) // of the usual table: what it takes to make b[:j] out of the part of a
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		before := row[0]
		row[0] = i + 1
		for j := range len(b) {
			wrong := before
			if a[i] != b[j] {
				wrong++
			}
			before = row[j+1]
			row[j+1] = min(wrong, before+1, row[j]+1)
		}
		if slices.Min(row) >= most {
			return most
		}
	}
	return min(row[len(b)], most)
}

// Ignored returns the settings in conf/application.properties that mean nothing to this server, and are not mentioned in
// a warning: most are Nacos's.
func (p *Properties) Ignored() (names []string) {
	for key, value := range p.file {
		if value != "" && !known(key) && similar(key) == "" && mistyped(key) == "" && !strings.HasPrefix(key, "nactor.") && !ofDatabase(key) {
			names = append(names, key)
		}
	}
	slices.Sort(names)
	return names
}

// ofDatabase reports whether a key is that of one database of several, such as db.url.1.
func ofDatabase(key string) bool {
	name := strings.TrimRight(key, "0123456789")
	return name != key && slices.Contains([]string{keyDBURL + ".", keyDBUser + ".", keyDBPassword + "."}, name)
}
