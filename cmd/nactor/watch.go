package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/term"

	"nactor/internal/naming/switchover"
)

// watchUpgrade shows where the upgrade stands every second, until it is interrupted. The server
// that it asks may be the one that is being replaced: then it asks the members that it has seen.
func watchUpgrade(ctx context.Context, w io.Writer, server *target) error {
	ctx, stop := interruptible(ctx)
	defer stop()
	t := time.NewTicker(time.Second)
	defer t.Stop()
	var members []string
	for {
		body, err := server.get(ctx, explainPath, nil)
		away := err
		for _, m := range members {
			if err == nil {
				break
			}
			body, err = newClient(m).get(ctx, explainPath, nil)
		}
		if ctx.Err() != nil {
			return nil
		}
		var text bytes.Buffer
		if f, ok := w.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
			text.WriteString("\x1b[H\x1b[2J") // in place of what it shows
		}
		fmt.Fprintln(&text, time.Now().Format(time.TimeOnly))
		if away != nil {
			fmt.Fprintln(&text, plain(away.Error()))
		}
		if err == nil {
			members = membersIn(body)
			if err := printUpgrade(&text, body); err != nil {
				return err
			}
		}
		if _, err := w.Write(append(text.Bytes(), '\n')); err != nil {
			return err
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// membersIn returns the members that live, as the state of an upgrade names them.
func membersIn(body []byte) (addrs []string) {
	var e switchover.Explanation
	if json.Unmarshal(body, &e) != nil {
		return nil
	}
	for _, m := range e.Members {
		if m.Status == "alive" {
			addrs = append(addrs, m.Address)
		}
	}
	return addrs
}
