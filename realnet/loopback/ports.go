// Package loopback finds free ports for clusters that run on one machine, as in the demo, benchmarks and tests.
package loopback

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
)

// The ports lie above those of pages, and below those that the system gives to outgoing connections.
const (
	firstPort = 27000
	ports     = 5000
)

// Reserve finds n addresses that nobody listens on. Until release is called, no other call in any process gets one of
// them, also while its server is down: the UDP port of the same number is held.
func Reserve(n int) (addresses []string, release func(), err error) {
	var held []net.PacketConn
	release = func() {
		for _, udp := range held {
			_ = udp.Close()
		}
	}
	for tries := 0; len(addresses) < n; tries++ {
		address := fmt.Sprint("127.0.0.1:", firstPort+rand.IntN(ports))
		if udp, err := hold(address); err == nil {
			addresses = append(addresses, address)
			held = append(held, udp)
		} else if tries > ports {
			release()
			return nil, nil, fmt.Errorf("find a free port: %w", err)
		}
	}
	return addresses, release, nil
}

func hold(address string) (net.PacketConn, error) {
	udp, err := net.ListenPacket("udp", address)
	if err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", address)
	if err == nil {
		err = l.Close()
	}
	if err != nil {
		return nil, errors.Join(err, udp.Close())
	}
	return udp, nil
}
