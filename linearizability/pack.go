package linearizability

import (
	"encoding/binary"
	"iter"
	"slices"
)

// A tape is a history packed: some fifteen bytes an event, where an Event has five hundred. Times,
// ids and positions are kept as differences, strings and conversations as numbers.
type tape struct {
	chunks [][]byte
	events int

	calls, entries int // of the events
	words          *words
	convs          [][]uint64
	convNo         map[convID]uint32
	recent         [recentConvs]uint32 // by uids, numbers that came lately: cheaper to ask
	ids            []convID            // of convs

	// What feeds push and acknowledge stands with them; the chunks say only when.
	feeds  []*feed
	feedNo numbering // by sub

	devices  []string
	deviceNo numbering // by number of the word

	skipped []skippedLines

	buf  []byte
	last bases
}

// skippedLines are empty ones before an event.
type skippedLines struct{ before, count int }

func (t *tape) skipLine() {
	if n := len(t.skipped); n > 0 && t.skipped[n-1].before == t.events {
		t.skipped[n-1].count++
		return
	}
	t.skipped = append(t.skipped, skippedLines{t.events, 1})
}

// bases are what differences are taken from.
type bases struct{ t, id, pos uint64 }

const (
	chunkSize   = 1 << 20
	recentConvs = 1 << 10
)

func newTape() *tape {
	return &tape{words: newWords(), convs: [][]uint64{nil}, ids: []convID{{}}, convNo: map[convID]uint32{}}
}

// tape packs a well-formed history, unless it is packed.
func (h *History) tape() *tape {
	if h.packed != nil && len(h.Events) == 0 {
		return h.packed
	}
	return tapeOf(h.All())
}

// tapeOf packs well-formed events.
func tapeOf(events iter.Seq[Event]) *tape {
	t, called, l := newTape(), numbering{}, &line{}
	for l.Event = range events {
		op, _ := called.get(l.ID)
		if l.E == Inv {
			op = uint32(opNo(l.Op))
			called.put(l.ID, op)
		}
		h := l.head(ops[op])
		t.number(l, h)
		t.pack(l, h)
	}
	t.words.done()
	return t
}

// A line is an event with the numbers of its strings and of its conversation, by code.
type line struct {
	Event
	no       [codes]uint32
	rowWords []uint32 // the rows' bodies
	nameNo   []uint32
}

// A head is the first byte of a packed event: its kind, and what tells shapes of one kind apart.
type head uint8

const (
	variantPlain   = 3  // of a logout
	variantRefusal = 10 // the places of expire and renew, which have no answers
	variantNever   = 15
)

func (e *Event) head(op Op) head {
	variant := head(0)
	switch e.E {
	case Inv, Entry:
		variant = opNo(e.Op)
	case OK:
		variant = opNo(op)
	case Err:
		variant = variantRefusal
	case Resolved:
		switch {
		case e.Never:
			variant = variantNever
		case e.Code != "":
			variant = variantRefusal
		default:
			variant = opNo(op)
		}
	case Push:
		variant = pushVariant(e.Kind)
	}
	return kindNo(e.E)<<4 | variant
}

var kinds = [...]Kind{Inv, OK, Err, Fail, Info, Resolved, Try, Sub, Push, Ack, Close, Entry, Phase, Fault, End}

// Places in kinds.
const (
	kindInv   = 0
	kindOK    = 1
	kindErr   = 2
	kindTry   = 6
	kindSub   = 7
	kindPush  = 8
	kindAck   = 9
	kindClose = 10
	kindEntry = 11
)

func kindNo(k Kind) head { return head(slices.Index(kinds[:], k)) }

var ops = [...]Op{"", OpSignup, OpLogin, OpLogout, OpDelete, OpPasswd, OpVoid, OpSend, OpHistory, OpList, OpExpire, OpBlock, OpUnblock, OpAdmin, OpRoom, OpRenew}

// Places in ops.
const (
	opSignup head = iota + 1
	opLogin
	opLogout
	opDelete
	opPasswd
	opVoid
	opSend
	opHistory
	opList
	opExpire
	opBlock
	opUnblock
	opAdmin
	opRoom // the last place for a call
)

func opNo(op Op) head { return head(slices.Index(ops[:], op)) }

// lineHeads has what each head stands for.
var lineHeads = func() (list [256]struct {
	e     Event
	shape shape[Event]
}) {
	for k, kind := range kinds {
		for v := range 16 {
			h := &list[k<<4|v]
			h.e.E = kind
			op := Op("")
			if v < len(ops) {
				op = ops[v]
			}
			switch {
			case kind == Inv || kind == Entry:
				h.e.Op = op
			case kind == Push && v == 1:
				h.e.Kind = PushMessage
			case kind == Push && v == 2:
				h.e.Kind = PushCatchUp
			case kind == Push && v == 3:
				h.e.Kind = PushRoomMessage
			case kind == Push && v == 4:
				h.e.Kind = PushErased
			case v == variantNever:
				h.e.Never = true
			}
			e := h.e
			if v == variantRefusal {
				e.Code = "E"
			}
			h.shape = e.shape(op)
		}
	}
	return list
}()

