package realnet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/internal/server/latency"
	"parley/internal/server/logtap"
	"parley/internal/server/longtask"
	"parley/internal/sys/disk"
	"parley/internal/sys/host"
	"parley/realnet/client"
	"parley/realnet/internal/attachments"
	"parley/realnet/internal/buildinfo"
	"parley/realnet/internal/certs"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/heap"
	"parley/realnet/internal/logfilter"
	"parley/realnet/internal/mailworker"
	"parley/realnet/internal/pages"
	"parley/realnet/internal/pause"
	"parley/realnet/internal/ssoworker"
	"parley/realnet/internal/timezone"
	"parley/realnet/internal/transport"
	"parley/realnet/search"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
	"parley/realnet/wire"
)

// BuildVersion tells this program from other builds. It is the git tag, or else the next release with "-dev" and the commit.
// If there were uncommitted changes, or Go recorded no commit, it ends with a checksum of the build ID.
func BuildVersion() string { return buildinfo.Version() }

// ServerConfig is fixed for the life of a Server.
type ServerConfig struct {
	Dir      string         // made by CreateHome
	Listen   string         // host:port; empty: as the directory says
	Insecure bool           // accept clear text from other machines, too
	Logger   *slog.Logger   // nil: slog.Default
	Argon    Argon          // zero: DefaultArgon
	WallDate func() int64   // Unix milliseconds, for people to read; nil: the wall clock
	Tuning   replica.Config // delays (also of a purge), log sizes and the cache of files; identity and voters come from the directory
	Password int            // characters that a new password has at least; 0: as the cluster says; below 0: any will do
	Ballast  int64          // bytes of the disk kept for the day it is full; less on a small one. 0: none
	Limits   Limits         // of what people who connect may take

	Diary Diary // is told all that the replica is; nil: nobody is

	// OpenStore opens the store in the given directory; nil: the one that CreateHome makes.
	OpenStore func(dir string, h *serverdir.Home) (store.Store, error)

	Advertise string // host:port at which others reach this server from now on; empty: as before
	Peer      string // host:port of a member to ask for the others, if all have moved; empty: none

	Backups func() *wire.BackupStatus // for the server's status; it must not wait. nil: there are none

	// Web serves browsers until its context ends; nil: nobody does. Package realnet/web has one.
	Web func(context.Context, *Gateway)

	NoSearch bool // keep no search index, and refuse searches

	// OpenBucket gives a client for a place in a bucket. It is called for each job there. nil: this server cannot use buckets.
	OpenBucket func(url string) (Bucket, error)

	// Long pauses are always logged. With TracePauses, those that follow another also leave an execution trace of the whole process
	// in Dir/pauses. With RecordPauses, all do.
	TracePauses, RecordPauses bool

	// BackUpNow takes a scheduled backup for the function of the same name. It fails only if ctx ends, and may be nil.
	BackUpNow func(ctx context.Context) (*wire.BackupResult, error)

	// LeftoverBackups describes the backups in folders that the server no longer uses, for its status. It must not wait, and may be nil.
	LeftoverBackups func() []string

	// OffSiteBackup returns the values for the status fields has_off_site_backup and expects_off_site_backup. It must not wait, and may be nil.
	OffSiteBackup func() (has, expects bool)

	// PaceLargeRooms makes an account pause after each command to a large room, even within send-burst.
	// Setting Tuning.BroadcastBytes does so too.
	PaceLargeRooms bool

	// PublicAddresses has the address that clients are told for a member, by its advertised one. Others are told as they are.
	PublicAddresses map[string]string

	ClientSecretFile string // has the client secret of company sign-in; empty: the file in Dir
	MailPasswordFile string // contains the password for the SMTP relay; empty: the file in Dir

	// Network replaces the operating system's network, unless it is nil. It carries the server's port, its links to the other members,
	// the addresses that are configured for the page, and the operator's socket. parleyd's commands do not find that socket there.
	// Connections to push services, certificate authorities, sign-in providers and buckets never use it.
	Network client.Network
	// Disk holds the attachments, the server's small files and, unless OpenStore is set, the store.
	// nil is the operating system's. Only Parley's own tests set it.
	Disk disk.Disk

	// Latencies counts how long sends, saves and deliveries take, for the metrics of parleyd. Other programs leave it nil.
	Latencies *latency.Set

	// LogTap receives the applied entries, for the continuous backup of parleyd. Other programs leave it nil.
	LogTap *logtap.Tap

	// PublicWeb says that other machines can reach the web app, and FollowsBackupSchedule that the cluster's settings
	// decide whether this server takes backups. Only parleyd sets them: see settings_defaults.go.
	PublicWeb, FollowsBackupSchedule bool

	// BeforeListen is called when the store is open and the server is about to take its port. It may be nil.
	BeforeListen func()
}

