// Package serve has the commands that make and run servers: init, join, serve and dev.
package serve

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/cmd/parleyd/internal/status"
	"parley/cmd/parleyd/internal/storage"
	"parley/internal/daemon"
	"parley/realnet"
	"parley/realnet/diary"
	"parley/realnet/progress"
	"parley/realnet/serverdir"
)

type serveFlags struct {
	data, listen, log, diary        string
	advertise, peer, clientSecret   string
	mailPassword                    string
	public                          map[string]string // see cli.PublicAddresses
	insecure, attached, noSearch    bool
	recordPauses, paceLargeRooms    bool
	upgradeAfter                    upgradeDelay
	supervised                      bool
	ballast, answers, buffers       cli.Size
	fileCache                       cli.Size
	requests, share, feeds, guesses int
	limits                          realnet.Limits
	progress                        *progress.Line
	password                        int
	staleFor, warnAfter, fileGrace  time.Duration
	purgeAfter                      time.Duration
	web                             webFlags
	monitoring                      monitoring
	backups                         storage.ScheduleFlags
	memory                          addressMemory
	flags                           *pflag.FlagSet
}

// flagGroups arranges the flags of serve and join in their help.
var flagGroups = []cli.FlagGroup{
	{Topic: "Network", Names: "listen advertise peer insecure"},
	{Topic: "Web App", Names: "web web-url web-name web-cert web-key web-proxy"},
	{Topic: "Automatic HTTPS", Names: "domain domain-listen acme-directory acme-root"},
	{Topic: "Backup", Names: "backups backup-every backup-keep"},
	{Topic: "Storage", Names: "ballast file-cache file-grace purge-after no-search stale-for"},
	{Topic: "Authentication", Names: "client-secret-file mail-password-file min-password guesses login-within calls-before-login"},
	{Topic: "Resource Limit", Names: "max-connections max-per-address requests feeds answers buffers share pace-large-rooms"},
	{Topic: "Upgrade", Names: "upgrade-after"},
	{Topic: "Monitoring and Debugging", Names: "log metrics warn-after profiles record-pauses diary"},
}

// Command returns parleyd serve.
func Command(io cli.Stdio) *cobra.Command {
	cmd, _ := serveCommand(io)
	cmd.Args = cli.NoArgs
	return cmd
}

