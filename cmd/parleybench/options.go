package main

import (
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"time"

	"parley/cmd/parleybench/internal/day"
	"parley/internal/sys/bounded"
	"parley/internal/text/textfile"
)

// options are the flags.
type options struct {
	// Whom to ask.
	servers      []string
	start        int // replicas of a cluster of our own; 0: none
	keep         string
	profile      bool
	recordPauses bool
	password     string
	prefix       string
	insecure     bool
	tls          bool
	share        int // accounts on a stream
	owners       int

	// What is there before it begins.
	accounts int
	messages int

	// What to ask.
	connections int
	rate        int // 0: a closed loop
	inflight    int
	size        int
	mix         mix
	page        int
	watch       bool
	greedy      int // streams of an account that asks for all it can get; 0: there is none
	busy        int // watchers of the one account that all send to; 0: there is none

	// Files.
	files       string // one of fileBenchmarks; empty: none
	fileMiB     int
	uploads     int
	storedFiles int
	rounds      int
	seaweedfs   string

	// Notifications.
	push      string // one of pushBenchmarks; empty: none
	people    int
	serviceMs int
	serverEnv []string // added to the servers' environment; no flag

	signIns int // at once, with a company's account; 0: none

	// Scheduled messages.
	scheduled string // one of scheduledBenchmarks; empty: none
	waiting   int

	// Erasure.
	erase      []string        // keys of erasures; nil: none
	retention  time.Duration   // 0: none
	purgeAfter []time.Duration // for each of erase; the last one also for the rest

	// A working day.
	workday      bool // the subcommand people
	messagesOnly bool
	noKill       bool
	ramp         bool
	floods       []floodKind
	paceRooms    bool
	faults       []fault
	terminals    bool

	// Round trips between servers.
	distanceMs, farMs int

	// Imports.
	imports int // messages; 0: none
	parleyd string

	// How long.
	warmup   time.Duration
	duration time.Duration
	timeout  time.Duration
	most     int64
	outages  int
	graceful bool
	settle   time.Duration

	// What is told.
	record    string
	latencies string
	svg       string
	json      bool
	markdown  bool

	steps []*steps
}

// usageError is what was typed wrong. (Exit code 64.)
type usageError struct{ error }

// typed are flags that an option is worked out of.
type typed struct {
	servers, passwordFile string
	kills, stops          int
}

const usage = `Measure the throughput, latency and failover time of a Parley cluster.

parleybench [flags]                          run a benchmark
parleybench aged [flags]                     measure a cluster with years of history (see aged -h)
parleybench figures FILE [NAME…]             regenerate all or the named tables in a Markdown file
parleybench people [--people LIST] [flags]   simulate a working day in the web app on three new servers
parleybench slack FILE [MESSAGES]            write a Slack export with edge cases and MESSAGES normal messages

Examples:
  parleybench --start 3 --connections 1,64,256
  parleybench figures docs/performance.md
  parleybench people --people 100
  parleybench slack export.zip 10000

One of the LIST flags can take several numbers, such as 1,64,256, to run once for each.

`

