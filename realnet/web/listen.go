package web

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"net"
	"strings"
	"time"

	"parley/realnet"
)

// The ports of ListenLoopback lie below those that systems hand out, and those that tests choose.
const firstPort, ports = 12000, 8000

// ListenLoopback listens on a free port that is none of the servers'. The same seed leads to the same port whenever that is free:
// browsers store unsent messages by port, and open pages wait for their server to come back.
func ListenLoopback(seed string, servers []string) (l net.Listener, err error) {
	reserved := strings.Join(servers, ",") + ","
	for i := range uint32(100) {
		port := fmt.Sprint(":", firstPort+(crc32.ChecksumIEEE([]byte(seed))+i)%ports)
		if strings.Contains(reserved, port+",") {
			continue
		}
		if l, err = net.Listen("tcp", "127.0.0.1"+port); err == nil {
			break
		}
	}
	return l, err
}

// listen tries until it has the port, or ctx ends. The server works without its page meanwhile.
func (s *Site) listen(ctx context.Context, g *realnet.Gateway) (l net.Listener) {
	for first := true; ; first = false {
		var err error
		if s.cfg.Listen == "" {
			l, err = ListenLoopback(g.Addr(), g.Keys().Invitation(nil).Servers)
		} else {
			l, err = net.Listen("tcp", s.cfg.Listen)
		}
		if err == nil {
			return l
		}
		if first {
			g.Logger().Warn("the page is not served until its address is free; --web chooses another", "err", err)
		}
		if !pause(ctx, time.Second) {
			return nil
		}
	}
}

// pause waits so long; false: ctx has ended.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// url is where people find a page that listens at addr.
func (s *Site) url(addr net.Addr) string {
	if s.cfg.URL != "" || s.cert == nil {
		return cmp.Or(s.cfg.URL, "http://"+addr.String())
	}
	host, port, _ := net.SplitHostPort(addr.String())
	cert, _ := s.cert.load()
	if names := cert.Leaf.DNSNames; len(names) > 0 && !strings.HasPrefix(names[0], "*") {
		host = names[0]
	} else if ips := cert.Leaf.IPAddresses; len(ips) > 0 {
		host = ips[0].String()
	}
	return "https://" + strings.TrimSuffix(net.JoinHostPort(host, port), ":443")
}
