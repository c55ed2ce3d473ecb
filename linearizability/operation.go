package linearizability

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// forever, as a time of return: the answer has not come, and the effect may still.
const forever = math.MaxUint64

// An operation is one call with what came of it. Calls that certainly never took effect, and
// unknown reads, are none: no order has to explain them.
//
// There are a million of them, and to fetch one from far away takes longer than to judge it. So what
// every check asks for stands here, as numbers, and what few ask for is shared.
type operation struct {
	*callDetails
	ID, Dseq uint64
	ans      answer

	call, ret uint64 // widened by the clocks' skew

	device int32  // number
	key    int32  // number of the folded name, or nobody
	user   uint32 // number of the name as it is spelt: of the account, or of the recipient
	body   uint32 // number of the word; of an OpAdmin, its To

	op          head  // its place in ops
	kind        uint8 // its place in adminKinds
	Takeover    bool
	CloseOthers bool
	erase       bool
	posted      bool // its device is a token

	// settled marks an answer that came only after the outcome had been unknown. Others of one
	// device are held to the order of their numbers.
	settled bool
}

// callDetails are what a call may share with others; never changed.
type callDetails struct {
	roomCall
	Conv     []uint64
	After    uint64
	Prefix   string
	AfterKey string
	Limit    uint64

	uid, seconds uint64   // of an OpAdmin
	choices      string   // its Body
	members      []string // of an import, and so is:
	edited       bool

	Pos uint64 // of an expire entry, or where the log has an unknown command

	conv uint32 // number of Conv
	page int32  // number of prefix and cursor, counted from 1
	in   *record
}

// An answer to an operation. The zero answer is none.
type answer struct {
	*answerDetails
	Pos, Seq uint64
	conv     uint32 // number of Conv
	refused  bool   // with the Code
}

func (a *answer) none() bool { return a.answerDetails == nil }

// answerDetails are what an answer may share with others; never changed.
type answerDetails struct {
	Code               string
	Conv               []uint64
	UID, Epoch, Cursor uint64
	Rows               []Row
	First, Last        uint64
	Names              []string
	More               bool
	Room, Unread       uint64

	words []uint32 // numbers of the rows' bodies
}

// event is the call as it was recorded, but for its process and time: that may have been widened.
func (o *operation) event() Event {
	e := Event{E: Inv, ID: o.ID, T: o.call, Op: ops[o.op], Dev: o.deviceName(), Dseq: o.Dseq, Name: o.userName(),
		Body: o.text(), Takeover: o.Takeover, Conv: o.Conv, After: o.After, Prefix: o.Prefix, AfterKey: o.AfterKey,
		Limit: o.Limit, CloseOthers: o.CloseOthers, Kind: o.adminKind(), Root: o.root, Both: o.both, Before: o.before,
		Erase: o.erase, UID: o.uid, Seconds: o.seconds, Repeats: o.repeats}
	if o.op == opSend {
		e.Name, e.To = "", e.Name
	}
	if o.op == opAdmin {
		e.Body, e.To, e.Room, e.Seq, e.Names, e.Edited = o.choices, e.Body, o.roomID, o.seq, o.members, o.edited
	}
	if o.op == opLogin {
		e.Body, e.To = "", e.Body
	}
	if o.importsMessage() {
		e.Body, e.To = e.To, ""
	}
	if o.op == opRoom {
		e.Kind, e.To, e.Room, e.Seq = o.verb, o.where, o.roomID, o.seq
	}
	if o.creates() {
		e.To = o.spelt
	} else if o.configures() {
		e.Name = o.spelt
	}
	return e
}

func (o *operation) deviceName() string { return o.in.devices[o.device] }
func (o *operation) userName() string   { return o.in.words.at(o.user) }

// text is the body.
func (o *operation) text() string { return o.in.words.at(o.body) }

// event is the answer to o as it was recorded, but for its time.
func (a *answer) event(o *operation) Event {
	e := Event{E: OK, ID: o.ID, T: o.ret, Pos: a.Pos, Code: a.Code, Seq: a.Seq, Conv: a.Conv, UID: a.UID, Epoch: a.Epoch,
		Cursor: a.Cursor, Rows: a.Rows, First: a.First, Last: a.Last, Names: a.Names, More: a.More, Room: a.Room, Unread: a.Unread}
	if a.refused {
		e.E = Err
	}
	return e
}