func parse(args []string, out io.Writer) (*options, error) {
	f := flag.NewFlagSet("parleybench", flag.ContinueOnError)
	f.SetOutput(out)
	var o options
	t, given := o.define(f), args
	if o.workday = len(args) > 0 && args[0] == "people"; o.workday {
		args = append(strings.Fields("--start 3 --tls --connections 1 --size 100 --warmup 5s --duration 20s"), args[1:]...)
	}
	f.Usage = func() {
		fmt.Fprint(out, usage)
		f.PrintDefaults()
	}
	if err := f.Parse(args); err != nil {
		if errors.Is(err, flag.ErrHelp) {
			return nil, err
		}
		return nil, usageError{err}
	}
	if f.NArg() > 0 {
		return nil, usageError{fmt.Errorf("what is %q?", f.Arg(0))}
	}
	if o.workday && o.faults != nil {
		if err := useFaultDefaults(f, given[1:]); err != nil {
			return nil, usageError{err}
		}
	}
	if t.servers != "" {
		o.servers = strings.Split(t.servers, ",")
	}
	o.outages, o.graceful = t.kills+t.stops, t.stops > 0
	if t.kills > 0 && t.stops > 0 {
		return nil, usageError{errors.New("--failover or --handover, not both")}
	}
	if t.passwordFile != "" {
		text, err := bounded.ReadFile(t.passwordFile, bounded.Config)
		if err != nil {
			return nil, err
		}
		password, err := textfile.Decode(text)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", t.passwordFile, err)
		}
		o.password = strings.Trim(password, "\n")
	}
	if o.table().run == nil || o.ramp {
		return &o, o.check()
	}
	for _, point := range o.sweep().points { // each number of a LIST
		if err := point.check(); err != nil {
			return &o, err
		}
	}
	return &o, nil
}