// number finds the numbers of the strings that a shape has.
func (t *tape) number(l *line, h head) {
	for _, f := range lineHeads[h].shape {
		switch {
		case f.code == cE || f.code == cOp:
		case f.code.isString():
			s := l.text(f.code)
			l.no[f.code] = t.words.number(*s)
			*s = t.words.at(l.no[f.code])
		case f.code == cConv:
			l.no[cConv] = t.conv(l.Conv)
		case f.code == cRows:
			l.rowWords = l.rowWords[:0]
			for i := range l.Rows {
				l.rowWords = append(l.rowWords, t.words.number(l.Rows[i].Body))
			}
		case f.code == cNames:
			l.nameNo = l.nameNo[:0]
			for _, s := range l.Names {
				l.nameNo = append(l.nameNo, t.words.number(s))
			}
		}
	}
}

func (t *tape) conv(uids []uint64) uint32 {
	if len(uids) == 0 {
		return 0
	}
	key := convOf(uids)
	recent := &t.recent[(key[0]*31+key[1])%recentConvs]
	if *recent != 0 && t.ids[*recent] == key {
		return *recent
	}
	no, known := t.convNo[key]
	if !known {
		no = uint32(len(t.convs))
		t.convNo[key] = no
		t.convs, t.ids = append(t.convs, slices.Clone(uids)), append(t.ids, key)
	}
	*recent = no
	return no
}

// pack appends an event whose strings are numbered.
func (t *tape) pack(l *line, h head) {
	b := append(t.buf[:0], byte(h))
	switch h >> 4 {
	case kindInv:
		t.calls++
	case kindEntry:
		t.entries++
	case kindSub:
		t.feedNo.put(l.Sub, uint32(len(t.feeds)))
		t.feeds = append(t.feeds, &feed{
			tape: t, sub: l.Sub, dev: l.Dev, device: int32(t.device(l)), after: l.After, had: l.N, t: l.T, closed: forever,
		})
	case kindPush, kindAck, kindClose:
		no, _ := t.feedNo.get(l.Sub)
		if t.feeds[no].event(l, h) {
			b = binary.AppendUvarint(b, uint64(no))
			t.buf = b
			t.put(b)
			return
		}
	}
	t.buf = t.fields(b, l, h)
	t.put(t.buf)
}

// fields appends what an event of this head has.
func (t *tape) fields(b []byte, l *line, h head) []byte {
	shape := lineHeads[h].shape
	for i := range shape {
		switch c := shape[i].code; {
		case c == cE || c == cOp:
		case c == cT:
			b = binary.AppendUvarint(b, l.T-t.last.t)
			t.last.t = l.T
		case c == cID:
			b = binary.AppendVarint(b, int64(l.ID-t.last.id))
			t.last.id = l.ID
		case c == cPos:
			b = binary.AppendVarint(b, int64(l.Pos-t.last.pos))
			t.last.pos = l.Pos
		case c.isNumber():
			b = binary.AppendUvarint(b, *l.num(c))
		case c == cDev:
			b = binary.AppendUvarint(b, uint64(t.device(l)))
		case c.isString() || c == cConv:
			b = binary.AppendUvarint(b, uint64(l.no[c]))
		case c == cRows:
			b = binary.AppendUvarint(b, uint64(len(l.Rows)))
			pos := l.Pos
			for i := range l.Rows {
				r := &l.Rows[i]
				b = binary.AppendUvarint(b, r.Seq)
				b = binary.AppendVarint(b, int64(r.Pos-pos))
				b = binary.AppendUvarint(b, r.From)
				placement := r.placement().number()
				b = binary.AppendUvarint(b, uint64(l.rowWords[i])<<2|uint64(bit(placement != 0)<<1|bit(r.Edited)))
				if placement != 0 {
					b = binary.AppendUvarint(b, placement)
				}
				pos = r.Pos
			}
		case c == cNames:
			b = binary.AppendUvarint(b, uint64(len(l.nameNo)))
			for _, n := range l.nameNo {
				b = binary.AppendUvarint(b, uint64(n))
			}
		default:
			b = append(b, bit(*l.flag(c)))
		}
	}
	return b
}

// device numbers the device that an event names.
func (t *tape) device(l *line) uint32 {
	word := uint64(l.no[cDev])
	no, known := t.deviceNo.get(word)
	if !known {
		no = uint32(len(t.devices))
		t.deviceNo.put(word, no)
		t.devices = append(t.devices, l.Dev)
	}
	return no
}

func bit(on bool) byte {
	if on {
		return 1
	}
	return 0
}

