package grpc

import (
	"sync"
	"time"

	"google.golang.org/grpc"
)

const maxControl = 8 // groups of control messages at which a client's queue is full

// sender is the state of the goroutine that sends a client's messages. It runs only while there is
// something to send, so that an idle client does not hold its stack.
type sender struct {
	mu       sync.Mutex        // no other lock is taken while it is held
	stream   grpc.ServerStream // nil before start and after stop
	controls [][]*message      // in groups, so that many notifications leave room for a redirect
	gzip     bool              // negotiated for stream; set before the goroutine first runs
	running  bool
	woken    bool // since the goroutine last looked for work
	wg       sync.WaitGroup
}

// startSending sends the client's messages on stream, beginning with those already queued.
func (c *client) startSending(stream grpc.ServerStream) {
	c.sender.gzip = c.server.negotiateGzip(stream.Context())
	c.sender.mu.Lock()
	c.sender.stream = stream
	c.sender.mu.Unlock()
	c.wake()
}

// stopSending prevents further sends, and waits for the one in progress.
func (c *client) stopSending() {
	c.sender.mu.Lock()
	c.sender.stream = nil
	c.sender.mu.Unlock()
	c.sender.wg.Wait()
}

// sendControl queues connection-level messages. If the queue is full they are dropped: the
// client is not reading and will be ejected.
func (c *client) sendControl(messages ...*message) {
	c.sender.mu.Lock()
	if len(messages) > 0 && len(c.sender.controls) < maxControl {
		c.sender.controls = append(c.sender.controls, messages)
	}
	c.sender.mu.Unlock()
	c.wake()
}

// wake starts the sender, or makes a running one look for work again. It does not block.
func (c *client) wake() {
	s := &c.sender
	s.mu.Lock()
	defer s.mu.Unlock()
	s.woken = true
	if !s.running && s.stream != nil {
		s.running = true
		s.wg.Add(1)
		go c.sendDue()
	}
}

// sendDue sends control messages and pushes until none is due, the client is closed or a send
// fails.
func (c *client) sendDue() {
	defer c.sender.wg.Done()
	sent := false
	for {
		stream, m := c.sender.next(sent)
		if stream == nil || c.closed.Load() {
			return
		}
		if m == nil {
			m, _ = c.nextPush(time.Now())
		}
		if m == nil {
			m = c.nextWatchPush(time.Now())
		}
		if m == nil {
			m = c.nextRevocation()
		}
		sent = m != nil
		if sent && c.send(stream, m) != nil {
			c.server.removeClient(c)
			return
		}
	}
}

// next returns the stream and the next control message, if any. There may be more work if the
// goroutine has just sent a message, or was woken since it last looked. Otherwise, or if the sender
// has stopped, next returns a nil stream, which ends the goroutine. It clears running under the
// lock, so a later wake starts a new goroutine.
func (s *sender) next(sent bool) (stream grpc.ServerStream, control *message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	mayHaveWork := sent || s.woken
	if !mayHaveWork {
		s.running = false
		return nil, nil
	}
	s.woken = false
	if len(s.controls) > 0 {
		control = s.controls[0][0]
		s.controls[0] = s.controls[0][1:]
		if len(s.controls[0]) == 0 {
			s.controls = s.controls[1:]
		}
	}
	return s.stream, control
}

// send sends a message. It blocks if the client is not reading.
func (c *client) send(stream grpc.ServerStream, p *message) error {
	c.sendingSince.Store(time.Now().UnixNano())
	defer c.sendingSince.Store(0)
	if c.sender.gzip {
		return stream.SendMsg(p.compress())
	}
	return stream.SendMsg(p)
}