// define has the flags write into o, and into what it gives back.
func (o *options) define(f *flag.FlagSet) *typed {
	t := &typed{}
	f.StringVar(&t.servers, "server", "", "servers to connect to, as `H:P,H:P…` (default: the three local servers)")
	o.list(f, &o.start, "start", 0, 7, "start a cluster of `LIST` processes for each run, in a temporary directory")
	f.StringVar(&o.keep, "keep", "", "with --start: keep the cluster's data in `DIR`")
	f.BoolVar(&o.profile, "profile", false, "with --keep: also save a CPU profile of each server")
	f.BoolVar(&o.recordPauses, "record-pauses", false,
		"with --keep: save an execution trace in a server's directory if it pauses for a second")
	f.StringVar(&t.passwordFile, "password-file", "",
		"file containing the password for the test accounts (default: random, if the cluster requires one)")
	f.StringVar(&o.prefix, "prefix", "", "prefix for test account names (default: random)")
	f.BoolVar(&o.insecure, "insecure", false, "trust remote servers' keys on first use, or connect unencrypted")
	f.BoolVar(&o.tls, "tls", false, "with --start or --insecure: use TLS even on loopback, and accept any server key")
	f.IntVar(&o.share, "share", 64, "number of accounts that share one stream and TCP connection")
	f.IntVar(&o.owners, "owners", max(1, runtime.NumCPU()/2), "number of goroutines that handle the connections")

	o.list(f, &o.accounts, "accounts", 0, 1_000_000, "create `LIST` extra accounts before measuring")
	o.list(f, &o.messages, "messages", 0, 100_000_000, "store `LIST` messages before measuring")

	o.connections = 64
	o.list(f, &o.connections, "connections", 1, 20_000, "send requests from `LIST` accounts, each with its own device")
	o.list(f, &o.rate, "rate", 0, 10_000_000, "send `LIST` requests per second in total, on a fixed schedule "+
		"(0: send each request after the previous response; with people: one message per second per 50 users)")
	f.IntVar(&o.inflight, "inflight", 1, "without --rate: requests in flight on each connection")
	f.IntVar(&o.size, "size", 256, "message size in bytes")
	o.mix = mix{send: 1}
	f.Var(&o.mix, "mix", "request types and their weights, such as `send=8,list=1,history=1`, or a single type")
	f.IntVar(&o.page, "page", 10, "page size for list and history requests")
	f.BoolVar(&o.watch, "watch", false, "have every recipient watch and acknowledge its feed")
	o.list(f, &o.greedy, "greedy", 0, 1000, "add an unmeasured account that sends requests as fast as possible on `LIST` streams")
	o.list(f, &o.busy, "busy", 0, 10_000, "send all messages to one account that `LIST` readers are watching")

	f.StringVar(&o.files, "files", "", "with --start: benchmark attachments; `KIND` is upload, latency, memory or start")
	o.fileMiB, o.uploads = 100, 1
	o.list(f, &o.fileMiB, "file-mib", 1, 1<<20, "with --files: use files of `LIST` MiB")
	o.list(f, &o.uploads, "uploads", 0, 32, "with --files latency: add `LIST` unmeasured accounts that upload continuously")
	o.list(f, &o.storedFiles, "stored-files", 0, 1_000_000, "with --files start: store `LIST` small files first")
	f.StringVar(&o.seaweedfs, "seaweedfs", "", "with --files upload: compare with SeaweedFS, run by `PROGRAM` (such as weed)")
	f.IntVar(&o.rounds, "rounds", 7, "with --files upload or start, --push, --sign-ins and --fault: measure `N` times")

	f.StringVar(&o.push, "push", "", "with --start: benchmark Web Push; `KIND` is channel or silent")
	o.people = 1000
	o.list(f, &o.people, "people", 1, 9999, "simulate `LIST` online users; with --push, each has two devices and is mentioned")
	f.BoolVar(&o.messagesOnly, "messages-only", false, "with people: omit reactions, typing, scrolling and read marks")
	f.BoolVar(&o.noKill, "no-kill", false, "with people: do not kill the leader after the measurement")
	f.Func("fault", "with people: measure each of the fault `KINDS` in turn: kill, stop or freeze the leader, stall a\n"+
		"follower while a server is down, or none. Changes the defaults to "+faultDefaults, o.setFaults)
	f.BoolVar(&o.terminals, "terminals", false,
		"with --fault and --messages-only: connect over gRPC, like terminal clients and bots")
	f.BoolVar(&o.ramp, "ramp", false,
		"with people: find the highest message rate with p99 below 100 ms, printing one JSON object per step")
	f.BoolVar(&o.paceRooms, "pace-large-rooms", false, "pass this flag to parleyd serve when starting the servers")
	f.Func("flood",
		"with people, --connections and --rate: have one account flood the largest room with these `KINDS` of command, or all", o.setFloods)
	o.list(f, &o.serviceMs, "service-ms", 0, 5000, "with --push: delay the push service's responses by `LIST` milliseconds")

	o.list(f, &o.signIns, "sign-ins", 1, 250, "with --start and --rate: benchmark `LIST` concurrent SSO sign-ins")

	f.StringVar(&o.scheduled, "scheduled", "", "with --start: benchmark scheduled messages; `KIND` is idle or due")
	o.list(f, &o.waiting, "waiting", 0, 1_000_000, "with --scheduled: schedule `LIST` messages")

	f.Func("erase",
		"with --start: fill a room with --messages and benchmark these `KINDS` of erasure: room,retention,account", func(s string) error {
			o.erase = strings.Split(s, ",")
			return nil
		})
	f.DurationVar(&o.retention, "retention", 0,
		"with --start and --rate: compare disk usage with and without this retention period")
	o.purgeAfter = []time.Duration{defaultPurgeAfter}
	f.Func("purge-after",
		"with --erase or --retention: wait `DURATION` before purging; accepts one value per kind (default 2m)", o.setPurgeAfter)

	o.list(f, &o.imports, "import", 1, 100_000_000,
		"with --start and --rate: benchmark importing a Slack export of `LIST` messages")
	f.StringVar(&o.parleyd, "parleyd", "", "with --import: `PROGRAM` that runs the import (default: build ./cmd/parleyd)")

	o.list(f, &o.distanceMs, "distance", 1, 2000,
		"with --start and --rate: simulate a round-trip time of `LIST` milliseconds between servers")
	f.IntVar(&o.farMs, "far", 0, "with --distance: use a round-trip time of `MS` for the last server instead")

	f.DurationVar(&o.warmup, "warmup", time.Second, "how long to run before measuring")
	f.DurationVar(&o.duration, "duration", 10*time.Second, "how long to measure")
	f.DurationVar(&o.timeout, "timeout", 10*time.Second, "timeout for each request")
	f.Int64Var(&o.most, "most", 0, "stop after this many requests (0: run for the full duration)")
	f.IntVar(&t.kills, "failover", 0, "with --start: kill -9 the leader `N` times under load, and measure the pauses")
	f.IntVar(&t.stops, "handover", 0, "with --start: shut down the leader gracefully `N` times")
	f.DurationVar(&o.settle, "settle", time.Second,
		"how long to wait before each failover, handover, fault or round of --push channel")

	f.StringVar(&o.record, "record", "", "write a history (linearizability/README.md) to `FILE`")
	f.StringVar(&o.latencies, "latencies", "", "write the latency distribution to `FILE`, for HdrHistogram plotting tools")
	f.StringVar(&o.svg, "svg", "", "plot throughput and latency against the LIST values in `FILE`")
	f.BoolVar(&o.json, "json", false, "print one JSON object per run")
	f.BoolVar(&o.markdown, "markdown", false, "print a Markdown table")
	return t
}

