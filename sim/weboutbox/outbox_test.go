//go:build slow || nightly

package weboutbox

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/dop251/goja"

	"parley/internal/testing/tier"
)

var seeds = flag.Uint64("seeds", tier.Size[uint64](128, 1000),
	"how many worlds to run; 64 in a row cover all combinations of faults")

func outboxSource() string { return string(must(os.ReadFile("../../realnet/web/page/net/outbox.js"))) }

func compile(text string) *goja.Program { return goja.MustCompile("outbox.js", text, true) }

func run(script *goja.Program, seed uint64) *simulation {
	return newSimulation(script, seed).run()
}

func (w *simulation) run() *simulation {
	for range 300 {
		w.step()
	}
	w.drain()
	return w
}

// check compares the outcomes that users have seen with the commands that the cluster has applied.
func (w *simulation) check() error {
	if w.sentAfterCancel != "" {
		return fmt.Errorf("%s was sent after it was withdrawn", w.sentAfterCancel)
	}
	last := map[goja.Value]int{}
	for _, l := range w.commands {
		at := -1
		for i, a := range w.cluster.log {
			switch {
			case a.Id != l.id:
			case at >= 0:
				return fmt.Errorf("%s was applied twice", l.id)
			case a.Device != l.device:
				return fmt.Errorf("%s was sent by another device", l.id)
			case a.Call.Send.Body != l.text:
				return fmt.Errorf("%s was applied as %q, and its writer last saw %q", l.id, a.Call.Send.Body, l.text)
			case i < last[l.box] && !slices.Contains(w.reportedOutcomes(l), "E_UNKNOWN"):
				return fmt.Errorf("%s was applied out of order", l.id)
			default:
				at = i
			}
		}
		if at >= 0 && slices.Contains(l.reportedCodes, "") {
			last[l.box] = at
		}
		if err := w.checkReportedOutcome(l, at >= 0); err != nil {
			return err
		}
	}
	return nil
}

// reportedOutcomes returns the codes that a user has seen for a command, either as its response or in the list of
// failed messages.
func (w *simulation) reportedOutcomes(l *userCommand) []string {
	codes := slices.Clone(l.reportedCodes)
	for _, f := range w.list(l.box, "failed") {
		if f.Id == l.id {
			codes = append(codes, f.Code)
		}
	}
	return codes
}

func (w *simulation) checkReportedOutcome(l *userCommand, done bool) error {
	codes := w.reportedOutcomes(l)
	stored := slices.Contains(w.outboxes[:], l.box)
	if len(codes) == 0 {
		if stored {
			return fmt.Errorf("%s never got an answer", l.id)
		}
		return nil
	}
	receiptsAreGone := (w.restore || w.rollback) && !stored // see docs/internals/simulator/exemptions.md
	restoreHidesRollback := w.oldAnchors == assumedKept && w.rollback && w.currentSession.Epoch > 1
	switch code := codes[len(codes)-1]; {
	case code == "" && !done && restoreHidesRollback:
	case code == "E_WENT_BACK" && w.oldAnchors == assumedLost && w.currentSession.Epoch > 1:
	case code == "E_UNKNOWN":
		if !w.twoOutboxes && !w.closeDevices && !w.cancelCommands && !w.loseStorage {
			return fmt.Errorf("%s is in doubt without a reason", l.id)
		}
	case code == "" && !done && !receiptsAreGone:
		return fmt.Errorf("%s is shown as sent, and is lost", l.id)
	case code != "" && done:
		return fmt.Errorf("%s is shown as failed (%s), and was applied", l.id, code)
	case code == "E_UNAVAILABLE" || strings.HasPrefix(code, "E_SEQ_"):
		return fmt.Errorf("%s is shown as failed (%s), which is not final", l.id, code)
	}
	return nil
}