// serveCommand also gives the flags, for the commands that make a server and then run it.
func serveCommand(io cli.Stdio) (*cobra.Command, *serveFlags) {
	f := &serveFlags{ballast: 64 << 20, answers: 128 << 20, buffers: 64 << 20, fileCache: 1 << 30}
	cmd := &cobra.Command{
		Use:   "serve --data DIR",
		Short: "Run a server in the foreground",
		Long: `Run a server from a data directory created by init or join. Logs go to standard error. On SIGTERM or
Ctrl+C, the server transfers leadership, redirects its clients, finishes pending requests and exits
within 8 seconds.

The server remembers these flags once they have been applied successfully: --listen, --advertise,
--web, --web-cert, --web-key, --web-url, --web-name, --domain-listen, --metrics, --upgrade-after and
the backup flags. At startup, it logs the remembered values and how to clear each one (by passing
off or default). All other flags, including --insecure, --diary, --profiles, --peer and --web-proxy,
apply only to the current run.

--domain sets the cluster's domain only if its value differs from that of the previous start, so a
restart does not undo parleyd domain set.`,
		Example: `  parleyd serve --data /var/lib/parley
  parleyd serve --data /var/lib/parley --backups /mnt/backups --backup-every 6h`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.flags.Changed("min-password") && f.password == 0 {
				f.password = -1 // see ServerConfig.Password
			}
			f.progress = progress.From(cmd.Context())
			io := cli.Stdio{In: io.In, Out: f.progress.Above(io.Out), Err: f.progress.Above(io.Err)}
			return unhurried(io, f.missing, func(io cli.Stdio) error { return cli.CompleteHints(cmd, f.run(cmd.Context(), io)) })
		},
	}
	f.monitoring.add(cmd)
	f.backups.AddFlags(cmd)
	fl := cmd.Flags()
	f.flags, f.memory.flags = fl, fl
	cli.DataFlag(fl, &f.data, cli.ThisServer)
	fl.StringVar(&f.listen, "listen", "",
		"`host:port` to listen on, or default for the advertised address; if omitted, the last value is used")
	fl.StringVar(&f.advertise, "advertise", "",
		"`host:port` that peers and clients should use to reach this server from now on")
	fl.StringVar(&f.peer, "peer", "",
		"`host:port` of another server; only needed if all other servers have changed address")
	fl.StringVar(&f.clientSecret, "client-secret-file", "",
		"read the SSO client secret from `FILE` instead of the data directory")
	fl.StringVar(&f.mailPassword, "mail-password-file", "",
		"read the SMTP password from `FILE` instead of the data directory")
	fl.BoolVar(&f.insecure, "insecure", false,
		"also accept unencrypted connections from other machines")
	fl.BoolVar(&f.supervised, "supervised", false,
		"exit with 75 if the disk fails or a port or directory is in use, so that a supervisor restarts the server")
	fl.BoolVar(&f.noSearch, "no-search", false, "disable search and its index")
	fl.StringVar(&f.log, "log", "text", "log `FORMAT`: text or json")
	fl.Var(&f.ballast, "ballast",
		"disk space to reserve so that the server can still start and erase data when the disk is full")
	fl.Var(&f.fileCache, "file-cache", "disk space for caching files stored in S3")
	cli.DurationFlag(fl, &f.fileGrace, "file-grace", 5*time.Minute, "how long an attachment stays on disk after its message is erased")
	cli.DurationFlag(fl, &f.purgeAfter, "purge-after", 2*time.Minute,
		"how long erased text stays in the log, so that servers can catch up after a brief outage")
	fl.Var(&f.answers, "answers",
		"memory for responses that clients have not read yet; each account can use up to an eighth")
	fl.IntVar(&f.requests, "requests", 1024,
		"maximum pending requests per account; the server-wide limit is 16 times this value")
	fl.Var(&f.buffers, "buffers", "total memory for client requests and responses in transit")
	fl.IntVar(&f.share, "share", 10,
		"`percent` of server time that one account can use while others are active (100 for no limit)")
	fl.BoolVar(&f.paceLargeRooms, "pace-large-rooms", false,
		"rate-limit each account's messages to large rooms; bursts may be rejected")
	fl.Var(&f.upgradeAfter, upgradeDelayName, "postpone the cluster's automatic upgrade until this server has run "+
		"a new version for this long, such as 14d; pass default for 1d (remembered)")

	fl.IntVar(&f.feeds, "feeds", 1024, "maximum open feeds per account; the server-wide limit is 64 times this value")
	fl.IntVar(&f.guesses, "guesses", 10,
		"failed password attempts allowed per address and user name before throttling starts")
	fl.IntVar(&f.password, "min-password", 0,
		"require at least `N` characters in new passwords on this server (default: the cluster setting)")
	fl.StringVar(&f.diary, "diary", "", "write an input log, including message text, to `DIR` for parleysim replay --diary")
	fl.BoolVar(&f.recordPauses, "record-pauses", false,
		"write an execution trace to DIR/pauses for the first long pause as well as later ones")
	fl.IntVar(&f.limits.Connections, "max-connections", 0,
		"maximum client connections (default: based on the file descriptor limit, up to 16384)")
	fl.IntVar(&f.limits.OfOne, "max-per-address", 0,
		"maximum connections from one address (default: three quarters of --max-connections)")
	cli.DurationFlag(fl, &f.limits.Login, "login-within", 2*time.Minute, "close connections that don't sign in within this time")
	fl.IntVar(&f.limits.Calls, "calls-before-login", 100,
		"calls per second allowed on an unauthenticated connection after its first 4096 calls")
	cli.DurationFlag(fl, &f.staleFor, "stale-for", 0,
		"how long to serve stale reads after losing contact with a majority (default 240h)")
	cli.DurationFlag(fl, &f.warnAfter, "warn-after", 10*time.Minute,
		"how long a problem must last before administrators are notified (0 for never)")
	f.web.add(fl)
	fl.BoolVar(&f.attached, "attached", false, "exit when standard input is closed")
	_ = fl.MarkHidden("attached") // for dev, whose children end with it, whatever becomes of it
	cli.GroupFlags(cmd, flagGroups)
	return cmd, f
}

// An erasure may wait for two rounds of the purge, and each for one and a half times --purge-after: nine minutes at most.
// --file-grace does not follow it, because that also sets how often the leader lists the bucket.
const minPurgeAfter, maxPurgeAfter = 100 * time.Millisecond, 3 * time.Minute

