package settings

import (
	"strings"
	"testing"
)

// The expected values are those of java.util.Properties.
func TestJavaFormat(t *testing.T) {
	for _, tt := range []struct{ text, want string }{
		{"k=v", "v"}, {"k:v", "v"}, {"k v", "v"}, {" \tk = v", "v"}, {"k\t:= v", "= v"}, {"k", ""},
		{"#k=no\n!k=no\r\nk=v\r\n", "v"},
		{"k=1\rk=2", "2"},
		{"k=a,\\\r\n   b,\\\n\t\\\rc", "a,b,c"},
		{"# a comment ends with its line \\\nk=v", "v"},
		{"k=a\\\n#b", "a#b"},
		{"k=a\\\\\nb=c", `a\`},
		{`k=C\:\\nacos\tx\u00e4\uD83D\uDE00\q`, "C:\\nacos\txä😀q"},
		{"\\k=v # no comment", "v # no comment"},
		{"k=größe", "größe"},
		{"k=v  \t", "v"}, // Java keeps the blanks
		{"k=v\\   ", "v "},
		{"k=a\\", "a"},
		{"=====\nk=v", "v"},
	} {
		m, err := parseProperties(tt.text)
		if err != nil || m["k"] != tt.want {
			t.Errorf("%q: %q, %v, want %q", tt.text, m["k"], err, tt.want)
		}
	}
	if _, err := parseProperties(`db.password=C:\user`); err == nil || !strings.Contains(err.Error(), `"db.password" has a \u`) {
		t.Error(err)
	}
}

// A password is decoded correctly in any file encoding. An unreadable file never counts as empty,
// which could leave the server without authentication.
func TestPropertiesInAnyEncoding(t *testing.T) {
	const line = "nactor.auth.admin-password=P"
	for name, text := range map[string]string{
		"ISO-8859-1": line + "\xe4sswort-91\n",
		"UTF-8":      line + "ässwort-91\n",
		"Notepad":    "\ufeff" + line + "ässwort-91\r\n",
		"UTF-16":     "\xff\xfe" + strings.Join(strings.Split(line, ""), "\x00") + "\x00\xe4\x00" + strings.Join(strings.Split("sswort-91", ""), "\x00") + "\x00",
	} {
		if c := mustLoad(t, Options{Mode: "standalone", Home: homeWithProperties(t, text)}); c.Access.AdminPassword != "Pässwort-91" {
			t.Errorf("%s: %q", name, c.Access.AdminPassword)
		}
	}
	for name, file := range map[string]string{"application.properties": "a\x00=\x00b\x00", "cluster.conf": "1\x000\x00"} {
		_, err := Load(Options{Mode: "cluster", Home: home(t, map[string]string{name: file}), Environ: []string{}})
		if err == nil || !strings.Contains(err.Error(), "conf/"+name+" is not a text file: save it as UTF-8") {
			t.Errorf("%s in UTF-16 without a BOM: %v", name, err)
		}
	}
}

func TestUnreadFilesAreNamed(t *testing.T) {
	c := mustLoad(t, Options{Mode: "standalone", Home: home(t, map[string]string{"application.properties.txt": "nacos.core.auth.enabled=true"})})
	if len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], "conf/application.properties.txt is not read") {
		t.Errorf("%q", c.Warnings)
	}
}
