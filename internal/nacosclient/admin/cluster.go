package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"nactor/internal/nacosclient"
	"nactor/internal/nodestate"
)

// Member is a node of a cluster, as the queried node sees it.
type Member struct {
	Address    string
	State      nodestate.State
	ExtendInfo struct {
		Version         string // of Nacos
		NactorVersion   string
		RaftPort        string
		LastRefreshTime int64
		ReadyToUpgrade  *bool
		Removed         bool // permanently, but it is still in the member list
		Remote          bool
		RoundTripMillis float64 // from the queried node; 0 if unknown
		Problem         string
		BrokenLinks     []string // only from [Client.ProbeMembers]
		RaftMetaData    struct {
			MetaDataMap map[string]struct{ Leader string }
		}
	}
}

// MemberList is the JSON of a cluster's members.
type MemberList []byte

// Decode returns the members.
func (l MemberList) Decode() ([]Member, error) { return decodeData[[]Member](l, "member list") }

const membersPath = "/v1/core/cluster/nodes"

// MemberList returns the nodes of the server's cluster.
func (c *Client) MemberList(ctx context.Context) (MemberList, error) {
	return c.get(ctx, membersPath, nil)
}

// Members is like [Client.MemberList], and decodes the list.
func (c *Client) Members(ctx context.Context) ([]Member, error) { return c.members(ctx, nil) }

// ProbeMembers is like [Client.Members], but the server first tries the ports of the other nodes.
func (c *Client) ProbeMembers(ctx context.Context) ([]Member, error) {
	return c.members(ctx, url.Values{"checks": {"true"}})
}

func (c *Client) members(ctx context.Context, query url.Values) ([]Member, error) {
	body, err := c.get(ctx, membersPath, query)
	if err != nil {
		return nil, err
	}
	return MemberList(body).Decode()
}

// Self returns the node that responds.
func (c *Client) Self(ctx context.Context) (Member, error) {
	var resp struct{ Data Member }
	err := c.getJSON(ctx, "/v1/core/cluster/self", nil, &resp)
	return resp.Data, err
}

// RemoveMember permanently removes the node with an address or an ID.
func (c *Client) RemoveMember(ctx context.Context, member string) error {
	return c.written(c.Post(ctx, "/v1/core/cluster/server/leave", []string{member}))
}

// TransferLeader makes the node with an address or an ID the raft leader.
func (c *Client) TransferLeader(ctx context.Context, member string) error {
	body, err := c.Post(ctx, "/v1/core/ops/raft", map[string]string{"command": "transferLeader", "value": member})
	if err != nil {
		return c.WithLoginHint(err)
	}
	var result struct {
		Code    int
		Message string
	}
	if err := json.Unmarshal(body, &result); err != nil {
		return fmt.Errorf("read the response to transferLeader: %w", err)
	}
	if result.Code != http.StatusOK {
		return errors.New(result.Message)
	}
	return nil
}

const actorsPath = "/v1/core/ops/actors"

// ActorFilter selects actors. An empty field selects all.
type ActorFilter struct{ Kind, State, Node, NamePart, Sort string }

// ActorsJSON returns a page of the cluster's actors. The first page is 1.
func (c *Client) ActorsJSON(ctx context.Context, f ActorFilter, pageNo, pageSize int) ([]byte, error) {
	return c.get(ctx, actorsPath, withoutEmpty(url.Values{
		"kind": {f.Kind}, "state": {f.State}, "node": {f.Node}, "name": {f.NamePart}, "sort": {f.Sort},
		"pageNo": {strconv.Itoa(pageNo)}, "pageSize": {strconv.Itoa(pageSize)},
	}))
}

// ErrNoActor means that no service has an identity, and ErrNoIdentity that a text is no actor's.
var (
	ErrNoActor    = errors.New("there is no such actor")
	ErrNoIdentity = errors.New("not the identity of an actor")
)

// ActorJSON returns the details of one actor, or [ErrNoActor] or [ErrNoIdentity].
func (c *Client) ActorJSON(ctx context.Context, identity string) ([]byte, error) {
	body, err := c.get(ctx, actorsPath+"/detail", url.Values{"identity": {identity}})
	if statusErr, ok := errors.AsType[*nacosclient.StatusError](err); ok && strings.Contains(statusErr.Reason, "has no actor") {
		return nil, ErrNoActor
	} else if ok && strings.Contains(statusErr.Reason, "is not of the form") {
		return nil, ErrNoIdentity
	}
	return body, err
}
