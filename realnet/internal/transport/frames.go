package transport

import "google.golang.org/protobuf/proto"

// Copy returns a deep copy of a frame or of a message within it. It is for frames that are passed within a process, and
// so aren't copied by being encoded.
func Copy[M proto.Message](m M) M { return proto.CloneOf(m) }

// Size returns the encoded size of a frame in bytes.
func Size(m proto.Message) int { return proto.Size(m) }
