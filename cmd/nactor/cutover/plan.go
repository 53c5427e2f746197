package cutover

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"nactor/cmd/nactor/homedir"
	"nactor/internal/migrate/copies"
	"nactor/internal/sys/files"
)

// The files of a cutover. They stay until the return, which compares with the staged store.
const (
	planFile      = "plan.json"
	storeDir      = "store"
	instancesFile = "instances"
	exportDir     = "export"
)

func path(home, name string) string { return filepath.Join(homedir.DataDir(home), "cutover", name) }

// phase is where a home stands.
type phase string

const (
	replaceStaged phase = "replace-staged"
	replacing     phase = "replacing" // the next server installs the staged store
	replaced      phase = "replaced"
	returnStaged  phase = "return-staged"
	returning     phase = "returning"
)

// plan is the durable state of a cutover. Apart from its phase, all machines have the same.
type plan struct {
	Phase   phase         `json:"phase"`
	StoreID string        `json:"storeId"`
	Voters  []raft.Server `json:"voters"` // in the order of the members
	Began   time.Time     `json:"began"`  // when the first read of Java began; Origin has the last
	Origin  copies.Origin `json:"origin"`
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

func (p *plan) save(home string, next phase) error {
	p.Phase = next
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
