package wire

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
)

// Prove is the proof that a server knows the cluster's secret: an HMAC over what the link is and
// the nonce of the other side. w is the acceptor's answer, nil when the dialer proves itself.
func Prove(secret, nonce []byte, h *PeerHello, w *PeerWelcome) []byte {
	mac := hmac.New(sha256.New, secret)
	fmt.Fprintf(mac, "parley link %d dialer=%t bulk=%t\n", h.GetProtocol(), w == nil, h.GetBulk())
	for _, n := range []uint64{h.GetFrom(), h.GetTo(), h.GetBoot(), w.GetBoot()} {
		_ = binary.Write(mac, binary.BigEndian, n) // a hash takes everything
	}
	for _, s := range []*PeerSeen{h.GetSeen(), w.GetSeen()} {
		for _, n := range []uint64{s.GetBoot(), s.GetTerm(), s.GetVoted(), s.GetIn(), s.GetAcked()} {
			_ = binary.Write(mac, binary.BigEndian, n)
		}
	}
	for _, b := range [][]byte{h.GetCluster(), h.GetLife(), w.GetLife(), h.GetSeen().GetLife(), w.GetSeen().GetLife(), nonce} {
		_ = binary.Write(mac, binary.BigEndian, uint64(len(b)))
		mac.Write(b)
	}
	_ = binary.Write(mac, binary.BigEndian, []uint32{h.GetLevel(), w.GetLevel()})
	return mac.Sum(nil)
}

// ProveKey is the proof for a key, in the hello or welcome that has the given proof. It is a second one, since a version without
// keys must be able to check the first.
func ProveKey(secret, proof, key []byte) []byte {
	mac := hmac.New(sha256.New, secret)
	fmt.Fprintf(mac, "parley key %x %x", proof, key)
	return mac.Sum(nil)
}

// Level is a feature level as a server tells it. Later versions may know higher ones than a byte holds.
func Level(told uint32) uint8 { return uint8(min(told, 255)) }

// EncodeSeen makes what was seen of a peer's store ready to be sent to it.
func EncodeSeen(s *replica.Seen) *PeerSeen {
	return &PeerSeen{
		Boot: s.Boot, Life: clone(s.Life[:]), Term: uint64(s.Term), Voted: uint64(s.Voted), In: uint64(s.In), Acked: uint64(s.Acked),
	}
}

// DecodeSeen reads what a peer has seen of the store here. Nothing: it has seen nothing.
func DecodeSeen(w *PeerSeen) (replica.Seen, error) {
	s := replica.Seen{
		Boot: w.GetBoot(), Term: raft.Term(w.GetTerm()), Voted: raft.Term(w.GetVoted()),
		In: raft.Term(w.GetIn()), Acked: raft.Index(w.GetAcked()),
	}
	if n := copy(s.Life[:], w.GetLife()); w != nil && (n != len(s.Life) || len(w.GetLife()) != n) {
		return s, fmt.Errorf("an incarnation id of %d bytes, want %d", len(w.GetLife()), len(s.Life))
	}
	return s, nil
}

// EncodePeer makes a message between replicas ready to be sent.
func EncodePeer(m *replica.PeerMessage) *PeerMessage { return EncodePeerIn(nil, m) }

