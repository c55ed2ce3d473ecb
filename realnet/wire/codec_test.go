package wire

import (
	"bytes"
	"errors"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"parley/core/replica"
)

// full sets every field of a message, down to a depth, to something that is not zero; of alternatives the
// one that pick names.
func full(m protoreflect.Message, pick protoreflect.Name) {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		if o := f.ContainingOneof(); o != nil && f.Name() != pick {
			continue
		}
		if f.IsList() {
			for n := range 3 {
				m.Mutable(f).List().Append(something(m.Mutable(f).List().NewElement(), f, pick, n))
			}
			continue
		}
		m.Set(f, something(m.NewField(f), f, pick, i))
	}
}

func something(zero protoreflect.Value, f protoreflect.FieldDescriptor, pick protoreflect.Name, n int) protoreflect.Value {
	large := uint64(1) << (7 * (n % 10)) // varints of every length
	switch f.Kind() {
	case protoreflect.MessageKind:
		full(zero.Message(), pick)
		return zero
	case protoreflect.BoolKind:
		return protoreflect.ValueOfBool(true)
	case protoreflect.EnumKind:
		return protoreflect.ValueOfEnum(2)
	case protoreflect.StringKind:
		return protoreflect.ValueOfString("é" + string(f.Name()))
	case protoreflect.BytesKind:
		return protoreflect.ValueOfBytes(bytes.Repeat([]byte{0xff}, 1<<(2*(n%7))))
	case protoreflect.Int64Kind, protoreflect.Sfixed64Kind:
		return protoreflect.ValueOfInt64(-int64(large))
	case protoreflect.Uint32Kind:
		return protoreflect.ValueOfUint32(uint32(large))
	}
	return protoreflect.ValueOfUint64(large)
}

// frames are messages with every field that can be sent, and every alternative, and with none.
func frames() (list []proto.Message) {
	for _, part := range []protoreflect.Name{
		"send", "signup", "login", "logout", "passwd", "delete_account", "void", "list", "history", "whoami",
		"raft", "presence", "chunk", "chunk_ack", "digests", "refill", "missing", "entries", "typist", "react", "",
	} {
		for _, m := range []proto.Message{&ClientFrame{}, &ServerFrame{}, &PeerFrame{}} {
			list = append(list, proto.Clone(m))
			full(m.ProtoReflect(), part)
			list = append(list, m)
		}
	}
	for _, m := range peerMessages {
		list = append(list, &PeerFrame{Messages: []*PeerMessage{EncodePeer(&m)}})
	}
	return append(list, &StatusReply{Version: "1"}, &ServerFrame{Replies: []*Reply{{}, {Result: &Result{}}}, Pushes: []*Push{{Event: &Event{}}, {}}},
		&ClientFrame{Calls: []*Call{{What: &Call_Send{&Send{}}}, {What: &Call_Send{}}, {}}, Acks: []*Ack{{}, {Marks: []*Mark{{}}}}})
}

// The codec writes the bytes that the generated code writes, and either reads what the other wrote.
func TestCodecSpeaksProtobuf(t *testing.T) {
	for _, m := range frames() {
		want, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		data, err := Codec{}.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		got := data.Materialize()
		if !bytes.Equal(got, want) {
			t.Errorf("%T: wrote\n%x, want\n%x\nfor %v", m, got, want, m)
		}
		back := m.ProtoReflect().New().Interface()
		if err := (Codec{}).Unmarshal(data, back); err != nil || !proto.Equal(back, m) {
			t.Errorf("%T: read %v, want %v: %v", m, back, m, err)
		}
		data.Free()
		if !proto.Equal(back, m) {
			t.Errorf("%T: what was read changes when its buffer is used again", m)
		}
	}
}