func (o *operation) unknown() bool { return o.ans.none() }
func (o *operation) ok() bool      { return !o.ans.none() && !o.ans.refused }
func (o *operation) code() string {
	if !o.ans.refused {
		return ""
	}
	return o.ans.Code
}

// pos is the position that the answer claims, or 0.
func (o *operation) pos() uint64 { return o.ans.Pos }

func (o *operation) isRead() bool {
	return o.op == opHistory || o.op == opList || o.op == opRoom && o.reads()
}

// changesNothing says that o reads, was turned away before its number counted, or is a refused post. Such an answer
// may share its position with a command, and stands behind it.
func (o *operation) changesNothing() bool {
	return o.isRead() || o.code() == codeNoSession || o.posted && o.ans.refused
}

// onlyCounts says that o uses up its number and renews a lease, and changes nothing else that a history shows.
func (o *operation) onlyCounts() bool {
	return o.op == opVoid || o.op == opPasswd && !o.CloseOthers || o.aboutInvites() || o.aboutNotifications() ||
		o.isKind(AdminProfile, AdminDropFile, AdminOther)
}

// outside says that o was refused for a reason that the specification lacks.
func (o *operation) outside() bool {
	if o.isKind(AdminOther) {
		return o.ans.refused && o.ans.Code != codeNoSession && o.ans.Code != codeFenced
	}
	if o.op == opLogin && o.userName() == "" { // its account is unknown
		return o.ans.refused
	}
	return o.ans.refused && !inTable(o.ans.Code) && !o.models(o.ans.Code) && !o.modelsLimit() && !o.modelsErasure() && !o.modelsProgram() &&
		!o.modelsBlock() && !o.modelsSetting() && (o.ans.Code != codeTooMany || o.in.meta.MaxDevices == 0) &&
		(o.ans.Code != codeNoSuchUserGroup || !o.concernsUserGroup())
}

// request names a command whatever became of it.
type request struct {
	device int32
	dseq   uint64
}

func (o *operation) request() request { return request{o.device, o.Dseq} }

// before says that a was answered before b was called.
func before(a, b *operation) bool { return a.ret < b.call }

// A record is a history sorted into what the checks look at.
type record struct {
	meta  Meta
	ops   []*operation // in order of their calls
	calls int          // of all kinds
	words *words

	convs   []convID // by number
	devices []string // by number
	keys    int      // how many folded names there are

	// denied are the commands that certainly had no effect: failed, voided, refused with a code
	// that says so. A body of theirs must never be seen.
	denied []*operation
	voids  map[request]*operation // numbers that a void took
	twice  [][2]*operation        // posts with one key, and different answers

	entries []entry // command entries, by pos
	expires []lapse // of leases, by pos
	feeds   []*feed
	drained uint64 // time of the last such phase, or 0
	whole   bool   // all who took part are recorded

	closings []lapse   // of devices, by entries: see closings.go
	renewals []renewal // by entries
	times    []logTime // of entries, where it changes; by pos

	process map[*operation]uint64 // under a skew only: who called

	rooms     roomFacts
	scheduled scheduledFacts
	uses      map[string]deviceUse

	// See noteSetting.
	loginChanges          bool
	setsLimits            bool // a command may have set a limit of rooms
	leastNames, leastRows uint64

	firstSet    map[string]uint64 // by setting: when the first command that set it was answered
	mostWritten map[uint64]uint64 // by id of a call: see noteWritten

	sought *sought // what the search found, once it was asked

	ended   uint64 // lines before the end, as it says; 0 if there is none
	outside int    // refusals with codes the table lacks
}

// operation finds one by its id; nil: it never took effect. It is slow.
func (r *record) operation(id uint64) *operation {
	for o := range each(r.ops, r.denied) {
		if o.ID == id {
			return o
		}
	}
	return nil
}

// An entry is what the log's dump says of a command.
type entry struct {
	pos, dseq uint64
	device    int32
}

