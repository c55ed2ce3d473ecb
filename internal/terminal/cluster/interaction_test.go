package cluster

import (
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/problem"
	"parley/realnet/client"
)

// datedLink accepts interactions that are at most a minute old by its own clock.
type datedLink struct {
	app.Link
	ahead time.Duration // of the device's clock
}

func (l datedLink) Start(r client.Request) {
	var o client.Outcome
	o.Reply.Result.Date = time.Now().Add(l.ahead).UnixMilli()
	if age := o.Reply.Result.Date - r.Command.(chat.Interact).Date; age < -5000 || age > chat.InteractionLifeMs {
		o.Reply.Code = string(chat.InteractionExpired)
	}
	r.Done(o)
}

// A device with a wrong clock can click, but a click that has waited is never given a newer date.
func TestInteractionKeepsItsAge(t *testing.T) {
	for _, ahead := range []time.Duration{0, time.Hour, -time.Hour} {
		for waited, wantSent := range map[time.Duration]bool{0: true, 61 * time.Second: false, 7 * 24 * time.Hour: false} {
			s := &Session{App: &app.App{}, Link: datedLink{ahead: ahead}}
			_, err := s.Interact(t.Context(), chat.Interact{Seq: 1}, time.Now().Add(-waited), problem.Details{})
			if (err == nil) != wantSent {
				t.Errorf("a click that waited %v for servers that are %v ahead: %v", waited, ahead, err)
			}
		}
	}
}
