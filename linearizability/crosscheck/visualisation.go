package crosscheck

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"

	lin "parley/linearizability"
)

// WithNames returns a report whose visualisation shows rename(name) in place of the name of each account and each fault
// target.
func (r Report) WithNames(rename func(name string) string) Report {
	r.rename = rename
	return r
}

// maxDrawnOps limits the operations in a visualisation, because browsers are slow with more. The first failed object is
// always drawn in full.
const maxDrawnOps = 2000

// HTML writes Porcupine's visualisation as a self-contained web page. It shows the objects that failed or, if none did,
// those that passed. It labels users by account name and marks the history's faults.
func (r Report) HTML(w io.Writer) error {
	list := r.failed
	if len(list) == 0 {
		list = r.passed
	}
	var histories [][]porcupine.Operation
	drawn := 0
	lanes := 0
	for _, p := range list {
		if ops := p.history(); len(ops) > 0 && (drawn+len(ops) <= maxDrawnOps || (drawn == 0 && len(r.failed) > 0)) {
			histories = append(histories, ops)
			drawn += len(ops)
			lanes += assignLanes(ops, lanes)
		}
	}
	// Porcupine's page renders descriptions both as text and as HTML, so escaping would not work.
	plain := strings.NewReplacer("<", "‹", ">", "›", "&", "＆").Replace
	model := newModel()
	model.Partition = func([]porcupine.Operation) [][]porcupine.Operation { return histories }
	model.DescribeOperation = func(input, _ any) string {
		if e, is := input.(*entry); is {
			return plain(r.describe(e))
		}
		return "the history ends"
	}
	model.DescribeOperationMetadata = func(p any) string { return plain(r.withAccountNames(fmt.Sprint(p))) }
	model.DescribeState = func(from any) string {
		if s, running := from.(state); running {
			return plain(r.withAccountNames(s.describe(false)))
		}
		return "what comes now never took effect"
	}
	_, info := porcupine.CheckOperationsVerbose(model, nil, 0)
	info.AddAnnotations(r.faultBars(plain))
	return porcupine.Visualize(model, info, w)
}

// assignLanes places overlapping operations in different rows of the visualisation, starting at row first. It returns
// the number of rows used.
func assignLanes(ops []porcupine.Operation, first int) int {
	var busyUntil []int64
	for i := range ops {
		o := &ops[i]
		lane := slices.IndexFunc(busyUntil, func(t int64) bool { return t < o.Call })
		if lane < 0 {
			lane = len(busyUntil)
			busyUntil = append(busyUntil, 0)
		}
		o.ClientId = first + lane
		o.Metadata = o.Output
		busyUntil[lane] = o.Return
	}
	return len(busyUntil)
}

func (r Report) displayName(name string) string {
	if r.rename == nil {
		return name
	}
	return r.rename(name)
}

// describe returns the label of an entry's bar.
func (r Report) describe(e *entry) string { return fmt.Sprintf("%s (call %d)", r.action(e), e.call.ID) }

// action describes who made a call and what it did.
func (r Report) action(e *entry) string {
	who := fmt.Sprintf("device %.12s", e.call.Dev)
	switch names := r.accounts.deviceNames[e.call.Dev]; {
	case len(names) == 1:
		who = r.displayName(names[0])
	case e.call.Op == lin.OpSignup || e.call.Op == lin.OpLogin:
		who = r.displayName(lowerASCII(e.call.Name))
	case strings.HasPrefix(e.call.Dev, lin.TokenPrefix):
		who = "a program"
	case e.call.Dev == lin.Operator:
		who = "an operator"
	}
	deed := strings.TrimSuffix(strings.TrimSuffix(r.withAccountNames(e.describePlainly()), " by "+who), " as "+who)
	if e.optional {
		who += " perhaps"
	}
	return who + " " + deed
}

var quoteOrAccounts = regexp.MustCompile(`the name "[^"]*"|"(?:[^"\\]|\\.)*"|accounts [0-9]+ and [0-9]+|account [0-9]+`)

// withAccountNames replaces the account numbers in the text of a finding with names. Quoted user text is left
// unchanged.
func (r Report) withAccountNames(text string) string {
	return quoteOrAccounts.ReplaceAllStringFunc(text, func(s string) string {
		switch words := strings.Fields(s); words[0] {
		case "account":
			return r.accountName(words[1])
		case "accounts":
			return r.accountName(words[1]) + " and " + r.accountName(words[3])
		case "the":
			return `the name "` + r.displayName(strings.Trim(strings.TrimPrefix(s, "the name "), `"`)) + `"`
		}
		return s
	})
}

// accountName returns the name of the account with the given uid, followed by the uid if several accounts have had that
// name.
func (r Report) accountName(number string) string {
	uid, _ := strconv.ParseUint(number, 10, 64) // can't fail: the number comes from a finding
	name := r.accounts.names[uid]
	switch {
	case name == "":
		return "account " + number
	case len(r.accounts.signUps[name]) > 1:
		return fmt.Sprintf("%s (account %d)", r.displayName(name), uid)
	}
	return r.displayName(name)
}

// faultBars returns annotations that draw the faults in separate rows, without overlaps.
func (r Report) faultBars(plain func(string) string) (bars []porcupine.Annotation) {
	var spans []porcupine.Operation
	for _, f := range r.faults {
		spans = append(spans, porcupine.Operation{Call: int64(f.T), Return: int64(max(f.T, f.Until))})
	}
	assignLanes(spans, 1)
	for i, f := range r.faults {
		text := f.Kind
		if f.On != "" {
			text += " of " + r.displayName(f.On)
		}
		bars = append(bars, porcupine.Annotation{Tag: fmt.Sprintf("faults %02d", spans[i].ClientId),
			Start: spans[i].Call, End: spans[i].Return,
			Description: plain(text), BackgroundColor: "#ffd9a8"})
	}
	return bars
}
