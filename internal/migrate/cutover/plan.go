package cutover

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"nactor/internal/migrate/copies"
	"nactor/internal/sys/files"
)

// The files of a cutover. They stay until the return, which compares with the staged store.
const (
	planFile          = "plan.json"
	storeDir          = "store"
	instancesFile     = "instances"
	registeredFile    = "registered.json"
	lastInstancesFile = "last-instances" // the ephemeral ones, when a return closed the ports
	restoredFile      = "restored"       // this machine has given Java the services
	exportDir         = "export"
)

func path(home, name string) string { return filepath.Join(home, "data", "cutover", name) }

// phase is where a home stands. The values are stored in the plan.
type phase string

const (
	noPlan        phase = ""               // Java has the home
	replaceStaged phase = "replace-staged" // a copy of Java's services is staged, and the outcome of the vote is unknown
	replacing     phase = "replacing"      // Java is to stop, and the next server installs the staged store
	replaced      phase = "replaced"       // Nactor has the home
	returnStaged  phase = "return-staged"  // the machine has agreed to return, and the outcome of the vote is unknown
	returning     phase = "returning"      // Nactor is to stop, and Java is to get the services
)

// event is a moment at which the phase can change. Its value is its description in ADR 23.
type event string

const (
	copyStaged       event = "`replace` has staged a copy, in the step *copy the services*"
	replaceWithdrawn event = "`replace` fails, and the switch is certainly off"
	stoppingJava     event = "`replace` begins the step *stop Java*"
	javaSurvived     event = "a rerun of `replace` steps back"
	storeInstalled   event = "Nactor has installed the copy, in the step *start Nactor*, at any other start, or in the check of `return`"
	returnAgreed     event = "`return` has agreed, in the step *agree on the switch*"
	returnWithdrawn  event = "`return` fails, and the switch is certainly off"
	stoppingNactor   event = "`return` begins the step *stop Nactor*"
	archiving        event = "`return` begins the step *archive Nactor's data*, or keeps Java"
)

// transitions lists every change of phase. In other phases, an event changes nothing.
var transitions = []struct {
	on   event
	from []phase
	to   phase
}{
	{copyStaged, []phase{noPlan, replaceStaged, replaced}, replaceStaged},
	{replaceWithdrawn, []phase{noPlan, replaceStaged}, noPlan},
	{stoppingJava, []phase{replaceStaged}, replacing},
	{stoppingJava, []phase{returnStaged, returning}, replaced}, // Nactor still has its store
	{javaSurvived, []phase{replacing}, replaceStaged},
	{storeInstalled, []phase{replacing}, replaced},
	{returnAgreed, []phase{replacing, replaced, returnStaged}, returnStaged},
	{returnWithdrawn, []phase{returnStaged}, replaced},
	{stoppingNactor, []phase{returnStaged}, returning},
	{archiving, []phase{replacing, replaced, returnStaged, returning}, noPlan},
}

// after returns the phase after an event, and whether the event applies to p.
func (p phase) after(e event) (next phase, applies bool) {
	for _, t := range transitions {
		if t.on == e && slices.Contains(t.from, p) {
			return t.to, true
		}
	}
	return p, false
}

// awaits reports whether an event applies to p.
func (p phase) awaits(e event) bool {
	_, applies := p.after(e)
	return applies
}

// plan is the durable state of a cutover. Apart from its phase, all machines have the same.
type plan struct {
	// Phase is where this home stands. [plan.record] changes it, and a new copy discards the whole plan.
	Phase phase `json:"phase"`

	// StoreID identifies the new cluster. The coordinator draws it anew for each vote.
	StoreID string `json:"storeId"`

	// Voters are the raft members of the new cluster, in the order of [peers.members].
	Voters []raft.Server `json:"voters"`

	// Began is when the first read of Java began. It also names the marker of a return.
	Began time.Time `json:"began"`

	// Origin says when the last read began, and which key has signed Java's tokens.
	Origin copies.Origin `json:"origin"`

	// OldKeyDigest identifies Java's token key, if Nactor has got another.
	OldKeyDigest string `json:"oldKeyDigest,omitempty"`
}

// loadPlan returns the zero value if a home has none.
func loadPlan(home string) (p plan, err error) {
	data, err := os.ReadFile(path(home, planFile))
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &p)
	}
	if err != nil {
		return p, fmt.Errorf("read %s: %w; all machines have the same file, so copy it from one in the same state", path(home, planFile), err)
	}
	return p, nil
}

// record stores the phase after an event. If that is [noPlan], it removes all files of the cutover.
func (p *plan) record(home string, e event) error {
	next, applies := p.Phase.after(e)
	if !applies {
		return nil
	}
	p.Phase = next
	if next == noPlan {
		return discard(home)
	}
	data, err := json.MarshalIndent(p, "", "  ")
	if err != nil {
		return err
	}
	return files.WriteAtomic(path(home, planFile), data, 0o600)
}

// discard removes the files of a cutover, the plan first.
func discard(home string) error {
	if err := os.RemoveAll(path(home, planFile)); err != nil {
		return err
	}
	return os.RemoveAll(path(home, ""))
}