// Each command takes effect at most once, in order and with its last edit. It gets a response, and that response is
// true.
func TestPageExactlyOnce(t *testing.T) {
	tier.Again(t, "sweeps")
	script := compile(outboxSource())
	met := map[string]int{}
	corrections := map[bool]int{}
	for seed := range *seeds {
		w := run(script, seed)
		if err := w.check(); err != nil {
			t.Fatalf("seed %d, %+v: %v", seed, w.faults, err)
		}
		for isDone, n := range w.edits {
			corrections[isDone] += n
		}
		for _, l := range w.commands {
			for _, code := range slices.Compact(w.reportedOutcomes(l)) {
				met[code]++
			}
		}
	}
	t.Log(met, corrections)
	if corrections[true] == 0 || corrections[false] == 0 {
		t.Errorf("%d corrections were taken and %d refused, want some of both", corrections[true], corrections[false])
	}
	for _, code := range []string{
		"", "E_FENCED", "E_NO_SESSION", "E_UNKNOWN", "E_RESTORED", "E_WENT_BACK", "E_CANCELLED", "E_OLDER_SERVER",
	} {
		if met[code] == 0 {
			t.Errorf("no line has ended with %q", code)
		}
	}
}

// If a restored cluster can't verify earlier positions, each command still takes effect at most once and gets a result.
func TestUnverifiablePositions(t *testing.T) {
	tier.Again(t, "sweeps")
	script := compile(outboxSource())
	for seed := range *seeds {
		w := newSimulation(script, seed)
		if !w.restore {
			continue
		}
		w.oldAnchors = []anchorPolicy{assumedKept, assumedLost}[seed>>6&1]
		if err := w.run().check(); err != nil {
			t.Errorf("seed %d, %+v, policy %d: %v", seed, w.faults, w.oldAnchors, err)
		}
	}
}

// The same text from two outboxes of one device results in two messages, although both first get the same command
// number.
func TestSameTextFromTwoBoxes(t *testing.T) {
	w := newSimulation(compile(outboxSource()), 2)
	w.drain()
	for _, tab := range w.tabs[:2] {
		w.write(tab, "ok", false)
		w.send(tab)
		for len(w.network) > 0 {
			w.deliver(0, "")
		}
	}
	if len(w.cluster.log) != 2 {
		t.Errorf("applied: %+v", w.cluster.log)
	}
}

// A device that was fenced after the backup can send again once the backup is restored.
func TestRestoreBringsADeviceBack(t *testing.T) {
	w := newSimulation(compile(outboxSource()), 0)
	w.cluster.fenced = []string{w.currentSession.Device}
	w.write(w.tabs[0], "fenced", false)
	w.drain()
	w.restoreBackup()
	w.drain()
	w.write(w.tabs[0], "back", false)
	w.drain()
	if len(w.cluster.log) != 1 || w.cluster.log[0].Call.Send.Body != "back" {
		t.Errorf("applied: %+v", w.cluster.log)
	}
}

// These scripts cover rollbacks that random seeds rarely reach. Each must also fail with the bug that it is written
// for.
func TestRollbackScripts(t *testing.T) {
	for _, c := range []struct {
		name, right, wrong string
		script             func(w *simulation)
	}{
		{"a tab that sends nothing more notices", " && !box.checked.includes(session.connection)", " && false",
			func(w *simulation) {
				w.write(w.tabs[0], "lost", false)
				w.drain()
				w.rollBack(50)
			}},
		{"a tab that marks a message as read before the probe notices", "if (!unchecked(box, session)) anchorAt",
			"if (true) anchorAt", func(w *simulation) {
				w.write(w.tabs[0], "lost", false)
				w.drain()
				w.rollBack(50)
				seen := w.tabs[0].session
				seen.Index = 50
				seen.Check = w.checksumAt(50)
				w.call("rely", w.outboxes[w.tabs[0].outboxIndex], seen)
			}},
		{"a restore does not hide an earlier rollback", "newest ? anchorIn(box.epoch, newest) : null", "null",
			func(w *simulation) {
				w.write(w.tabs[0], "kept", false)
				w.drain()
				w.makeBackup()
				w.write(w.tabs[0], "lost", false)
				w.write(w.tabs[0], "also lost", false)
				w.drain()
				w.rollBack(50)
				w.makeBackup()
				w.restoreBackup()
			}},
		{"a line that was first tried at a lost position is sent once", "anchorAt(box, session);", "",
			func(w *simulation) {
				w.cluster.log = append(w.cluster.log, make([]attempt, 50)...)
				w.write(w.tabs[0], "once", false)
				w.send(w.tabs[0])
				w.rollBack(0)
				for len(w.cluster.log) == 0 {
					w.now += 4000
					w.send(w.tabs[0])
					for len(w.network) > 0 && len(w.cluster.log) == 0 {
						w.deliver(0, "")
					}
				}
				w.network = nil // the response is lost
			}},
	} {
		for text, fails := range map[string]bool{
			outboxSource(): false, strings.Replace(outboxSource(), c.right, c.wrong, 1): true,
		} {
			w := newSimulation(compile(text), 32)
			w.drain()
			c.script(w)
			w.drain()
			if err := w.check(); (err != nil) != fails {
				t.Errorf("%s: with the bug %t: %v", c.name, fails, err)
			}
		}
	}
}

