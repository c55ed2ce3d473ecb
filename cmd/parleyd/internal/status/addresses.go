package status

import (
	"net"

	"parley/realnet"
)

// AddressesOf returns the addresses at which this machine may reach the members that h knows.
func AddressesOf(h *realnet.Home) (addresses []string) {
	for _, m := range h.Servers() {
		addresses = append(addresses, m.Address)
	}
	return append(addresses, LocalAddresses(h)...)
}

// LocalAddresses has the address at which a server's own machine reaches it, if that is not the advertised one: many
// routers do not turn a connection back to where it came from. A server that is alone has none, because only others can
// show that they reach it.
func LocalAddresses(h *realnet.Home) []string {
	advertised := h.Address(h.ID)
	listen := h.ListenFor(advertised)
	if _, _, err := net.SplitHostPort(listen); err != nil || listen == advertised || len(h.Servers()) == 1 {
		return nil
	}
	return []string{fromOwnMachine(listen)}
}

// fromOwnMachine is the address at which a machine reaches its own port.
func fromOwnMachine(listen string) string {
	if host, port, _ := net.SplitHostPort(listen); host == "" || net.ParseIP(host).IsUnspecified() {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return listen
}
