package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"runtime/pprof"
	"strings"
	"sync"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/cmd/parleybench/internal/delay"
	"parley/core/raft"
	"parley/internal/sys/bounded"
	sysprocess "parley/internal/sys/process"
	"parley/realnet"
	"parley/realnet/serverdir"
	"parley/realnet/web"
)

// process is one replica: this program again, so that a kill is a kill. It ends when its standard
// input does, whatever becomes of us.
type process struct {
	id      raft.ID
	dir     string
	profile string // where a CPU profile of its life goes; empty: nowhere
	address string
	env     []string            // beyond ours
	child   *sysprocess.Process // its latest run
	down    bool                // kill, stop or a failed start has ended that run
	spent   float64             // processor time of those that ended
	peakMB  float64             // … and the most memory that one of them held

	// With a delay, a relay stands at its address while it runs.
	listen string
	oneWay time.Duration
	relay  *delay.Relay
}

// serveReplica is what such a process does.
func serveReplica(dir, profile string) int {
	if profile != "" {
		f, err := os.Create(profile)
		if err == nil {
			err = pprof.StartCPUProfile(f)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, "replica:", err)
			return 1
		}
		defer f.Close()
		defer pprof.StopCPUProfile()
	}
	log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	s, err := openReplica(dir, log)
	if err != nil {
		fmt.Fprintln(os.Stderr, "replica:", err)
		return 1
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		cancel()
	}()
	fmt.Println("listening")
	if err := s.Serve(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "replica:", err)
		return 1
	}
	return 0
}

// recordVariable passes --record-pauses on to a replica.
const recordVariable = "PARLEYBENCH_RECORD_PAUSES"

// paceVariable does the same for --pace-large-rooms.
const paceVariable = "PARLEYBENCH_PACE_LARGE_ROOMS"

// pageVariable has an address for the page that outlasts a restart.
const pageVariable = "PARLEYBENCH_PAGE"

func openReplica(dir string, log *slog.Logger) (*realnet.Server, error) {
	cfg := realnet.ServerConfig{Dir: dir, Logger: log, RecordPauses: os.Getenv(recordVariable) != ""}
	cfg.PaceLargeRooms = os.Getenv(paceVariable) != ""
	cfg.Tuning.PurgeAfter, _ = time.ParseDuration(os.Getenv(purgeAfterVariable)) // not set: the default
	if _, err := os.Stat(certificateOf(dir)); err == nil {
		site, err := web.New(web.Config{Listen: cmp.Or(os.Getenv(pageVariable), "127.0.0.1:0"), Cert: certificateOf(dir)})
		if err != nil {
			return nil, err
		}
		cfg.Web = site.Serve
	}
	return realnet.OpenServer(cfg)
}

// start runs the process until it listens.
func (p *process) start() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.Command(self, "replica", p.dir, p.profile)
	cmd.Env = append(os.Environ(), p.env...)
	log, err := sysprocess.OpenLog(p.dir + ".log")
	if err != nil {
		return err
	}
	defer log.Close() // the process has its own
	cmd.Stderr = log
	listening := make(chan struct{})
	markListening := sync.OnceFunc(func() { close(listening) })
	cmd.Stdout = sysprocess.LineWriter(func([]byte) { markListening() })
	child, err := sysprocess.StartAttached(cmd)
	if err != nil {
		return err
	}
	p.child = child
	select {
	case <-listening:
		p.down = false
	case <-child.Exited():
		p.down = true
		said, _ := bounded.ReadFile(p.dir+".log", bounded.Journal)
		return fmt.Errorf("start %s: %v\n%s", serverdir.NodeName(p.id), child.State(), said)
	}
	if p.oneWay > 0 {
		p.relay, err = delay.Start(p.address, p.listen, p.oneWay)
	}
	return err
}

// kill is kill -9. That it had ended already, by itself, is an error.
func (p *process) kill() error {
	p.spent, p.peakMB = p.cpu(), p.memory()
	p.down = true
	return p.ended(p.child.Kill())
}

// stopPatience is more than a replica takes to hand over at most.
const stopPatience = 15 * time.Second

// stop has it hand over and end.
func (p *process) stop() error {
	p.peakMB = p.memory()
	p.down = true
	err := p.child.Stop(stopPatience)
	p.spent += (p.child.State().UserTime() + p.child.State().SystemTime()).Seconds()
	if err != nil && !p.child.State().Exited() {
		return fmt.Errorf("%s did not stop in %v", serverdir.NodeName(p.id), stopPatience)
	}
	return p.ended(err)
}

// ended says how a replica failed, if it did.
func (p *process) ended(err error) error {
	if p.relay != nil {
		p.relay.Close()
	}
	if err == nil || !p.child.State().Exited() {
		return nil
	}
	said, _ := bounded.ReadFile(p.dir+".log", bounded.Journal)
	return fmt.Errorf("%s ended: %w\n%s", serverdir.NodeName(p.id), err, said[max(0, len(said)-2000):])
}

// tellPauses repeats the long pauses in its log: they explain a bad figure.
func (p *process) tellPauses(out io.Writer) {
	said, _ := bounded.ReadFile(p.dir+".log", bounded.Journal) // then there is nothing to tell
	for line := range strings.Lines(string(said)) {
		if strings.Contains(line, "a long pause") {
			_, _ = io.WriteString(out, line)
		}
	}
}

// cpu is the processor time it has used so far, in all its lives, in seconds.
func (p *process) cpu() float64 { return p.spent + gauge.CPU(p.child.Pid) }

// memory is the most it has held, in MB.
func (p *process) memory() float64 { return max(p.peakMB, gauge.PeakMB(p.child.Pid)) }