// check refuses bad flags, and gives those that were left out their remembered values. The directory need not be made yet.
func (f *serveFlags) check() (err error) {
	if f.public, err = cli.PublicAddresses(); err != nil {
		return err
	}
	if err := cmp.Or(f.backups.Check(f.flags), f.web.domain.Check()); err != nil {
		return err
	}
	if f.answers < 1<<20 || f.requests < 1 || f.requests > 1<<20 {
		return cli.Usage("--answers must be at least 1MiB, and --requests must be between 1 and %d", 1<<20)
	}
	if f.buffers < 1<<20 || f.share < 1 || f.share > 100 {
		return cli.Usage("--buffers must be at least 1MiB, and --share must be between 1 and 100")
	}
	if min(f.feeds, f.guesses) < 1 || max(f.feeds, f.guesses) > 1<<20 {
		return cli.Usage("--feeds and --guesses must be between 1 and %d", 1<<20)
	}
	if l := f.limits; l.Connections < 0 || l.OfOne < 0 || l.Login <= 0 || l.Calls <= 0 {
		return cli.Usage("limits must be greater than 0: --max-connections %d, --max-per-address %d, --login-within %v, --calls-before-login %d",
			l.Connections, l.OfOne, l.Login, l.Calls)
	}
	if f.fileGrace < time.Second || f.fileGrace > time.Hour {
		return cli.Usage("--file-grace must be between 1s and 1h")
	}
	if f.purgeAfter < minPurgeAfter || f.purgeAfter > maxPurgeAfter {
		return cli.Usage("--purge-after must be between %v and %v, so that erasure finishes within ten minutes",
			minPurgeAfter, maxPurgeAfter)
	}
	if f.staleFor < 0 {
		return cli.Usage("--stale-for must be greater than 0")
	}
	if f.warnAfter != 0 && f.warnAfter < time.Second {
		return cli.Usage("--warn-after must be at least 1s, or 0 to turn warnings off")
	}
	for _, address := range []string{f.advertise, f.peer} {
		if err := serverdir.CheckAdvertised(address); address != "" && err != nil {
			return cli.Usage("%v", err)
		}
	}
	return f.memory.apply(f.data, func() error {
		f.web.serve = nil
		return f.web.check()
	})
}

// isPublished reports whether the flags let other machines reach the server, other than at its own address.
func (f *serveFlags) isPublished() bool {
	return f.web.isPublic() || f.web.domain.HasName() || len(f.public) > 0
}

// followsBackupSchedule reports whether the server has no --backups value of its own, either passed or remembered.
func (f *serveFlags) followsBackupSchedule() bool {
	if flag := f.flags.Lookup("backups"); flag.Changed {
		return flag.Value.String() == setup.Default
	}
	remembered, _ := setup.Recall(f.data) // the scheduler reports a corrupt file
	return remembered["backups"] == ""
}

// lastingFlags have an effect also if the server is only made.
var lastingFlags = slices.Concat(setup.AddressFlags, strings.Fields(
	"data advertise backups backup-every backup-keep domain acme-directory acme-root no-serve token-file upgrade-after"))

// leave remembers the flags for the first start of a server that was made and is not run.
func (f *serveFlags) leave(ctx context.Context, w io.Writer) error {
	complain := func(text string, err error) { fmt.Fprintf(w, "warning: %s: %v\n", text, err) }
	if err := f.check(); err != nil { // version 0.2 ignores these flags here
		complain("the address flags are not remembered", err)
	} else {
		f.memory.leave(ctx, complain)
	}
	f.flags.VisitAll(func(flag *pflag.Flag) {
		if flag.Changed && !slices.Contains(lastingFlags, flag.Name) {
			fmt.Fprintf(w, "warning: --%s is never remembered, so pass it at every start\n", flag.Name)
		}
	})
	if err := f.backups.Check(f.flags); err != nil {
		return err
	}
	return cmp.Or(f.web.domain.Request(f.data), f.backups.Remember(f.data), f.upgradeAfter.remember(f.data))
}

func (f *serveFlags) run(ctx context.Context, io cli.Stdio) error {
	if f.data == "" {
		return cli.Fail(cli.ExitUsage, errors.New("serve requires --data DIR, the server's data directory"), noDirectoryRemedy())
	}
	if err := f.check(); err != nil {
		return err
	}
	if err := f.backups.CheckFolder(f.data); err != nil {
		return err
	}
	logger, err := newLogger(f.log, io.Err)
	if err != nil {
		return err
	}
	f.memory.probe(ctx, "metrics")
	stop, err := f.monitoring.start(ctx, logger)
	if err != nil {
		return err
	}
	defer stop()
	if f.attached {
		var cancel context.CancelFunc
		ctx, cancel = context.WithCancel(ctx)
		defer cancel()
		go endWith(io.In, cancel) // ends with the process at the latest
	}
	err = daemon.Run(ctx, daemon.Config{
		DataDir: f.data, Log: logger, Backups: f.backups.Service(f.data),
		Health: daemon.Health{Inspect: status.Inspect, Publish: f.monitoring.verdict.Store, WarnAfter: f.warnAfter},
		Server: func() (realnet.ServerConfig, func()) { return f.serverConfig(logger) },
		Opened: func(server *realnet.Server) func() { return f.opened(ctx, io, server, logger) },
		AwaitAddress: func(ctx context.Context, missing *realnet.MissingAddressError) error {
			if remedy := f.memory.listenRemedy(); remedy != "" {
				logger.Error(remedy)
			}
			return f.addressWait(logger).await(ctx, missing)
		},
	})
	if _, isExplained := errors.AsType[*cli.Error](err); isExplained {
		return err
	}
	return f.exitFor(err)
}

