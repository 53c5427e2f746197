package nacosclient

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// This file reads one config with its gray releases, as the server stores them.
//
// Nacos has no listing of tag gray releases, but since 2.5 they appear in the history. A Nacos with
// an encryption plugin decrypts configs in all HTTP responses, so those are read over gRPC, where
// clients get the ciphertext.

const (
	publishTypeGray = "gray" // of beta and tag releases
	tagPrefix       = "tag_" // of a tag release's gray name
	cipherPrefix    = "cipher-"
	historyPageSize = 500 // the maximum that Nacos allows
)

const expiredTagsNote = "tag gray releases whose history entries have expired, if any"

var errGrayRule = errors.New("only beta and tag gray releases are supported")

// NoDataKeyError means that a tag release of an encrypted config came without its data key. Nacos
// stops serving that key when it restarts.
type NoDataKeyError struct{ MD5 string } // of the ciphertext

func (e *NoDataKeyError) Error() string {
	return "it is encrypted, and the server does not return its data key: publish it there again"
}

func hasGrayHistory(v naming.NacosVersion) bool { return v.AtLeast(2, 5) }

// historyEntry is an entry of a config's history.
type historyEntry struct{ ID, OpType, PublishType, GrayName string }

// variantOf returns the variant with a gray name. It returns false for other kinds of gray rules.
func variantOf(grayName string) (configs.Variant, bool) {
	if tag, ok := strings.CutPrefix(grayName, tagPrefix); ok {
		return configs.TagVariant(tag), true
	}
	return configs.Variant(grayName), grayName == string(configs.Beta)
}

// configResponse is a config or its beta release in the admin APIs.
type configResponse struct {
	Content, MD5, EncryptedDataKey           string
	Type, AppName, Desc, Use, Effect, Schema string
	ConfigTags, BetaIPs                      string
	ModifyTime                               derbyTime
	Decrypted, Direct                        bool // set only by Nactor
}

// ConfigState is what a server has under one key.
type ConfigState struct {
	Key configs.Key
	// Variants has the config and its gray releases. Nacos keeps the gray releases of a deleted
	// config, but does not serve them, so they are left out.
	Variants map[configs.Variant]*backup.Config
	// Unreadable has the variants that may exist but could not be read, with the reason.
	Unreadable map[configs.Variant]error
	// LastOp is the latest operation on each variant that the history has. For the config itself it
	// is only certain to be set if the config does not exist.
	LastOp map[configs.Variant]configs.Op

	main configResponse // as it was returned; zero if the config does not exist
}

// Decrypted reports whether the server is Nactor, and encrypts and decrypts the config.
func (s *ConfigState) Decrypted() bool { return s.main.Decrypted }

// Direct reports whether the version is [configs.Direct]. Only a [ConfigAPI] learns that, and only from Nactor.
func (s *ConfigState) Direct() bool { return s.main.Direct }

// Version identifies the version of the config, on nodes of any release. The MD5 alone would not tell a
// rollback from the version that it restores.
func (s *ConfigState) Version() string {
	return fmt.Sprintf("%d-%s", s.main.ModifyTime.UnixMilli(), s.main.MD5)
}

// DataKey returns the key that the config is stored with, or "".
func (s *ConfigState) DataKey() string { return s.main.EncryptedDataKey }

// yield yields the variants, starting with the config itself. It returns false if the iteration
// must stop.
func (s *ConfigState) yield(yield func(*backup.Object, error) bool) bool {
	for _, v := range slices.Sorted(maps.Keys(s.Variants)) {
		if !yield(&backup.Object{Config: s.Variants[v]}, nil) {
			return false
		}
	}
	for _, v := range slices.Sorted(maps.Keys(s.Unreadable)) {
		what := fmt.Sprintf("config %s: %v", backup.ConfigID(configs.Name{Key: s.Key, Variant: v}), s.Unreadable[v])
		if !yield(nil, &backup.OmittedError{What: what}) {
			return false
		}
	}
	return true
}

// configReader reads configs one by one.
type configReader struct {
	*Client
	api     dialect
	version naming.NacosVersion
	// plaintext keeps what Nactor has decrypted, without its data key.
	plaintext bool
}

