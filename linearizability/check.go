package linearizability

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/anishathalye/porcupine"
)

// DefaultBudget is the default of Options.Budget.
const DefaultBudget = 1_000_000

// Options configures Check.
type Options struct {
	// Budget limits the model steps for each name and conversation. A long conversation gets 2% more for every 500
	// operations. 0 means DefaultBudget.
	Budget int

	NoAudits       bool // run only Porcupine
	AssumeComplete bool // assume that every client was recorded, even if the history does not say so

	// Rename, if set, maps the name of each account and fault target to the name that the report shows.
	Rename func(name string) string
}

// checker holds what the search and the audits know about one history.
type checker struct {
	*recording
	*conversations
	describer
	all                   *partitions
	budget                int
	unrecordedAccountText string // describes an account that took part without being recorded, or is empty
	report                Report
}

// Check checks a well-formed history, such as Read returns. It does not validate the history, so the verdict for a
// malformed one is meaningless. The report depends only on the history and the options.
func Check(h *History, o Options) Report {
	k := newChecker(h, o)
	for _, p := range k.all.list {
		k.checkObject(p)
	}
	if !o.NoAudits {
		k.auditFeeds()
		k.auditDelivery()
		k.auditPrivacy()
		k.auditErasure()
		k.auditPositions()
		k.reportLateStart()
	}
	r := &k.report
	if !k.hasEndEvent {
		r.add(Unknown, RuleEnd, "the recording has no end, or lacks lines, so it cannot pass")
	}
	if r.Counts.Checked+r.Counts.Unknown == 0 && !slices.ContainsFunc(k.calls, (*call).succeeded) {
		r.add(Unknown, RuleVacuous, "no call has a response that can be checked")
	}
	return *r
}

func newChecker(h *History, o Options) *checker {
	rec := readRecording(h)
	rec.hasAllClients = rec.hasAllClients || o.AssumeComplete
	people := findAccounts(rec.calls)
	k := &checker{recording: rec, conversations: findConversations(rec.calls, people),
		all: &partitions{byObject: map[object]*partition{}}, budget: cmp.Or(o.Budget, DefaultBudget)}
	k.describer = describer{k.conversations, o.Rename}
	k.report = Report{Findings: []Finding{}, Stats: rec.stats, picture: visualisation{describer: k.describer, faults: rec.faults}}
	for _, c := range rec.calls {
		people.assignToPartition(c, k.all)
		c.addToCounts(&k.report.Counts.Sends, &k.report.Counts.Pages)
		if k.unrecordedAccountText == "" && !rec.hasAllClients {
			k.unrecordedAccountText = people.unrecordedAccount(c)
		}
	}
	k.assign(rec, k.all)
	return k
}

const joinHint = "Record every client from the start, and pass all recordings to parley check --join"

// checkObject searches for a valid order of one name's or conversation's operations, and reports the result.
func (k *checker) checkObject(p *partition) {
	s := k.search(p)
	if s.result == porcupine.Illegal && !k.hasAllClients && p.addUnrecorded(anyMessage) {
		// An unrecorded client may explain messages without a call, but no other conflict, so search again.
		s = k.search(p)
		if s.result == porcupine.Ok {
			k.reportUndecidedObject(p, RulePart, "it has messages or edits that this history does not explain. "+joinHint)
			return
		}
	}
	switch {
	case s.result == porcupine.Unknown:
		k.reportUndecidedObject(p, RuleBudget, "the search gave up. Try a higher budget")
	case s.result == porcupine.Illegal && k.unrecordedAccountText != "":
		k.reportUndecidedObject(p, RulePart,
			"no order fits, but "+k.unrecordedAccountText+" has not signed up in this history. "+joinHint)
	case s.result == porcupine.Illegal:
		k.countDecidedObject(p, s)
		text, calls := k.explain(s)
		k.report.add(Illegal, RuleSearch, text, calls...)
	default:
		k.countDecidedObject(p, s)
		if p.unrecordedCount > 0 {
			k.report.add(Pass, RuleUnrecorded, fmt.Sprintf("%s: the text of %d of its messages was not checked, "+
				"because the servers or an integration may have written it", k.objectName(p.object), p.unrecordedCount))
		}
	}
}

func (k *checker) search(p *partition) *search {
	s := searchObject(p, k.budget, segmentSize)
	k.report.Counts.Steps += s.steps()
	return s
}

func (k *checker) countDecidedObject(p *partition, s *search) {
	counts := &k.report.Counts
	k.report.picture.add(s)
	for c := range p.answeredCalls {
		counts.Checked++
		c.addToCounts(&counts.SendsChecked, &counts.PagesChecked)
	}
}

func (k *checker) reportUndecidedObject(p *partition, rule, why string) {
	for range p.answeredCalls {
		k.report.Counts.Unknown++
	}
	k.report.add(Unknown, rule, k.objectName(p.object)+": "+why)
}

// reportLateStart reports a device whose account the audits cannot know, because its sign-in was not recorded.
func (k *checker) reportLateStart() {
	for _, c := range k.calls {
		if !k.hasAllClients && k.isFromUnknownDevice(c) {
			k.report.add(Unknown, RulePart, "device "+quote(c.Dev)+" never signed up or signed in. "+joinHint, c)
			return
		}
	}
}

// violation reports that an audit has failed.
func (k *checker) violation(rule string, calls []*call, format string, args ...any) {
	k.report.add(Illegal, rule, fmt.Sprintf(format, args...), calls...)
}

func (c *call) addToCounts(sends, pages *int) {
	switch {
	case c.succeeded() && c.isSend():
		*sends++
	case c.succeeded() && c.isPageRead():
		*pages++
	}
}
