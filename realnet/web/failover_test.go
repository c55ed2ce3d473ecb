package web

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// Beats say that the server is current, and name another server while that is lost.
func TestBeatsAnnounceALostServer(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := start(t, Config{}, realnettest.Options{Size: 3})
	leader := c.Leader()
	s := visit(t, c, (leader+1)%3).signUp("ada").socket()
	s.write(`{"beats":{"everyMs":1}}`)
	s.readUntil(`"current":true,"lost":[]`)
	c.Abort(leader)
	s.readUntil(fmt.Sprintf(`"current":true,"lost":[%d]`, leader+1))
	c.Restart(leader)
	s.readUntil(`"current":true,"lost":[]`)
}

// A page that is never silent for long still gets a current beat, which ends its rush.
func TestBeatsBringNewsToABusyPage(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := visit(t, start(t, Config{}, realnettest.Options{}), 0).signUp("ada").socket()
	s.write(`{"beats":{"everyMs":1400}}`)
	for range time.Tick(100 * time.Millisecond) {
		s.write(`{"calls":[{"id":1,"whoami":{}}]}`)
		if strings.Contains(s.readUntil(`"replies":[{`), `"current":true,"lost"`) {
			return
		}
	}
}

// endsWithoutReason gives the last frame.
func (s *testSocket) endsWithoutReason() (last string) {
	for _, frame, err := s.Read(s.ctx); err == nil; _, frame, err = s.Read(s.ctx) {
		last = string(frame)
		if strings.Contains(last, "WHY_") || strings.Contains(last, `"error"`) {
			s.t.Fatalf("the page is given a reason: %s", last)
		}
	}
	check(s.t, s.ctx.Err())
	return last
}

// A server with many pages that loses its majority lets them go as after a crash.
func TestCutOffServerSendsPagesToTheirStandby(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := start(t, Config{}, realnettest.Options{Size: 3})
	v := visit(t, c, 0).signUp("ada")
	for range maxSearchingTabs {
		v.socket().call(`"whoami":{}`)
	}
	s := v.socket()
	s.write(`{"attaches":[{"sub":1}]}`)
	s.readUntil(`"attached":[{`)
	c.Abort(1)
	c.Abort(2)
	s.endsWithoutReason()
}

// A server that drains is not ready. It closes a socket without a reason, so that a page of any version takes its
// standby, and it serves the others meanwhile.
func TestPlannedStopMovesPages(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	o := realnettest.Options{Size: 3}
	o.Tuning.DrainAbove = 1
	o.Tuning.DrainEvery = time.Hour
	c := start(t, Config{}, o)
	leader := c.Leader()
	v := visit(t, c, leader).signUp("ada")
	stays := v.socket()
	goes := v.socket()
	for _, s := range []*testSocket{stays, goes} {
		s.write(`{"attaches":[{"sub":1}],"beats":{"everyMs":1}}`)
		s.readUntil(`"current":true,"lost":[]`)
	}
	var stopping sync.WaitGroup
	defer stopping.Wait()
	stopping.Go(func() { c.Stop(leader) })
	contains(t, goes.endsWithoutReason(), `"current":false`, `"returnMs":0`)
	v.want(http.StatusServiceUnavailable, "GET", readyPath, "")
	contains(t, stays.call(`"whoami":{}`), `"name":"ada"`)
	_ = stays.CloseNow() // so the server need not wait for its turn
}

// A server that drains asks a bot in Socket Mode to connect again. Another server has what the bot has not
// acknowledged.
func TestPlannedStopMovesSocketModeBots(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	o := realnettest.Options{Size: 3, NoSearch: true}
	o.Tuning.DrainAbove = 1
	o.Tuning.DrainEvery = time.Hour
	c := start(t, Config{}, o)
	room := hookRoom(t, c)
	b := newAPIBot(t, c, "echo")
	stays := b.connect()
	room.do(chat.Send{To: "echo", Body: "one"})
	id := stays.next().get(eventID)
	goes := b.connect()
	goes.next().has(eventID, id)
	var stopping sync.WaitGroup
	defer stopping.Wait()
	stopping.Go(func() { c.Stop(0) })
	goes.next().has("type", "disconnect", "reason", "refresh_requested",
		"debug_info.why", "this server cannot serve the bot's feed now") // and not the end of the server
	_ = stays.CloseNow() // so the server need not wait for its turn
	stopping.Wait()
	b.at(c, 1).connect().next().has(eventID, id, eventText, "one")
}
