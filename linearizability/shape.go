package linearizability

import "strings"

// A field is one name of a JSON object and where its value lives in T.
type field[T any] struct {
	name     string
	code     code // of events only
	optional bool // may be missing, and is left out when zero
	written  bool // also when zero, although it is optional
	at       func(*T) any
}

// A shape is the fields of one kind of object, in the order in which they are written.
type shape[T any] []field[T]

// shapeOf reads a list of names; a question mark makes one optional. With an exclamation mark before that, it is always written.
func shapeOf(names string) shape[Event] {
	var s shape[Event]
	for name := range strings.FieldsSeq(names) {
		name, optional := strings.CutSuffix(name, "?")
		name, written := strings.CutSuffix(name, "!")
		c, known := codeOf[name]
		if !known {
			panic("linearizability: no field " + name)
		}
		json, _, _ := strings.Cut(name, ":")
		s = append(s, field[Event]{json, c, optional, written, c.in})
	}
	return s
}

var arguments = map[Op]shape[Event]{
	OpSignup:  shapeOf("e id p t op dev dseq name"),
	OpLogin:   shapeOf("e id p t op dev dseq name takeover close_others? to?"),
	OpLogout:  shapeOf("e id p t op dev dseq"),
	OpDelete:  shapeOf("e id p t op dev dseq erase?"),
	OpPasswd:  shapeOf("e id p t op dev dseq close_others?"),
	OpVoid:    shapeOf("e id p t op dev dseq"),
	OpBlock:   shapeOf("e id p t op dev dseq name"),
	OpUnblock: shapeOf("e id p t op dev dseq name"),
	OpAdmin:   shapeOf("e id p t op dev dseq kind name to? room? uid? seconds? conv!? seq? body? root? both? edited? names?"),
	OpSend:    shapeOf("e id p t op dev dseq to body root? both?"),
	OpHistory: shapeOf("e id p t op dev conv after limit"),
	OpList:    shapeOf("e id p t op dev prefix after:key limit"),
	OpRoom:    shapeOf("e id p t op dev dseq? kind to? room? name? seq? body? root? both? after? before? limit? conv? repeats?"),
}

var results = map[Op]shape[Event]{
	OpSignup:  shapeOf("e id t pos? uid"),
	OpLogin:   shapeOf("e id t pos? uid epoch cursor"),
	OpLogout:  shapeOf("e id t pos?"),
	OpDelete:  shapeOf("e id t pos?"),
	OpPasswd:  shapeOf("e id t pos?"),
	OpVoid:    shapeOf("e id t pos?"),
	OpBlock:   shapeOf("e id t pos? uid"),
	OpUnblock: shapeOf("e id t pos? uid"),
	OpAdmin:   shapeOf("e id t pos? room? uid? last?"),
	OpSend:    shapeOf("e id t pos? conv seq"),
	OpHistory: shapeOf("e id t pos? rows first? last"),
	OpList:    shapeOf("e id t pos? names more"),
	OpRoom:    shapeOf("e id t pos? room uid? seq? rows? first? last? unread? names? more?"),
}

var (
	refusal = shapeOf("e id t pos? code seq?")
	never   = shapeOf("e id t never")

	messagePush = shapeOf("e sub t n pos? kind conv seq from body edited?")
	roomPush    = shapeOf("e sub t n pos? kind room seq to:seq? from? body? edited?")
	catchUpPush = shapeOf("e sub t n pos? kind conv seq to:seq")
	erasedPush  = shapeOf("e sub t n pos? kind conv seq")
	otherPush   = shapeOf("e sub t n pos? kind")

	commandEntry = shapeOf("e pos? dev dseq time_ms?")
	expireEntry  = shapeOf("e pos? op dev time_ms?")
	renewEntry   = shapeOf("e pos? op dev epoch time_ms?")
)

var plain = map[Kind]shape[Event]{
	Fail:  shapeOf("e id t why"),
	Info:  shapeOf("e id t why"),
	Try:   shapeOf("e id t on why"),
	Sub:   shapeOf("e sub t dev after n?"),
	Ack:   shapeOf("e sub t n"),
	Close: shapeOf("e sub t why"),
	Phase: shapeOf("e t name"),
	Fault: shapeOf("e t until kind on"),
	End:   shapeOf("e t lines"),
}

// shape returns the one shape e has, given the operation that its id names; nil if there is none.
func (e *Event) shape(op Op) shape[Event] {
	switch e.E {
	case Inv:
		return arguments[e.Op]
	case OK:
		return results[op]
	case Err:
		return refusal
	case Resolved:
		switch {
		case e.Never:
			return never
		case e.Code != "":
			return refusal
		}
		return results[op]
	case Push:
		return pushShape(e.Kind)
	case Entry:
		switch e.Op {
		case "":
			return commandEntry
		case OpExpire, OpLogout:
			return expireEntry
		case OpRenew:
			return renewEntry
		}
		return nil
	}
	return plain[e.E]
}

var rowShape = shape[Row]{
	{name: "seq", at: func(r *Row) any { return &r.Seq }},
	{name: "pos", optional: true, at: func(r *Row) any { return &r.Pos }},
	{name: "from", at: func(r *Row) any { return &r.From }},
	{name: "body", at: func(r *Row) any { return &r.Body }},
	{name: "edited", optional: true, at: func(r *Row) any { return &r.Edited }},
	{name: "root", optional: true, at: func(r *Row) any { return &r.Root }},
	{name: "both", optional: true, at: func(r *Row) any { return &r.Both }},
}

var rulesShape = shape[Rules]{
	{name: "login", at: func(r *Rules) any { return &r.Login }},
	{name: "expiry", at: func(r *Rules) any { return &r.Expiry }},
}

// A metaLine is a Meta with the words around it.
type metaLine struct {
	e, format string
	version   uint64
	Meta
}