// noDirectoryRemedy names the server that is here, if there is one: a second init would begin another cluster.
func noDirectoryRemedy() string {
	if dir, _ := cli.FindServer(); dir != "" {
		return "a server was found here. To run it: " + cli.DirOf(dir).StartCommand()
	}
	return "create a data directory with parleyd init, or try a local cluster with parleyd dev"
}

// serverConfig implements daemon.Config.Server.
func (f *serveFlags) serverConfig(logger *slog.Logger) (cfg realnet.ServerConfig, done func()) {
	cfg = realnet.ServerConfig{Listen: f.listen, Insecure: f.insecure, Ballast: int64(f.ballast), Limits: f.limits, Password: f.password}
	cfg.Advertise, cfg.Peer = f.advertise, f.peer
	cfg.PublicAddresses, cfg.ClientSecretFile = f.public, f.clientSecret
	cfg.MailPasswordFile = f.mailPassword
	cfg.Latencies = &f.monitoring.latencies
	cfg.PublicWeb = f.web.isPublic()
	cfg.FollowsBackupSchedule = f.followsBackupSchedule()
	cfg.Tuning.AnswerBytes, cfg.Tuning.OpenCalls = int(f.answers), f.requests
	cfg.Tuning.Share, cfg.Tuning.Feeds, cfg.Tuning.Guesses, cfg.Limits.Buffers = f.share, f.feeds, f.guesses, int(f.buffers)
	cfg.Web, cfg.RecordPauses = f.memory.warning(f.web.domain.Noting(f.web.serve)), f.recordPauses
	cfg.NoSearch, cfg.PaceLargeRooms = f.noSearch, f.paceLargeRooms

	cfg.Tuning.RaiseAfter = f.upgradeAfter.resolve(f.data, logger)
	cfg.Tuning.StaleFor, cfg.Tuning.PurgeAfter = f.staleFor, f.purgeAfter
	cfg.Tuning.FileCache = max(int64(f.fileCache), 1) // 0 would be the default
	cfg.Tuning.FileGrace, cfg.OpenBucket = f.fileGrace, storage.BucketOpener(f.data)
	if f.diary != "" {
		d := diary.New(f.diary)
		cfg.Diary = d
		return cfg, func() { d.Close() }
	}
	return cfg, func() {}
}

// opened implements daemon.Config.Opened.
func (f *serveFlags) opened(ctx context.Context, io cli.Stdio, server *realnet.Server, logger *slog.Logger) (closed func()) {
	if givenByDev := f.attached && (f.flags.Changed("web") || f.flags.Changed("metrics")); !givenByDev {
		f.memory.keep(ctx, server, logger)
	}
	if err := f.upgradeAfter.remember(f.data); err != nil {
		logger.Error("cannot remember --upgrade-after, so pass it again at the next start", "err", err)
	}
	if err := f.web.domain.RequestIfChanged(f.data, logger); err != nil {
		logger.Error("cannot apply --domain, so the domain is unchanged", "err", err)
	}
	notifyOpened(ctx, server)
	f.monitoring.server.Store(server)
	fmt.Fprintln(io.Out, "Starting server. Listening...")
	end := announce(ctx, server, f.progress, logger)
	return func() {
		end()
		f.monitoring.server.Store(nil)
	}
}

// missing is the line of the log for others that could not be written.
func (f *serveFlags) missing(lines int) []byte {
	var b bytes.Buffer
	if log, err := newLogger(f.log, &b); err == nil {
		log.Warn("dropped log lines, because the log was not read in time or could not be written", "lines", lines)
	}
	return b.Bytes()
}

func newLogger(kind string, w io.Writer) (*slog.Logger, error) {
	switch kind {
	case "text":
		return slog.New(slog.NewTextHandler(w, nil)), nil
	case "json":
		return slog.New(slog.NewJSONHandler(w, nil)), nil
	}
	return nil, cli.Usage("--log must be text or json, not %q", kind)
}

// endWith cancels when there is no more to read.
func endWith(r io.Reader, cancel func()) {
	_, _ = io.Copy(io.Discard, r)
	cancel()
}