// The simulation detects each of these bugs in outbox.js.
func TestPagePlantedBugs(t *testing.T) {
	for _, bug := range []struct {
		name, right, wrong, noticed string
		faults                      uint64
	}{
		{"a repeat takes a new number", "if (line.dseq === 0) line.dseq = box.next;",
			"line.dseq = box.next++;", "twice", 0},
		{"the newest line goes first", "box.lines).push(", "box.lines).splice(1, 0, ", "out of order", 0},
		{"not applied is final", "      return later(box, reply, now);\n    }", "}", "shown as failed", 0},
		{"a late answer counts for the next line",
			" || line.id !== sent.id || line.dseq !== sent.call.dseq", "", "", 0},
		{"every replay is another's", " && reply.index <= line.after", "", "twice", 0},
		{"a first attempt is never replayed", "reply.index <= line.after", "line.tries === 1", "twice", 0},
		{"lost storage begins at 1000", "box.next = reply.expected;", "box.next = 1000;", "never got an answer", 1},
		{"a reused number is final", "if (reused || ", "if (", "not final", 2},
		{"a forgotten answer is a success", "if (forgotten) return [settle(box, 'E_UNKNOWN')]",
			"if (forgotten) return [settle(box, '', reply)]", "lost", 2},
		{"a new device sends what is left", "if (box.device !== session.device) {",
			"box.device = session.device; if (false) {", "another device", 4},
		{"a closed device has sent nothing", "line.tries > 0 ? 'E_UNKNOWN' : code", "code", "was applied", 4},
		{"a restore renumbers all", "line && line.dseq > box.next", "line", "twice", 8},
		{"a restore keeps positions", "line.after = 0;", ";", "twice", 8},
		{"a restore takes nothing back", "if (!survived(r, session)) box.failed", "if (false) box.failed", "lost", 8},
		{"a check is still valid after a restore", "check - (check % ENTRY_SUMS)", "check", "was applied", 8},
		{"a rollback takes back only the last receipt",
			"box.anchor = last ? anchorIn(box.epoch, last) : null;", "box.anchor = null;", "lost", 32},
		{"a text that has left is corrected", "line.tries === 0 && !line.givenUp", "!line.givenUp", "last saw", 0},
		{"a correction changes only what is shown", "if (part) part.body = reworded(part.body);", ";", "last saw", 0},
		{"cancelling needs no Void", "if (line.tries > 0) return giveUp(box, line, 'E_CANCELLED');",
			"", "was applied", 16},
		{"a reload forgets a withdrawal", "let settled = [];",
			"let settled = []; for (const l of box.lines) l.givenUp = '';", "withdrawn", 16},
	} {
		if strings.Count(outboxSource(), bug.right) != 1 {
			t.Fatalf("%s: outbox.js does not have %q once", bug.name, bug.right)
		}
		script := compile(strings.Replace(outboxSource(), bug.right, bug.wrong, 1))
		found := false
		for n := uint64(0); n < 200 && !found; n++ {
			if err := run(script, n<<6|bug.faults).check(); err != nil && strings.Contains(err.Error(), bug.noticed) {
				t.Logf("%s: world %d: %v", bug.name, n+1, err)
				found = true
			}
		}
		if !found {
			t.Errorf("%s: not noticed", bug.name)
		}
	}
}

