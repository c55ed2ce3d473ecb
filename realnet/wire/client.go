package wire

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"unicode/utf8"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

// Secrets are what a client knows and a machine never sees.
type Secrets struct {
	Device      [SecretLen]byte // the device's token in clear; the machines know its SHA-256
	Password    string
	NewPassword string // Passwd, ResetPassword
	Invite      string // Signup, UseReset, SignIn: the bytes of the code; the machines know its SHA-256

	Way   chat.Way
	Proof string // what the leader's shell needs to check that way
}

// TokenOf is what the machines know of a device's secret.
func TokenOf(secret [SecretLen]byte) session.Token { return sha256.Sum256(secret[:]) }

// HashInvite is what the machines know of an invite's code; of none, zero.
func HashInvite(code []byte) chat.InviteHash {
	if len(code) == 0 {
		return chat.InviteHash{}
	}
	return sha256.Sum256(code)
}

// EncodeCall makes a client's call ready to be sent. Conn, Token, Secret, Invite, Way, Origin and Date are the
// server's to fill in.
func EncodeCall(c *replica.Call, s *Secrets) (*Call, error) {
	w := &Call{
		Id: c.ID, Device: clone(c.Device[:]), Secret: clone(s.Device[:]),
		Dseq: c.DSeq, Through: c.Through, Epoch: c.Pos.Epoch, Index: uint64(c.Pos.Index),
		Stale: c.Stale, Password: s.Password, NewPassword: s.NewPassword, Anchor: c.Anchor.Index, Check: c.Anchor.Check,
		Way: Way(s.Way), Proof: s.Proof,
	}
	if c.Command != nil && c.Query != nil {
		return nil, errors.New("a call is a command or a query, not both")
	}
	switch row, what := rowOf(c.Command, c.Query); {
	case row != nil:
		w.What = row.encode(what)
	case c.Command != nil:
		return w, fmt.Errorf("%T is not a client's command", what)
	default:
		return w, fmt.Errorf("%T is not a query", what)
	}
	if m := w.GetSignup(); m != nil {
		m.Invite = []byte(s.Invite)
	}
	if m := w.GetUseReset(); m != nil {
		m.Code = []byte(s.Invite)
	}
	if m := w.GetSignIn(); m != nil {
		m.Code = []byte(s.Invite)
	}
	return w, nil
}

// DecodeCall reads a client's call and what it must keep to itself. With ErrUnknown it gives a call without a command or a
// query, which a replica refuses.
func DecodeCall(w *Call) (c replica.Call, s Secrets, err error) {
	c.ID, c.DSeq, c.Through, c.Stale = w.GetId(), w.GetDseq(), w.GetThrough(), w.GetStale()
	c.Pos, c.Anchor = pos(w.GetEpoch(), w.GetIndex()), session.Anchor{Index: w.GetAnchor(), Check: w.GetCheck()}
	if s, err = decodeSecrets(w); err == nil {
		c.Token = TokenOf(s.Device)
		c.Invite = HashInvite([]byte(s.Invite))
		c.Secret = s.Password != "" || s.NewPassword != "" || s.Proof != ""
		c.Way = s.Way
		err = fillAll("device", c.Device[:], w.GetDevice())
	}
	if err == nil {
		c.Command, c.Query, err = decodeWhat(w)
	}
	if err == nil {
		err = errors.Join(Check(c.Command, c.Query, &s), checkNumbers(&c))
	}
	if err == nil {
		return c, s, nil
	}
	rest := replica.Call{}
	if errors.Is(err, ErrUnknown) {
		rest = replica.Call{ID: c.ID, Device: c.Device, Token: c.Token}
	}
	return rest, Secrets{}, fmt.Errorf("call %d: %w", w.GetId(), err)
}

func decodeSecrets(w *Call) (s Secrets, err error) {
	s.Password, s.NewPassword = w.GetPassword(), w.GetNewPassword()
	s.Invite = string(w.GetSignup().GetInvite()) + string(w.GetUseReset().GetCode()) + string(w.GetSignIn().GetCode()) // a call has one at most
	s.Way, s.Proof = chat.Way(enumByte(w.GetWay())), w.GetProof()
	return s, fillAll("device secret", s.Device[:], w.GetSecret())
}