// defaultPurgeAfter is that of parleyd.
const defaultPurgeAfter = 2 * time.Minute

func (o *options) setPurgeAfter(list string) error {
	o.purgeAfter = nil
	for text := range strings.SplitSeq(list, ",") {
		d, err := time.ParseDuration(text)
		if err != nil || d <= 0 {
			return fmt.Errorf("%q is no duration such as 10s", text)
		}
		o.purgeAfter = append(o.purgeAfter, d)
	}
	return nil
}

func (o *options) check() error {
	if o.tls && o.start == 0 && !o.insecure {
		return errors.New("--tls takes any key, so it needs --start or --insecure")
	}
	several, erases := 0, o.erase != nil || o.retention != 0
	for _, s := range o.steps {
		if len(s.values) > 1 {
			several++
		}
	}
	wantsMore := o.json || o.outages > 0 || o.svg+o.record+o.latencies != ""
	hasOtherTable := o.workday || erases || o.imports+o.signIns+o.distanceMs > 0 || o.files+o.push != ""
	for _, bad := range []struct {
		is   bool
		what string
	}{
		{several > 1, "only one flag may have several numbers"},
		{several > 0 && o.keep+o.record+o.latencies != "", "--keep, --record and --latencies are for one run"},
		{o.profile && o.keep == "", "--profile: say where, with --keep"},
		{o.recordPauses && o.keep == "", "--record-pauses: say where, with --keep"},
		{o.inflight < 1 || o.inflight > 64, "--inflight: 1 to 64"},
		{o.share < 1, "--share: at least 1"},
		{o.owners < 1, "--owners: at least 1"},
		{o.size < day.StampSize || o.size > 64<<10, fmt.Sprintf("--size: %d to 65536 bytes", day.StampSize)},
		{o.page < 1 || o.page > 500, "--page: 1 to 500"},
		{o.duration <= 0 || o.duration > time.Hour, "--duration: up to an hour"},
		{o.warmup < 0 || o.warmup > time.Hour, "--warmup: up to an hour"},
		{o.timeout <= 0, "--timeout: must be above 0"},
		{o.start != 0 && len(o.servers) > 0, "--start or --server, not both"},
		{o.outages > 0 && o.start < 3, "--failover and --handover need --start 3 or more"},
		{(o.watch || o.busy > 0) && o.mix[send] == 0, "--watch and --busy need sends in --mix"},
		{o.files != "" && fileBenchmarks[o.files].run == nil, "--files: upload, latency, memory or start"},
		{o.push != "" && pushBenchmarks[o.push].run == nil, "--push: channel or silent"},
		{o.push != "" && o.files != "", "--files or --push, not both"},
		{o.files+o.push != "" && o.start == 0, "--files and --push need --start"},
		{o.files+o.push != "" && (o.json || o.svg+o.record+o.latencies != "" || o.outages > 0), "--files and --push only print their table, and stop no leader"},
		{o.files == "memory" && o.keep != "", "--files memory starts two clusters, and --keep is for one"},
		{slices.ContainsFunc(o.erase, func(kind string) bool { return erasures[kind].command == nil }), "--erase: room, retention or account"},
		{erases && (o.start == 0 || o.rate == 0), "--erase and --retention need --start and --rate"},
		{erases && (o.files+o.push != "" || o.erase != nil && o.retention != 0), "one of --erase, --retention, --files and --push"},
		{erases && (o.json || o.svg+o.record+o.latencies != "" || o.outages > 0), "--erase and --retention only print their table, and stop no leader"},
		{o.erase != nil && o.messages == 0, "--erase: say how many, with --messages"},
		{o.imports > 0 && (o.start == 0 || o.rate == 0), "--import needs --start and --rate"},
		{o.imports > 0 && (erases || o.json || o.files+o.push+o.svg+o.record+o.latencies != "" || o.outages > 0), "--import only prints its table, and stops no leader"},
		{o.signIns > 0 && (o.start == 0 || o.rate == 0), "--sign-ins needs --start and --rate"},
		{o.signIns > 0 && (o.workday || erases || o.json || o.imports+o.outages > 0 || o.files+o.push+o.svg+o.record+o.latencies != ""), "--sign-ins only prints its table"},
		{o.scheduled != "" && scheduledBenchmarks[o.scheduled].run == nil, "--scheduled: idle or due"},
		{o.scheduled != "" && o.start == 0, "--scheduled needs --start"},
		{o.scheduled == "due" && (o.rate == 0 || o.waiting == 0), "--scheduled due needs --rate and --waiting"},
		{o.scheduled == "" && o.waiting > 0, "--waiting is for --scheduled"},
		{o.scheduled != "" && (hasOtherTable || wantsMore), "--scheduled only prints its table"},
		{o.workday && (o.start != 3 || o.people < 15), "people needs three servers, and 15 people or more"},
		{o.workday && (erases || o.json && o.faults == nil || o.imports+o.outages > 0 || o.files+o.push+o.svg+o.record+o.latencies != ""),
			"people only prints its table"},
		{!o.workday && (o.messagesOnly || o.noKill || o.ramp), "--messages-only, --no-kill and --ramp are for people"},
		{o.faults != nil && (!o.workday || o.noKill || o.ramp || o.floods != nil || o.distanceMs > 0),
			"--fault is for people, without --no-kill, --ramp, --flood and --distance"},
		{o.terminals && (o.faults == nil || !o.messagesOnly), "--terminals needs --fault and --messages-only"},
		{o.floods != nil && (!o.workday || o.rate == 0 || o.rate > 4*o.connections), "--flood needs people, and a --rate of at most 4 for each of --connections"},
		{o.distanceMs > 0 && (o.start < 3 || o.rate == 0 || o.tls), "--distance needs --start 3 or more and --rate, and takes no --tls"},
		{o.distanceMs > 0 && (erases || o.json || o.imports > 0 || o.files+o.push+o.svg+o.record+o.latencies != ""), "--distance only prints its table"},
		{o.farMs != 0 && (o.distanceMs == 0 || o.farMs < o.distanceMs), "--far: at least --distance"},
		{o.ramp && (!o.messagesOnly || o.rate != 0 || several > 0), "--ramp needs --messages-only, and takes no --rate and no LIST"},
		{o.retention < 0 || o.retention%time.Second != 0, "--retention: whole seconds"},
		{o.retention != 0 && (o.keep != "" || o.busy > 0), "--retention starts two clusters, without --keep and --busy"},
		{o.rounds < 1, "--rounds: at least 1"},
		{o.busy > 0 && o.watch, "--watch or --busy, not both"},
		{o.busy > 0 && o.mix[history] > 0, "--busy: no histories"},
	} {
		if bad.is {
			return usageError{errors.New(bad.what)}
		}
	}
	return nil
}

// anyKey takes whatever key a server shows.
var anyKey = &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, DynamicRecordSizingDisabled: true}

func (o *options) tlsConfig() *tls.Config {
	if o.tls {
		return anyKey
	}
	return nil
}
