package nacosclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"strconv"

	"nactor/internal/backup"
)

// contentsPath is where Nactor tells and takes contents. Nacos has nothing there.
const contentsPath = "/v1/core/ops/contents"

// Contents yields the objects of a kind that a server keeps, in a stable order. It ends with the
// first error that is not [backup.Untold]. It takes an administrator where the server requires sign-in.
func (c *Client) Contents(ctx context.Context, kind backup.Kind) iter.Seq2[*backup.Object, error] {
	return func(yield func(*backup.Object, error) bool) {
		read := c.fromNactor
		if _, err := c.page(ctx, backup.Switches, ""); isUnknown(err) {
			from, err := c.generation(ctx)
			if err != nil {
				yield(nil, err)
				return
			}
			read = func(ctx context.Context, kind backup.Kind) iter.Seq2[*backup.Object, error] {
				return fromNacos(ctx, from, kind)
			}
		} else if err != nil {
			yield(nil, err)
			return
		}
		for o, err := range read(ctx, kind) {
			if err != nil && !errors.As(err, new(*backup.Untold)) {
				yield(nil, fmt.Errorf("read the %s of %s: %w", kind, c.name, err))
				return
			}
			if !yield(o, err) {
				return
			}
		}
	}
}

// generation finds out how a Nacos has to be asked.
func (c *Client) generation(ctx context.Context) (generation, error) {
	_, err := c.Get(ctx, statePath3, nil)
	if _, refused := errors.AsType[*Refusal](err); refused {
		return c, nil
	}
	return nacos3{c}, err
}

// isUnknown reports whether a server does not know what it was asked for.
func isUnknown(err error) bool {
	refusal, ok := errors.AsType[*Refusal](err)
	return ok && refusal.Status == http.StatusNotFound
}

// page returns the objects of a kind that come after an id.
func (c *Client) page(ctx context.Context, kind backup.Kind, after string) ([]*backup.Object, error) {
	var page struct{ Data []*backup.Object }
	query := url.Values{"kind": {string(kind)}, "after": {after}}
	if c.options.Stale {
		query.Set("stale", "true")
	}
	err := c.ask(ctx, contentsPath, query, &page)
	return page.Data, err
}

// Age returns how old the data of the server may be. Nacos and older releases do not say: then it is zero.
func (c *Client) Age(ctx context.Context) (backup.Age, error) {
	var answer struct{ Data backup.Age }
	err := c.ask(ctx, contentsPath+"/age", nil, &answer)
	if _, rejected := errors.AsType[*Refusal](err); rejected { // reading the contents reports what else is wrong
		err = nil
	}
	return answer.Data, err
}

func (c *Client) fromNactor(ctx context.Context, kind backup.Kind) iter.Seq2[*backup.Object, error] {
	return backup.Pages(func(after string) ([]*backup.Object, error) {
		page, err := c.page(ctx, kind, after)
		if refusal, ok := errors.AsType[*Refusal](err); ok && refusal.Status == http.StatusBadRequest {
			switch kind {
			case backup.AllLimits:
				return nil, &backup.Untold{What: "limits of configurations: the server is of a release that does not tell them"}
			case backup.Histories: // an older release, whose backups never had it
				return nil, nil
			}
		}
		return page, err
	})
}

// Rules say how [Client.Put] treats what is there.
type Rules struct {
	Overwrite bool // what has other content takes the given one; else it stays
	DryRun    bool // nothing is written
	// WithHistory means that the history follows, so that creating a config must not begin one.
	WithHistory bool
}

// Done is what became of an object that a server was given.
type Done struct {
	*backup.Object
	backup.Result
	Refused error // why the server cannot have it
}

// Put sees to it that a Nactor has objects, several at a time, and yields what became of them in
// their order. It ends with the first error, which is not about a single object. Repeating it does
// no harm.
func (c *Client) Put(ctx context.Context, objects iter.Seq[*backup.Object], rules Rules) iter.Seq2[*Done, error] {
	query := url.Values{"overwrite": {strconv.FormatBool(rules.Overwrite)}, "dryRun": {strconv.FormatBool(rules.DryRun)}}
	if rules.WithHistory {
		query.Set("withHistory", "true")
	}
	return inOrder(ctx, writing, objects, func(ctx context.Context, o *backup.Object) (*Done, error) {
		body, err := json.Marshal(o)
		if err != nil {
			return nil, err
		}
		answer, err := c.Do(ctx, http.MethodPost, contentsPath, query, "application/json", body)
		if isUnknown(err) {
			return nil, fmt.Errorf("the server at %s is no Nactor, or an older one: %w", c.name, err)
		}
		if refusal, ok := errors.AsType[*Refusal](err); ok && (refusal.Status == http.StatusBadRequest || refusal.Status == http.StatusInternalServerError) {
			return &Done{Object: o, Refused: errors.New(refusal.Reason)}, nil
		}
		if err != nil {
			return nil, fmt.Errorf("write %s of the %s: %w", o.ID(), o.Kind(), err)
		}
		var result struct{ Data backup.Result }
		if err := c.understand(contentsPath, answer, &result); err != nil {
			return nil, err
		}
		return &Done{Object: o, Result: result.Data}, nil
	})
}
