package backup

import (
	"errors"
	"iter"
)

// Difference returns the id of a configuration that only one of two servers has, or that they have with other
// texts, "" when there is none. Both yield all configurations that they have.
func Difference(one, other iter.Seq2[*Object, error]) (id string, err error) {
	texts := map[string]string{}
	for o, err := range one {
		if err != nil {
			return "", err
		}
		texts[o.ID()] = o.Config.Content
	}
	for o, err := range other {
		if errors.As(err, new(*Untold)) {
			continue
		}
		if err != nil {
			return "", err
		}
		if text, found := texts[o.ID()]; !found || text != o.Config.Content {
			return o.ID(), nil
		}
		delete(texts, o.ID())
	}
	for id := range texts {
		return id, nil
	}
	return "", nil
}
