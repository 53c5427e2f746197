package nacosclient

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"nactor/internal/backup"
)

// contentsPath is Nactor's export and import endpoint. Nacos does not have it.
const contentsPath = "/v1/core/ops/contents"

// Contents yields a server's objects of one kind, in a stable order. It stops at the first error
// that is not a [backup.OmittedError]. With authentication enabled, it requires an administrator.
func (c *Client) Contents(ctx context.Context, kind backup.Kind) iter.Seq2[*backup.Object, error] {
	return func(yield func(*backup.Object, error) bool) {
		read := c.fromNactor
		if _, err := c.page(ctx, backup.Switches, "", ""); NoSuchAPI(err) {
			api, err := c.detectAPI(ctx)
			if err != nil {
				yield(nil, err)
				return
			}
			read = func(ctx context.Context, kind backup.Kind) iter.Seq2[*backup.Object, error] {
				return fromNacos(ctx, api, kind)
			}
		} else if err != nil {
			yield(nil, err)
			return
		}
		for o, err := range read(ctx, kind) {
			if err != nil && !errors.As(err, new(*backup.OmittedError)) {
				yield(nil, fmt.Errorf("read the %s of %s: %w", kind, c.name, err))
				return
			}
			if !yield(o, err) {
				return
			}
		}
	}
}

// detectAPI returns the API that a server supports. Nactor serves the v3 API too, but reports an
// older version, and its v1 API is the more complete.
func (c *Client) detectAPI(ctx context.Context) (dialect, error) {
	var state struct{ Version string }
	err := nacos3{c}.getJSON(ctx, statePath3, nil, &state)
	if isStatusError(err) || err == nil && strings.HasPrefix(state.Version, "2.") {
		return c, nil
	}
	return nacos3{c}, err
}

// page returns the next page of objects of a kind after an ID. The listing ID is optional.
func (c *Client) page(ctx context.Context, kind backup.Kind, listing, after string) ([]*backup.Object, error) {
	var page struct{ Data []*backup.Object }
	query := url.Values{"kind": {string(kind)}, "after": {after}}
	if listing != "" {
		query.Set("listing", listing)
	}
	if c.options.Stale {
		query.Set("stale", "true")
	}
	err := c.getJSON(ctx, contentsPath, query, &page)
	return page.Data, err
}

// Age returns how stale the server's data may be. It is zero for Nacos, which does not report it.
func (c *Client) Age(ctx context.Context) (backup.Age, error) {
	var resp struct{ Data backup.Age }
	err := c.getJSON(ctx, contentsPath+"/age", nil, &resp)
	if _, rejected := errors.AsType[*StatusError](err); rejected { // reading the contents reports any other problem
		err = nil
	}
	return resp.Data, err
}

func (c *Client) fromNactor(ctx context.Context, kind backup.Kind) iter.Seq2[*backup.Object, error] {
	listing := rand.Text()
	return backup.Pages(func(after string) ([]*backup.Object, error) { return c.page(ctx, kind, listing, after) })
}

// PutOptions control how [Client.Put] treats existing objects.
type PutOptions struct {
	Overwrite bool // replace objects that differ instead of keeping them
	DryRun    bool // write nothing
	// WithHistory means that the history is imported too, so creating a config must not add an
	// entry.
	WithHistory bool
	Import      bool // the objects come from another running server, not from a backup
}

// PutResult is the outcome of importing one object.
type PutResult struct {
	*backup.Object
	backup.Result
	Err error // why the server rejected the object
}

// Put imports objects into a Nactor server concurrently and yields their results in order, but those of
// gray releases later: one that is written before its config would count as outdated. It stops at the
// first error that is not specific to one object. It is idempotent.
func (c *Client) Put(ctx context.Context, objects iter.Seq[*backup.Object], opts PutOptions) iter.Seq2[*PutResult, error] {
	query := url.Values{"overwrite": {strconv.FormatBool(opts.Overwrite)}, "dryRun": {strconv.FormatBool(opts.DryRun)}}
	if opts.WithHistory {
		query.Set("withHistory", "true")
	}
	if opts.Import {
		query.Set("import", "true")
	}
	send := func(ctx context.Context, o *backup.Object, query url.Values) (*PutResult, error) {
		body, err := json.Marshal(o)
		if err != nil {
			return nil, err
		}
		resp, err := c.Do(ctx, http.MethodPost, contentsPath, query, "application/json", body)
		if NoSuchAPI(err) {
			return nil, fmt.Errorf("the server at %s is not Nactor: %w", c.name, err)
		}
		statusErr, ok := errors.AsType[*StatusError](err)
		if ok && (statusErr.Status == http.StatusBadRequest || statusErr.Status == http.StatusInternalServerError) {
			return &PutResult{Object: o, Err: errors.New(statusErr.Reason)}, nil
		}
		if err != nil {
			return nil, fmt.Errorf("write %s of the %s: %w", o.ID(), o.Kind(), err)
		}
		var result struct{ Data backup.Result }
		if err := c.decode(contentsPath, resp, &result); err != nil {
			return nil, err
		}
		return &PutResult{Object: o, Result: result.Data}, nil
	}
	put := func(ctx context.Context, o *backup.Object) (*PutResult, error) { return send(ctx, o, query) }
	return func(yield func(*PutResult, error) bool) {
		var last *backup.Object
		for batch := range graysLast(withoutLastConfig(objects, &last)) {
			for result, err := range inOrder(ctx, writeConcurrency, batch, put) {
				if !yield(result, err) || err != nil {
					return
				}
			}
		}
		if last != nil { // its response waits until all nodes serve the configs
			final := maps.Clone(query)
			final.Set("last", "true")
			yield(send(ctx, last, final))
		}
	}
}

// withoutLastConfig yields the objects, but leaves the last one in held if it is a config.
func withoutLastConfig(objects iter.Seq[*backup.Object], held **backup.Object) iter.Seq[*backup.Object] {
	return func(yield func(*backup.Object) bool) {
		for o := range objects {
			if *held != nil && !yield(*held) {
				return
			}
			*held = nil
			if o.Config != nil {
				*held = o
			} else if !yield(o) {
				return
			}
		}
	}
}

// maxHeldBack limits the content of the gray releases that wait for their configs, in bytes.
const maxHeldBack = 16 << 20

// graysLast splits objects into batches, so that a gray release is in a later one than the config
// before it. Each batch must be read to its end before the next.
func graysLast(objects iter.Seq[*backup.Object]) iter.Seq[iter.Seq[*backup.Object]] {
	return func(yield func(iter.Seq[*backup.Object]) bool) {
		next, stop := iter.Pull(objects)
		defer stop()
		for more := true; more; {
			var grays []*backup.Object
			others := func(yield func(*backup.Object) bool) {
				for size := 0; size < maxHeldBack; {
					var o *backup.Object
					o, more = next()
					switch {
					case !more:
						return
					case o.Config != nil && o.Config.GrayRelease != "":
						grays, size = append(grays, o), size+len(o.Config.Content)
					case !yield(o):
						return
					}
				}
			}
			if !yield(others) || !yield(slices.Values(grays)) {
				return
			}
		}
	}
}
