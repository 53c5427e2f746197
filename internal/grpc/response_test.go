package grpc

import (
	"bytes"
	"testing"

	"google.golang.org/protobuf/proto"
)

// The codec produces protobuf's bytes, also where a length needs one more byte.
func TestCodecMatchesProtobuf(t *testing.T) {
	for _, around := range []int{8, 1 << 7, 1 << 14, 1 << 21} {
		for size := around - 6; size < around+2; size++ {
			shared := bytes.Repeat([]byte("x"), size-2)
			whole := []byte("[" + string(shared) + "]")
			want, err := proto.Marshal(newPayload(typeNotify, whole))
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range []*message{{kind: typeNotify, body: whole}, {kind: typeNotify, body: []byte("[]"), shared: shared, at: 1}} {
				if got, err := (codec{}).Marshal(m); err != nil || !bytes.Equal(got.Materialize(), want) {
					t.Errorf("a body of %d bytes, %d of them shared, is encoded differently: %v", size, len(m.shared), err)
				}
			}
		}
	}
}
