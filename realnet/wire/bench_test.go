package wire

import (
	"strings"
	"testing"

	"google.golang.org/grpc/encoding"
	_ "google.golang.org/grpc/encoding/proto" // the codec to compare with
	"google.golang.org/protobuf/proto"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// A send through the codec, both ways: the client's call to bytes and back, and its reply.
func BenchmarkCall(b *testing.B) {
	call := replica.Call{ID: 1, DSeq: 7, Through: 6, Command: chat.Send{To: "bob", Body: strings.Repeat("b", 256)}}
	reply := replica.Reply{ID: 1, Pos: replica.Pos{Epoch: 1, Index: 7}, Result: chat.Result{Conversation: 3, Seq: 4, Sent: true}}
	b.ReportAllocs()
	for b.Loop() {
		w, err := EncodeCall(&call, &Secrets{})
		if err != nil {
			b.Fatal(err)
		}
		if _, _, err := DecodeCall(over(b, w)); err != nil {
			b.Fatal(err)
		}
		if _, _, err := DecodeReply(over(b, EncodeReply(&reply, ""))); err != nil {
			b.Fatal(err)
		}
	}
}

// A batch of 64 entries from the leader to a follower, to bytes and back.
func BenchmarkAppend(b *testing.B) {
	m := replica.PeerMessage{From: 1, To: 2, Raft: &raft.Message{Kind: raft.Append, From: 1, To: 2, Term: 3, Index: 4, LogTerm: 2}}
	for i := range 64 {
		m.Raft.Entries = append(m.Raft.Entries, raft.Entry{
			Index: raft.Index(5 + i), Term: 3, Kind: raft.Command, Data: make([]byte, 300),
		})
	}
	b.SetBytes(int64(proto.Size(EncodePeer(&m))))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := DecodePeer(over(b, EncodePeer(&m))); err != nil {
			b.Fatal(err)
		}
	}
}

// The same frames through the codec and through the generated code.
func BenchmarkCodec(b *testing.B) {
	call, err := EncodeCall(&replica.Call{ID: 1, DSeq: 7, Through: 6, Command: chat.Send{To: "bob", Body: strings.Repeat("b", 256)}}, &Secrets{})
	if err != nil {
		b.Fatal(err)
	}
	reply := EncodeReply(&replica.Reply{ID: 1, Pos: replica.Pos{Epoch: 1, Index: 7}, Result: chat.Result{Conversation: 3, Seq: 4, Sent: true}}, "")
	for name, codec := range map[string]encoding.CodecV2{"generated": encoding.GetCodecV2("proto"), "own": Codec{}} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				through(b, codec, &ClientFrame{Calls: []*Call{call}}, &ClientFrame{})
				through(b, codec, &ServerFrame{Replies: []*Reply{reply}}, &ServerFrame{})
			}
		})
	}
}

func through(b *testing.B, codec encoding.CodecV2, m, to proto.Message) {
	data, err := codec.Marshal(m)
	if err != nil {
		b.Fatal(err)
	}
	if err := codec.Unmarshal(data, to); err != nil {
		b.Fatal(err)
	}
	data.Free()
}
