package program

import (
	"github.com/spf13/cobra"

	"parley/cmd/internal/shorthelp"
)

// shortenHelp limits the help of parleyd and of parleyd serve to what an ordinary team needs.
func shortenHelp(root *cobra.Command) {
	help := shorthelp.Install(root, map[string]shorthelp.Page{
		"parleyd": {
			Commands: "dev init join serve status members invite user set domain import backup confirm-restore recover"},
		"parleyd serve": {Intro: serveIntro, Flags: "data advertise listen domain web web-url web-proxy"},
	})
	help.Example = "  parleyd help backup restore\n  parleyd help --all\n  parleyd help --all serve"
}

const serveIntro = `Run a server from a data directory created by init, join or backup restore.
It logs to standard error, and stops cleanly on SIGTERM or Ctrl+C. It remembers
the flags below, except --data and --web-proxy.`

// helpTopics returns the help pages that are not commands.
func helpTopics() []*cobra.Command {
	return []*cobra.Command{
		{Use: "environment", Short: "Environment variables", Long: environmentHelp},
		{Use: "exit-codes", Short: "Exit codes", Long: exitCodesHelp},
	}
}

const environmentHelp = `Most commands can find the data directory without --data. They use PARLEYD_DATA if it is set, and
otherwise look in ./parley-data and /var/lib/parley. Commands that create, run or discard a data
directory never search for one: init, join, found, serve, backup restore, recover and condemn.

  PARLEYD_DATA                  the data directory, for commands that search for one
  PARLEYD_POD                   NAMESPACE/NAME of the Helm chart's pod; if set, hints use kubectl
  PARLEYD_RELEASE               the name of that pod's Helm release, used in hints
  PARLEYD_PUBLIC_ADDRESSES      comma-separated ADVERTISED=PUBLIC pairs of HOST:PORT, for clients
                                  that cannot use the servers' advertised addresses
  AWS_ACCESS_KEY_ID             S3 credentials, used unless the data directory contains a
  AWS_SECRET_ACCESS_KEY           bucket-credentials file
  AWS_SESSION_TOKEN             the session token for temporary S3 credentials
  AWS_SHARED_CREDENTIALS_FILE   a credentials file, used if the variables above are not set
  GOGC                          if set, the server does not tune Go's garbage collector
  NOTIFY_SOCKET                 set by systemd so that the server can report when it is ready
  TERM                          if set to dumb, long-running commands don't show a progress line`

const exitCodesHelp = `  0  Success. For status: the cluster is healthy, or (with --can-stop) the server can be stopped.
  1  The request was rejected or timed out, a check found a problem, or another error occurred.
     For status: something needs attention, or (with --can-stop) the server cannot be stopped.
  2  For status: the cluster has no leader or no majority, or no server is responding.
 64  Usage error: an unknown command or flag, or an invalid argument.
 69  No server is responding. Retrying can help once the server is running.
 74  The disk failed, the data is corrupt, or the machine ran out of a resource.
 75  The failure may be temporary, so restart the server. Its disk hung during shutdown, or (with
     --supervised) the disk is failing or a port or directory is in use. Under systemd, init, join
     and found also use this code if an address, a host name or disk space is unavailable.
 78  Configuration error, such as a wrong directory, owner or address, or the server was removed.

Restarting does not help after 64, 74 or 78. Follow the printed hint instead. A crash also exits
with 2, and prints a stack trace.

With --json, an error is printed to standard error as one JSON object with the fields code, msg and
hint. The code is that of the cluster's rejection, such as E_NO_SUCH_USER, or one of E_FAILED,
E_TIMEOUT, E_NO_QUORUM, E_USAGE, E_UNREACHABLE, E_DISK, E_TRY_AGAIN and E_CONFIG.`