// Diary is told what a replica is made of, then every input before it is taken, and what came of them before
// it is carried out. Package realnet/diary has one.
type Diary interface {
	Begin(cfg replica.Config, rec store.Recovered, now time.Duration) error
	Told(now time.Duration, in replica.Input)
	Did(out *replica.Output) error // after an error it is told nothing more
}

// Server is one replica with its sockets, its store and its goroutines.
type Server struct {
	wire.UnimplementedPeersServer
	wire.UnimplementedChatServer

	cfg      ServerConfig
	home     *serverdir.Home
	log      *slog.Logger
	store    store.Store
	machine  *replica.Machine              // the loop's
	settings atomic.Pointer[chat.Settings] // see noteSettings
	texts    atomic.Pointer[textSettings]  // the same
	exposure exposureState
	choices  choices
	boot     uint64
	lives    *lives   // what others may have seen of the store …
	witness  *witness // … and what was seen of theirs
	keys     *serverdir.ServerKeys
	index    *search.Index
	space    *space
	tasks    *longtask.Board
	files    *attachments.Service
	refusals logfilter.News
	warnings warnings
	posts    postCounts
	guests   *guests
	reach    reachCheck
	zones    timezone.Cache
	started  time.Time // the origin of the monotonic time the machine is given

	gatewayConn   leaderConn // for the commands of browser tabs
	forwarderConn leaderConn // for those of gRPC clients, which must not be able to exhaust gatewayConn
	forwardQuota  forwardQuota

	emojiVersion emojiVersion

	hasPasskeys atomic.Bool  // some account has one
	lastSync    atomic.Int64 // how long the latest sync took, as a time.Duration
	draining    atomic.Bool  // see replica.Machine.Draining

	lastRestartWait atomic.Int64 // see replica.Machine.LastRestartWait
	absent          absentVoters
	raise           autoRaise

	isCopiedBeforeFloor bool // see copyAndRecover

	listener      net.Listener
	grpc          *grpc.Server
	admin         *admin // nil: none
	adminListener net.Listener
	inbox         chan happening // what replicas, disks and this process say …
	clients       chan happening // … and clients, for whom there is time when nobody else waits
	taken         takenList
	bulk          bulkGate
	unsent        atomic.Int64     // bytes in all outboxes: see there
	fatal         chan *FatalError // cap 1: from the keeper of the store
	over          chan struct{}    // closed when the loop has ended: nobody takes from inbox
	ending        chan struct{}    // closed when sessions and links are to end
	nextConn      atomic.Uint64
	level         atomic.Uint32 // the feature level in force
	sessions      atomic.Int64
	streams       sync.WaitGroup // readers of sessions and links
	roster        *roster
	lineage       *lineage
	joining       atomic.Int32 // see maxPendingJoins
	abort         context.CancelFunc
	aborted       context.Context

	pushes    wire.PushEncoder // the loop's
	rollbacks rollbackLog

	web      webStatus
	pages    *pages.Directory
	certs    *certs.Cluster
	diskTest diskTest
	provider *ssoworker.Worker
	mailer   *mailworker.Worker
	pauses   *pause.Watch

	inputLog  bool // it has begun one, which may have ended since
	oldCopies oldCopies
	crashes   crashLog
}

