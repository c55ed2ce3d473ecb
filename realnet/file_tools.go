package realnet

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"sync"

	"google.golang.org/grpc"

	"parley/core/chat"
	"parley/core/raft"
	"parley/internal/sys/disk"
	"parley/internal/sys/host"
	"parley/realnet/internal/attachments"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/serverdir"
)

// FilePeer is another member from which a command-line tool can fetch attachments.
type FilePeer struct {
	ID   raft.ID
	conn *filePeerConn
}

// filePeerConn is the connection of a FilePeer. The first Get dials it, using the host.Host in its context.
type filePeerConn struct {
	to  memberTarget
	own tls.Certificate

	once sync.Once // sets cc or err
	cc   *grpc.ClientConn
	err  error
}

// DialFilePeers returns the other members whose keys are known. Each connects on first use, and authenticates with the
// key of the server in dir.
func DialFilePeers(dir string) (peers []FilePeer, err error) {
	h, err := serverdir.LoadHome(dir)
	if err != nil {
		return nil, err
	}
	keys, err := serverdir.LoadKeys(disk.System{}, dir, h)
	if err != nil {
		return nil, err
	}
	own, err := h.LoadCertificate()
	if err != nil {
		return nil, err
	}
	for _, m := range h.Servers() {
		if m.ID == h.ID || !fingerprint.IsSet(keys.Of(m.ID)) {
			continue
		}
		peers = append(peers, FilePeer{m.ID, &filePeerConn{to: memberTarget{m.Address, keys.Of(m.ID)}, own: own}})
	}
	return peers, nil
}

// Get fetches the member's copy of an attachment, which the caller must verify. It returns fs.ErrNotExist if the member
// has no copy.
func (p FilePeer) Get(ctx context.Context, f chat.File) (io.ReadCloser, error) {
	c := p.conn
	c.once.Do(func() { c.cc, c.err = dialMember(host.From(ctx), c.to.address, c.to.key, c.own) })
	if c.err != nil {
		return nil, fmt.Errorf("connect to %s: %w", serverdir.NodeName(p.ID), c.err)
	}
	return attachments.Fetch(ctx, c.cc, f.Key(), f.Size)
}

// Close closes the connection.
func (p FilePeer) Close() {
	c := p.conn
	c.once.Do(func() { c.err = net.ErrClosed })
	if c.err == nil {
		_ = c.cc.Close()
	}
}
