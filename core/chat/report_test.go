package chat

import (
	"fmt"
	"testing"
)

// reportedAdmin has the administrators ada and bob, and cy, who has reported bob's message in bob's private room.
type reportedAdmin struct {
	*world
	in  Where
	seq uint64
}

func withReportedAdmin(t *testing.T, level uint8) reportedAdmin {
	w := administeredAt(t, level)
	w.join("cy", founding)
	id := w.must(dev("bob"), ChangeRoom{Op: CreateRoom, Room: Where{Name: "#ops"}, Private: true}).Conversation
	w.must(dev("bob"), ChangeRoom{Op: InviteMember, Room: Where{ID: id}, User: "cy"})
	r := reportedAdmin{w, Where{ID: id}, w.send("bob", "#ops", "a threat").Seq}
	r.report("a threat", OK)
	return r
}

// report has cy report the message, whose current text the leader has read.
func (w reportedAdmin) report(text string, want Code) {
	w.t.Helper()
	cmd := ReportMessage{In: w.in, Seq: w.seq, Reason: "daily"}
	ev := w.evidence(dev("cy"), cmd)
	if w.s.Level() >= Level13 {
		ev.Text = text
	}
	w.shows("cy", cmd, ev, want)
}

// listed returns the reports that an administrator sees, or that an operator sees if name is empty.
func (w reportedAdmin) listed(name string) (text string) {
	uid, _ := w.s.Lookup(name)
	list, _ := w.reload().reports.Reports(uid, 0, 10)
	for _, r := range list {
		text += fmt.Sprintf("[%s: %s: %s]", r.By, r.Reason, r.Text)
	}
	return text
}

// At every feature level, no read tells the subject of a report about it.
func TestSubjectDoesNotSeeAReport(t *testing.T) {
	for _, level := range []uint8{Level12, Level13} {
		w := withReportedAdmin(t, level)
		for name, want := range map[string]int{"bob": 0, "ada": 1} {
			equal(t, name+" sees it", w.listed(name) != "", want == 1)
			equal(t, name+" counts", w.s.reports.CountOpen(w.uid(name)), want)
			b, _ := w.s.admin.PreviewOffboarding(w.uid(name), "cy", w.at.Time)
			equal(t, name+" counts the reporter's", b.Reports, want)
		}
		equal(t, "an operator counts", w.s.reports.CountOpen(0), 1)
	}
}

// Nothing that the subject does closes a report or changes its text.
func TestSubjectCannotDestroyAReport(t *testing.T) {
	const kept = "[cy: daily: a threat]"
	for name, attempt := range map[string]func(reportedAdmin){
		"dismiss": func(w reportedAdmin) { w.refused(dev("bob"), DismissReport{w.in, w.seq}, NoSuchReport) },
		"edit":    func(w reportedAdmin) { w.must(dev("bob"), Edit{In: w.in, Seq: w.seq, Body: "a nice day"}) },
		"delete":  func(w reportedAdmin) { w.must(dev("bob"), Unsend{w.in, w.seq}) },
		"remove":  func(w reportedAdmin) { w.must(dev("bob"), RemoveMessage{w.in, w.seq}) },
		"delete the room": func(w reportedAdmin) {
			equal(t, "label", w.refused(dev("bob"), DeleteRoom{w.in.ID, "#ops"}, NotAllowed).Label, ReportedLabel)
		},
		"shorten retention": func(w reportedAdmin) {
			w.must(dev("ada"), SetRetention{Cluster: true, Seconds: 9 * daySec})
			for _, c := range []SetRetention{{Cluster: true, Seconds: daySec}, {Room: w.in.ID, Seconds: daySec}} {
				equal(t, "label", w.refused(dev("bob"), c, NotAllowed).Label, ReportedLabel)
			}
			w.must(dev("bob"), SetRetention{Room: w.in.ID, Seconds: KeepForever})
			w.must(dev("bob"), SetRetention{Cluster: true, Seconds: daySec})
			w.refused(dev("bob"), SetRetention{Room: w.in.ID}, NotAllowed)
		},
	} {
		w := withReportedAdmin(t, Level13)
		attempt(w)
		equal(t, name, w.listed("ada"), kept)
	}
	w := withReportedAdmin(t, Level13)
	w.must(dev("bob"), EraseUser{"cy", w.uid("cy")})
	equal(t, "erase the reporter", w.listed(""), "[cy (deleted): : a threat]")
}