// read returns the state of a config. It looks for the given tag releases and for those that the
// history names.
func (r configReader) read(ctx context.Context, name configName, tags []string) (*ConfigState, error) {
	s := &ConfigState{
		Key:        name.key(),
		Variants:   map[configs.Variant]*backup.Config{},
		Unreadable: map[configs.Variant]error{},
		LastOp:     map[configs.Variant]configs.Op{},
	}
	main, err := r.api.mainConfig(ctx, name)
	if err != nil {
		return nil, err
	}
	if main == nil || hasGrayHistory(r.version) {
		history, err := r.api.history(ctx, name)
		if err != nil {
			return nil, err
		}
		s.applyHistory(history)
	}
	if main == nil {
		return s, nil
	}
	s.main = *main
	add := func(v configs.Variant, resp *configResponse, err error) {
		if err != nil {
			s.Unreadable[v] = err
		} else if resp != nil {
			s.Variants[v] = &backup.Config{
				Namespace:        s.Key.Namespace,
				Group:            s.Key.Group,
				DataID:           s.Key.DataID,
				GrayRelease:      string(v),
				BetaIPs:          configs.SplitList(resp.BetaIPs),
				Type:             main.Type,
				AppName:          resp.AppName,
				Tags:             configs.SplitList(resp.ConfigTags),
				Desc:             resp.Desc,
				Use:              resp.Use,
				Effect:           resp.Effect,
				Schema:           resp.Schema,
				Content:          resp.Content,
				EncryptedDataKey: resp.EncryptedDataKey,
			}
		}
	}
	if main.Content == "" {
		add(configs.Main, nil, errors.New("the server returns it without content"))
		return s, nil
	}
	add(configs.Main, main, r.restoreCiphertext(ctx, name, main))
	if s.Variants[configs.Main] == nil {
		return s, nil
	}
	beta, err := r.api.betaConfig(ctx, name)
	if err != nil {
		return nil, err
	}
	if beta != nil {
		add(configs.Beta, beta, r.restoreCiphertext(ctx, name, beta))
	}
	tags = slices.Clone(tags)
	for v, op := range s.LastOp {
		if v.Tag() != "" {
			tags = append(tags, v.Tag())
		} else if v != configs.Main && v != configs.Beta && op != configs.Deleted {
			add(v, nil, errGrayRule)
		}
	}
	slices.Sort(tags)
	for _, tag := range slices.Compact(tags) {
		v := configs.TagVariant(tag)
		resp, err := r.tagConfig(ctx, name, tag, beta)
		for range cacheRetries {
			notCachedYet := resp == nil && err == nil && s.Published(v)
			if !notCachedYet || wake.Sleep(ctx, cacheRetryDelay) != nil {
				break
			}
			resp, err = r.tagConfig(ctx, name, tag, beta)
		}
		if resp != nil {
			resp.AppName = main.AppName
			if resp.EncryptedDataKey == "" && main.EncryptedDataKey != "" && strings.HasPrefix(name.DataID, cipherPrefix) {
				err = &NoDataKeyError{configs.MD5(resp.Content)}
			}
		}
		add(v, resp, err)
	}
	return s, ctx.Err()
}

// Published reports whether the history says that a variant exists.
func (s *ConfigState) Published(v configs.Variant) bool {
	return s.LastOp[v] != "" && s.LastOp[v] != configs.Deleted
}

// applyHistory sets LastOp from a history, newest first. Deleting a config ends its gray releases.
func (s *ConfigState) applyHistory(history []historyEntry) {
	for _, h := range slices.Backward(history) {
		op := configs.Op(strings.TrimSpace(h.OpType))
		if h.PublishType != publishTypeGray {
			s.LastOp[configs.Main] = op
			if op == configs.Deleted {
				for v := range s.LastOp {
					s.LastOp[v] = op
				}
			}
		} else if h.GrayName != "" {
			v, _ := variantOf(h.GrayName)
			s.LastOp[v] = op
		}
	}
}

// The client APIs serve configs from a cache, which lags behind the admin APIs.
const (
	cacheRetries    = 4
	cacheRetryDelay = 250 * time.Millisecond
)

