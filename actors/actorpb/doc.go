// Package actorpb defines the messages between the actors of different nodes, and converts them to
// and from the types of package naming.
package actorpb

//go:generate sh -c "cd ../.. && go build -o target/protoc-gen-go google.golang.org/protobuf/cmd/protoc-gen-go && protoc --plugin=target/protoc-gen-go --go_out=. --go_opt=module=nactor actors/actorpb/actorpb.proto"