// EncodePeerIn is EncodePeer with a buffer for the entries of an append. The result is valid until that is written again.
func EncodePeerIn(buffer []byte, m *replica.PeerMessage) *PeerMessage {
	w := &PeerMessage{From: uint64(m.From), To: uint64(m.To)}
	switch {
	case m.Raft != nil:
		w.Part = &PeerMessage_Raft{encodeRaft(buffer, m.Raft)}
	case m.Presence != nil:
		w.Part = &PeerMessage_Presence{encodePresence(m.Presence)}
	case m.Chunk != nil:
		w.Part = &PeerMessage_Chunk{encodeChunk(m.Chunk)}
	case m.ChunkAck != nil:
		w.Part = &PeerMessage_ChunkAck{&ChunkAck{
			Mark: encodeRaftMark(m.ChunkAck.Mark), Whole: clone(m.ChunkAck.Whole[:]),
			Next: m.ChunkAck.Next, Done: m.ChunkAck.Done, Refused: m.ChunkAck.Refused,
			By: uint64(m.ChunkAck.By),
		}}
	case m.Digests != nil:
		w.Part = &PeerMessage_Digests{encodeDigests(m.Digests)}
	case m.Refill != nil:
		w.Part = &PeerMessage_Refill{&Refill{At: uint64(m.Refill.At), Done: m.Refill.Done}}
	case m.Operator != nil:
		w.Part = &PeerMessage_Operator{&OperatorCommand{Command: chat.EncodeCommand(*m.Operator)}}
	case m.Change != nil:
		w.Part = &PeerMessage_Change{EncodeChange(m.Change)}
	case m.Changed != nil:
		w.Part = &PeerMessage_Changed{encodeChanged(m.Changed)}
	case m.Typist != nil:
		w.Part = &PeerMessage_Typist{encodeTypist(m.Typist)}
	case m.Files != nil:
		w.Part = &PeerMessage_Files{encodeFileReport(m.Files)}
	case m.Reserve != nil:
		w.Part = &PeerMessage_Reserve{chat.EncodeCommand(*m.Reserve)}
	case m.Relay != nil:
		w.Part = &PeerMessage_Relay{encodeRelay(m.Relay)}
	case m.Clock != nil:
		w.Part = &PeerMessage_Clock{&ClockMessage{Round: m.Clock.Round, Date: m.Clock.Date, Answer: m.Clock.Answer}}
	case m.Survey != nil:
		w.Part = &PeerMessage_Survey{encodeLogSurvey(m.Survey)}
	case m.History != nil:
		w.Part = &PeerMessage_History{encodeHistoryCheck(m.History)}
	case m.Raise != nil:
		w.Part = &PeerMessage_Raise{encodeRaisePoll(m.Raise)}
	case m.Missing != nil:
		w.Part = &PeerMessage_Missing{&Missing{From: uint64(m.Missing.From)}}
	case m.Entries != nil:
		w.Part = &PeerMessage_Entries{&Entries{From: uint64(m.Entries.From), List: encodeEntries(nil, m.Entries.List), Gone: m.Entries.Gone}}
	}
	return w
}

// DecodePeer reads a message between replicas.
func DecodePeer(w *PeerMessage) (*replica.PeerMessage, error) {
	m := &replica.PeerMessage{From: raft.ID(w.GetFrom()), To: raft.ID(w.GetTo())}
	var err error
	switch part := w.GetPart().(type) {
	case *PeerMessage_Raft:
		m.Raft, err = decodeRaft(m.From, m.To, part.Raft)
	case *PeerMessage_Presence:
		m.Presence, err = decodePresence(part.Presence)
	case *PeerMessage_Chunk:
		m.Chunk, err = decodeChunk(part.Chunk)
	case *PeerMessage_ChunkAck:
		m.ChunkAck, err = decodeChunkAck(part.ChunkAck)
	case *PeerMessage_Digests:
		m.Digests, err = decodeDigests(part.Digests)
	case *PeerMessage_Refill:
		m.Refill = &replica.Refill{At: raft.Index(part.Refill.GetAt()), Done: part.Refill.GetDone()}
	case *PeerMessage_Typist:
		m.Typist, err = decodeTypist(part.Typist)
	case *PeerMessage_Files:
		m.Files, err = decodeFileReport(part.Files)
	case *PeerMessage_Reserve:
		m.Reserve, err = decodeReservation(part.Reserve)
	case *PeerMessage_Relay:
		m.Relay, err = decodeRelay(part.Relay)
	case *PeerMessage_Clock:
		m.Clock = &replica.ClockMessage{Round: part.Clock.GetRound(), Date: part.Clock.GetDate(), Answer: part.Clock.GetAnswer()}
	case *PeerMessage_Survey:
		m.Survey, err = decodeLogSurvey(part.Survey)
	case *PeerMessage_History:
		m.History = decodeHistoryCheck(part.History)
	case *PeerMessage_Raise:
		m.Raise = decodeRaisePoll(part.Raise)
	case *PeerMessage_Operator:
		m.Operator, err = decodeOperator(part.Operator)
	case *PeerMessage_Change:
		m.Change, err = DecodeChange(part.Change)
	case *PeerMessage_Changed:
		m.Changed = decodeChanged(part.Changed)
	case *PeerMessage_Missing:
		m.Missing = &replica.Missing{From: raft.Index(part.Missing.GetFrom())}
	case *PeerMessage_Entries:
		m.Entries = &replica.Entries{From: raft.Index(part.Entries.GetFrom()), Gone: part.Entries.GetGone()}
		m.Entries.List, err = decodeEntries(m.Entries.From-1, part.Entries.GetList())
	default:
		err = errNil
	}
	if err != nil {
		return nil, fmt.Errorf("peer message of n%d: %w", m.From, err)
	}
	return m, nil
}

