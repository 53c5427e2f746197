package backup

// Outcome is what restoring an object did. It is empty if nothing changed.
type Outcome string

// The outcomes.
const (
	Created Outcome = "created"
	Updated Outcome = "updated" // it existed and was changed
)

// Result is the result of restoring one object.
type Result struct {
	Outcome Outcome  `json:"outcome,omitempty"`
	Differs []string `json:"differs,omitempty"` // conflicts with existing data, which was left unchanged
	Note    string   `json:"note,omitempty"`    // something to know that is not a conflict
}
