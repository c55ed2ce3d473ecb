package status

import (
	"net"

	"parley/realnet/serverdir"
)

// AddressesOf returns the addresses at which this machine may reach the members that h knows.
func AddressesOf(h *serverdir.Home) (addresses []string) {
	for _, m := range h.Servers() {
		addresses = append(addresses, m.Address)
	}
	return append(addresses, LocalAddresses(h)...)
}

// LocalAddresses returns the address at which a server can be reached from its own machine, if that differs from the
// advertised one. It is needed because many routers don't support hairpin NAT. For a single-server cluster it returns
// nil, because only peers can confirm that the advertised address works.
func LocalAddresses(h *serverdir.Home) []string {
	advertised := h.Address(h.ID)
	listen := h.ListenFor(advertised)
	if _, _, err := net.SplitHostPort(listen); err != nil || listen == advertised || len(h.Servers()) == 1 {
		return nil
	}
	return []string{localDialAddress(listen)}
}

// localDialAddress returns the address to dial for a listening address on this machine.
func localDialAddress(listen string) string {
	if host, port, _ := net.SplitHostPort(listen); host == "" || net.ParseIP(host).IsUnspecified() {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return listen
}
