package records

import (
	"testing"

	"nactor/internal/naming"
)

func TestEditByOldReleaseVoidsGuesses(t *testing.T) {
	guessed := naming.Override{
		Weight: 5, Enabled: true, InheritsEnabled: true, Guesses: naming.Guesses{{Field: naming.WeightField, First: "=1"}},
	}
	stored := fromOverride(&guessed)
	if got := stored.override(); !got.Same(&guessed) {
		t.Errorf("got %+v, want %+v", got, guessed)
	}
	for _, edited := range []naming.Override{
		{Weight: 6, Enabled: true, InheritsEnabled: true},
		{Weight: 5, Enabled: true, InheritsEnabled: true, Metadata: naming.NewMetadata(naming.Pair{Key: "k"})},
		{Weight: 5, Enabled: true}, // a PUT of the listed values
	} {
		r := fromOverride(&edited)
		r.Inferred = stored.Inferred
		if got := r.override(); !got.Same(&edited) {
			t.Errorf("got %+v, want %+v", got, edited)
		}
	}
}

func TestEditByOldReleaseVoidsDeadline(t *testing.T) {
	kept := naming.Override{Weight: 1, InheritsWeight: true, KeptUntil: 1234, WholeHost: true}
	stored := fromOverride(&kept)
	if got := stored.override(); !got.Same(&kept) {
		t.Errorf("got %+v, want %+v", got, kept)
	}
	for _, edited := range []naming.Override{{Weight: 1, InheritsWeight: true, Enabled: true}, {Weight: 2, InheritsWeight: true}, {Weight: 1}} {
		r := fromOverride(&edited)
		r.Kept = stored.Kept
		if got := r.override(); !got.Same(&edited) {
			t.Errorf("got %+v, want %+v", got, edited)
		}
	}
}
