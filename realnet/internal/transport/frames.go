package transport

import "google.golang.org/protobuf/proto"

// Copy gives a frame, or a part of one, that shares nothing with it. It is for frames that pass within a process, where
// no encoding makes a copy.
func Copy[M proto.Message](m M) M { return proto.CloneOf(m) }

// Size is how many bytes a frame would have on the wire.
func Size(m proto.Message) int { return proto.Size(m) }
