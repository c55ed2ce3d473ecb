package realnet

import (
	"net"
	"testing"

	"google.golang.org/grpc/metadata"
)

// A relay on this machine must not make a remote peer's loopback web address look usable.
func TestTunnelledLinkIsRemote(t *testing.T) {
	here := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}
	if !isLocalLink(t.Context(), here, here) {
		t.Error("a direct loopback link counts as remote")
	}
	if isLocalLink(metadata.NewIncomingContext(t.Context(), metadata.Pairs(detourHeader, "1")), here, here) {
		t.Error("a tunnelled link counts as local")
	}
}
