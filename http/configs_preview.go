package http

import (
	"errors"
	"strings"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/configs/syntax"
	"nactor/internal/errdefs"
	"nactor/internal/events"
)

// The preview of an import or a clone, and the condition with which exactly that is written.

// previewItem says what an import would do to one config.
type previewItem struct {
	configName
	Exists bool `json:"exists"`
	Same   bool `json:"same"` // overwriting it changes neither its content nor its details
	Gray   bool `json:"hasGrayRelease,omitempty"`
	// Content is for a diff. A clone has none: its sources can be read, and have no limit in total.
	Content string `json:"content,omitempty"`
	// The checksums are set only if the content differs.
	OldMD5      string           `json:"oldMd5,omitempty"`
	NewMD5      string           `json:"newMd5,omitempty"`
	SameContent bool             `json:"sameContent,omitempty"`
	Details     []configs.Detail `json:"details,omitempty"`

	SyntaxError *syntaxError `json:"syntaxError,omitempty"`
	Fingerprint string       `json:"fingerprint"`
}

// previewImport is a dry run of an import: it reports what would happen to each config.
func (r *request) previewImport(job importJob) error {
	out := struct {
		Items   []previewItem `json:"items"`
		Missing []string      `json:"missingIds,omitempty"`
		unrecognized
	}{Items: []previewItem{}, unrecognized: unrecognizedOf(job.ignored)}
	checkSyntax := r.syntaxChecker()
	for p, err := range job.list {
		if err != nil {
			return err
		}
		item, err := r.previewConfig(p)
		if err != nil {
			return err
		}
		if job.cause == events.Import && item.Exists && !item.SameContent {
			item.Content = p.Content
		}
		shown := []string{item.Content}
		for _, d := range item.Details {
			shown = append(shown, d.Old, d.New)
		}
		for _, text := range shown {
			if err := r.reserveText(text); err != nil {
				return err
			}
		}
		if !item.Same {
			item.SyntaxError = checkSyntax(p)
		}
		out.Items = append(out.Items, item)
	}
	if job.missing != nil {
		out.Missing = *job.missing
	}
	return r.result(out)
}

// previewConfig compares a config to import with the stored one.
func (r *request) previewConfig(p *configs.Publish) (previewItem, error) {
	service := r.s.cfg.Configs
	p.KeepDetails()
	if err := service.Check(p); err != nil {
		return previewItem{}, errdefs.Rejected("%s/%s: %w", errdefs.Excerpt(p.Group), errdefs.Excerpt(p.DataID), err)
	}
	entry, readable := service.Entry(p.Key), r.allowsConfig(auth.Read, p.Key)
	current, err := service.Read(p.Name)
	if errors.Is(err, configs.ErrUnreadable) && entry != nil && entry.Main != nil { // an import may replace it
		current, err = &configs.Config{Name: p.Name, Summary: *entry.Main}, nil
	}
	if err != nil {
		return previewItem{}, err
	}
	var beta *configs.Summary
	if entry != nil {
		beta = entry.Beta
	}
	item := previewItem{configName: configName{p.DataID, p.Group}, Exists: current != nil, Fingerprint: p.Fingerprint(current, beta, readable)}
	if current == nil || !readable {
		return item, nil
	}
	stored, err := service.Encrypt(p)
	if err != nil {
		return item, err
	}
	changes, err := stored.Apply(current, 0)
	if err != nil {
		return item, err
	}
	item.Same, item.Gray = changes.Empty(), entry.HasGrayRelease()
	item.SameContent = item.Same || service.Decrypt(current).Content == p.Content
	if !item.Same {
		item.Details = configs.ChangedDetails(current, changes.Write[0])
	}
	if !item.SameContent {
		item.OldMD5, item.NewMD5 = current.MD5, configs.MD5(p.Content)
	}
	return item, nil
}

// asPreviewed makes list write what a preview of it shows. It returns the condition that each config
// still has its fingerprint from the comma-separated list.
func (r *request) asPreviewed(list []*configs.Publish, previewed string) (center.ImportCondition, error) {
	fingerprints := strings.SplitN(previewed, ",", len(list)+1)
	if len(fingerprints) != len(list) {
		return nil, errdefs.Rejected("nothing was written, because these are not the previewed configs: %w", configs.ErrStale)
	}
	readable := make([]bool, len(list))
	for i, p := range list {
		p.KeepDetails()
		readable[i] = r.allowsConfig(auth.Read, p.Key)
	}
	return func(i int, main *configs.Config, beta *configs.Summary) bool {
		return list[i].Fingerprint(main, beta, readable[i]) == fingerprints[i]
	}, nil
}

// syntaxError is what is wrong with the content of a config to import.
type syntaxError struct {
	Format    string `json:"format,omitempty"`
	Line      int    `json:"line,omitempty"`
	Reason    string `json:"reason,omitempty"`
	Unchecked bool   `json:"unchecked,omitempty"` // for lack of memory
}

// syntaxChecker returns a function that checks one config at a time, and so reserves memory only for the largest.
func (r *request) syntaxChecker() func(*configs.Publish) *syntaxError {
	largest := 0
	return func(p *configs.Publish) *syntaxError {
		if p.EncryptedDataKey != "" { // the content is ciphertext
			return nil
		}
		if size := len(p.Content); size > largest {
			if r.reserveMemory(int64(size-largest)*syntax.MemoryPerByte) != nil {
				return &syntaxError{Unchecked: true}
			}
			largest = size
		}
		kind := ""
		if p.Type != nil {
			kind = *p.Type
		}
		if problem := syntax.Check(p.DataID, kind, p.Content); problem != nil {
			return &syntaxError{Format: problem.Kind, Line: problem.Line, Reason: problem.Reason}
		}
		return nil
	}
}
