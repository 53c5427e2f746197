package settings

import (
	"archive/zip"
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// installation is a Java server as Nacos's startup.sh runs it. Flags and variables are separated by spaces.
type installation struct {
	file, flags, afterJar, env string
	others                     map[string]string // files
}

func (in installation) plan(t *testing.T, lasting ...string) *Carryover {
	t.Helper()
	dir := homeWithProperties(t, in.file)
	for name, text := range in.others {
		writeInHome(t, dir, name, text)
	}
	line := "java -server -Xmx2g -Dnacos.member.list= -Dloader.path=plugins -Dnacos.home=. " + in.flags + " -jar nacos.jar " + in.afterJar +
		" --spring.config.additional-location=file:conf/ --logging.config=logback.xml --server.max-http-header-size=524288 nacos.nacos"
	env := strings.Fields("MODE=cluster FUNCTION_MODE=all MEMBER_LIST= EMBEDDED_STORAGE= SERVER=nacos-server " + in.env)
	plan, err := PlanCarryover(dir, JavaCommand{Args: strings.Fields(line), Env: env, Dir: dir}, lasting)
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

func jarWith(name, text string) string {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	entry, _ := w.Create(name)
	fmt.Fprint(entry, text)
	w.Close()
	return b.String()
}

func TestCarryoverResolvesAsNacosDoes(t *testing.T) {
	type files = map[string]string
	const port1, port2, port3 = "server.port=1", "server.port=2", "server.port=3"
	const json2 = `SPRING_APPLICATION_JSON={"server":{"port":2}}`
	for name, tt := range map[string]struct {
		installation
		want string // the entries of the file
	}{
		"stock and JVM flags":    {installation{file: port1, flags: "-Dfile.encoding=UTF-8 -Duser.timezone=UTC --add-opens=a.b/c=d"}, port1},
		"variable over file":     {installation{file: port1, env: "SERVER_PORT=2"}, port2},
		"last flag":              {installation{flags: "-D" + port1 + " -D" + port2}, port2},
		"JSON over flag":         {installation{flags: "-D" + port1, env: json2}, port2},
		"argument over JSON":     {installation{afterJar: "--" + port3, env: json2}, port3},
		"flag after the jar":     {installation{file: port1, afterJar: "-Dtls.enable=true -D" + port2}, port1},
		"flag with the default":  {installation{file: port1, flags: "-Dserver.port=8848"}, "server.port=8848"},
		"JAVA_TOOL_OPTIONS":      {installation{file: port1, env: "JAVA_TOOL_OPTIONS=-D" + port2}, port2},
		"_JAVA_OPTIONS":          {installation{flags: "-D" + port1, env: "_JAVA_OPTIONS=-D" + port2}, port2},
		"JDK_JAVA_OPTIONS in 8":  {installation{flags: "-Djava.ext.dirs=x", env: "JDK_JAVA_OPTIONS=-D" + port2}, ""},
		"argument file":          {installation{flags: "@args", others: files{"args": "'-D" + port2 + "'\n# -D" + port3}}, port2},
		"other spelling":         {installation{file: "server.servlet.contextPath=/a", flags: "-Dserver.servlet.context-path="}, "server.servlet.contextPath=/"},
		"list from one source":   {installation{file: "db.user.0=a\ndb.user.1=b", flags: "-Ddb.user=c"}, "db.user.0=c"},
		"empty password":         {installation{file: "db.password=a", flags: "-Ddb.password[0]="}, "db.password.0="},
		"indexed variable":       {installation{file: "db.user=a", env: "DB_USER_0=b"}, "db.user.0=b"},
		"placeholder":            {installation{file: "db.password=${PW:x}", env: "PW=y"}, "PW=y\ndb.password=${PW:x}"},
		"empty placeholder":      {installation{file: "db.password=${PW:x}", env: "PW="}, "db.password.0="},
		"only a system property": {installation{file: "embeddedStorage=true", afterJar: "--nacos.server.ip=127.0.0.2"}, ""},
		"auth prefers the flag":  {installation{flags: "-D" + keyAuth + "=true", afterJar: "--" + keyAuth + "=false"}, keyAuth + "=true"},
		"older name":             {installation{flags: "-Dnacos.preferHostnameOverIp=true"}, keyPreferHostname + "=true"},
		"file over profile":      {installation{file: port1, others: files{"conf/application-default.properties": port2}}, port1},
		"profile": {installation{env: "SPRING_PROFILES_ACTIVE=a",
			others: files{"conf/application-a.properties": port2, "conf/application-b.properties": port3}}, port2},
		"YAML": {installation{file: port1,
			others: files{"conf/application.yml": "server.port: 2\ndb: {user: {0: a}}\n---\nspring.profiles: b\ndb.user: b"}}, port1 + "\ndb.user.0=a"},
		"working directory": {installation{others: files{"application.properties": port1, "config/application.properties": port2}}, port2},
		"second location": {installation{afterJar: "--spring.config.additional-location=x.properties",
			others: files{"x.properties": port1 + "\nspring.config.import=y.properties", "y.properties": port2}}, port2},
		"other name": {installation{afterJar: "--spring.config.name=application,custom", others: files{"conf/custom.properties": port2}}, port2},
		"jar":        {installation{others: files{"nacos.jar": jarWith("BOOT-INF/classes/application.properties", port2)}}, port2},
		"older Spring": {installation{
			others: files{"conf/application.yml": "server.port: 1",
				"nacos.jar": jarWith("BOOT-INF/lib/spring-boot-2.1.17.jar", ""), "application-default.properties": port2}}, port2},
	} {
		plan := tt.plan(t)
		got, _ := parseProperties(ApplyChanges(tt.file, plan.Changes))
		if want, _ := parseProperties(keyAuth + "=false\n" + tt.want); !maps.Equal(got, want) || len(plan.Problems) > 0 {
			t.Errorf("%s: the file has %v, with the problems %v; want %v and none", name, got, plan.Problems, want)
		}
		tt.file = ApplyChanges(tt.file, plan.Changes)
		if again := tt.plan(t).Changes; len(again) > 0 {
			t.Errorf("%s: a second run changes %v, want nothing", name, again)
		}
	}
}

func TestCarryoverNamesWhatItCannotCarry(t *testing.T) {
	for _, tt := range []struct {
		installation
		names    string
		critical bool
	}{
		{installation{flags: "-Dserver.tomcat.max-threads=hush"}, "server.tomcat.max-threads", false},
		{installation{flags: "-Ddb.pool.config.dataSourceProperties.cachePrepStmts=true"}, "cachePrepStmts", false},
		{installation{flags: "-DmaxContent=hush"}, "maxContent", false},
		{installation{file: "nacos.core.auth.enable.userAgentAuthWhite=true"}, "userAgentAuthWhite", false},
		{installation{flags: "-Dtls.server.keyPassword=hush"}, "tls.server.keyPassword", true},
		{installation{flags: "-Dspring.datasource.platform=hush"}, keyPlatform, true},
		{installation{flags: "-Ddb.url.0=jdbc:oracle://u:hush@h/d"}, keyDBURL, true},
		{installation{file: "db.password=ENC(hush)"}, keyDBPassword, true},
		{installation{flags: "-Ddb.user=${random.value}"}, keyDBUser, true},
		{installation{flags: "@gone"}, "gone", true},
		{installation{flags: "-Dspring.config.location=http://u:hush@localhost/"}, "http:", true},
		{installation{others: map[string]string{"conf/application.xml": "hush"}}, "application.xml", true},
		{installation{env: "SPRING_MVC_SERVLET_PATH=/hush"}, "SPRING_MVC_SERVLET_PATH", true},
	} {
		got := tt.plan(t).Problems
		if len(got) != 1 || !strings.Contains(got[0].Found, tt.names) || got[0].Critical != tt.critical || strings.Contains(got[0].Found, "hush") {
			t.Errorf("got %v, want one problem that names %s without its value, critical: %t", got, tt.names, tt.critical)
		}
	}
}

// Variables override the file in this server, also those that Java ignores.
func TestCarryoverWithholdsOverridingVariables(t *testing.T) {
	if got := (installation{}).plan(t, "SERVER_PORT=2").Problems; len(got) != 1 || !got[0].Critical {
		t.Errorf("a variable of the operator's shell: got %v, want a critical problem", got)
	}
	for _, variable := range []string{"SERVER_PORT=2", "NACOS_SERVER_PORT=2", "JAVA_OPT_EXT=-D" + keyAuth + "=true"} {
		in := installation{flags: "-Dserver.port=1", env: variable}
		name, _, _ := strings.Cut(variable, "=")
		for _, lasting := range []string{"", variable} {
			plan := in.plan(t, lasting)
			if !slices.Contains(plan.Resolved, name) || len(plan.Problems) != 1 || plan.Problems[0].Critical != (lasting != "") {
				t.Errorf("withheld %v, with %v; want %s, and a problem that is critical if the variable lasts (%q)", plan.Resolved, plan.Problems, name, lasting)
			}
		}
	}
}

func TestChangesAreReversible(t *testing.T) {
	const original = "# caf\xe9 \\\r\ndb.password[0] : a\\\r\n  #b\r\nother=1\rserver.port=1"
	const password = "密\\码\n=😀"
	text := ApplyChanges(original, []Change{{keyPort, map[string]string{keyPort: "2"}, systemSource}})
	text = ApplyChanges(text, []Change{
		{keyPort, map[string]string{keyPort: "3"}, systemSource}, {keyDBPassword, map[string]string{keyDBPassword: password}, systemSource},
	})
	got, _ := parseProperties(text)
	if want := map[string]string{keyPort: "3", keyDBPassword: password, "other": "1"}; !maps.Equal(got, want) {
		t.Errorf("the file has %q, want %q", got, want)
	}
	const edit = "\nserver.port=4"
	if got := RevertChanges(text + edit); got != original+edit {
		t.Errorf("reverted to %q, want %q", got, original+edit)
	}
}

func TestCarryoverPassesVariablesOfClients(t *testing.T) {
	for name := range strings.FieldsSeq(`NACOS_SERVER_ADDR NACOS_SERVERADDR NACOS_SERVER_HOST NACOS_SERVER NACOS_USERNAME NACOS_PASSWORD
		NACOS_NAMESPACE NACOS_AUTH_USERNAME SPRING_CLOUD_NACOS_SERVER_ADDR SPRING_DATASOURCE_URL SPRING_DATASOURCE_PASSWORD
		SPRING_SECURITY_USER_NAME ADDRESS_SERVER_HOST TLS_ENABLE JASYPT_ENCRYPTOR_PASSWORD DB_USERNAME`) {
		for _, p := range (installation{env: name + "=x"}).plan(t, name+"=x").Problems {
			if p.Critical {
				t.Errorf("got the critical problem %q, want a warning at most", p.Found)
			}
		}
	}
}

func TestCarryoverKnowsWhatAnUnchangedFileLoses(t *testing.T) {
	const placeholder = keyAuth + "=${AUTH_ON:false}"
	for _, tt := range []struct {
		installation
		lasting  string
		critical bool
	}{
		{installation{env: "DB_PASSWORD_0=a"}, "", true},
		{installation{env: "DB_PASSWORD_0=a"}, "DB_PASSWORD_0=a", false},
		{installation{file: "db.num=2", env: "DB_USER_0=a DB_USER_1=b"}, "DB_USER_0=a", true},
		{installation{file: "db.password=${PW}", env: "PW="}, "", true},
		{installation{file: placeholder, env: "AUTH_ON=true"}, "", true},
		{installation{file: placeholder, env: "AUTH_ON=true"}, "AUTH_ON=false", true},
		{installation{file: placeholder, env: "AUTH_ON=true"}, "AUTH_ON=true", false},
		{installation{file: placeholder, env: "AUTH_ON=false"}, "", false},
		{installation{flags: "-Dserver.servlet.context-path=/a"}, "", true},
		{installation{flags: "-DembeddedStorage=true"}, "", false},
	} {
		if got := tt.plan(t, tt.lasting).Lost; slices.ContainsFunc(got, Change.Critical) != tt.critical {
			t.Errorf("%v with the lasting %q loses %v, want a critical setting: %t", tt.installation, tt.lasting, got, tt.critical)
		}
	}
}
