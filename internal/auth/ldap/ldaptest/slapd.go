// Package ldaptest runs OpenLDAP's slapd for tests.
package ldaptest

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"nactor/internal/tlsport/tlsporttest"
	"nactor/test/harness/proctest"
)

// The directory's layout. Every user below BaseDN has Password.
const (
	BaseDN    = "dc=example,dc=org"
	ReaderDN  = "cn=reader," + BaseDN
	AliasesDN = "ou=aliases," + BaseDN // has only an alias of alice
	Password  = "pässword (1)"
)

// users maps each entry's RDN to its uid.
var users = map[string]string{"reader": "reader", "alice": "alice", `a\,b*(c)`: "a,b*(c)", "twin1": "twin", "twin2": "twin"}

// Anonymous clients may not search. Like many real directories, this one accepts a bind with a DN
// and no password.
const config = `include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
allow bind_anon_dn
TLSCertificateFile %s
TLSCertificateKeyFile %s
modulepath /usr/lib/ldap
moduleload back_mdb
database mdb
dbnosync
directory %s
suffix "` + BaseDN + `"
access to * by users read by anonymous auth
`

// Server is a running directory.
type Server struct {
	Addr, TLSAddr string // for ldap and ldaps
	CAFile        string
	Stop          func()
}

// Start runs a directory on loopback until the test ends.
func Start(t testing.TB) *Server {
	t.Helper()
	slapd, err := exec.LookPath("/usr/sbin/slapd")
	proctest.Require(t, err)
	dir := t.TempDir()
	ca := tlsporttest.NewAuthority(t, dir)
	cert, key := ca.IssueFiles(t, dir, "slapd")
	entries := "dn: " + BaseDN + "\nobjectClass: domain\ndc: example\n"
	for cn, uid := range users {
		entries += fmt.Sprintf("\ndn: cn=%s,%s\nobjectClass: inetOrgPerson\nsn: x\nuid: %s\nuserPassword: %s\n", cn, BaseDN, uid, Password)
	}
	entries += "\ndn: " + AliasesDN + "\nobjectClass: organizationalUnit\n" +
		"\ndn: cn=a," + AliasesDN + "\nobjectClass: alias\nobjectClass: extensibleObject\naliasedObjectName: cn=alice," + BaseDN + "\n"
	conf, ldif := filepath.Join(dir, "slapd.conf"), filepath.Join(dir, "entries.ldif")
	for path, content := range map[string]string{conf: fmt.Sprintf(config, cert, key, t.TempDir()), ldif: entries} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.Command(slapd, "-Tadd", "-f", conf, "-l", ldif).CombinedOutput(); err != nil {
		t.Fatalf("slapadd: %v: %s", err, out)
	}
	port := proctest.FreePort(t)
	s := &Server{Addr: fmt.Sprint("127.0.0.1:", port), TLSAddr: fmt.Sprint("127.0.0.1:", port+1000), CAFile: ca.File}
	cmd := exec.Command(slapd, "-d", "0", "-f", conf, "-h", "ldap://"+s.Addr+" ldaps://"+s.TLSAddr)
	if err := proctest.StartChild(cmd); err != nil {
		t.Fatal(err)
	}
	s.Stop = func() {
		cmd.Process.Kill()
		cmd.Wait()
	}
	t.Cleanup(s.Stop)
	for _, addr := range []string{s.Addr, s.TLSAddr} {
		proctest.Eventually(t, proctest.Timeout, "slapd listens on "+addr, func() error {
			c, err := net.Dial("tcp", addr)
			if err == nil {
				c.Close()
			}
			return err
		})
	}
	return s
}
