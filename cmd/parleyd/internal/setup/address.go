package setup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"parley/internal/terminal/shell"
	"parley/realnet"
)

// LookupTimeout limits a DNS lookup that is needed only for a warning.
const LookupTimeout = 2 * time.Second

// WarnOfAddress warns the operator who has just created a data directory if the server's address would make it
// unreachable. It is only a warning, because the directory may be intended for another machine.
func WarnOfAddress(ctx context.Context, w io.Writer, advertised, listen string) {
	ctx, stop := context.WithTimeout(ctx, LookupTimeout)
	defer stop()
	host, port, _ := net.SplitHostPort(listen)
	loopback, err := realnet.TryListen(ctx, net.JoinHostPort(host, "0"))
	switch missing, ok := errors.AsType[*realnet.MissingAddressError](err); {
	case ok && ctx.Err() == nil:
		missing.Address = listen
		fmt.Fprintf(w, "warning: %v. The server will wait for it.\n%s\n", missing, MissingAddressHint(advertised))
	case loopback && listen == advertised && !realnet.IsLoopbackAddress(listen):
		fmt.Fprintf(w,
			"warning: %s resolves to a loopback address here (see /etc/hosts), so other machines will not reach the server.\nStart it once with  --advertise %s --listen :%s\n",
			host, shell.Word(advertised), port)
	}
}

// MissingAddressHint returns advice for a listen address that this machine does not have.
func MissingAddressHint(advertised string) string {
	_, port, _ := net.SplitHostPort(advertised)
	return fmt.Sprintf("Start it once with  --advertise %s --listen :%s  if it is behind NAT or a proxy, as in most clouds. "+
		"Start it once with --advertise HOST:PORT if it has a new address, and add --peer HOST:PORT of a member if all have moved",
		shell.Word(advertised), port)
}