// OpenServer opens the directory, recovers the replica and begins to listen. Serve does the rest.
func OpenServer(cfg ServerConfig) (*Server, error) {
	h, err := serverdir.LoadHomeOn(cfg.disk(), cfg.Dir)
	if err != nil {
		return nil, err
	}
	if err := h.MayMoveTo(cfg.Advertise, cfg.Peer != ""); cfg.Advertise != "" && err != nil {
		return nil, err
	}
	if cfg.Advertise != "" && (cfg.Listen != "" || cfg.Advertise != h.Address(h.ID)) {
		h.MovedListen = cfg.Listen
	}
	cfg.Listen = cmp.Or(cfg.Listen, h.ListenFor(cmp.Or(cfg.Advertise, h.Address(h.ID))))
	s := newServer(cfg, h)
	s.loadDNSCache()
	s.choices.loadChoices(&h.Birth, cfg.stateFile(datadir.ChoicesName), s.log)
	if err := cmp.Or(s.lineage.open(), mayServe(cfg.disk(), cfg.Dir)); err != nil {
		return nil, err
	}
	if s.witness, err = openWitness(cfg.disk(), cfg.Dir); err != nil {
		return nil, err
	}
	s.space = newSpace(cfg.disk(), cfg.Dir, cfg.Ballast, s.log)
	s.space.drop()
	if s.files, err = openFiles(s); err != nil {
		return nil, err
	}
	if err := s.recover(); err != nil {
		return nil, err
	}
	if cfg.BeforeListen != nil {
		cfg.BeforeListen()
	}
	if s.listener, err = listenAt(s.onHost(context.Background()), cfg.Listen); err != nil {
		return nil, errors.Join(err, s.store.Close())
	}
	if s.admin, s.adminListener, err = listenAdmin(s); err != nil {
		return nil, errors.Join(fmt.Errorf("open the admin socket: %w", err), s.listener.Close(), s.store.Close())
	}
	s.giveToOwner()
	return s, nil
}

func (cfg *ServerConfig) host() host.Host { return host.Host{Network: cfg.Network, Disk: cfg.Disk} }

func (cfg *ServerConfig) disk() disk.Disk { return cfg.host().Store() }

// onHost returns a context whose calls use the server's network.
func (s *Server) onHost(ctx context.Context) context.Context { return host.With(ctx, s.cfg.host()) }

// giveToOwner is for who runs a server as root, and does not go on as root.
func (s *Server) giveToOwner() {
	if err := datadir.GiveAllButCopies(s.cfg.Dir); err != nil {
		s.log.Warn("some files are not owned by the owner of the data directory", "err", err)
	}
}

func newServer(cfg ServerConfig, h *serverdir.Home) *Server {
	if cfg.Logger == nil {
		cfg.Logger = slog.Default()
	}
	if cfg.Argon == (Argon{}) {
		cfg.Argon = DefaultArgon
	}
	if cfg.Latencies == nil {
		cfg.Latencies = new(latency.Set)
	}
	if cfg.WallDate == nil {
		cfg.WallDate = func() int64 { return time.Now().UnixMilli() }
	}
	s := &Server{
		cfg: cfg, home: h, log: cfg.Logger.With("node", serverdir.NodeName(h.ID)), started: time.Now(), inputLog: cfg.Diary != nil,
		inbox: make(chan happening, inboxSize), clients: make(chan happening, clientsSize),
		taken: takenList{wake: make(chan struct{}, 1)}, fatal: make(chan *FatalError, 1),
		over: make(chan struct{}), ending: make(chan struct{}),
	}
	s.raise.init(s)
	s.absent = absentVoters{host: workerHost{s}, file: cfg.stateFile(datadir.AbsentName), logFilter: &s.refusals}
	s.crashes = crashLog{path: filepath.Join(cfg.Dir, datadir.StartsName)}
	s.tasks = longtask.NewBoard(s.log)
	if cfg.OpenStore == nil {
		s.cfg.OpenStore = storeOpener(cfg.disk(), s.tasks)
	}
	s.aborted, s.abort = context.WithCancel(context.Background())
	s.pages, s.certs = openPages(s), newCerts(s)
	s.pauses = pause.NewWatch(filepath.Join(cfg.Dir, "pauses"), s.log, pause.Tracing{AfterPause: cfg.TracePauses, Always: cfg.RecordPauses})
	s.provider = newProviderWorkers(s)
	s.mailer = newMailer(s)
	s.roster = newRoster(s)
	s.guests = newGuests(s)
	s.lineage = newLineage(s)
	return s
}