func decodeOperator(w *OperatorCommand) (*chat.ByOperator, error) {
	cmd, err := chat.DecodeCommand(w.GetCommand())
	if err != nil {
		return nil, err
	}
	c, ok := cmd.(chat.ByOperator)
	if !ok {
		return nil, fmt.Errorf("%T is not an operator's command", cmd)
	}
	return &c, nil
}

func encodeRaft(buffer []byte, m *raft.Message) *RaftMessage {
	w := &RaftMessage{
		Kind: RaftKind(m.Kind), Term: uint64(m.Term),
		Index: uint64(m.Index), LogTerm: uint64(m.LogTerm), Chain: short(chat.Chain(m.Chain)),
		Commit: uint64(m.Commit), Round: m.Round, Reject: m.Reject, Transfer: m.Transfer, ReadId: m.ReadID, Full: m.Full,
	}
	for _, id := range m.Order {
		w.Order = append(w.Order, uint64(id))
	}
	w.Entries = encodeEntries(buffer, m.Entries)
	return w
}

// entryHead is what an entry has in bytes of fixed number: kind, time, chain.
const entryHead = 1 + 8 + IDLen

// encodeEntries packs entries, into buffer if they fit: parley.proto says how.
func encodeEntries(buffer []byte, entries []raft.Entry) []byte {
	if len(entries) == 0 {
		return nil
	}
	size := binary.MaxVarintLen64
	for i := range entries {
		size += entryHead + 2*binary.MaxVarintLen64 + len(entries[i].Data)
	}
	b := binary.AppendUvarint(slices.Grow(buffer[:0], size), uint64(len(entries)))
	for i := range entries {
		e := &entries[i]
		b = binary.BigEndian.AppendUint64(append(b, byte(e.Kind)), uint64(e.Time))
		b = binary.AppendUvarint(append(b, e.Chain[:]...), uint64(e.Term))
		b = append(binary.AppendUvarint(b, uint64(len(e.Data))), e.Data...)
	}
	return b
}

func decodeRaft(from, to raft.ID, w *RaftMessage) (*raft.Message, error) {
	if w.GetKind() < RaftKind_RAFT_KIND_PRE_VOTE || w.GetKind() > RaftKind_RAFT_KIND_READ_INDEX_REPLY {
		return nil, fmt.Errorf("raft kind %d is not known", w.GetKind())
	}
	m := &raft.Message{
		Kind: raft.MessageKind(w.GetKind()), From: from, To: to, Term: raft.Term(w.GetTerm()),
		Index: raft.Index(w.GetIndex()), LogTerm: raft.Term(w.GetLogTerm()),
		Commit: raft.Index(w.GetCommit()), Round: w.GetRound(), Reject: w.GetReject(),
		Transfer: w.GetTransfer(), ReadID: w.GetReadId(), Full: w.GetFull(),
	}
	if err := fill("chain", m.Chain[:], w.GetChain()); err != nil {
		return nil, err
	}
	if err := atMost("successors", len(w.GetOrder()), 64); err != nil {
		return nil, err
	}
	for _, id := range w.GetOrder() {
		m.Order = append(m.Order, raft.ID(id))
	}
	var err error
	m.Entries, err = decodeEntries(m.Index, w.GetEntries())
	return m, err
}

