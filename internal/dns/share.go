package dns

import (
	"context"
	"sync"
	"time"

	"nactor/internal/admission"
)

const (
	// A protocol gets these fractions of one core.
	usualShare, overloadShare = 2, 8
	// burst is the time that an idle server has in hand.
	burst = 100 * time.Millisecond
	// maxCharge is more than the largest response takes. Time beyond it was a pause of the process.
	maxCharge = 5 * time.Millisecond
	// minRest saves a timer for each query.
	minRest = time.Millisecond
)

// share limits the CPU time of the queries of one protocol. They do not join the queue of package
// admission: a flood would keep that queue full, and then heartbeats must wait in it too.
type share struct {
	admission *admission.Controller

	mu        sync.Mutex
	paidUntil time.Time
}

// run calls work, one call at a time, and rests if the calls have used up the share. Once ctx is done, it does nothing.
func (s *share) run(ctx context.Context, work func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() != nil {
		return
	}
	start := time.Now()
	work()
	took := time.Since(start)

	factor := time.Duration(overloadShare)
	if seat, free := s.admission.TryEnter(admission.Read, nil); free {
		seat.Leave()
		factor = usualShare
	}
	if earliest := start.Add(-burst); s.paidUntil.Before(earliest) {
		s.paidUntil = earliest
	}
	s.paidUntil = s.paidUntil.Add(factor * min(took, maxCharge))
	if rest := s.paidUntil.Sub(start) - took; rest >= minRest {
		time.Sleep(rest)
	}
}