// recover opens the store and makes the replica of what it holds.
func (s *Server) recover() error {
	store, err := s.cfg.OpenStore(datadir.StorePath(s.cfg.Dir), s.home)
	if err != nil {
		return err
	}
	s.store = store
	if s.keys, err = serverdir.OpenKeys(s.cfg.disk(), s.cfg.Dir, s.home); err != nil { // under the store's lock
		return errors.Join(err, store.Close())
	}
	s.keys.Roster = s.roster.now
	rec, err := store.Recover()
	if err == nil && !s.isCopiedBeforeFloor && s.needsCopyBeforeFloor(&rec) {
		return s.copyAndRecover()
	}
	if err == nil {
		cfg := s.cfg.Tuning
		cfg.SoftSpace = cmp.Or(cfg.SoftSpace, s.space.soft)
		tuneLog(&cfg)
		s.recallContact(&cfg)
		cfg.Level = min(s.home.Level, s.knows())
		cfg.Epoch, cfg.Raft.ID, cfg.Raft.Voters = s.home.Epoch, s.home.ID, s.home.Voters()
		cfg.Fork = s.home.Fork()
		cfg.Raft.Seed, cfg.Raft.Chain = s.home.Seed(rec.Boot), s.home.Chain()
		cfg.Raft.Joined, cfg.Raft.Prefer, cfg.Raft.SlowSave = s.home.HasJoined(), true, cmp.Or(cfg.Raft.SlowSave, time.Second)
		cfg.ShortDelay = cmp.Or(cfg.ShortDelay, 100*time.Millisecond)
		s.absent.recallAbsent(&cfg, &rec, s.home.RestoredThrough())
		cfg.TakeBursts = cfg.TakeBursts || !s.cfg.PaceLargeRooms && cfg.BroadcastBytes == 0
		cfg.BroadcastBytes = cmp.Or(cfg.BroadcastBytes, 4<<20) // a short message to 1,000 members
		cfg.Self = raft.Server{Address: s.roster.address(s.home.ID), Key: raft.Key(s.keys.Of(s.home.ID))}
		cfg.Moved = cfg.Self.Address != s.home.Birth.Address(s.home.ID)
		s.boot = rec.Boot
		if rec.Why != "" {
			s.log.Warn("stored data is corrupt and will be fetched from the other servers. Check the disk", "reason", rec.Why)
		}
		if rec.Aside {
			s.log.Warn("keeping a copy of the database from before the repair until a majority of the servers is known to have all data",
				"in", filepath.Join(datadir.StorePath(s.cfg.Dir), sqlite.Aside))
		}
		now := s.now()
		s.lives, err = openLives(s.cfg.disk(), s.cfg.Dir, &rec)
		if err == nil {
			s.raise.recallTenure(&cfg, &rec, s.lives)
		}
		if err == nil && s.cfg.Diary != nil {
			err = s.cfg.Diary.Begin(cfg, rec, now)
		}
		if err == nil {
			s.machine, err = replica.New(cfg, rec, now)
		}
	}
	if err != nil {
		return errors.Join(fmt.Errorf("recover from %s: %w", s.cfg.Dir, err), store.Close())
	}
	s.roster.adopt(s.machine.Members())
	s.level.Store(uint32(s.machine.Level()))
	s.settings.Store(&s.home.Settings)
	s.texts.Store(new(textSettings))
	s.noteDomain()
	s.noteSettings()
	s.mailer.TiePassword()
	s.provider.TieSecret()
	s.logIgnored()
	s.index = s.newIndex(&rec)
	return nil
}

