package service

import (
	"sync"

	"github.com/asynkron/protoactor-go/actor"
)

// mailbox runs its actor on the sender's goroutine, unless the actor is busy: then the message is
// queued for the goroutine that runs it. So a command costs no goroutine switch, and an idle actor
// no queue. Receive never blocks, so a sender is delayed by at most maxRun other messages.
type mailbox struct {
	invoker actor.MessageInvoker

	mu        sync.Mutex
	running   bool
	suspended bool
	system    []any
	user      []any
}

// maxRun is how many messages a sender processes before another goroutine takes over.
const maxRun = 64

func newMailbox() actor.Mailbox { return &mailbox{} }

// RegisterHandlers implements actor.Mailbox. The dispatcher is not used.
func (m *mailbox) RegisterHandlers(invoker actor.MessageInvoker, _ actor.Dispatcher) {
	m.invoker = invoker
}

// Start implements actor.Mailbox.
func (m *mailbox) Start() {}

// UserMessageCount implements actor.Mailbox.
func (m *mailbox) UserMessageCount() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.user)
}

// PostUserMessage implements actor.Mailbox.
func (m *mailbox) PostUserMessage(message any) {
	m.mu.Lock()
	if m.running || m.suspended {
		m.user = append(m.user, message)
		m.mu.Unlock()
		return
	}
	m.running = true
	m.mu.Unlock()
	m.invoke(message, false)
	m.run(1)
}

// PostSystemMessage implements actor.Mailbox.
func (m *mailbox) PostSystemMessage(message any) {
	m.mu.Lock()
	switch message.(type) {
	case *actor.SuspendMailbox, *actor.ResumeMailbox:
	default:
		if !m.running && len(m.system) == 0 {
			m.running = true
			m.mu.Unlock()
			m.invoke(message, true)
			m.run(1)
			return
		}
	}
	m.system = append(m.system, message)
	if m.running {
		m.mu.Unlock()
		return
	}
	m.running = true
	m.mu.Unlock()
	m.run(0)
}

// run processes the queues, system messages first. done is the number of messages that this
// goroutine has already processed.
func (m *mailbox) run(done int) {
	for ; ; done++ {
		message, system, ok := m.next()
		if !ok {
			return
		}
		m.invoke(message, system)
		if done >= maxRun {
			go m.run(0)
			return
		}
	}
}

// next dequeues a message. If there is none, it marks the actor idle.
func (m *mailbox) next() (message any, system, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for len(m.system) > 0 {
		message, m.system = pop(m.system)
		switch message.(type) {
		case *actor.SuspendMailbox:
			m.suspended = true
		case *actor.ResumeMailbox:
			m.suspended = false
		default:
			return message, true, true
		}
	}
	if !m.suspended && len(m.user) > 0 {
		message, m.user = pop(m.user)
		return message, false, true
	}
	m.running = false
	return nil, false, false
}

// pop removes the head of a queue, and frees the queue's memory once it is empty.
func pop(queue []any) (any, []any) {
	first := queue[0]
	queue[0] = nil
	if len(queue) == 1 {
		return first, nil
	}
	return first, queue[1:]
}

// invoke hands a message to the actor; a panic goes to its supervisor.
func (m *mailbox) invoke(message any, system bool) {
	defer func() {
		if r := recover(); r != nil {
			m.invoker.EscalateFailure(r, message)
		}
	}()
	if system {
		m.invoker.InvokeSystemMessage(message)
	} else {
		m.invoker.InvokeUserMessage(message)
	}
}