// put keeps a packed event whole in one chunk.
func (t *tape) put(b []byte) {
	n := len(t.chunks)
	if n == 0 || cap(t.chunks[n-1])-len(t.chunks[n-1]) < len(b) {
		size := chunkSize
		if t.events < 4096 {
			size = chunkSize >> 5
		}
		t.chunks = append(t.chunks, make([]byte, 0, max(size, len(b))))
		n++
	}
	t.chunks[n-1] = append(t.chunks[n-1], b...)
	t.events++
}

// all unpacks the events one after another. Their rows and names may be kept, the rest is overwritten.
func (t *tape) all() iter.Seq[*line] {
	return func(yield func(*line) bool) {
		cursors := make([]feedCursor, len(t.feeds))
		for i, f := range t.feeds {
			cursors[i] = newFeedCursor(f)
		}
		t.each(func(l *line, h head) bool {
			t.spell(l, h)
			return yield(l)
		}, func(l *line, no uint64) bool {
			cursors[no].next(l)
			return yield(l)
		})
	}
}

// unspelt is all without what feeds pushed and acknowledged, and of all strings but names and bodies only
// the numbers; of a device that among devices.
func (t *tape) unspelt() iter.Seq[*line] {
	return func(yield func(*line) bool) {
		t.each(func(l *line, _ head) bool { return yield(l) }, func(*line, uint64) bool { return true })
	}
}

// each calls f for every event, and for those that stand with a feed inFeed, with its number.
func (t *tape) each(f func(l *line, h head) bool, inFeed func(l *line, no uint64) bool) {
	var lines [256]*line // by head: what a shape lacks stays zero, and need not be cleared every time
	last := bases{}
	for _, chunk := range t.chunks {
		for in := (unpacker{b: chunk}); in.at < len(in.b); {
			h := head(in.b[in.at])
			in.at++
			l := lines[h]
			if l == nil {
				l = &line{Event: lineHeads[h].e}
				lines[h] = l
			}
			var more bool
			if h>>4 == kindPush || h>>4 == kindAck {
				more = inFeed(l, in.uint())
			} else {
				t.unpack(&in, l, h, &last)
				more = f(l, h)
			}
			if !more {
				return
			}
		}
	}
}

// spell finds the strings for their numbers.
func (t *tape) spell(l *line, h head) {
	for _, f := range lineHeads[h].shape {
		switch c := f.code; {
		case c == cE || c == cOp:
		case c == cDev:
			l.Dev = t.devices[l.no[c]]
		case c.isString():
			*l.text(c) = t.words.at(l.no[c])
		}
	}
}

type unpacker struct {
	b  []byte
	at int
}

func (in *unpacker) uint() uint64 {
	v, at := uint64(in.b[in.at]), in.at+1
	if v >= 0x80 {
		v &= 0x7f
		for shift := 7; ; shift += 7 {
			c := in.b[at]
			at++
			v |= uint64(c&0x7f) << shift
			if c < 0x80 {
				break
			}
		}
	}
	in.at = at
	return v
}

func (in *unpacker) int() uint64 {
	v := in.uint()
	return uint64(int64(v>>1) ^ -int64(v&1))
}

func (t *tape) unpack(in *unpacker, l *line, h head, last *bases) {
	shape := lineHeads[h].shape
	for i := range shape {
		switch c := shape[i].code; {
		case c == cE || c == cOp:
		case c == cT:
			last.t += in.uint()
			l.T = last.t
		case c == cID:
			last.id += in.int()
			l.ID = last.id
		case c == cPos:
			last.pos += in.int()
			l.Pos = last.pos
		case c.isNumber():
			*l.num(c) = in.uint()
		case c.isString():
			l.no[c] = uint32(in.uint())
		case c == cConv:
			l.no[c] = uint32(in.uint())
			l.Conv = t.convs[l.no[c]]
		case c == cRows:
			t.unpackRows(in, l)
		case c == cNames:
			l.Names = make([]string, in.uint())
			for i := range l.Names {
				l.Names[i] = t.words.at(uint32(in.uint()))
			}
		default:
			*l.flag(c) = in.uint() == 1
		}
	}
}

func (t *tape) unpackRows(in *unpacker, l *line) {
	n := in.uint()
	l.Rows, l.rowWords = make([]Row, n), make([]uint32, n)
	pos := l.Pos
	for i := range l.Rows {
		r := &l.Rows[i]
		r.Seq = in.uint()
		pos += in.int()
		r.Pos = pos
		r.From = in.uint()
		body := in.uint()
		l.rowWords[i], r.Edited = uint32(body>>2), body&1 == 1
		if body&2 != 0 {
			placement := in.uint()
			r.Root, r.Both = placement>>1, placement&1 == 1
		}
		r.Body = t.words.at(l.rowWords[i])
	}
}