// tuneLog keeps the log short, unless it is given bounds: all of it is also in memory. It may grow for a peer that restarts.
func tuneLog(cfg *replica.Config) {
	cfg.BusyDelay = cmp.Or(cfg.BusyDelay, 2*time.Second)
	if cfg.KeepLog == 0 && cfg.KeepEntries == 0 {
		cfg.KeepLog, cfg.LogGrowth, cfg.KeepAway = 6<<20, cmp.Or(cfg.LogGrowth, 10), cmp.Or(cfg.KeepAway, 5*time.Second)
	}
}

// now is the time the machine knows: monotonic, from the start of this life.
func (s *Server) now() time.Duration { return time.Since(s.started) }

// Addr is where the server listens.
func (s *Server) Addr() string { return s.listener.Addr().String() }

// ID is the server's own.
func (s *Server) ID() raft.ID { return s.home.ID }

// Serve runs until ctx ends, then hands over and closes; or until Abort, or a *FatalError. When it
// returns, all goroutines have ended and the store is closed, unless the error is ErrHung.
func (s *Server) Serve(ctx context.Context) error {
	defer s.abort()
	s.crashes.noteStart(s.cfg.WallDate())
	s.grpc = grpc.NewServer(append(transport.ServerOptions(loginWithin), grpc.Creds(newPortCredentials(s.keys.Cert)), grpc.InTapHandle(s.beginStream))...)
	wire.RegisterPeersServer(s.grpc, s)
	wire.RegisterChatServer(s.grpc, s)
	wire.RegisterFilesServer(s.grpc, s.files.FilesServer())
	wire.RegisterSuccessionServer(s.grpc, s.lineage)

	var helpers sync.WaitGroup
	dialing, hangUp := context.WithCancel(s.onHost(context.Background()))
	helpers.Go(func() { s.roster.run(dialing) })
	helpers.Go(func() { s.askForMembers(dialing) })
	helpers.Go(func() { _ = s.grpc.Serve(guestListener{s.listener, s.guests}) }) // ends with Stop
	helpers.Go(func() { s.watchLinks(dialing) })
	helpers.Go(func() { s.logWaitForSnapshot(dialing) })
	helpers.Go(func() { s.watchSpace(dialing) })
	helpers.Go(func() { s.oldCopies.watchLeftovers(dialing, s.cfg.Dir, s.log) })
	helpers.Go(func() { s.witness.watch(dialing, s.log) })
	helpers.Go(func() { s.lineage.run(dialing) })
	helpers.Go(func() { s.watchContact(dialing) })
	helpers.Go(func() { s.absent.watchAbsent(dialing, s.inspectReplica) })
	helpers.Go(func() { s.raise.serveAutoRaise(dialing, s.home.Level) })
	helpers.Go(func() { s.adoptTeamSettings(dialing) })
	helpers.Go(func() { s.keepIndex(dialing) })
	helpers.Go(func() { s.files.Run(dialing) })
	helpers.Go(func() { s.files.WatchBucket(dialing) })
	helpers.Go(func() { s.provider.WatchSecret(dialing) })
	if !host.From(ctx).SharesProcess {
		helpers.Go(func() { heap.Pace(dialing, s.sessions.Load) })
	}
	helpers.Go(func() { s.mailer.Maintain(dialing) })
	helpers.Go(func() { s.mailer.ServeResets(dialing) })
	helpers.Go(func() { s.pauses.Run(dialing) })
	helpers.Go(func() { s.runGateway(dialing) })
	helpers.Go(func() { s.savePages(dialing) })
	helpers.Go(func() { s.saveDNSCache(dialing) })
	helpers.Go(func() { s.certs.TakeRequest(dialing) })
	if s.admin != nil {
		helpers.Go(func() { _ = s.admin.grpc.Serve(s.adminListener) })
	}
	s.log.Info("server started", "address", s.Addr(), "cluster", s.home.Name, "key", s.keys.Of(s.home.ID), "boot", s.boot,
		"applied", s.machine.Status().Applied, "pid", os.Getpid(), "members", serverdir.ListMembers(serverdir.ServersOf(s.roster.now())), "max-connections", s.guests.limits.Connections,
		"version", BuildVersion(), "pace-large-rooms", s.cfg.PaceLargeRooms)

	l := newLoop(s)
	err := s.lineage.runLoop(ctx, l.run)
	close(s.over)
	gentle := err == nil
	end := func() error {
		l.close()
		s.hangUp(gentle && s.aborted.Err() == nil)
		if s.admin != nil {
			s.admin.stop()
		}
		hangUp()
		helpers.Wait()
		s.streams.Wait()
		failed := s.store.Close()
		l.porter.closed()
		if gentle && s.aborted.Err() == nil {
			s.crashes.noteCleanExit()
		}
		s.giveToOwner()
		return failed
	}
	failed, ended := s.unlessHung(end)
	switch {
	case !ended:
		hangUp()
		go s.grpc.Stop() // it waits for those who wait for the disk, and the process ends
		err = hungError(err)
	case err == nil && failed != nil:
		err = &FatalError{"close the store", failed}
	case err == nil:
		s.log.Info("server stopped")
	}
	return err
}

