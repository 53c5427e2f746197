// Package finding has the result of a check, as doctor, preflight and import report it.
package finding

// Level is the severity of a [Finding].
type Level string

// Severity levels.
const (
	OK      Level = "ok"
	Warning Level = "note" // something will be lost or needs attention later
	Blocker Level = "stop" // must be fixed before any node is replaced
)

// Finding is the result of one check.
type Finding struct {
	Check  string `json:"check"`
	Level  Level  `json:"level"`
	Found  string `json:"found"`
	Advice string `json:"toDo,omitempty"`
}