// Whatever closes a report also erases its text, and has it purged from the log.
func TestClosingAReportErasesItsText(t *testing.T) {
	for name, closeIt := range map[string]func(reportedAdmin){
		"dismiss":            func(w reportedAdmin) { w.must(dev("ada"), DismissReport{w.in, w.seq}) },
		"operator":           func(w reportedAdmin) { w.operated(DismissReport{w.in, w.seq}, OK) },
		"remove":             func(w reportedAdmin) { w.must(dev("ada"), RemoveMessage{w.in, w.seq}) },
		"delete the room":    func(w reportedAdmin) { w.must(dev("ada"), DeleteRoom{w.in.ID, "#ops"}) },
		"erase the author":   func(w reportedAdmin) { w.operated(EraseUser{"bob", w.uid("bob")}, OK) },
		"erase the reporter": func(w reportedAdmin) { w.must(dev("ada"), EraseUser{"cy", w.uid("cy")}) },
	} {
		w := withReportedAdmin(t, Level13)
		closeIt(w)
		equal(t, name+": reports", w.listed(""), "")
		equal(t, name+": texts", len(w.store.rows(reportTextTable)), 0)
		equal(t, name+": last erasure", w.s.erasure.LastIndex(), w.at.Index)
	}
}

// A second report keeps a text that has changed. An entry that stores no report has its copy of the text purged.
func TestRepeatedReport(t *testing.T) {
	w := withReportedAdmin(t, Level13)
	w.report("a threat", OK)
	equal(t, "last erasure after a repeat", w.s.erasure.LastIndex(), w.at.Index)
	w.must(dev("bob"), Edit{In: w.in, Seq: w.seq, Body: "worse"})
	w.report("worse", OK)
	w.must(dev("bob"), Unsend{w.in, w.seq})
	w.report("worse", Unsent)
	equal(t, "last erasure after a rejection", w.s.erasure.LastIndex(), w.at.Index)
	equal(t, "reports", w.listed("ada"), "[cy: daily: a threat][cy: daily: worse]")
}

// The only administrator gets no notice of a report about their own message.
func TestSoleAdministratorIsNotToldOfAReport(t *testing.T) {
	w := withReportedAdmin(t, Level13)
	notices := w.summary("bob", Where{Name: WarningRoom}).Last
	w.operated(SetRole{Name: "ada"}, OK)
	w.seq = w.send("bob", "#ops", "another").Seq
	w.report("another", OK)
	equal(t, "notices", w.summary("bob", Where{Name: WarningRoom}).Last, notices)
}

// An entry from below level 13 can dismiss a report about its own caller.
func TestSubjectDismissesInOldEntry(t *testing.T) {
	w := withReportedAdmin(t, Level12)
	equal(t, "operator's level", LevelOf(ByOperator{Command: DismissReport{}}), Level13)
	w.must(dev("bob"), DismissReport{w.in, w.seq})
}

// expireThrough has an operator set a retention period that the first messages of a conversation then exceed.
func (w *world) expireThrough(id ConversationID, seq uint64) {
	w.operated(SetRetention{Cluster: true, Seconds: daySec}, OK)
	w.internal(ExpireMessages{[]Expiry{{id, seq, w.at.Time - daySec*second}}})
}

// From level 14, a report neither blocks nor shows in its subject's commands, and stays open after its message is erased.
func TestReportOutlivesItsMessage(t *testing.T) {
	for name, erase := range map[string]func(reportedAdmin){
		"retention": func(w reportedAdmin) {
			w.must(dev("bob"), SetRetention{Cluster: true, Seconds: MaxRetentionSec})
			w.must(dev("bob"), SetRetention{Room: w.in.ID, Seconds: daySec})
			w.expireThrough(w.in.ID, w.seq)
		},
		"delete the room": func(w reportedAdmin) { w.must(dev("bob"), DeleteRoom{w.in.ID, "#ops"}) },
	} {
		w := withReportedAdmin(t, Level13)
		w.internal(Raise{Level: Level14})
		w.at.Level = Level14
		erase(w)
		equal(t, name+": erased", w.s.erasure.ErasedThrough(w.in.ID), w.seq)
		equal(t, name+": for ada", w.listed("ada"), "[cy: daily: a threat]")
		equal(t, name+": for bob", w.listed("bob"), "")
		list, _ := w.s.reports.Reports(0, 0, 1)
		equal(t, name+": shown as deleted", list[0].Erased.Unsent(), true)
		equal(t, name+": readable", w.s.ConversationToRead(w.uid("ada"), w.in, w.seq), 0)
		w.must(dev("ada"), DismissReport{w.in, w.seq})
		equal(t, name+": texts", len(w.store.rows(reportTextTable)), 0)
	}
	w := withReportedAdmin(t, Level14)
	w.must(dev("ada"), DeleteRoom{w.in.ID, "#ops"})
	equal(t, "another administrator deletes the room", w.listed(""), "")
}

// From level 14, the reporter is told if no administrator can see the report.
func TestReporterLearnsWhoSeesAReport(t *testing.T) {
	for level, want := range map[uint8]string{Level13: "", Level14: OperatorsOnlyLabel} {
		w := withReportedAdmin(t, level)
		equal(t, "with another administrator", w.out.Result.Label, "")
		w.operated(SetRole{Name: "ada"}, OK)
		w.report("a threat", OK)
		equal(t, "without one", w.out.Result.Label, want)
	}
}
