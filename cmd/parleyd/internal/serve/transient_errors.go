package serve

import (
	"errors"
	"net"
	"syscall"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/store"
	"parley/realnet"
	"parley/realnet/sqlite"
)

// This file identifies transient errors, and gives them an exit code that makes a supervisor restart parleyd.

// isTransient reports whether the error that stopped a server may clear without intervention. For example, a disk may
// become reachable again, another process or an operator's command may release the store and the port, and shared
// storage may be read-only while it fails over.
func isTransient(err error) bool {
	refused, isRefused := errors.AsType[*sqlite.Refused](err)
	inUse := (isRefused && refused.Reason == sqlite.InUse) || errors.Is(err, syscall.EADDRINUSE)
	return inUse || errors.Is(err, syscall.EROFS) || store.EndingOf(err) == store.TryAgain
}

// exitFor adds an exit code and a hint to the error that stopped the server. With --supervised, a transient error gets
// the exit code that causes a restart.
func (f *serveFlags) exitFor(err error) error {
	explained := f.memory.explain(cli.ExplainDataError(f.data, err))
	if exit, ok := errors.AsType[*cli.Error](explained); ok && f.supervised && isTransient(err) {
		return cli.Fail(cli.ExitTryAgain, exit.Err,
			"the server will be restarted, and resumes automatically if the problem is temporary. Otherwise: "+exit.Hint)
	}
	return explained
}

// errNoRoute means that none of a join token's servers has a route or a name that resolves.
var errNoRoute = errors.New("cannot determine this machine's address")

// restartable handles an error that prevented parleyd found, join or init from creating a server. Under systemd, a
// transient error gets the exit code that causes a restart. Docker and Kubernetes restart after any exit code.
func restartable(err error) error {
	exit, ok := errors.AsType[*cli.Error](err)
	if !ok || !underSystemd() || !isTransientSetupError(exit.Err) {
		return err
	}
	return cli.Fail(cli.ExitTryAgain, exit.Err, exit.Hint)
}

// isTransientSetupError reports whether err is caused by a DNS name, address or route that may not be available yet, or
// by a slow or full disk.
func isTransientSetupError(err error) bool {
	_, noName := errors.AsType[*net.DNSError](err)
	_, noAddress := errors.AsType[*realnet.MissingAddressError](err)
	noNetwork := noName || noAddress || errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, errNoRoute)
	ending := store.EndingOf(realnet.Judged(err))
	return noNetwork || ending == store.TryAgain || ending == store.AwaitRoom
}