// restoreCiphertext replaces content that the server has decrypted with what it stores. The MD5 in
// a response is always that of the stored content.
func (r configReader) restoreCiphertext(ctx context.Context, name configName, resp *configResponse) error {
	if !strings.HasPrefix(name.DataID, cipherPrefix) {
		return nil
	}
	if r.plaintext && resp.Decrypted {
		resp.EncryptedDataKey = ""
		return nil
	}
	asStored := resp.MD5 == configs.MD5(resp.Content)
	noSignOfEncryption := resp.MD5 == "" && resp.EncryptedDataKey == ""
	if asStored || noSignOfEncryption {
		return nil
	}
	clientIP := ""
	if ips := configs.SplitList(resp.BetaIPs); len(ips) > 0 {
		clientIP = ips[0]
	}
	for i := range cacheRetries + 1 {
		if i > 0 && wake.Sleep(ctx, cacheRetryDelay) != nil {
			break
		}
		stored, err := r.queryConfig(ctx, name, "", clientIP)
		if err != nil {
			return fmt.Errorf("it is encrypted, and only gRPC returns its ciphertext: %w", err)
		}
		if stored != nil && stored.Beta == (clientIP != "") && (resp.MD5 == "" || resp.MD5 == configs.MD5(stored.Content)) {
			resp.Content = stored.Content
			return nil
		}
	}
	return errors.New("it is encrypted, and the server does not serve its current ciphertext yet")
}

// tagConfig returns a tag release, or nil if there is none. It falls back to gRPC if the v1 API is
// gone, might decrypt it, or returns the beta release because this machine is among the beta IPs.
func (r configReader) tagConfig(ctx context.Context, name configName, tag string, beta *configResponse) (*configResponse, error) {
	if !strings.HasPrefix(name.DataID, cipherPrefix) || r.version.Before(2, 1) { // no encryption plugins
		content, err := r.Get(ctx, configsPath, name.query("tag", tag))
		switch {
		case configNotFound(err):
			return nil, nil
		case err == nil && (beta == nil || beta.Content != string(content)):
			return &configResponse{Content: string(content)}, nil
		case err != nil && !NoSuchAPI(err):
			return nil, err
		}
	}
	stored, err := r.queryConfig(ctx, name, tag, "")
	switch {
	case err != nil:
		return nil, fmt.Errorf("it can only be read over gRPC: %w", err)
	case stored == nil:
		return nil, nil
	case stored.Beta:
		return nil, errors.New("the server returns the beta release to this machine instead")
	}
	return &configResponse{Content: stored.Content, EncryptedDataKey: stored.EncryptedDataKey}, nil
}

// storedConfig is a config as gRPC clients get it.
type storedConfig struct {
	Content, EncryptedDataKey string
	Beta                      bool
}

// queryConfig returns what a gRPC client with a tag or an address gets, or nil if that is nothing.
func (c *Client) queryConfig(ctx context.Context, name configName, tag, clientIP string) (*storedConfig, error) {
	request := name.request()
	request["tag"] = tag
	var resp storedConfig
	err := c.configRequest(ctx, clientIP, "ConfigQueryRequest", request, &resp)
	if configNotFound(err) {
		return nil, nil
	}
	return &resp, err
}

// request returns the fields common to all gRPC requests about a config.
func (n configName) request() map[string]any {
	return map[string]any{"tenant": n.Tenant, "group": n.Group, "dataId": n.DataID, "module": "config"}
}

var errNoGRPC = errors.New("this command does not use gRPC")

// configRequest sends a request over the client's shared gRPC connection, which it opens when
// needed. A request on behalf of a beta IP takes a connection of its own.
func (c *Client) configRequest(ctx context.Context, clientIP, kind string, request, response any) error {
	if !c.options.GRPC {
		return errNoGRPC
	}
	c.mu.Lock()
	conn := c.conn
	c.mu.Unlock()
	if conn != nil && conn.Err() == nil && clientIP == "" {
		return conn.Request(kind, request, response)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	conn, err := c.Dial(context.WithoutCancel(ctx), DialOptions{ClientVersion: "Nactor:v1", ClientIP: clientIP})
	if err != nil {
		return err
	}
	err = conn.Request(kind, request, response)
	c.mu.Lock()
	if clientIP == "" && (c.conn == nil || c.conn.Err() != nil) {
		c.conn, conn = conn, c.conn
	}
	c.mu.Unlock()
	if conn != nil {
		conn.Close()
	}
	return err
}
