//go:build slow || nightly

package weboutbox

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"

	"github.com/dop251/goja"

	"parley/core/session"
)

// These types are the inputs and outputs of outbox.js. goja converts the first letter of each field to lower case.
type (
	object      = map[string]any
	sessionInfo struct {
		Device     string
		Epoch      int
		Ancestors  []ancestor
		Index      int
		Check      uint64
		Connection string
	}
	ancestor struct{ Epoch, Index int }
	attempt  struct {
		Id, Device string
		Call       struct {
			Dseq, Through uint64
			Epoch, Anchor int
			Check         uint64
			Send          struct{ Body string } // empty for a cancellation
		}
	}
	reply struct {
		Class, Code     string
		Expected, Index uint64
		Replayed        bool
		Epoch           int
		Check           uint64
	}
	outcome struct{ Id, Code string }
)

const (
	applied    = "CLASS_APPLIED"
	rejected   = "CLASS_REJECTED"
	notApplied = "CLASS_NOT_APPLIED"
)

// cluster holds the session table and the log of applied commands.
type cluster struct {
	table     *session.Table
	log       []attempt
	fenced    []string
	checksums []uint64 // the checksum of the log up to each entry; all are distinct
}

func (c cluster) clone() cluster {
	return cluster{c.table.Clone(), slices.Clone(c.log), slices.Clone(c.fenced), slices.Clone(c.checksums)}
}

func deviceID(name string) (id session.DeviceID) {
	copy(id[:], name)
	return id
}

// apply applies a command in the same way as a replica applies a device's numbered command.
func (c *cluster) apply(a attempt) reply {
	r := session.Request{Device: deviceID(a.Device), DSeq: a.Call.Dseq, Through: a.Call.Through,
		Fingerprint: uint64(crc32.ChecksumIEEE([]byte(a.Call.Send.Body)))}
	v := c.table.Begin(r, false)
	switch {
	case v.Decision == session.Refuse && v.Code != session.Window:
		return reply{Class: notApplied, Code: string(v.Code), Expected: v.Expected}
	case v.Decision == session.Execute:
		if slices.Contains(c.fenced, a.Device) {
			v.Result = []byte("E_FENCED")
		}
		if v.Result != nil || a.Call.Send.Body == "" {
			a = attempt{}
		}
		c.log = append(c.log, a)
		v.Pos = uint64(len(c.log))
		c.table.Record(r, v.Result, v.Pos)
	}
	answer := reply{Class: applied, Code: cmp.Or(string(v.Code), string(v.Result)), Index: v.Pos,
		Replayed: v.Decision == session.Replay}
	if answer.Code != "" {
		answer.Class = rejected
	}
	return answer
}

// checksumAt returns the checksum of the log up to an entry, or 0 if there is no such entry.
func (w *simulation) checksumAt(index int) uint64 {
	c := &w.cluster
	for len(c.checksums) < len(c.log) {
		w.checksumsIssued++
		c.checksums = append(c.checksums, w.checksumsIssued)
	}
	if index < 1 || index > len(c.checksums) {
		return 0
	}
	return c.checksums[index-1]<<entryBits | uint64(w.currentSession.Epoch)
}

// entryBits is the size of the part of a log checksum that a restore invalidates; see core/replica/rollback.go.
const entryBits = 20

// acceptsAnchor reports whether a client's position and checksum (its anchor) belong to the log. The checksum may omit
// its low entryBits.
func (w *simulation) acceptsAnchor(index int, check uint64) bool {
	if w.oldAnchors != verified && check%(1<<entryBits) == 0 {
		return w.oldAnchors == assumedKept && index <= len(w.cluster.log)
	}
	want := w.checksumAt(index)
	return check == want || check == want>>entryBits<<entryBits
}

// anchorPolicy is how a restored cluster treats an anchor from before the restore.
type anchorPolicy int

const (
	verified    anchorPolicy = iota
	assumedKept              // it has no checksum for that position, which is too old or predates level 7
	assumedLost              // it was recovered from a corrupt store that had lost the checksum
)

type tab struct {
	outboxIndex int
	session     sessionInfo
	passwords   []string
}

// packet is a call or a reply that is in flight.
type packet struct {
	from  *tab
	sent  goja.Value
	reply *reply
}

// userCommand is a command that a user has submitted, with the outcomes that the user has seen.
type userCommand struct {
	id, device    string
	text          string // the text after the last edit
	box           goja.Value
	reportedCodes []string // empty strings mean success
}

// faults selects the faults that a run has in addition to crashing tabs and an unreliable network.
type faults struct{ loseStorage, twoOutboxes, closeDevices, restore, cancelCommands, rollback bool }

