package realnet

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/realnet/internal/transport"
	"parley/realnet/wire"
)

// A copy of a directory looks like its server after a restart, and whoever met it would take the original for the older
// one. So while a link from one life of a peer stands, no other life is met. The links of a process that has ended do
// not stand for long.

// ErrTwin ends a server of which another copy runs.
var ErrTwin = errors.New("another server with the same directory runs, and was there first")

// twinFor is longer than the link of a machine stands that has lost its power: see socket.Watchdog.
const twinFor = 20 * time.Second

// countLife counts a link in or out.
func (p *peer) countLife(life []byte, n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lives[string(life)] += n; p.lives[string(life)] == 0 {
		delete(p.lives, string(life))
	}
}

func (p *peer) checkTwin(life []byte) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.lives) > 0 && p.lives[string(life)] == 0 {
		p.timeout.Shorten() // a dead link must end within twinFor, however slow it was
		return fmt.Errorf("%s still has a link from another %s: was its directory copied, and runs twice?",
			NodeName(p.server.home.ID), NodeName(p.id))
	}
	return nil
}

// suspects says that this peer takes the server here for a twin.
func (p *peer) suspects() bool {
	return p.server.now() < time.Duration(p.twinUntil.Load()) && p.main.linked.Load() == nil
}

// mayMeet keeps a server that may be a twin from those who cannot know that.
func (s *Server) mayMeet(p *peer) error {
	for _, other := range *s.roster.peers.Load() {
		if other.suspects() && !p.suspects() {
			return fmt.Errorf("%v has a link from another %v: was its directory copied, and runs twice?",
				other.id, s.home.ID)
		}
	}
	return nil
}

// noteTwin is told how each link ended. It ends a server that is refused as a twin again and again.
func (s *sender) noteTwin(err error) {
	srv := s.peer.server
	if status.Code(err) == codes.AlreadyExists {
		s.peer.twinUntil.Store(int64(srv.now() + 3*transport.MaxBackoff))
	}
	switch {
	case status.Code(err) != codes.AlreadyExists:
		s.twinSince = 0
	case s.twinSince == 0:
		s.twinSince = srv.now()
	case srv.now() >= s.twinSince+twinFor:
		srv.fail("meet the other servers", ErrTwin)
	}
}

// copyShownFor is how long status names a copy after its last attempt. A copy ends within twinFor, long
// before anybody is warned.
const copyShownFor = time.Hour

// sighting is a life of a peer that has tried to link while another one was linked.
type sighting struct {
	from        string // its network address
	beside      string // the life that was linked
	first, last time.Duration
}

// noteLife is told of each life of the peer that has proved who it is.
func (p *peer) noteLife(life []byte, from string, now time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lives[string(life)] > 0 {
		return
	}
	for linked := range p.lives {
		if p.sighted.beside != linked {
			p.sighted = sighting{beside: linked, first: now}
		}
		p.sighted.from = from
		p.sighted.last = now
	}
}

// describeCopy says that a copy of the peer has run beside it, or nothing. A server that restarts can also meet the
// link of its earlier life, but that life is not heard afterwards, and its link soon ends.
func (p *peer) describeCopy(now time.Duration) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.sighted
	heardSince := time.Duration(p.heard.Load()) > s.first+time.Second
	outlasted := now > s.first+twinFor // a follower hears nothing from another follower
	bothRan := p.lives[s.beside] > 0 && (heardSince || outlasted)
	if s.last == 0 || !bothRan || now > s.last+copyShownFor {
		return ""
	}
	return fmt.Sprintf("a copy of %[1]s was started at %[2]s beside %[1]s, and was last refused %[3]v ago. "+
		"Stop it, and disable its service: it could take the place of %[1]s when that restarts",
		NodeName(p.id), s.from, (now - s.last).Round(time.Second))
}

// copyTopic and a server's name are the topic of a warning about a copy. parleyd status knows such warnings by it.
const copyTopic = "cluster copy of "

// describeCopies adds the copies of peers to a status.
func (s *Server) describeCopies(reply *wire.StatusReply) {
	for _, p := range *s.roster.peers.Load() {
		if text := p.describeCopy(s.now()); text != "" {
			reply.WarningTopics = append(reply.WarningTopics, copyTopic+NodeName(p.id))
			reply.Warnings = append(reply.Warnings, text)
		}
	}
}

// publicStatus is wire.PublicStatus without a warning for copies. It has no topics, so its reader would call a sound
// cluster degraded.
func publicStatus(all *wire.StatusReply) *wire.StatusReply {
	public := wire.PublicStatus(all)
	if !slices.ContainsFunc(all.WarningTopics, func(topic string) bool {
		return !strings.HasPrefix(topic, copyTopic)
	}) {
		public.Warnings = nil
	}
	return public
}
