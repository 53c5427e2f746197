// Package update tests rolling upgrades from the last release to the current binary, and rollbacks,
// under load. No responding node may omit an instance or list one as unhealthy. Providers and
// subscribers with 2.x clients are checked by the rules of package pushtest.
//
// last-release.txt names the commit of the last release, which is built from the git history.
// Change it only when a release is made.
package update
