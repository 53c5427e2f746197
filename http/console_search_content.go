package http

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/grep"
	"nactor/internal/errdefs"
)

const (
	// contentSearchPath takes a POST, because the text may be a secret and proxies log URLs.
	contentSearchPath    = "/v1/console/search/content"
	contentSearchTimeout = 5 * time.Second
)

func contentSearchRows() []row {
	return []row{
		{post, contentSearchPath, op(coreArea, authenticated, (*request).searchContent).with(nactorOnly)},
	}
}

// searchContent finds a text in this node's copy of the configs that the caller may read. No error
// may quote the text.
func (r *request) searchContent() error {
	text := strings.TrimSpace(r.filterParam("text"))
	limit := r.intOr("limit", 100)
	namespace := r.filterParam("namespaceId")
	if err := cmp.Or(r.err, r.checkConfigsReady()); err != nil {
		return err
	}
	switch java := r.s.cfg.JavaNodes; {
	case text == "" || strings.Contains(text, "\n") || limit < 1 || limit > maxSearchLimit:
		return errdefs.Invalid("a search needs one line of text, and a limit from 1 to %d", maxSearchLimit)
	case r.s.cfg.Functions == "naming":
		return errdefs.Rejected("this server has no configs to search: it runs in function mode naming")
	case java != nil && java.StoreConfigs():
		return errdefs.Rejected("content cannot be searched while Java nodes store the configs: replace them first")
	}
	ctx, cancel := context.WithTimeout(r.s.stopping, contentSearchTimeout)
	defer cancel()
	r.leaveSeat()
	select {
	case r.s.contentSearch <- struct{}{}:
		defer func() { <-r.s.contentSearch }()
	case <-ctx.Done():
		return errdefs.Unavailable("this server is busy with other searches: try again")
	}
	names := slices.DeleteFunc(r.s.cfg.Configs.Names(), func(n configs.Name) bool {
		elsewhere := namespace != "" && n.Namespace != configs.Namespace(namespace)
		return elsewhere || !r.allowsConfig(auth.Read, n.Key)
	})
	return r.result(grep.Search(ctx, names, r.s.cfg.Configs.Read, text, limit))
}