// decodeEntries reads entries, which follow each other from after the index prev. Their data stay
// where they are in b.
func decodeEntries(prev raft.Index, b []byte) ([]raft.Entry, error) {
	if len(b) == 0 {
		return nil, nil
	}
	n, size := binary.Uvarint(b)
	if size <= 0 || n == 0 || n > uint64(len(b)/entryHead) {
		return nil, fmt.Errorf("%d entries in %d bytes", n, len(b))
	}
	if err := atMost("entries", int(n), MaxEntries); err != nil {
		return nil, err
	}
	entries, b := make([]raft.Entry, n), b[size:]
	for i := range entries {
		prev++
		var err error
		if b, err = decodeEntry(&entries[i], b); err != nil {
			return nil, fmt.Errorf("entry %d: %w", prev, err)
		}
		entries[i].Index = prev
	}
	if len(b) > 0 {
		return nil, fmt.Errorf("%d bytes behind the last entry", len(b))
	}
	return entries, nil
}

var errCut = errors.New("cut short")

// decodeEntry reads an entry and gives what is behind it.
func decodeEntry(e *raft.Entry, b []byte) ([]byte, error) {
	if len(b) < entryHead {
		return nil, errCut
	}
	if b[0] > byte(raft.Configuration) {
		return nil, fmt.Errorf("kind %d is not known", b[0])
	}
	e.Kind, e.Time = raft.Kind(b[0]), raft.ClusterTime(binary.BigEndian.Uint64(b[1:]))
	b = b[9+copy(e.Chain[:], b[9:]):]
	term, w := binary.Uvarint(b)
	if w <= 0 {
		return nil, errCut
	}
	length, v := binary.Uvarint(b[w:])
	if v <= 0 || length > uint64(len(b)-w-v) {
		return nil, errCut
	}
	if b = b[w+v:]; length > 0 {
		e.Data = b[:length:length]
	}
	e.Term = raft.Term(term)
	return b[length:], nil
}

func encodeRaftMark(m raft.Mark) *RaftMark {
	return &RaftMark{
		Index: uint64(m.Index), Term: uint64(m.Term), Chain: clone(m.Chain[:]), Time: int64(m.Time),
	}
}

func decodeRaftMark(w *RaftMark) (m raft.Mark, err error) {
	if w == nil {
		return m, fmt.Errorf("mark: %w", errNil)
	}
	m.Index, m.Term, m.Time = raft.Index(w.GetIndex()), raft.Term(w.GetTerm()), raft.ClusterTime(w.GetTime())
	return m, fill("mark chain", m.Chain[:], w.GetChain())
}

func encodePresence(p *replica.Presence) *Presence {
	w := &Presence{Items: make([]*HeardItem, 0, len(p.Items)), Level: uint32(p.Level), Now: p.Now}
	for _, id := range p.Lost {
		w.Lost = append(w.Lost, uint64(id))
	}
	for _, it := range p.Items {
		w.Items = append(w.Items, &HeardItem{
			Device: clone(it.Device[:]), Epoch: it.Epoch, Cursor: it.Cursor, Marks: encodeMarks(it.Marks),
		})
	}
	return w
}

