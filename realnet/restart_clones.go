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
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// This file detects two servers that run from copies of the same data directory ("twins").
//
// To its peers, a copy looks like the original server after a restart, so a peer that accepted it would then treat the
// original as outdated. While a link from one incarnation ("life") of a server is open, peers therefore reject all
// other incarnations of it. This delays a real restart only briefly, because the links of a dead process close soon.

// ErrTwin stops a server because another server is running from a copy of the same directory.
var ErrTwin = errors.New("another server with a copy of this data directory is already running")

// twinTimeout is how long a server is rejected as a twin before it stops. It is longer than a link can stay open after
// the machine at its other end loses power: see socket.Watchdog.
const twinTimeout = 20 * time.Second

// countLife adds n to the number of open incoming links from one incarnation (process run) of the peer.
func (p *peer) countLife(life []byte, n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lives[string(life)] += n; p.lives[string(life)] == 0 {
		delete(p.lives, string(life))
	}
}

// checkTwin returns an error if a different incarnation of the peer still has an open link.
func (p *peer) checkTwin(life []byte) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.lives) > 0 && p.lives[string(life)] == 0 {
		// A dead link must time out within twinTimeout, even if its timeout has grown.
		p.timeout.Shorten()
		return fmt.Errorf("%s is still connected to another %s. Check whether its data directory was copied and is running twice",
			serverdir.NodeName(p.server.home.ID), serverdir.NodeName(p.id))
	}
	return nil
}

// suspectsUsOfBeingTwin reports whether the peer has recently rejected this server as a twin, meaning a second server
// that runs from a copy of the same data directory.
func (p *peer) suspectsUsOfBeingTwin() bool {
	return p.server.now() < time.Duration(p.twinUntil.Load()) && p.main.linked.Load() == nil
}

// mayMeet returns an error if some other peer suspects that this server runs from a copied data directory, and
// peer p doesn't. That keeps a possible copy from linking with peers that can't detect it.
func (s *Server) mayMeet(p *peer) error {
	for _, other := range *s.roster.peers.Load() {
		if other.suspectsUsOfBeingTwin() && !p.suspectsUsOfBeingTwin() {
			return fmt.Errorf("%v is connected to another %v. Check whether its data directory was copied and is running twice",
				other.id, s.home.ID)
		}
	}
	return nil
}

// noteTwin is called with the error that ended each outgoing link. It stops the server once the peer has, for
// twinTimeout, kept rejecting it as a duplicate of a running server.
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
		srv.log.Info("a peer is still connected to another instance of this server. After a power failure, this resolves automatically",
			"peer", serverdir.NodeName(s.peer.id), "within", twinTimeout)
	case srv.now() >= s.twinSince+twinTimeout:
		srv.fail("contact the other servers", ErrTwin)
	}
}

// twinWarningTTL is how long the status warns about a server started from a copied data directory, counted from its
// last connection attempt. The copy itself stops within twinTimeout, long before an operator would notice.
const twinWarningTTL = time.Hour

// sighting records that an incarnation of a peer tried to link while a different incarnation was linked.
type sighting struct {
	fromAddress       string // network address of the attempt
	linkedIncarnation string // the incarnation that was already linked
	first, last       time.Duration
}

// noteLife is called for each authenticated incoming handshake. It records a sighting if a different incarnation of the
// peer is linked.
func (p *peer) noteLife(life []byte, from string, now time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lives[string(life)] > 0 {
		return
	}
	for linked := range p.lives {
		if p.sighted.linkedIncarnation != linked {
			p.sighted = sighting{linkedIncarnation: linked, first: now}
		}
		p.sighted.fromAddress = from
		p.sighted.last = now
	}
}

// twinWarning returns a warning if a copy of the peer has run at the same time as the peer, and otherwise "". A
// restart can also cause a sighting, but then the earlier incarnation sends nothing more and its link soon closes.
func (p *peer) twinWarning(now time.Duration) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.sighted
	heardSince := time.Duration(p.heard.Load()) > s.first+time.Second
	outlasted := now > s.first+twinTimeout // followers exchange no messages, so silence proves nothing
	bothRan := p.lives[s.linkedIncarnation] > 0 && (heardSince || outlasted)
	if s.last == 0 || !bothRan || now > s.last+twinWarningTTL {
		return ""
	}
	return fmt.Sprintf("a copy of %[1]s was started at %[2]s while %[1]s was running, and was last rejected %[3]v ago. Stop it and disable its service, because it could replace %[1]s at its next restart",
		serverdir.NodeName(p.id), s.fromAddress, (now - s.last).Round(time.Second))
}

// twinTopicPrefix, followed by a server's name, is the topic of a warning about a copy. `parleyd status` recognises
// these warnings by it.
const twinTopicPrefix = "cluster copy of "

// describeCopies adds warnings about copies of peers to a status.
func (s *Server) describeCopies(reply *wire.StatusReply) {
	for _, p := range *s.roster.peers.Load() {
		if text := p.twinWarning(s.now()); text != "" {
			reply.WarningTopics = append(reply.WarningTopics, twinTopicPrefix+serverdir.NodeName(p.id))
			reply.Warnings = append(reply.Warnings, text)
		}
	}
}

// publicStatus is wire.PublicStatus, but omits the warnings if they are all about copies. The public status has no
// topics, so its reader would otherwise report a healthy cluster as degraded.
func publicStatus(all *wire.StatusReply) *wire.StatusReply {
	public := wire.PublicStatus(all)
	if !slices.ContainsFunc(all.WarningTopics, func(topic string) bool {
		return !strings.HasPrefix(topic, twinTopicPrefix)
	}) {
		public.Warnings = nil
	}
	return public
}
