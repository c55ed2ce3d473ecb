// Package loopback finds free ports for clusters that run on one machine, as in the demo, benchmarks and tests.
package loopback

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
)

// The port range is above the web app's default ports and below the system's ephemeral ports.
const (
	firstPort = 27000
	portCount = 5000
)

// Reserve returns n loopback addresses whose TCP ports are free. Until release is called, no other call in any process
// returns the same ports, even while their servers are down, because Reserve holds the UDP ports with the same numbers.
func Reserve(n int) (addresses []string, release func(), err error) {
	var held []net.PacketConn
	release = func() {
		for _, udp := range held {
			_ = udp.Close()
		}
	}
	for tries := 0; len(addresses) < n; tries++ {
		address := fmt.Sprint("127.0.0.1:", firstPort+rand.IntN(portCount))
		if udp, err := reservePort(address); err == nil {
			addresses = append(addresses, address)
			held = append(held, udp)
		} else if tries > portCount {
			release()
			return nil, nil, fmt.Errorf("find a free port: %w", err)
		}
	}
	return addresses, release, nil
}

func reservePort(address string) (net.PacketConn, error) {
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
