package realnet_test

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/realnettest"
	"parley/realnet/wire"
)

// A call of a later version is refused alone: the calls before and behind it in the same frame are decided, and the
// stream goes on.
func TestUnknownCallIsRefusedAlone(t *testing.T) {
	t.Parallel()
	c := realnettest.Start(t, memory(realnettest.Options{Size: 1}))
	ada := realnettest.NewPerson("ada", "secret", c.Addresses())
	defer ada.Close()
	ada.Signup(t)
	p, err := realnettest.DialSilently(c.Addresses()[0])
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	call := func(id, dseq uint64, cmd chat.Command) *wire.Call {
		w, err := wire.EncodeCall(&replica.Call{ID: id, Device: ada.Device, DSeq: dseq, Command: cmd},
			&wire.Secrets{Device: ada.Secrets.Device})
		if err != nil {
			t.Fatal(err)
		}
		return w
	}
	laterKind := call(2, 3, chat.Void{})
	laterKind.What = nil
	laterKind.ProtoReflect().SetUnknown(
		protowire.AppendString(protowire.AppendTag(nil, 999, protowire.BytesType), "later"),
	)
	laterOp := call(3, 3, chat.ChangeRoom{Op: 99, Room: chat.Where{Name: "#ops"}})
	hi := chat.Send{To: "ada", Body: "hi"}
	exchange := func(f *wire.ClientFrame) map[uint64]*wire.Reply {
		if err := p.Stream.Send(f); err != nil {
			t.Fatal(err)
		}
		replies := map[uint64]*wire.Reply{}
		for len(replies) < len(f.Calls) {
			got, err := p.Stream.Recv()
			if err != nil {
				t.Fatalf("the stream ended: %v", err)
			}
			for _, r := range got.GetReplies() {
				replies[r.GetId()] = r
			}
		}
		return replies
	}
	replies := exchange(&wire.ClientFrame{
		Hello: &wire.ClientHello{Protocol: wire.Protocol},
		Calls: []*wire.Call{call(1, 2, hi), laterKind, laterOp, call(4, 3, hi)},
	})
	replies[5] = exchange(&wire.ClientFrame{Calls: []*wire.Call{call(5, 4, hi)}})[5]
	for _, id := range []uint64{2, 3} {
		r := replies[id]
		if r.GetClass() != wire.Class_CLASS_NOT_APPLIED || r.GetCode() != string(replica.OlderServer) ||
			!strings.HasPrefix(r.GetWhy(), "n1 runs an older version") {
			t.Errorf("the unknown call %d is answered with %v", id, r)
		}
	}
	for i, id := range []uint64{1, 4, 5} {
		if r := replies[id]; r.GetResult().GetSeq() != uint64(i+1) {
			t.Errorf("call %d is answered with %v, want message %d", id, r, i+1)
		}
	}
}
