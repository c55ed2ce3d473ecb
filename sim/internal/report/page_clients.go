package report

import (
	"fmt"
	"slices"
	"strings"

	"parley/internal/testing/simnames"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
)

// pageOutage is a period in which a client is down.
type pageOutage struct {
	interval
	On string `json:"on"`
}

// people adds each client's name and outages to the report.
func (d *picturing) people() {
	p := d.p
	p.Names = map[string]string{}
	for n := range d.c.Result.Plan.Clients {
		p.Names[tape.Client(n).String()] = simnames.Person(n)
	}
	down := map[tape.Who]int{} // indexes in Outages
	for i := range d.c.Tape.Facts {
		f := &d.c.Tape.Facts[i]
		if f.On.Kind != 'c' {
			continue
		}
		p.Names[f.On.String()] = tape.Name(f.On) // the clients that test liveness are not in the plan
		at := d.times[f.Step]
		switch place, isDown := down[f.On]; {
		case f.Kind == tape.FactDied:
			down[f.On] = len(p.Outages)
			p.Outages = append(p.Outages, pageOutage{interval{at, p.End + 1}, f.On.String()})
		case f.Kind == tape.FactBorn && isDown:
			delete(down, f.On)
			p.Outages[place].Until = at
			p.ClusterEvents = append(p.ClusterEvents, pageHop{Kind: "cluster", At: at, On: f.On.String(), Label: "restart",
				Text: fmt.Sprintf("The client of %s restarts, and sends what its outbox holds.", tape.Name(f.On))})
		}
	}
}

// named is like Case.withNames, with a fast path for the many texts that contain no IDs.
func (d *picturing) named(text string) string {
	for i := 1; i < len(text); i++ {
		if tape.IsDigit(text[i]) && (text[i-1] == 'c' || text[i-1] == 'u') {
			return d.c.withNames(text)
		}
	}
	if strings.Contains(text, "account") {
		return d.c.withNames(text)
	}
	return text
}

// addReadResult adds the messages that a read returned to the description of its response.
func addReadResult(shown *pageCall, texts []string) {
	if texts == nil {
		return
	}
	shown.Read = []string{}
	for _, text := range texts {
		shown.Read = append(shown.Read, describe.CutTo(describe.OneLine(text), 60))
	}
	for i, h := range slices.Backward(shown.Hops) {
		if h.Kind == tape.HopAnswer && h.Label == "acknowledged" {
			shown.Hops[i].Text = fmt.Sprintf("%s gets the answer from %s. It shows %s.",
				simnames.Replace(h.On), h.Peer, describeReadResult(shown.Read))
			return
		}
	}
}

func describeReadResult(texts []string) string {
	switch len(texts) {
	case 0:
		return "no message"
	case 1:
		return fmt.Sprintf("one message, %q", texts[0])
	}
	return fmt.Sprintf("%d messages, up to %q", len(texts), texts[len(texts)-1])
}