// What is said thousands of times a second is written and read without the generated code. Otherwise the
// tests above would hold for a codec that always asks it.
func TestCodecIsItsOwn(t *testing.T) {
	for name, m := range map[string]proto.Message{
		"sends and acks":     &ClientFrame{Calls: []*Call{callOf(t, calls()[6])}, Acks: []*Ack{{Sub: 1, N: 2, Marks: []*Mark{{Seq: 3}}}}},
		"replies and pushes": &ServerFrame{Replies: []*Reply{{Id: 1, Result: &Result{Seq: 1}}}, Pushes: []*Push{{Event: &Event{N: 1}, Message: &Message{Seq: 3}}}},
		"entries":            &PeerFrame{Messages: []*PeerMessage{EncodePeer(&peerMessages[1])}},
	} {
		w := writer{}
		var r reader
		switch m := m.(type) {
		case *ClientFrame:
			w.clientFrame(m)
			r.b = w.b
			r.clientFrame(&ClientFrame{})
		case *ServerFrame:
			w.serverFrame(m)
			r.b = w.b
			r.serverFrame(&ServerFrame{})
		case *PeerFrame:
			w.peerFrame(m)
			r.b = w.b
			r.peerFrame(&PeerFrame{})
		}
		if w.odd || r.odd || len(r.b) > 0 {
			t.Errorf("%s: writer odd %t, reader odd %t, %d bytes left", name, w.odd, r.odd, len(r.b))
		}
	}
}

func callOf(t *testing.T, c replica.Call) *Call {
	t.Helper()
	w, err := EncodeCall(&c, &secrets)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

// Text that is no UTF-8 is not sent, whoever writes it; a missing message neither.
func TestCodecRefuses(t *testing.T) {
	for _, m := range []proto.Message{
		&ServerFrame{Replies: []*Reply{{Code: "\xff"}}}, &ClientFrame{Calls: []*Call{{What: &Call_Send{&Send{To: "\xff"}}}}},
		&ClientFrame{Hello: &ClientHello{Agent: "\xff"}},
	} {
		if data, err := (Codec{}).Marshal(m); err == nil {
			t.Errorf("%v was written as %x", m, data.Materialize())
		}
	}
	if _, err := (Codec{}).Marshal("text"); err == nil {
		t.Error("a string was written")
	}
	if err := (Codec{}).Unmarshal(nil, "text"); err == nil {
		t.Error("a string was read")
	}
}

// Whatever the bytes are, the codec reads what the generated code reads, and refuses what it refuses.
func FuzzCodec(f *testing.F) {
	for _, m := range frames() {
		b, _ := proto.Marshal(m)
		switch m.(type) {
		case *ClientFrame:
			f.Add(byte(0), b)
		case *ServerFrame:
			f.Add(byte(1), b)
		case *PeerFrame:
			f.Add(byte(2), b)
		}
	}
	two, _ := proto.Marshal(&ServerFrame{Hello: &ServerHello{Id: 1}, Replies: []*Reply{{Result: &Result{Seq: 1}}}})
	f.Add(byte(1), append(two, two...))                                                                          // a part twice
	f.Add(byte(1), []byte{4<<3 | 2, 8, 11<<3 | 2, 2, 12 << 3, 7, 11<<3 | 2, 2, 2 << 3, 9})                       // a result in two parts
	f.Add(byte(0), []byte{2<<3 | 2, 10, 21<<3&0x7f | 0x82, 1, 2, 2 << 3, 7, 21<<3&0x7f | 0x82, 1, 2, 4 << 3, 9}) // a send in two parts
	f.Add(byte(0), []byte{0x92, 0, 0})                                                                           // a tag longer than need be
	f.Fuzz(func(t *testing.T, kind byte, b []byte) {
		kinds := []proto.Message{&ClientFrame{}, &ServerFrame{}, &PeerFrame{}}
		got := kinds[int(kind)%len(kinds)]
		want := proto.Clone(got)
		gotErr, wantErr := readFrame(b, got), proto.Unmarshal(b, want)
		if (gotErr == nil) != (wantErr == nil) {
			t.Fatalf("%T: the codec says %v, the generated code %v", got, gotErr, wantErr)
		}
		if gotErr != nil {
			return
		}
		if !proto.Equal(got, want) {
			t.Fatalf("%T: read\n%v, want\n%v", got, got, want)
		}
		again, err := appendFrame(nil, got)
		if err != nil {
			t.Fatal(err)
		}
		back, known := got.ProtoReflect().New().Interface(), proto.UnmarshalOptions{DiscardUnknown: true}
		if err := errors.Join(known.Unmarshal(again, back), known.Unmarshal(b, want)); err != nil {
			t.Fatal(err)
		}
		if !proto.Equal(back, want) {
			t.Fatalf("%T: wrote\n%v, want\n%v", got, back, want)
		}
	})
}
