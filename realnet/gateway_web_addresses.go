package realnet

import (
	"context"
	"sync/atomic"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/internal/certs"
	"parley/realnet/internal/pages"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// This file maintains two pieces of state for the gateway: the addresses of the members' web apps, and the cluster's
// domain with its certificates.

// openPages loads the web app addresses that the server saved during its previous run.
func openPages(s *Server) *pages.Directory {
	d, err := pages.Open(s.cfg.disk(), s.cfg.Dir, uint64(s.home.ID))
	if err != nil {
		s.log.Warn("cannot read the saved web app URLs of the other servers, so they will be fetched again", "err", err)
	}
	if s.cfg.Web == nil && d.View().Own() != nil {
		d.Hear(uint64(s.home.ID), &wire.PageNote{})
	}
	return d
}

// forgetWebAddresses drops the web app addresses of removed servers, and logs any advice about their DNS records.
func (s *Server) forgetWebAddresses(c *raft.Members) {
	for id, note := range s.pages.ForgetRemoved(func(id uint64) bool { return c.Removed(raft.ID(id)) }) {
		if advice := pages.DNSAdvice(serverdir.NodeName(raft.ID(id)), note); advice != "" {
			s.log.Warn(advice)
		}
	}
}

// savePages saves the web app addresses whenever they change, until ctx is done.
func (s *Server) savePages(ctx context.Context) {
	for view := range s.pages.Watch(ctx) {
		if err := s.pages.Save(view); err != nil && s.refusals.IsNews(pages.Name, s.now()) {
			s.log.Warn("cannot save the web app URLs of the other servers", "err", err)
		}
	}
}

// tellPage sends this server's web app address to a peer, initially and on every change, until ctx is done.
func (s *Server) tellPage(ctx context.Context, link *peerLink) {
	var told *wire.PageNote
	for view := range s.pages.Watch(ctx) {
		if view.Own() != told {
			told = view.Own()
			_ = link.send(&wire.PeerFrame{Page: view.Announcement()}) // the link's reader reports a failure
		}
	}
}

// newCerts connects package certs to a server.
func newCerts(s *Server) *certs.Cluster {
	c := &certs.Cluster{Self: uint64(s.home.ID), RestoreIndex: s.home.Fork(), Dir: s.cfg.Dir, Log: s.log,
		Warn: s.warn, View: s.certClusterView}
	c.CatchUp = func(ctx context.Context) { _, _ = s.barrier(ctx) }
	c.Propose = func(ctx context.Context, cmd chat.Command) (chat.Code, error) {
		r, err := s.queryUntilFinal(ctx, replica.Operate{Command: cmd})
		return chat.Code(r.Code), err
	}
	c.Publish(nil)
	return c
}

// noteDomain publishes the replica's current domain to the web app, and its bucket to the attachment service. While the
// replica is refetching its state, the last known values stay in use. The event loop calls it.
func (s *Server) noteDomain() {
	if s.machine.Settings() != (chat.Settings{}) {
		s.certs.Publish(s.machine.Chat().Certificates().Domain())
		s.files.UpdateBucket(s.machine.Chat().Files().Bucket())
	}
}

// certClusterView returns the cluster time, feature level and members for package certs. ok is false if ctx is done or
// the event loop has exited.
func (s *Server) certClusterView(ctx context.Context) (now certs.ClusterView, ok bool) {
	clusterTime := make(chan int64, 1)
	s.post(happening{reached: func() { clusterTime <- s.machine.ClusterTime(s.now()) }})
	select {
	case now.Time = <-clusterTime:
	case <-s.over:
		return now, false
	case <-ctx.Done():
		return now, false
	}
	for _, m := range s.roster.now().Servers {
		p := s.roster.peer(m.ID)
		note := s.pages.View().Announcements[uint64(m.ID)]
		up := m.ID == s.home.ID || (p != nil && p.linked.Load() > 0)
		now.Members = append(now.Members,
			certs.Member{ID: uint64(m.ID), Address: m.Address, Up: up, SharedOrigin: note.GetShared()})
	}
	return now, true
}

// webStatus is what the web app has reported about its own port. It is safe for concurrent use.
type webStatus struct {
	url          atomic.Value // string
	addressInUse atomic.Value // string; the default address, if another program was listening there
	isOpen       atomic.Bool
}

func (w *webStatus) setURL(url string)           { w.url.Store(url) }
func (w *webStatus) setPortInUse(address string) { w.addressInUse.Store(address) }
func (w *webStatus) setOpen(isOpen bool)         { w.isOpen.Store(isOpen) }

func (w *webStatus) currentURL() string {
	url, _ := w.url.Load().(string)
	return url
}

func (w *webStatus) describe(reply *wire.StatusReply, isEnabled bool) {
	reply.WebPending = isEnabled && !w.isOpen.Load()
	reply.Page = w.currentURL()
	reply.PageTaken, _ = w.addressInUse.Load().(string)
}
