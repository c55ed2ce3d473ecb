package linearizability

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"
)

// maxDrawnOps limits the operations in a visualisation, because browsers are slow with more. The first failed object is
// always drawn.
const maxDrawnOps = 2000

// visualisation holds what Report.HTML draws: the failed segment of each failed object or, if none failed, the first
// segment of each object.
type visualisation struct {
	describer
	faults    []Event
	segments  []*segment
	drawn     int
	isFailure bool
}

func (p *visualisation) add(s *search) {
	pc := s.first
	if s.result == porcupine.Illegal {
		pc = s.furthestFailure
		if !p.isFailure {
			*p = visualisation{describer: p.describer, faults: p.faults, isFailure: true}
		}
	} else if p.isFailure {
		return
	}
	if pc.start.remainingOps > 0 && (p.drawn+len(pc.entries) <= maxDrawnOps || (p.isFailure && p.drawn == 0)) {
		p.segments = append(p.segments, pc)
		p.drawn += len(pc.entries)
	}
}

// plainText disarms markup. Porcupine's page renders descriptions both as text and as HTML, so escaping would not work.
var plainText = strings.NewReplacer("<", "‹", ">", "›", "&", "＆").Replace

// HTML writes Porcupine's visualisation as a self-contained web page. It labels users by account name, and marks the
// history's faults and the violations that audits found.
func (r Report) HTML(w io.Writer) error {
	p := r.picture
	var histories [][]porcupine.Operation
	end := int64(0)
	for _, pc := range p.segments {
		again := *pc
		again.remainingWork = maxSegmentWork // the same search has already finished within the budget
		histories = append(histories, again.history())
		for _, e := range pc.entries {
			end = max(end, e.from+1)
			if e.to != endOfTime {
				end = max(end, e.to+1)
			}
		}
	}
	lanes := 0
	for _, ops := range histories {
		for i := range ops {
			ops[i].Return = min(ops[i].Return, end)
		}
		lanes += assignLanes(ops, lanes)
	}
	model := p.describedModel()
	model.Partition = func([]porcupine.Operation) [][]porcupine.Operation { return histories }
	_, info := porcupine.CheckOperationsVerbose(model, nil, 0)
	info.AddAnnotations(p.faultBars())
	for i, f := range r.Findings {
		if f.Verdict == Illegal && f.Rule != RuleSearch {
			info.AddAnnotations([]porcupine.Annotation{{Tag: fmt.Sprintf("audit %02d", i+1), End: end,
				Description: plainText(f.Rule + ": " + f.Text), BackgroundColor: "#ffb3b3"}})
		}
	}
	return porcupine.Visualize(model, info, w)
}

func (p *visualisation) describedModel() porcupine.Model {
	model := porcupineModel
	model.DescribeOperation = func(input, _ any) string { return plainText(p.describeCall(input.(*entry))) }
	model.DescribeOperationMetadata = func(pc any) string { return plainText(p.objectName(pc.(*segment).pruner.object)) }
	model.DescribeState = func(from any) string {
		if at, isRunning := from.(*searchNode); isRunning {
			return plainText(p.describeState(at.state, false))
		}
		return "every response so far is explained; later operations took effect afterwards, or never"
	}
	return model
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

// faultBars returns annotations that draw the faults in separate rows, without overlaps.
func (p *visualisation) faultBars() (bars []porcupine.Annotation) {
	var spans []porcupine.Operation
	for _, f := range p.faults {
		spans = append(spans, porcupine.Operation{Call: int64(f.T), Return: int64(max(f.T, f.Until))})
	}
	assignLanes(spans, 1)
	for i, f := range p.faults {
		text := f.Kind
		if f.On != "" {
			text += " of " + p.shownName(f.On)
		}
		bars = append(bars, porcupine.Annotation{Tag: fmt.Sprintf("faults %02d", spans[i].ClientId),
			Start: spans[i].Call, End: spans[i].Return,
			Description: plainText(text), BackgroundColor: "#ffd9a8"})
	}
	return bars
}
