package grpc

import (
	"slices"
	"testing"
)

func TestRedirectIsQueuedBehindManyNotifications(t *testing.T) {
	c, redirect := &client{}, &message{}
	c.sendControl(slices.Repeat([]*message{{}}, maxControl)...)
	c.sendControl(redirect)
	var last *message
	for range maxControl + 1 {
		_, last = c.sender.next(true)
	}
	if last != redirect {
		t.Errorf("the last message is %v, want the redirect", last)
	}
}