var metaShape = shape[metaLine]{
	{name: "e", at: func(m *metaLine) any { return &m.e }},
	{name: "format", at: func(m *metaLine) any { return &m.format }},
	{name: "version", at: func(m *metaLine) any { return &m.version }},
	{name: "clock", at: func(m *metaLine) any { return &m.Clock }},
	{name: "positions", at: func(m *metaLine) any { return &m.Positions }},
	{name: "rules", at: func(m *metaLine) any { return &m.Rules }},
	{name: "skew", optional: true, at: func(m *metaLine) any { return &m.Skew }},
	{name: "began", optional: true, at: func(m *metaLine) any { return &m.Began }},
	{name: "cluster", optional: true, at: func(m *metaLine) any { return &m.Cluster }},
	{name: "seed", optional: true, at: func(m *metaLine) any { return &m.Seed }},
	// Simulators up to 0.9 wrote these, and nothing reads them.
	{name: "lease_ms", optional: true, at: discarded},
	{name: "max_devices", optional: true, at: discarded},
	{name: "kept_own", optional: true, at: discarded},
	{name: "counted", optional: true, at: discarded},
	{name: "old_names", optional: true, at: discarded},
}

func discarded(*metaLine) any { return new(uint64) }

// A code names a field of events to code that has no time for names.
type code uint8

const (
	cID code = iota
	cP
	cT
	cPos
	cDseq
	cAfter
	cLimit
	cUID
	cEpoch
	cCursor
	cSeq
	cLast
	cSub
	cN
	cFrom
	cToSeq
	cUntil
	cTimeMs
	cRoom
	cUnread
	cRoot
	cBefore
	cFirst
	cSeconds
	cLines

	cE
	cOp
	cDev
	cName
	cTo
	cBody
	cAfterKey
	cPrefix
	cCode
	cWhy
	cKind
	cOn

	cTakeover
	cMore
	cCloseOthers
	cEdited
	cBoth
	cErase
	cRepeats
	cNever

	cConv
	cRows
	cNames
	codes
)

// codeOf is the vocabulary of events. Where one JSON name has two types it has two entries here,
// and the part after the colon tells them apart.
var codeOf = map[string]code{
	"id": cID, "p": cP, "t": cT, "pos": cPos, "dseq": cDseq, "after": cAfter, "limit": cLimit, "uid": cUID,
	"epoch": cEpoch, "cursor": cCursor, "seq": cSeq, "last": cLast, "sub": cSub, "n": cN, "from": cFrom,
	"to:seq": cToSeq, "until": cUntil, "time_ms": cTimeMs, "room": cRoom, "unread": cUnread, "lines": cLines,
	"e": cE, "op": cOp, "dev": cDev, "name": cName, "to": cTo, "body": cBody, "after:key": cAfterKey,
	"prefix": cPrefix, "code": cCode, "why": cWhy, "kind": cKind, "on": cOn,
	"takeover": cTakeover, "more": cMore, "close_others": cCloseOthers, "edited": cEdited, "never": cNever,
	"conv": cConv, "rows": cRows, "names": cNames, "root": cRoot, "before": cBefore, "both": cBoth,
	"first": cFirst, "seconds": cSeconds, "erase": cErase, "repeats": cRepeats,
}

func (c code) isNumber() bool { return c <= cLines }
func (c code) isString() bool { return c >= cE && c <= cOn }

// in points to the field in e.
func (c code) in(e *Event) any {
	switch {
	case c.isNumber():
		return e.num(c)
	case c.isString():
		return e.text(c)
	case c == cConv:
		return &e.Conv
	case c == cRows:
		return &e.Rows
	case c == cNames:
		return &e.Names
	}
	return e.flag(c)
}

func (e *Event) num(c code) *uint64 {
	switch c {
	case cID:
		return &e.ID
	case cP:
		return &e.P
	case cT:
		return &e.T
	case cPos:
		return &e.Pos
	case cDseq:
		return &e.Dseq
	case cAfter:
		return &e.After
	case cLimit:
		return &e.Limit
	case cUID:
		return &e.UID
	case cEpoch:
		return &e.Epoch
	case cCursor:
		return &e.Cursor
	case cSeq:
		return &e.Seq
	case cLast:
		return &e.Last
	case cSub:
		return &e.Sub
	case cN:
		return &e.N
	case cFrom:
		return &e.From
	case cToSeq:
		return &e.ToSeq
	case cTimeMs:
		return &e.TimeMs
	case cRoom:
		return &e.Room
	case cUnread:
		return &e.Unread
	case cRoot:
		return &e.Root
	case cBefore:
		return &e.Before
	case cFirst:
		return &e.First
	case cSeconds:
		return &e.Seconds
	case cUntil:
		return &e.Until
	}
	return &e.Lines
}

func (e *Event) text(c code) *string {
	switch c {
	case cE:
		return (*string)(&e.E)
	case cOp:
		return (*string)(&e.Op)
	case cDev:
		return &e.Dev
	case cName:
		return &e.Name
	case cTo:
		return &e.To
	case cBody:
		return &e.Body
	case cAfterKey:
		return &e.AfterKey
	case cPrefix:
		return &e.Prefix
	case cCode:
		return &e.Code
	case cWhy:
		return &e.Why
	case cKind:
		return &e.Kind
	}
	return &e.On
}

func (e *Event) flag(c code) *bool {
	switch c {
	case cTakeover:
		return &e.Takeover
	case cCloseOthers:
		return &e.CloseOthers
	case cEdited:
		return &e.Edited
	case cBoth:
		return &e.Both
	case cErase:
		return &e.Erase
	case cRepeats:
		return &e.Repeats
	case cMore:
		return &e.More
	}
	return &e.Never
}