type simulation struct {
	faults
	rand            *rand.Rand
	vm              *goja.Runtime
	outbox          *goja.Object
	now             int64
	currentSession  sessionInfo
	cluster         cluster
	backup          cluster
	outboxes        [2]goja.Value
	tabs            [3]*tab
	network         []packet
	commands        []*userCommand
	checksumsIssued uint64 // the number of entries that have ever been given a checksum
	sockets         int

	oldAnchors anchorPolicy
	edits      map[bool]int // the number of edits, keyed by whether the outbox accepted them

	cancelled       []string // the IDs of cancelled commands
	sentAfterCancel string   // a cancelled command that a tab has sent afterwards
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newSimulation(script *goja.Program, seed uint64) *simulation {
	w := &simulation{rand: rand.New(rand.NewPCG(seed, 0)), vm: goja.New(), cluster: cluster{table: session.NewTable()},
		currentSession: sessionInfo{Epoch: 1}}
	w.faults = faults{seed&1 != 0, seed&2 != 0, seed&4 != 0, seed&8 != 0, seed&16 != 0, seed&32 != 0}
	w.edits = map[bool]int{}
	w.vm.SetFieldNameMapper(goja.UncapFieldNameMapper())
	must(w.vm.RunProgram(script))
	w.outbox = must(w.vm.RunString("Outbox")).ToObject(w.vm)
	w.outboxes = [2]goja.Value{w.call("empty"), w.call("empty")}
	w.signIn()
	for i := range w.tabs {
		w.openTab(i)
	}
	return w
}

// call calls a function of outbox.js as one committed transaction. An aborted transaction changes and sends nothing, so
// it is not simulated.
func (w *simulation) call(name string, args ...any) goja.Value {
	values := make([]goja.Value, len(args))
	for i, a := range args {
		values[i] = w.vm.ToValue(a)
	}
	f, _ := goja.AssertFunction(w.outbox.Get(name))
	return must(f(nil, values...))
}

func export[T any](w *simulation, v goja.Value) (to T) {
	must(0, w.vm.ExportTo(v, &to))
	return to
}

// list returns the queued or the failed commands of an outbox.
func (w *simulation) list(box goja.Value, name string) []outcome {
	return export[[]outcome](w, box.ToObject(w.vm).Get(name))
}

func (w *simulation) recordOutcomes(settled goja.Value) {
	for _, o := range export[[]outcome](w, settled) {
		l := w.commandByID(o.Id)
		l.reportedCodes = append(l.reportedCodes, o.Code)
	}
}

func (w *simulation) signIn() {
	w.currentSession.Device = fmt.Sprint("d", w.rand.Uint32())
	w.cluster.table.Open(session.Request{Device: deviceID(w.currentSession.Device), DSeq: 1, Fingerprint: 1},
		session.Token{}, nil, 1)
	w.makeBackup()
}

func (w *simulation) makeBackup() {
	w.checksumAt(0)
	w.backup = w.cluster.clone()
}

// openTab replaces a tab. The old tab's calls still arrive, but replies to it are dropped.
func (w *simulation) openTab(i int) {
	w.sockets++
	w.currentSession.Connection = fmt.Sprint(w.sockets)
	w.tabs[i] = &tab{session: w.currentSession, passwords: []string{}}
	if w.twoOutboxes && i == 0 {
		w.tabs[i].outboxIndex = 1
	}
	w.recordOutcomes(w.call("connected", w.outboxes[w.tabs[i].outboxIndex], w.currentSession, w.now))
}

func (w *simulation) write(t *tab, text string, secret bool) {
	box := w.outboxes[t.outboxIndex]
	l := &userCommand{id: fmt.Sprint("line ", len(w.commands)), device: box.ToObject(w.vm).Get("device").String(),
		box: box}
	w.commands = append(w.commands, l)
	t.passwords = append(t.passwords, l.id)
	text = cmp.Or(text, l.id)
	l.text = text
	command := object{"send": object{"body": text}}
	w.recordOutcomes(w.call("add", box, object{"id": l.id, "command": command, "text": text, "secret": secret}, w.now))
}

// editCommand tries to edit one of the first commands in an outbox, or the last one that was submitted. The tab may
// have shown the Edit button long ago.
func (w *simulation) editCommand(t *tab) {
	id := fmt.Sprint("line ", len(w.commands)-1)
	if open := w.list(w.outboxes[t.outboxIndex], "lines"); len(open) > 0 {
		id = open[w.rand.IntN(min(2, len(open)))].Id
	}
	text := fmt.Sprint(id, ", corrected at ", w.now)
	isDone := w.call("correct", w.outboxes[t.outboxIndex], id, text).ToBoolean()
	w.edits[isDone]++
	if isDone {
		w.commandByID(id).text = text
	}
}

func (w *simulation) commandByID(id string) *userCommand {
	return w.commands[slices.IndexFunc(w.commands, func(l *userCommand) bool { return l.id == id })]
}

func (w *simulation) send(t *tab) {
	if t.session.Epoch == w.currentSession.Epoch {
		t.session.Index = len(w.cluster.log) // as if its event feed had reported this position
		t.session.Check = w.checksumAt(len(w.cluster.log))
	}
	if sent := w.call("attempt", w.outboxes[t.outboxIndex], t.session, w.now, t.passwords); !goja.IsNull(sent) {
		if id := sent.ToObject(w.vm).Get("id").String(); slices.Contains(w.cancelled, id) &&
			export[attempt](w, sent).Call.Send.Body != "" {
			w.sentAfterCancel = id
		}
		w.network = append(w.network, packet{from: t, sent: sent})
	}
}

// deliver delivers a packet. If refusal is set, the call is rejected with that code before it reaches the session
// table.
func (w *simulation) deliver(i int, refusal string) {
	p := w.network[i]
	w.network = slices.Delete(w.network, i, i+1)
	if p.reply != nil {
		if slices.Contains(w.tabs[:], p.from) {
			w.recordOutcomes(w.call("answer", w.outboxes[p.from.outboxIndex], p.sent, p.reply, w.now))
			w.send(p.from)
		}
		return
	}
	a := export[attempt](w, p.sent)
	a.Device = p.from.session.Device
	if (a.Call.Epoch != 0 && a.Call.Epoch != w.currentSession.Epoch) ||
		(a.Call.Anchor != 0 && !w.acceptsAnchor(a.Call.Anchor, a.Call.Check)) {
		refusal = "E_OTHER_HISTORY"
	}
	p.reply = (&reply{Class: notApplied, Code: refusal})
	if refusal == "" {
		*p.reply = w.cluster.apply(a)
	}
	p.reply.Epoch = w.currentSession.Epoch
	p.reply.Check = w.checksumAt(int(p.reply.Index))
	w.network = append(w.network, p)
}

func (w *simulation) step() {
	i := w.rand.IntN(len(w.tabs))
	switch t, roll := w.tabs[i], w.rand.IntN(100); {
	case roll < 10:
		w.cluster.log = append(w.cluster.log, make([]attempt, roll/3)...) // other users' commands
		w.write(t, "", w.cancelCommands && roll == 0)
	case roll < 35:
		w.now += w.rand.Int64N(4000)
		w.send(t)
	case roll < 42:
		w.openTab(i)
	case roll < 49:
		w.injectFault(t)
	case roll < 53:
		w.editCommand(t)
	case len(w.network) > 0:
		w.movePacket()
	}
}

func (w *simulation) movePacket() {
	i := max(w.rand.IntN(len(w.network)), w.rand.IntN(len(w.network))) // prefer new packets, so that old ones may be delayed for long
	switch roll := w.rand.IntN(20); {
	case roll < 2:
		w.network = slices.Delete(w.network, i, i+1)
	case roll < 4:
		w.deliver(i, "E_UNAVAILABLE")
	case roll < 6 && w.cancelCommands:
		w.deliver(i, "E_OLDER_SERVER")
	case roll == 6 && w.network[i].reply != nil: // the gateway has lost the leader
		*w.network[i].reply = reply{Class: "CLASS_UNKNOWN", Code: "E_UNAVAILABLE"}
	case roll == 7 && w.network[i].reply != nil && w.network[i].reply.Class == applied:
		// A former leader responds from a snapshot.
		w.network[i].reply.Replayed = true
	default:
		w.deliver(i, "")
	}
}

func (w *simulation) injectFault(t *tab) {
	switch roll := w.rand.IntN(10); {
	case roll == 0 && w.loseStorage:
		w.outboxes[t.outboxIndex] = w.call("empty")
	case roll == 1 && w.closeDevices:
		w.cluster.fenced = append(w.cluster.fenced, w.currentSession.Device)
	case roll == 2 && w.closeDevices:
		w.cluster.table.Close(deviceID(w.currentSession.Device), 1)
	case roll <= 4 && w.closeDevices:
		w.signIn()
	case roll == 5:
		w.makeBackup()
	case roll == 6 && w.rollback && (!w.restore || w.rand.IntN(2) == 0):
		w.rollBack(w.rand.IntN(2) * 50)
	case roll == 6 && w.restore:
		w.restoreBackup()
	case roll == 7:
		w.now -= 3600_000
	case roll >= 8 && w.cancelCommands:
		if open := w.list(w.outboxes[t.outboxIndex], "lines"); len(open) > 0 {
			id := open[w.rand.IntN(min(2, len(open)))].Id
			w.cancelled = append(w.cancelled, id)
			w.recordOutcomes(w.call("cancel", w.outboxes[t.outboxIndex], id))
		}
	}
}

func (w *simulation) restoreBackup() {
	w.cluster = w.backup.clone()
	w.currentSession.Ancestors = append(w.currentSession.Ancestors, ancestor{w.currentSession.Epoch, len(w.cluster.log)})
	w.currentSession.Epoch++
}

// rollBack rolls the servers back to a copy. Their connections close, and the tabs reload. Other users immediately add
// the given number of entries.
func (w *simulation) rollBack(entries int) {
	w.cluster = w.backup.clone()
	w.cluster.log = append(w.cluster.log, make([]attempt, entries)...)
	w.network = nil
	for i := range w.tabs {
		w.openTab(i)
	}
}

// drain delivers all packets, until the tabs have nothing more to send.
func (w *simulation) drain() {
	for i := range w.tabs {
		w.openTab(i)
	}
	for range 10 {
		w.now += 20_000
		for _, t := range w.tabs {
			w.send(t)
			for n := 0; len(w.network) > 0 && n < 1000; n++ {
				w.deliver(len(w.network)-1, "")
			}
		}
	}
}
