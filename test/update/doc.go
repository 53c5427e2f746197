// Package update updates clusters of the last release to the present program node by node, and back, while clients use them. Nobody
// may notice: no node that answers lists an instance too few, or one as unhealthy.
//
// last-release.txt names the commit of the last release, which is built from the history of the repository. Change it when a
// release is made, and only then.
package update