// Abort ends Serve at once, as a crash would, except that the store is closed.
func (s *Server) Abort() { s.abort() }

// stopGrace is how long sessions have to take their last answers.
const stopGrace = time.Second

// hangUp ends all streams: when it is gentle, after what is queued for them is sent.
func (s *Server) hangUp(gentle bool) {
	if !gentle {
		s.cutConnections()
		return
	}
	close(s.ending)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s.grpc.GracefulStop()
	}()
	timer := time.NewTimer(stopGrace)
	defer timer.Stop()
	select {
	case <-ended:
	case <-timer.C:
		s.cutConnections()
		<-ended
	}
}

// cutConnections ends all connections at once. gRPC alone would wait for those that are still in their handshake.
func (s *Server) cutConnections() {
	_ = s.listener.Close()
	s.guests.mu.Lock()
	open := slices.Collect(maps.Keys(s.guests.open))
	s.guests.mu.Unlock()
	for _, c := range open {
		_ = c.Conn.Close()
	}
	s.grpc.Stop()
}

// post tells the loop that something happened; false: it has ended, nobody listens.
func (s *Server) post(h happening) bool { return s.tell(s.inbox, h) }

// said is post for what clients say.
func (s *Server) said(h happening) bool { return s.tell(s.clients, h) }

func (s *Server) tell(to chan<- happening, h happening) bool {
	select {
	case to <- h:
		return true
	case <-s.over:
		return false
	}
}

// Status describes this server. A call from the same process gets all details, a call over the network only with a proof.
func (s *Server) Status(ctx context.Context, r *wire.StatusRequest) (*wire.StatusReply, error) {
	connOf(ctx).account(func(b *buffered) { b.unread -= messageHead })
	connOf(ctx).keepPace(ctx, 1)
	if r.GetTestDisk() {
		s.diskTest.testDisk(ctx, &s.streams, s.syncProbeFile)
	}
	answer := make(chan *wire.StatusReply, 1)
	s.post(happening{ask: answer})
	select {
	case reply := <-answer:
		return s.statusFor(ctx, r, reply), nil
	case <-s.over:
		return nil, s.stopping()
	case <-ctx.Done():
		return nil, status.FromContextError(ctx.Err()).Err()
	}
}

// storeOpener returns the default of ServerConfig.OpenStore.
func storeOpener(d disk.Disk, tasks *longtask.Board) func(dir string, h *serverdir.Home) (store.Store, error) {
	return func(dir string, h *serverdir.Home) (store.Store, error) {
		mend := !h.Alone() // else nobody has what is missing
		s, err := sqlite.OpenTracked(d, dir, h.Identity(), store.Catalogue(), mend, tasks)
		if err != nil {
			return nil, err
		}
		return s, nil
	}
}