// Renaming a room updates its queued and failed messages, but not a message that the cluster may already have applied.
func TestRenameSparesCommandsInFlight(t *testing.T) {
	vm := goja.New()
	must(vm.RunProgram(compile(outboxSource())))
	got := must(vm.RunString(`const box = Outbox.empty(), session = { device: 'd', epoch: 1, index: 1, connection: 'c', ancestors: [] };
		const line = (id) => ({ id, text: id, to: '#old', command: { send: { to: '#old', body: id } } });
		Outbox.connected(box, session, 0);
		box.next = 1;
		for (const l of [line('sent'), line('waiting'), line('elsewhere')]) Outbox.add(box, l, 0);
		box.failed.push({ ...line('failed'), dseq: 1, code: 'E_NO_SUCH_ROOM' });
		Outbox.attempt(box, session, 0, []);
		for (const id of ['sent', 'waiting', 'failed']) Outbox.rename(box, id, '#new');
		[...box.lines, ...box.failed].map((l) => l.id + l.to + l.command.send.to).join(' ')`)).String()
	if want := "sent#old#old waiting#new#new elsewhere#old#old failed#new#new"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Editing a queued message changes every copy of its text, and nothing else. The edit is rejected if a server may
// already have the old text.
func TestCorrectionKeepsFilesAndPlace(t *testing.T) {
	const prelude = `const box = Outbox.empty(), send = (body) => ({ send: { body } }), file = [{ id: '7' }];
		const add = (list, line) => box[list].push({ id: 'a', tries: 0, givenUp: '', ...line });`
	const describe = `;const isDone = Outbox.correct(box, 'a', 'new'), [l] = [...box.lines, ...box.held, ...box.failed];
		[isDone, l.text, l.words, (l.command.send ?? l.command.edit).body, l.about?.instead.send.body].join('|')`
	for _, c := range []struct{ name, script, want string }{
		{"a text", `add('lines', { text: 'old', command: send('old') })`, "true|new||new|"},
		{"a reply", `add('lines', { text: 'old', command: send('old'), about: { instead: send('old') } })`,
			"true|new||new|new"},
		{"files that are on their way",
			`add('held', { text: 'old\n[a]', words: 'old', files: file, command: send('old') })`,
			"true|new\n[a]|new|new|"},
		{"files that a server has renamed",
			`add('lines', { text: '[a]', words: '', files: file, command: send('[b]') })`,
			"true|new\n[a]|new|new\n[b]|"},
		{"an edit of a message with files",
			`add('lines', { text: 'old\n[a]', words: 'old', command: { edit: { body: 'old\n[a]' } } })`,
			"true|new\n[a]|new|new\n[a]|"},
		{"a refused text", `add('failed', { text: 'old', tries: 1, code: 'E_BAD_TEXT', command: send('old') })`,
			"true|new||new|"},
		{"a text in doubt", `add('failed', { text: 'old', tries: 1, code: 'E_UNKNOWN', command: send('old') })`,
			"false|old||old|"},
		{"a text that has left", `add('lines', { text: 'old', tries: 1, command: send('old') })`, "false|old||old|"},
	} {
		vm := goja.New()
		must(vm.RunProgram(compile(outboxSource())))
		if got := must(vm.RunString(prelude + c.script + describe)).String(); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// A message that its author has deleted is not offered for resending, whatever its outcome. A message that is resent
// keeps its former IDs.
func TestDeletedTextStaysDeleted(t *testing.T) {
	const prelude = `const box = Outbox.empty(), session = { device: 'd', epoch: 1, index: 1, connection: 'c', ancestors: [] };
		const attempt = () => Outbox.attempt(Object.assign(box, { checked: ['c'], due: 0 }), session, 0, []);
		const reject = (sent, code) => Outbox.answer(box, sent, { class: 'CLASS_REJECTED', code, index: 2 }, 0);
		Outbox.connected(box, session, 0);
		box.next = 1;
		Outbox.add(box, { id: 'a', text: 'a', command: { send: { body: 'a' } } }, 0);
		const first = attempt();`
	const describe = `;[...settled.map((s) => s.code), ...box.failed.map((l) => [l.id, ...l.formerIDs ?? []].join(' '))].join(', ')`
	for _, c := range []struct{ name, script, want string }{
		{"a server has applied it", `Outbox.cancel(box, 'a'); const settled = reject(attempt(), 'E_SEQ_REUSED')`,
			"E_UNKNOWN"},
		{"its refusal comes late", `Outbox.cancel(box, 'a'); const settled = reject(first, 'E_NOT_MEMBER')`,
			"E_NOT_MEMBER"},
		{"its device has ended", `Outbox.cancel(box, 'a'); const settled = reject(attempt(), 'E_NO_SESSION')`,
			"E_UNKNOWN"},
		{"it is sent again twice", `reject(first, 'E_NOT_MEMBER'); Outbox.resend(box, 'a', 'b', 0); reject(attempt(), 'E_NOT_MEMBER');
			Outbox.resend(box, 'b', 'c', 0); const settled = reject(attempt(), 'E_NOT_MEMBER')`, "E_NOT_MEMBER, c a b"},
	} {
		vm := goja.New()
		must(vm.RunProgram(compile(outboxSource())))
		if got := must(vm.RunString(prelude + c.script + describe)).String(); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// A message waits for its attachments without blocking other commands, and its outcome depends on theirs.
func TestMessageWithFilesIsHeld(t *testing.T) {
	const prelude = `const box = Outbox.empty(), session = { device: 'd', epoch: 1, index: 1, connection: 'c', ancestors: [] };
		const line = (id, files) => ({ id, text: id, files, to: '#old', command: { send: { to: '#old', body: id } } });
		const answer = (code) => {
			box.checked = ['c'];
			Outbox.answer(box, Outbox.attempt(box, session, 0, []), { class: code ? 'CLASS_REJECTED' : 'CLASS_APPLIED', code, index: 2 }, 0);
		};
		const release = () => box.lines.push(box.held.pop());
		Outbox.connected(box, session, 0);
		box.next = 1;
		Outbox.add(box, line('photo', [{ id: '7' }]), 0);`
	const describe = `;['held', 'lines', 'failed', 'receipts'].flatMap((list) => box[list].map((l) =>
		[list, l.id, l.to, l.code, l.round].filter(Boolean).join(' '))).join(', ')`
	for _, c := range []struct{ name, script, want string }{
		{"a later text passes it", `Outbox.add(box, line('text'), 0); answer('')`,
			"held photo #old, receipts text #old"},
		{"it can be cancelled", `Outbox.cancel(box, 'photo')`, ""},
		{"it follows its room", `Outbox.rename(box, 'photo', '#new')`, "held photo #new"},
		{"a new device does not send it unasked", `Outbox.connected(box, { ...session, device: 'e' }, 0)`,
			"failed photo #old E_NO_SESSION"},
		{"an expired file needs another round", `release(); answer('E_NO_SUCH_FILE')`, "held photo #old 1"},
		{"the next round has a new number",
			`release(); answer('E_NO_SUCH_FILE'); release(); answer(''); if (box.next !== 3) throw box.next`,
			"receipts photo #old 1"},
		{"other refusals are shown", `release(); answer('E_NOT_MEMBER')`, "failed photo #old E_NOT_MEMBER"},
		{"it is held when it is sent again",
			`release(); answer('E_NOT_MEMBER'); Outbox.resend(box, 'photo', 'again', 0)`, "held again #old"},
	} {
		vm := goja.New()
		must(vm.RunProgram(compile(outboxSource())))
		if got := must(vm.RunString(prelude + c.script + describe)).String(); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// While the server's disk is full, a message waits until a dialog's command is queued behind it. That command may be
// the one that frees space.
func TestFullDiskHoldsUpNoDialog(t *testing.T) {
	got, err := goja.New().RunString(outboxSource() + `;
		const box = { device: 'd', epoch: 1, next: 1, rollbacks: 0, lines: [] };
		const refuse = (now) => {
			const line = Object.assign(box.lines[0], { dseq: 1, tries: box.lines[0].tries + 1 });
			const sent = { id: line.id, device: 'd', rollbacks: 0, call: { epoch: 1, dseq: 1 } };
			Outbox.answer(box, sent, { class: 'CLASS_NOT_APPLIED', code: 'E_NO_SPACE' }, now);
			return line.givenUp || 'waits';
		};
		Outbox.add(box, { id: 'text' }, 0);
		const seen = [refuse(60000)];
		Outbox.add(box, { id: 'erase', dialog: true }, 60000);
		seen.push(refuse(61000), refuse(64000));
		box.lines.shift();
		seen.push(...[65000, 66000, 67000, 68000].map(refuse));
		box.lines.shift();
		Outbox.add(box, { id: 'read mark' }, 70000);
		Outbox.add(box, { id: 'proof before erasing', secret: true }, 70000);
		seen.concat(refuse(74000)).join(' ')`)
	if want := "waits waits E_NO_SPACE waits waits waits E_NO_SPACE E_NO_SPACE"; err != nil || got.String() != want {
		t.Errorf("%v (%v), want %s", got, err, want)
	}
}
