package plan

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"parley/internal/text/textfile"
)

// Read reads and validates one plan. Omitted fields default to three replicas, two clients, a reliable network and
// eight seconds of faults.
func (c Catalog) Read(r io.Reader) (Plan, error) {
	p := Plan{Format: planFormat, Profile: Lite, Voters: 3, Clients: 2, Chaos: Span(sizes(Lite).chaos),
		Knobs: DefaultKnobs(), Network: ReliableNetwork()}
	data, err := io.ReadAll(r)
	var text string
	if err == nil {
		text, err = textfile.Decode(data)
	}
	if err == nil {
		err = decodeOne(text, &p)
	}
	if err != nil {
		return Plan{}, fmt.Errorf("read a plan: %w", err)
	}
	p.assignIDs()
	if err := c.Check(&p); err != nil {
		return Plan{}, fmt.Errorf("read a plan: %w", err)
	}
	return p, nil
}

// assignIDs gives an ID to each fault and operation that has none. IDs must be unique, because they seed the random
// values of their fault or operation.
func (p *Plan) assignIDs() {
	last := uint64(0)
	for _, f := range p.Faults {
		last = max(last, f.ID)
	}
	for _, o := range p.Ops {
		last = max(last, o.ID)
	}
	next := func(id *uint64) {
		if *id == 0 && last < ^uint64(0) {
			last++
			*id = last
		}
	}
	for i := range p.Faults {
		next(&p.Faults[i].ID)
	}
	for i := range p.Ops {
		next(&p.Ops[i].ID)
	}
}

// Encode returns the plan as JSON, with one fault or operation per line.
func (p *Plan) Encode() []byte {
	head := *p
	head.Faults = []Fault{}
	head.Ops = []Op{}
	head.Still = false
	head.Deviations = nil
	head.Moves = nil
	text, err := json.MarshalIndent(head, "", " ")
	if err != nil {
		panic(fmt.Sprintf("sim: a plan is plain data, and yet: %v", err))
	}
	// Write the long lists last, even though other fields follow them in Plan.
	text = bytes.Replace(text, []byte(",\n \"faults\": [],\n \"ops\": []"), nil, 1)
	out := bytes.NewBuffer(bytes.TrimSuffix(text, []byte("\n}")))
	out.WriteString(",\n ")
	writeJSONList(out, "faults", p.Faults)
	out.WriteString(",\n ")
	writeJSONList(out, "ops", p.Ops)
	if len(p.Moves) > 0 {
		out.WriteString(",\n ")
		writeJSONList(out, "moves", p.Moves)
	}
	if p.Still {
		out.WriteString(",\n \"still\": true,\n ")
		writeJSONList(out, "deviations", p.Deviations)
	}
	out.WriteString("\n}\n")
	return out.Bytes()
}

func writeJSONList[T any](out *bytes.Buffer, name string, items []T) {
	fmt.Fprintf(out, "%q: [", name)
	for i, item := range items {
		if i > 0 {
			out.WriteByte(',')
		}
		text, err := json.Marshal(item)
		if err != nil {
			panic(fmt.Sprintf("sim: a plan is plain data, and yet: %v", err))
		}
		fmt.Fprintf(out, "\n  %s", text)
	}
	out.WriteString("]")
}

// Span is a length or a point of virtual time, written in a plan as "1.5s".
type Span time.Duration

// MarshalText formats a span like a time.Duration.
func (s Span) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText parses a span with time.ParseDuration, and rejects negative values.
func (s *Span) UnmarshalText(text []byte) error {
	d, err := time.ParseDuration(string(text))
	if err != nil {
		return fmt.Errorf("read a time: %w", err)
	}
	if d < 0 {
		return fmt.Errorf("read a time: %s is negative", text)
	}
	*s = Span(d)
	return nil
}

func (s Span) String() string { return time.Duration(s).String() }
