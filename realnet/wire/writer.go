package wire

import (
	"encoding/binary"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// writer appends messages as the generated code would, byte for byte. odd says that it met what it does
// not write, and its bytes are of no use.
type writer struct {
	b   []byte
	odd bool
}

func (w *writer) serverFrame(f *ServerFrame) {
	if f.Hello != nil {
		w.rare(1, f.Hello)
	}
	for _, m := range f.Attached {
		w.rare(2, m)
	}
	for _, m := range f.Pushes {
		w.push(m)
	}
	for _, m := range f.Replies {
		w.reply(m)
	}
	for _, m := range f.Closings {
		w.rare(5, m)
	}
	if f.Beat != nil {
		w.rare(6, f.Beat)
	}
}

func (w *writer) clientFrame(f *ClientFrame) {
	if f.Hello != nil {
		w.rare(1, f.Hello)
	}
	for _, m := range f.Calls {
		w.call(m)
	}
	for _, m := range f.Attaches {
		w.rare(3, m)
	}
	for _, m := range f.Acks {
		w.ack(m)
	}
	for _, m := range f.Detaches {
		w.rare(5, m)
	}
	w.odd = w.odd || f.Screen != nil || f.Beats != nil
}

func (w *writer) peerFrame(f *PeerFrame) {
	if f.Challenge != nil || f.Hello != nil || f.Welcome != nil || f.Page != nil {
		w.odd = true
		return
	}
	for _, m := range f.Messages {
		w.peerMessage(m)
	}
}

func (w *writer) reply(m *Reply) {
	if m == nil {
		w.odd = true
		return
	}
	at := w.open(4)
	w.uint(1, m.Id)
	w.uint(2, uint64(m.Class))
	w.text(3, m.Code)
	w.uint(4, m.Epoch)
	w.uint(5, m.Index)
	w.uint(6, m.Leader)
	w.text(7, m.LeaderAddress)
	w.uint(8, uint64(m.AfterMs))
	w.uint(9, m.Expected)
	w.bool(10, m.Replayed)
	if m.Result != nil {
		w.result(m.Result)
	}
	if m.Page != nil {
		w.page(m.Page)
	}
	if m.Thread != nil {
		w.rare(13, m.Thread)
	}
	if m.Identity != nil {
		w.rare(14, m.Identity)
	}
	w.text(15, m.Why)
	w.text(16, m.Name)
	if m.Listing != nil {
		w.rare(17, m.Listing)
	}
	w.uint(18, m.Check)
	if m.Found != nil {
		w.rare(60, m.Found)
	}
	if m.Invites != nil {
		w.rare(70, m.Invites)
	}
	if m.Devices != nil {
		w.rare(140, m.Devices)
	}
	if m.Accounts != nil {
		w.rare(141, m.Accounts)
	}
	if m.Rooms != nil {
		w.rare(142, m.Rooms)
	}
	if m.Settings != nil {
		w.rare(143, m.Settings)
	}
	if m.Choices != nil {
		w.rare(144, m.Choices)
	}
	if m.Factors != nil {
		w.rare(170, m.Factors)
	}
	if m.People != nil {
		w.rare(210, m.People)
	}
	if m.Notify != nil {
		w.rare(250, m.Notify)
	}
	if m.Erased != nil {
		w.rare(270, m.Erased)
	}
	if m.Preview != nil {
		w.rare(271, m.Preview)
	}
	if m.Reports != nil {
		w.rare(272, m.Reports)
	}
	if m.Actions != nil {
		w.rare(273, m.Actions)
	}
	if m.Hooks != nil {
		w.rare(290, m.Hooks)
	}
	if m.Belongings != nil {
		w.rare(300, m.Belongings)
	}
	if m.Stopped != nil {
		w.rare(301, m.Stopped)
	}
	if m.Scheduled != nil {
		w.rare(910, m.Scheduled)
	}
	if m.UserGroups != nil {
		w.rare(930, m.UserGroups)
	}
	if m.Emoji != nil {
		w.rare(950, m.Emoji)
	}
	if m.Email != nil {
		w.rare(960, m.Email)
	}
	if m.MailFailures != nil {
		w.rare(961, m.MailFailures)
	}
	w.bool(980, m.Forwarded)
	if m.SlashCommands != nil {
		w.rare(1600, m.SlashCommands)
	}
	if m.PrivateItems != nil {
		w.rare(1601, m.PrivateItems)
	}
	w.close(at)
}

func (w *writer) result(m *Result) {
	at := w.open(11)
	w.text(1, m.Code)
	w.uint(2, m.Uid)
	w.uint(3, uint64(m.Recreated))
	w.uint(4, m.Epoch)
	w.uint(5, m.Cursor)
	w.uint(6, m.Queued)
	w.text(7, m.Label)
	w.uint(8, uint64(m.Since))
	w.uint(9, m.Conversation)
	w.uint(10, m.MemberA)
	w.uint(11, m.MemberB)
	w.uint(12, m.Seq)
	w.uint(13, uint64(m.Date))
	w.bytes(14, m.Chain)
	w.bool(15, m.Sent)
	w.uint(16, m.Discarded)
	w.text(930, m.Unreached)
	w.uint(931, m.UnreachedCount)
	w.close(at)
}

func (w *writer) page(m *Page) {
	at := w.open(12)
	for _, name := range m.Names { // an empty one, too
		w.odd = w.odd || !utf8.ValidString(name)
		w.b = protowire.AppendString(protowire.AppendTag(w.b, 1, protowire.BytesType), name)
	}
	w.bool(2, m.More)
	w.close(at)
}

func (w *writer) push(m *Push) {
	if m == nil {
		w.odd = true
		return
	}
	at := w.open(3)
	w.uint(1, m.Sub)
	if m.Event != nil {
		w.event(m.Event)
	}
	w.uint(3, m.Epoch)
	w.uint(4, m.Index)
	w.uint(5, m.MemberA)
	w.uint(6, m.MemberB)
	w.text(7, m.NameA)
	w.text(8, m.NameB)
	if m.Message != nil {
		w.message(m.Message)
	}
	w.uint(10, uint64(m.Recreated))
	w.text(11, m.Room)
	w.text(12, m.Author)
	if m.Read != nil {
		w.rare(13, m.Read)
	}
	w.uint(14, m.Check)
	if m.Activity != nil {
		w.rare(210, m.Activity)
	}
	if m.Typist != nil {
		w.rare(211, m.Typist)
	}
	w.bool(250, m.NotifyChanged)
	w.bool(270, m.Erased)
	w.bool(930, m.UserGroupsChanged)
	if m.Interaction != nil {
		w.rare(1600, m.Interaction)
	}
	w.close(at)
}

func (w *writer) event(m *Event) {
	at := w.open(2)
	w.uint(1, m.Account)
	w.uint(2, m.N)
	w.uint(3, uint64(m.Kind))
	w.uint(4, m.Index)
	w.uint(5, m.Conversation)
	w.uint(6, m.From)
	w.uint(7, m.To)
	w.uint(8, m.Said)
	w.uint(9, m.Actor)
	w.text(10, m.Emoji)
	w.bool(11, m.NewMention)
	w.uint(12, uint64(m.Date))
	w.close(at)
}

func (w *writer) message(m *Message) {
	at := w.open(9)
	w.uint(1, m.Index)
	w.uint(2, m.Conversation)
	w.uint(3, m.Seq)
	w.uint(4, m.Author)
	w.uint(5, uint64(m.Time))
	w.uint(6, uint64(m.Date))
	w.bytes(7, m.Body)
	w.uint(8, m.ReplyTo)
	w.bytes(9, m.Chain)
	w.bool(10, m.Notice)
	w.uint(11, m.Edited)
	w.bool(12, m.Unsent)
	w.uint(13, uint64(m.Placement))
	if m.Activity != nil {
		w.rare(14, m.Activity)
	}
	for _, f := range m.Files {
		w.rare(15, f)
	}
	w.text(270, m.RemovedBy)
	w.bool(271, m.AuthorErased)
	w.bool(290, m.Program)
	w.uint(930, uint64(m.Mention))
	w.text(931, m.MentionedAs)
	if m.Blocks != nil {
		w.rare(1600, m.Blocks)
	}
	w.close(at)
}

func (w *writer) call(m *Call) {
	what, ok := m.GetWhat().(*Call_Send)
	if !ok || what == nil || what.Send == nil || len(what.Send.Files) > 0 || m.Way != Way_WAY_PASSWORD || m.Proof != "" {
		w.rare(2, m)
		return
	}
	at := w.open(2)
	w.uint(1, m.Id)
	w.bytes(2, m.Device)
	w.bytes(3, m.Secret)
	w.uint(4, m.Dseq)
	w.uint(5, m.Through)
	w.uint(6, m.Epoch)
	w.uint(7, m.Index)
	w.bool(8, m.Stale)
	w.text(9, m.Password)
	w.text(10, m.NewPassword)
	w.uint(11, m.Anchor)
	w.uint(12, m.Check)
	w.uint(980, m.ForwardTo)
	send := w.open(21)
	w.text(1, what.Send.To)
	w.uint(2, what.Send.ToUid)
	w.bytes(3, what.Send.Body)
	w.uint(4, what.Send.ReplyTo)
	w.uint(5, uint64(what.Send.Placement))
	w.bytes(7, what.Send.Blocks)
	w.close(send)
	w.close(at)
}

func (w *writer) ack(m *Ack) {
	if m == nil {
		w.odd = true
		return
	}
	at := w.open(4)
	w.uint(1, m.Sub)
	w.uint(2, m.N)
	for _, k := range m.Marks {
		mark := w.open(3)
		w.uint(1, k.GetConversation())
		w.uint(2, k.GetSeq())
		w.close(mark)
	}
	w.bool(4, m.Now)
	w.close(at)
}

func (w *writer) peerMessage(m *PeerMessage) {
	part, ok := m.GetPart().(*PeerMessage_Raft)
	if !ok || part == nil || part.Raft == nil || len(part.Raft.Order) > 0 {
		w.rare(4, m)
		return
	}
	// Entries are long: their place is known before they are copied to it, as the parts around them are
	// written first.
	var room [2][peerHead]byte
	peer, raft := writer{b: room[0][:0]}, writer{b: room[1][:0]}
	raft.raft(part.Raft)
	peer.uint(1, m.From)
	peer.uint(2, m.To)
	size := len(raft.b) + len(part.Raft.Entries)
	peer.b = protowire.AppendVarint(protowire.AppendTag(peer.b, 3, protowire.BytesType), uint64(size))
	w.b = protowire.AppendVarint(protowire.AppendTag(w.b, 4, protowire.BytesType), uint64(len(peer.b)+size))
	w.b = append(append(append(w.b, peer.b...), raft.b...), part.Raft.Entries...)
}

// peerHead is more than a message between replicas has beside its entries.
const peerHead = 160

// raft writes a message up to where its entries follow, which are its last field.
func (w *writer) raft(m *RaftMessage) {
	w.uint(1, uint64(m.Kind))
	w.uint(2, m.Term)
	w.uint(3, m.Index)
	w.uint(4, m.LogTerm)
	w.bytes(5, m.Chain)
	w.uint(7, m.Commit)
	w.uint(8, m.Round)
	w.bool(9, m.Reject)
	w.bool(10, m.Transfer)
	w.uint(11, m.ReadId)
	w.bool(13, m.Full)
	if n := len(m.Entries); n > 0 {
		w.b = protowire.AppendVarint(protowire.AppendTag(w.b, 14, protowire.BytesType), uint64(n))
	}
}

// ---- Fields. One that is zero is not written.

func (w *writer) uint(n protowire.Number, v uint64) {
	if v != 0 {
		w.b = protowire.AppendVarint(protowire.AppendTag(w.b, n, protowire.VarintType), v)
	}
}

func (w *writer) bool(n protowire.Number, v bool) {
	if v {
		w.uint(n, 1)
	}
}

func (w *writer) bytes(n protowire.Number, v []byte) {
	if len(v) > 0 {
		w.b = protowire.AppendBytes(protowire.AppendTag(w.b, n, protowire.BytesType), v)
	}
}

// text leaves one that is no UTF-8 to the generated code, which refuses it.
func (w *writer) text(n protowire.Number, v string) {
	if v != "" {
		w.odd = w.odd || !utf8.ValidString(v)
		w.b = protowire.AppendString(protowire.AppendTag(w.b, n, protowire.BytesType), v)
	}
}

// rare writes a message that is not worth code of its own.
func (w *writer) rare(n protowire.Number, m proto.Message) {
	at := w.open(n)
	b, err := proto.MarshalOptions{}.MarshalAppend(w.b, m)
	if err != nil {
		w.odd = true // whoever does it again meets the error again
		return
	}
	w.b = b
	w.close(at)
}

// open begins a message within a message; close is given where it began, and writes its length.
func (w *writer) open(n protowire.Number) (at int) {
	w.b = append(protowire.AppendTag(w.b, n, protowire.BytesType), 0)
	return len(w.b)
}

func (w *writer) close(at int) {
	n := len(w.b) - at
	if n < 0x80 {
		w.b[at-1] = byte(n)
		return
	}
	more := protowire.SizeVarint(uint64(n)) - 1 // the length needs more than the byte that was left for it
	var room [binary.MaxVarintLen64]byte
	w.b = append(w.b, room[:more]...)
	copy(w.b[at+more:], w.b[at:at+n])
	binary.PutUvarint(w.b[at-1:], uint64(n))
}
