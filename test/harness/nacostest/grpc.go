package nacostest

import (
	"context"
	"encoding/json"
	"io"
	"strconv"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/types/known/anypb"

	"nactor/internal/grpc/grpcpb"
)

// client is a gRPC client connection.
type client struct {
	ip         string // as the client declares it
	subscribed map[Service]bool
	pushes     chan *grpcpb.Payload
}

func payload(kind string, value any) *grpcpb.Payload {
	body, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return &grpcpb.Payload{Metadata: &grpcpb.Metadata{Type: kind}, Body: &anypb.Any{Value: body}}
}

func serviceInfo(s Service, hosts []Instance) map[string]any {
	return map[string]any{"name": s.Name, "groupName": s.Group, "hosts": enabled(hosts), "lastRefTime": time.Now().UnixMilli(), "valid": true}
}

// push sends a service's instance list to the client. It drops the push if the queue is full, which
// makes the test fail.
func (c *client) push(s Service, hosts []Instance) {
	select {
	case c.pushes <- payload("NotifySubscriberRequest", map[string]any{"requestId": strconv.FormatInt(time.Now().UnixNano(), 10), "serviceInfo": serviceInfo(s, hosts)}):
	default:
	}
}

func (n *Nacos) newGRPC() *grpc.Server { return newGRPC(n.handle, n.stream, n.grpcOptions...) }

// newGRPC serves Nacos's two methods. The ID of a connection is its remote address.
func newGRPC(handle func(id string, m *grpcpb.Payload) *grpcpb.Payload, stream grpc.StreamHandler, options ...grpc.ServerOption) *grpc.Server {
	s := grpc.NewServer(options...)
	s.RegisterService(&grpc.ServiceDesc{ServiceName: "Request", HandlerType: (*any)(nil), Methods: []grpc.MethodDesc{{
		MethodName: "request",
		Handler: func(_ any, ctx context.Context, read func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
			m := &grpcpb.Payload{}
			if err := read(m); err != nil {
				return nil, err
			}
			p, _ := peer.FromContext(ctx)
			return handle(p.Addr.String(), m), nil
		},
	}}}, nil)
	s.RegisterService(&grpc.ServiceDesc{ServiceName: "BiRequestStream", HandlerType: (*any)(nil), Streams: []grpc.StreamDesc{{
		StreamName: "requestBiStream", ServerStreams: true, ClientStreams: true, Handler: stream,
	}}}, nil)
	return s
}

// stream serves a client's bidirectional stream, which starts with a setup request.
func (n *Nacos) stream(_ any, stream grpc.ServerStream) error {
	setup := &grpcpb.Payload{}
	if err := stream.RecvMsg(setup); err != nil {
		return err
	}
	p, _ := peer.FromContext(stream.Context())
	id, c := p.Addr.String(), &client{ip: setup.GetMetadata().GetClientIp(), subscribed: map[Service]bool{}, pushes: make(chan *grpcpb.Payload, 1000)}
	n.mu.Lock()
	n.clients[id] = c
	n.mu.Unlock()
	defer func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.clients, id)
		for s := range n.publishes[id] {
			n.scheduleList(s)
		}
		delete(n.publishes, id)
	}()
	go func() { // discard the client's acknowledgments
		for stream.RecvMsg(&grpcpb.Payload{}) == nil {
		}
	}()
	for {
		select {
		case m := <-c.pushes:
			if err := stream.SendMsg(m); err != nil {
				return err
			}
		case <-stream.Context().Done():
			return io.EOF
		}
	}
}

func errorResponse(code int, message string) *grpcpb.Payload {
	return payload("ErrorResponse", map[string]any{"resultCode": 500, "errorCode": code, "message": message})
}

func (n *Nacos) handle(id string, m *grpcpb.Payload) *grpcpb.Payload {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.requests++
	kind := m.GetMetadata().GetType()
	if kind == "ServerCheckRequest" {
		return payload("ServerCheckResponse", map[string]any{"resultCode": 200, "connectionId": id})
	}
	c := n.clients[id]
	if c == nil {
		return errorResponse(301, "Connection is unregistered.")
	}
	var r struct {
		Namespace, GroupName, ServiceName, Type string
		Instance                                Instance
		Instances                               []Instance
		Subscribe                               bool
	}
	if err := json.Unmarshal(m.GetBody().GetValue(), &r); err != nil {
		return errorResponse(500, err.Error())
	}
	s, resp := Service{r.Namespace, r.GroupName, r.ServiceName}, map[string]any{"resultCode": 200}
	switch kind + " " + r.Type {
	case "HealthCheckRequest ":
	case "ConfigQueryRequest ", "ConfigPublishRequest ":
		resp = n.handleConfigRequest(kind, c.ip, m.GetBody().GetValue())
	case "SubscribeServiceRequest ":
		c.subscribed[s] = r.Subscribe
		resp["serviceInfo"] = serviceInfo(s, n.listed[s])
	case "InstanceRequest registerInstance":
		n.put(id, s, []Instance{r.Instance})
	case "InstanceRequest deregisterInstance":
		if old := n.publishes[id][s]; len(old) == 1 && n.Version < "2.1.1" {
			n.expiring = append(n.expiring, overrideKey{s, old[0].IP})
		}
		n.put(id, s, nil)
	case "BatchInstanceRequest batchRegisterInstance", "BatchInstanceRequest none":
		switch {
		case n.Version < "2.1.1":
			return errorResponse(302, "RequestHandler Not Found")
		case r.Type == "none":
			return errorResponse(400, "Unsupported request type none")
		}
		n.put(id, s, r.Instances)
	default:
		return errorResponse(302, "RequestHandler Not Found")
	}
	return payload("Response", resp)
}

// AskToReconnect asks all clients to reconnect, as Nacos does when an operator rebalances
// connections.
func (n *Nacos) AskToReconnect() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range n.clients {
		c.pushes <- payload("ConnectResetRequest", map[string]string{"requestId": "1"})
	}
}

// Requests returns the number of gRPC requests received, or of instance requests in 1.x.
func (n *Nacos) Requests() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.requests
}