// A lapse is the end of a lease in the log's dump.
type lapse struct {
	pos, ms uint64
	device  int32
}

// The codes the table knows.
const (
	codeNoSession   = "E_NO_SESSION"
	codeFenced      = "E_FENCED"
	codeDeviceInUse = "E_DEVICE_IN_USE"
	codeNameTaken   = "E_NAME_TAKEN"
	codeNoSuchUser  = "E_NO_SUCH_USER"
	codeElsewhere   = "E_LOGGED_IN_ELSEWHERE"
	codeNotMember   = "E_NOT_MEMBER"
	codeSuspended   = "E_SUSPENDED"
	codeTooMany     = "E_TOO_MANY_DEVICES" // only if the history names the limit
)

func inTable(code string) bool {
	switch code {
	case codeNoSession, codeFenced, codeDeviceInUse, codeNameTaken, codeNoSuchUser, codeElsewhere, codeNotMember, codeSuspended:
		return true
	}
	return false
}

// traceless says that a refusal with this code left the state as it was, lease included: decided
// before the number counted, or before the command was executed.
func traceless(code string) bool {
	switch code {
	case "E_NOT_LEADER", "E_UNAVAILABLE", "E_BUSY", "E_NO_SPACE", "E_REPLICAS_DIFFER", "E_OLDER_SERVER", "E_RATE", "E_SEQ_GAP",
		"E_BAD_PASSWORD", "E_TOO_MANY_GUESSES", "E_SHORT_PASSWORD", "E_SEQ_REUSED", "E_WINDOW":
		return true
	}
	return false
}

// newRecord sorts a well-formed history.
func newRecord(h *History) *record {
	t := h.tape()
	w := recordWriter{
		r: &record{meta: h.Meta, words: t.words, convs: t.ids, devices: t.devices, feeds: t.feeds,
			voids: map[request]*operation{}, process: map[*operation]uint64{}},
		tape:  t,
		all:   make([]operation, 0, t.calls),
		pages: map[pageKey]*callDetails{},
		codes: map[uint32]*answerDetails{},
		convs: make([]*answerDetails, len(t.convs)),
		keys:  map[string]int32{},
		gone:  map[*operation]bool{},
		ids:   numbering{count: 2 * t.calls}, // room for ids that are not quite dense
	}
	w.plain = &callDetails{in: w.r}
	for l := range t.unspelt() {
		w.add(l)
	}
	r := w.r
	r.calls, r.keys = len(w.all), len(w.keys)
	if byPos := func(a, b entry) int { return compare(a.pos, b.pos) }; !slices.IsSortedFunc(r.entries, byPos) {
		slices.SortStableFunc(r.entries, byPos)
	}
	slices.SortStableFunc(r.expires, func(a, b lapse) int { return compare(a.pos, b.pos) })
	slices.SortFunc(r.times, func(a, b logTime) int { return compare(a.pos, b.pos) })
	r.noteFirstSets(w.all)
	r.keep(w.all, w.gone)
	r.foldPosts()
	r.nameSignIns()
	r.noteWritten()
	r.rooms = newRoomFacts(r.ops)
	r.noteScheduled()
	r.rooms.warns = r.rooms.warns || r.rooms.used && slices.ContainsFunc(r.feeds, (*feed).hasWarning)
	r.uses = r.deviceUses()
	return r
}

type recordWriter struct {
	r     *record
	tape  *tape
	ids   numbering    // id → place in all
	all   []operation  // never grows beyond its room: pointers to them are kept
	plain *callDetails // of all but reads
	pages map[pageKey]*callDetails
	codes map[uint32]*answerDetails // refusals, by number of the code
	convs []*answerDetails          // of sends, by number of the conversation
	page  *answerDetails            // the last page of names
	keys  map[string]int32          // folded names
	keyOf smallNumbers              // word → key, plus 1
	gone  map[*operation]bool
}

// pageKey is what a list asks for, by numbers of words.
type pageKey struct {
	prefix, after uint32
	limit         uint64
}