// Check says what servers would not even read of a command or a query. Who sends it all the same loses the stream, and so do
// all who share it. What is merely too long for the chat, the chat refuses.
func Check(cmd chat.Command, q replica.Query, s *Secrets) error {
	if err := errors.Join(text("password", s.Password), text("new password", s.NewPassword)); err != nil {
		return err
	}
	if len(s.Proof) > maxProof || !utf8.ValidString(s.Proof) {
		return fmt.Errorf("proof: %d bytes, want at most %d of UTF-8", len(s.Proof), maxProof)
	}
	if n := len(s.Invite); n != 0 && n != InviteLen {
		return fmt.Errorf("invite code: %d bytes, want %d", n, InviteLen)
	}
	if row, what := rowOf(cmd, q); row != nil {
		return row.check(what)
	}
	return nil
}

func checkNumbers(c *replica.Call) error {
	switch {
	case c.Command != nil && c.DSeq == 0:
		return errors.New("a command needs a number")
	case c.Command != nil && c.Stale:
		return errors.New("a command cannot be stale")
	case c.Query != nil && (c.DSeq != 0 || c.Through != 0):
		return errors.New("a query has no number")
	}
	return nil
}

func limit(n uint32) int { return int(min(n, MaxPage)) }

func members(a, b uint64) [2]chat.UID { return [2]chat.UID{chat.UID(a), chat.UID(b)} }

// EncodeAttach makes a request for a feed ready to be sent.
func EncodeAttach(a *replica.Attach, secret [SecretLen]byte) *Attach {
	return &Attach{
		Sub: a.Sub, Device: clone(a.Device[:]), Secret: secret[:], After: a.After,
		FromCursor: a.FromCursor, Epoch: a.Pos.Epoch, Index: uint64(a.Pos.Index), Rooms: a.Rooms, Reads: a.Reads,
		Level: uint32(a.Level), Anchor: a.Anchor.Index, Check: a.Anchor.Check, Live: a.Live,
	}
}

// DecodeAttach reads a request for a feed.
func DecodeAttach(w *Attach) (replica.Attach, error) {
	a := replica.Attach{
		Sub: w.GetSub(), After: w.GetAfter(), FromCursor: w.GetFromCursor(), Rooms: w.GetRooms(), Reads: w.GetReads(),
		Pos: pos(w.GetEpoch(), w.GetIndex()), Level: uint8(min(w.GetLevel(), 255)), Live: w.GetLive(),
		Anchor: session.Anchor{Index: w.GetAnchor(), Check: w.GetCheck()},
	}
	var secret [SecretLen]byte
	err := errors.Join(
		fillAll("device", a.Device[:], w.GetDevice()), fillAll("device secret", secret[:], w.GetSecret()),
	)
	if err == nil && a.FromCursor && a.After != 0 {
		err = errors.New("both a place and the device's cursor")
	}
	if err != nil {
		return replica.Attach{}, fmt.Errorf("attach %d: %w", a.Sub, err)
	}
	a.Token = TokenOf(secret)
	return a, nil
}

// EncodeAck makes an acknowledgement ready to be sent.
func EncodeAck(a *replica.Ack) *Ack {
	return &Ack{Sub: a.Sub, N: a.N, Marks: encodeMarks(a.Marks), Now: a.Now}
}

// DecodeAck reads an acknowledgement.
func DecodeAck(w *Ack) (replica.Ack, error) {
	marks, err := decodeMarks(w.GetMarks())
	if err != nil {
		return replica.Ack{}, fmt.Errorf("ack of feed %d: %w", w.GetSub(), err)
	}
	return replica.Ack{Sub: w.GetSub(), N: w.GetN(), Marks: marks, Now: w.GetNow()}, nil
}

const maxOnScreen = 16

// CheckClientFrame refuses a frame of absurd size.
func CheckClientFrame(f *ClientFrame) error {
	return errors.Join(
		atMost("calls", len(f.GetCalls()), MaxItems), atMost("attaches", len(f.GetAttaches()), MaxItems),
		atMost("acks", len(f.GetAcks()), MaxItems), atMost("detaches", len(f.GetDetaches()), MaxItems),
		atMost("conversations on the screen", len(f.GetScreen().GetConversations()), maxOnScreen),
	)
}
