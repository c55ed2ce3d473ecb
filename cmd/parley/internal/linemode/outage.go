package linemode

import (
	"time"

	"parley/realnet/client"
)

// outage decides what people at a terminal are told of the connection. A client that knows one server, and
// is sent on by it, is without any for a moment: that is told only if it lasts.
type outage struct {
	told bool     // a server was lost
	held []string // told if there is no server soon
}

// outageLasts is how long that moment may be.
const outageLasts = 500 * time.Millisecond

// heard gives what to say now. wait: ask lasts in a moment.
func (o *outage) heard(n client.Note, text string) (say []string, wait bool) {
	switch {
	case n.Kind == client.ServerBack && !o.told:
		o.held = nil
		return nil, false
	case n.Kind == client.ServerBack:
		*o = outage{}
	case !o.told && len(n.Trying) == 0:
		o.held = append(o.held, text)
		return nil, len(o.held) == 1
	default:
		o.told = true
	}
	return []string{text}, false
}

// lasts gives what was held back, if there is no server yet.
func (o *outage) lasts() []string {
	say := o.held
	o.told, o.held = o.told || len(say) > 0, nil
	return say
}