func (w *recordWriter) add(l *line) {
	switch l.E {
	case Inv:
		w.inv(l)
	case OK, Err, Resolved:
		i, _ := w.ids.get(l.ID)
		o := &w.all[i]
		if l.E == Resolved && l.Never {
			w.gone[o] = true
			return
		}
		o.ans = answer{w.details(o, l), l.Pos, l.Seq, l.no[cConv], l.no[cCode] != 0}
		o.ret, o.settled = w.r.later(l.T), l.E == Resolved
	case Fail:
		i, _ := w.ids.get(l.ID)
		w.gone[&w.all[i]] = true
	case Entry:
		w.entry(l)
	case Phase:
		switch w.r.words.at(l.no[cName]) {
		case PhaseDrained:
			w.r.drained, w.r.whole = l.T, true
		case PhaseWhole:
			w.r.whole = true
		}
	case End:
		w.r.ended = l.Lines
	}
}

func (w *recordWriter) entry(l *line) {
	r, device := w.r, int32(l.no[cDev])
	if n := len(r.times); l.TimeMs != 0 && (n == 0 || r.times[n-1].ms != l.TimeMs) {
		r.times = append(r.times, logTime{l.Pos, l.TimeMs})
	}
	switch l.Op {
	case OpExpire:
		r.expires = append(r.expires, lapse{l.Pos, l.TimeMs, device})
	case OpLogout:
		r.closings = append(r.closings, lapse{l.Pos, l.TimeMs, device})
	case OpRenew:
		r.renewals = append(r.renewals, renewal{pos: l.Pos, epoch: l.Epoch, device: device})
	default:
		if r.entries == nil {
			r.entries = make([]entry, 0, w.tape.entries)
		}
		r.entries = append(r.entries, entry{l.Pos, l.Dseq, device})
	}
}

func (w *recordWriter) inv(l *line) {
	w.ids.put(l.ID, uint32(len(w.all)))
	w.all = append(w.all, operation{callDetails: w.plain, ID: l.ID, Dseq: l.Dseq, call: w.r.earlier(l.T), ret: forever,
		device: int32(l.no[cDev]), key: nobody, op: opNo(l.Op), Takeover: l.Takeover, CloseOthers: l.CloseOthers, erase: l.Erase})
	o := &w.all[len(w.all)-1]
	o.posted = (o.op == opSend || o.op == opRoom) && strings.HasPrefix(o.deviceName(), TokenPrefix)
	switch o.op {
	case opSignup, opLogin, opBlock, opUnblock:
		o.user, o.key, o.body = l.no[cName], w.key(l.no[cName]), l.no[cTo]
	case opAdmin:
		o.user, o.key, o.kind = l.no[cName], w.key(l.no[cName]), adminKindNo(w.r.words.at(l.no[cKind]))
		o.posted = o.concernsUserGroup() && strings.HasPrefix(o.deviceName(), TokenPrefix)
		if o.body = l.no[cTo]; o.importsConversation() {
			w.importCall(o, l)
		} else if l.Room != 0 || l.UID != 0 || l.Seconds != 0 || l.no[cBody] != 0 {
			o.callDetails = &callDetails{roomCall: roomCall{roomID: l.Room}, uid: l.UID, seconds: l.Seconds, choices: w.r.words.at(l.no[cBody]), in: w.r}
		}
	case opSend:
		o.user, o.key, o.body = l.no[cTo], w.key(l.no[cTo]), l.no[cBody]
		if l.Root != 0 {
			o.callDetails = &callDetails{roomCall: roomCall{placement: placement{l.Root, l.Both}}, in: w.r}
		}
	case opHistory:
		o.callDetails = &callDetails{Conv: l.Conv, After: l.After, Limit: l.Limit, conv: l.no[cConv], in: w.r}
	case opList:
		o.callDetails = w.list(l)
	case opRoom:
		w.roomCall(o, l)
	}
	if w.r.meta.Skew > 0 {
		w.r.process[o] = l.P
	}
}

// list is what a list asks for, as many do.
func (w *recordWriter) list(l *line) *callDetails {
	key := pageKey{l.no[cPrefix], l.no[cAfterKey], l.Limit}
	d := w.pages[key]
	if d == nil {
		d = &callDetails{Prefix: w.r.words.at(key.prefix), AfterKey: w.r.words.at(key.after), Limit: l.Limit,
			page: int32(len(w.pages)) + 1, in: w.r}
		w.pages[key] = d
	}
	return d
}

