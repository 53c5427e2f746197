package backup

// Outcome is what was done to have an object on a server; "": nothing.
type Outcome string

// The outcomes.
const (
	Created Outcome = "created"
	Updated Outcome = "updated" // it was there, and has got something that it had not
)

// Result is what became of an object that a server was given.
type Result struct {
	Outcome Outcome  `json:"outcome,omitempty"`
	Differs []string `json:"differs,omitempty"` // what is otherwise there, and was left alone
}