func decodePresence(w *Presence) (*replica.Presence, error) {
	if err := atMost("presence items", len(w.GetItems()), MaxHeard); err != nil {
		return nil, err
	}
	if err := atMost("lost members", len(w.GetLost()), raft.MaxServers); err != nil {
		return nil, err
	}
	p := &replica.Presence{Items: make([]chat.HeardItem, len(w.GetItems())), Level: Level(w.GetLevel()), Now: w.GetNow()}
	for _, id := range w.GetLost() {
		p.Lost = append(p.Lost, raft.ID(id))
	}
	for i, it := range w.GetItems() {
		to := &p.Items[i]
		to.Epoch, to.Cursor = it.GetEpoch(), it.GetCursor()
		if err := fillAll("presence device", to.Device[:], it.GetDevice()); err != nil {
			return nil, err
		}
		var err error
		if to.Marks, err = decodeMarks(it.GetMarks()); err != nil {
			return nil, err
		}
	}
	return p, nil
}

func encodeChunk(c *replica.Chunk) *Chunk {
	return &Chunk{
		Mark: encodeRaftMark(c.Mark), Digest: clone(c.Digest[:]), Whole: clone(c.Whole[:]),
		Size: c.Size, Offset: c.Offset, Data: c.Data, Term: uint64(c.Term), Members: c.Members.Encode(),
	}
}

func decodeChunk(w *Chunk) (*replica.Chunk, error) {
	c := &replica.Chunk{Offset: w.GetOffset(), Data: w.GetData(), Term: raft.Term(w.GetTerm())}
	if n := uint64(len(c.Data)); c.Offset > w.GetSize() || n > w.GetSize()-c.Offset {
		return nil, fmt.Errorf("chunk: %d bytes at %d are not within %d", n, c.Offset, w.GetSize())
	}
	var err error
	if c.Members, err = raft.DecodeMembers(w.GetMembers()); err != nil {
		return nil, err
	}
	c.Snapshot, err = decodeSnapshot(w)
	return c, err
}

// snapshotParts are those that say what a snapshot is.
type snapshotParts interface {
	GetMark() *RaftMark
	GetDigest() []uint64
	GetWhole() []byte
	GetSize() uint64
}

func decodeSnapshot(w snapshotParts) (s store.Snapshot, err error) {
	s.Size = w.GetSize()
	if err := fillDigest("snapshot", &s.Digest, w.GetDigest()); err != nil {
		return s, err
	}
	if err := fillAll("snapshot hash", s.Whole[:], w.GetWhole()); err != nil {
		return s, err
	}
	s.Mark, err = decodeRaftMark(w.GetMark())
	return s, err
}

func fillDigest(what string, d *row.Digest, lanes []uint64) error {
	if len(lanes) != len(d) {
		return fmt.Errorf("%s digest: %d lanes, want %d", what, len(lanes), len(d))
	}
	copy(d[:], lanes)
	return nil
}

func encodeDigests(d *replica.Digests) *Digests {
	w := &Digests{Index: uint64(d.Index), Answer: d.Answer}
	for _, v := range d.Of {
		w.Of = append(w.Of, &VoterDigest{Voter: uint64(v.Voter), Digest: clone(v.Digest[:]), Copy: v.Copy})
	}
	return w
}

func decodeDigests(w *Digests) (*replica.Digests, error) {
	if err := atMost("digests", len(w.GetOf()), 64); err != nil {
		return nil, err
	}
	d := &replica.Digests{Index: raft.Index(w.GetIndex()), Answer: w.GetAnswer()}
	for _, v := range w.GetOf() {
		of := replica.VoterDigest{Voter: raft.ID(v.GetVoter()), Copy: v.GetCopy()}
		if err := fillDigest("replica's", &of.Digest, v.GetDigest()); err != nil {
			return nil, err
		}
		d.Of = append(d.Of, of)
	}
	return d, nil
}

func decodeChunkAck(w *ChunkAck) (*replica.ChunkAck, error) {
	a := &replica.ChunkAck{Next: w.GetNext(), Done: w.GetDone(), Refused: w.GetRefused(), By: raft.ID(w.GetBy())}
	if err := fillAll("chunk ack hash", a.Whole[:], w.GetWhole()); err != nil {
		return nil, err
	}
	var err error
	a.Mark, err = decodeRaftMark(w.GetMark())
	return a, err
}

func clone[T any](s []T) []T { return append([]T(nil), s...) }
