package webpush

import (
	"net"
	"net/netip"
	"strings"
	"testing"
)

// The check before a connect passes only public addresses, in whatever form. This test opens no socket.
func TestPublicAddresses(t *testing.T) {
	for want, list := range map[bool]string{
		true: `1.0.0.1 9.255.255.255 11.0.0.0 100.63.255.255 100.128.0.0 172.15.255.255 172.32.0.0 198.20.0.0 223.255.255.255
			2001:200::1 2600::1 2a00::1 ::ffff:11.0.0.1 64:ff9b::11.0.0.1`,
		false: `0.0.0.0 0.1.2.3 10.0.0.1 100.64.0.1 100.127.255.255 127.0.0.1 127.9.9.9 169.254.1.1 172.16.0.1 172.31.255.255 192.0.0.8 192.0.2.1
			192.88.99.1 192.168.1.1 198.19.0.1 198.51.100.1 203.0.113.1 224.0.0.1 240.0.0.1 255.255.255.255
			:: ::1 ::10.0.0.1 ::ffff:10.0.0.1 ::ffff:127.0.0.1 ::ffff:0:10.0.0.1 64:ff9b::10.0.0.1 64:ff9b:1::1 100::1 2001::1 2001:db8::1 2002:a00:1::1
			3fff::1 fc00::1 fd12::1 fe80::1 fe80::1%eth0 2600::1%eth0 fec0::1 ff02::1 name`,
	} {
		for host := range strings.FieldsSeq(list) {
			if got := rejectPrivateAddress("tcp", net.JoinHostPort(host, "443"), nil) == nil; got != want {
				t.Errorf("%s: public is %v, want %v", host, got, want)
			}
		}
	}
}

// No address that the standard library calls private or special is public, nor is any form of it.
func FuzzPublicAddress(f *testing.F) {
	f.Add([]byte{10, 0, 0, 1})
	f.Add([]byte(net.IPv6loopback))
	f.Fuzz(func(t *testing.T, raw []byte) {
		ip, _ := netip.AddrFromSlice(raw)
		if (isPublic(ip) && (!ip.IsGlobalUnicast() || ip.IsPrivate())) || isPublicName(ip.String()) {
			t.Errorf("%v passes as public", ip)
		}
		if ip.Is4() && (isPublic(netip.MustParseAddr("::ffff:"+ip.String())) != isPublic(ip) ||
			isPublic(netip.MustParseAddr("64:ff9b::"+ip.String())) != isPublic(ip)) {
			t.Errorf("%v is judged differently inside IPv6", ip)
		}
	})
}