// key numbers a folded name.
func (w *recordWriter) key(name uint32) int32 {
	known := w.keyOf.at(int32(name))
	if *known == 0 {
		folded := fold(w.r.words.at(name))
		no, same := w.keys[folded]
		if !same {
			no = int32(len(w.keys))
			w.keys[folded] = no
		}
		*known = no + 1
	}
	return *known - 1
}

// details are those of an answer to o, or the same of another.
func (w *recordWriter) details(o *operation, l *line) *answerDetails {
	switch code := l.no[cCode]; {
	case code != 0:
		if w.codes[code] == nil {
			w.codes[code] = &answerDetails{Code: w.r.words.at(code)}
		}
		return w.codes[code]
	case o.op == opSignup || o.op == opLogin || o.changesBlock():
		return &answerDetails{UID: l.UID, Epoch: l.Epoch, Cursor: l.Cursor}
	case o.op == opAdmin && l.UID|l.Room|l.Last != 0:
		return &answerDetails{UID: l.UID, Room: l.Room, Last: l.Last}
	case o.op == opHistory:
		return &answerDetails{Rows: l.Rows, First: l.First, Last: l.Last, words: l.rowWords}
	case o.op == opRoom:
		return &answerDetails{Room: l.Room, UID: l.UID, Rows: l.Rows, First: l.First, Last: l.Last, Unread: l.Unread, Names: l.Names,
			More: l.More, words: l.rowWords}
	case o.op == opList:
		if last := w.page; last == nil || last.More != l.More || !slices.Equal(last.Names, l.Names) { // pages repeat
			w.page = &answerDetails{Names: l.Names, More: l.More}
		}
		return w.page
	}
	same := &w.convs[l.no[cConv]]
	if *same == nil {
		*same = &answerDetails{Conv: l.Conv}
	}
	return *same
}

// keep drops what no order has to explain.
func (r *record) keep(all []operation, gone map[*operation]bool) {
	r.ops = make([]*operation, 0, len(all))
	for i := range all {
		if o := &all[i]; o.op == opVoid && o.ok() {
			r.voids[o.request()] = o
		}
	}
	for i := range all {
		o := &all[i]
		_, voided := r.voids[o.request()]
		switch {
		case gone[o], o.unknown() && voided:
			r.denied = append(r.denied, o)
		case o.unknown() && (o.isRead() || o.op == opVoid):
			// seen by nobody; changes nothing
		case o.outside() && traceless(o.code()):
			r.denied = append(r.denied, o)
			if o.op != opVoid {
				r.outside++
			}
		default:
			if o.outside() {
				r.outside++
			}
			r.noteSetting(o)
			r.ops = append(r.ops, o)
		}
	}
}

// earlier and later widen an interval by the skew between clocks, half of it at each end: what lies no
// further apart than the skew is concurrent.
func (r *record) earlier(t uint64) uint64 { return t - min(t, r.meta.Skew/2) }
func (r *record) later(t uint64) uint64   { return t + (r.meta.Skew+1)/2 }

func compare(a, b uint64) int { return cmp.Compare(a, b) }

// fold is a name's key: A–Z become a–z, byte by byte, and nothing else changes.
func fold(name string) string {
	if !hasUpper(name) { // as nearly always; Map is slow
		return name
	}
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, name)
}

func hasUpper(name string) bool {
	for i := range len(name) {
		if 'A' <= name[i] && name[i] <= 'Z' {
			return true
		}
	}
	return false
}

// A convID is a conversation's uids in order; a conversation with oneself has a second of 0.
type convID [2]uint64

func convOf(uids []uint64) convID {
	var c convID
	copy(c[:], uids)
	return c
}

func convBetween(a, b uint64) convID {
	if a == b {
		return convID{a, 0}
	}
	return convID{min(a, b), max(a, b)}
}

func (c convID) has(uid uint64) bool { return uid != 0 && (c[0] == uid || c[1] == uid) }

func (c convID) uids() []uint64 {
	if c[1] == 0 {
		return c[:1]
	}
	return c[:]
}
