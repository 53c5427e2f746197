package main

import (
	"context"

	"nactor/cmd/nactor/node"
)

// startNode starts the node of a server process.
func startNode(ctx context.Context, o node.Options) (runner, error) {
	n, err := node.Start(ctx, o)
	if err != nil {
		return nil, err // not n: a nil *Node would be a non-nil runner
	}
	return n, nil
}
