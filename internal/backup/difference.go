package backup

import (
	"errors"
	"iter"
)

// FindDifference compares the full config listings of two servers. It returns the ID of a config
// that is missing from one or whose content differs, or "" if they match.
func FindDifference(one, other iter.Seq2[*Object, error]) (id string, err error) {
	contents := map[string]string{}
	for o, err := range one {
		if err != nil {
			return "", err
		}
		contents[o.ID()] = o.Config.Content
	}
	for o, err := range other {
		if errors.As(err, new(*OmittedError)) {
			continue
		}
		if err != nil {
			return "", err
		}
		if content, found := contents[o.ID()]; !found || content != o.Config.Content {
			return o.ID(), nil
		}
		delete(contents, o.ID())
	}
	for id := range contents {
		return id, nil
	}
	return "", nil
}
