package backuplog

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"parley/core/chat"
	"parley/core/raft"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/backupfiles"
	"parley/internal/server/logtap"
	"parley/internal/testing/platter"
)

const testServer ServerID = "0123abcd-n1"

// world is a server with the real sealer, spool, uploader and pruning, and a model of its log and its full backups. Any
// operation on its disk or bucket can be its last one before a power cut.
type world struct {
	t    *rapid.T
	to   *backupcrypt.Recipients
	keys backupcrypt.Identities
	dest *memoryStore
	now  time.Time

	server
	snapshot *server // for a rollback
	shipper  *Shipper
	queue    []*logtap.Batch

	backups []Backup              // oldest first
	entries map[Link]logtap.Entry // of all histories
	parents map[Link]Link
	files   map[Link]chat.File // by the entry that stored them

	mu      sync.Mutex
	fuse    int // the operations that succeed before the power is cut; negative if it isn't
	isBlown bool
}

// server is what a rollback reverts.
type server struct {
	disk       *platter.Platter
	log        []logtap.Entry // entry i has index i; entry 0 is only a chain value
	compacted  int
	lastBackup Link
}

func linkOf(e logtap.Entry) Link { return logtap.LinkOf(e.Index, e.Chain) }

func (w *world) end() Link { return linkOf(w.log[len(w.log)-1]) }

func (w *world) burn() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isBlown = w.isBlown || w.fuse == 0
	w.fuse--
	if w.isBlown {
		return errOutage
	}
	return nil
}

func (w *world) start() {
	w.fuse = -1
	w.isBlown = false
	w.disk.SetHook(func(platter.Kind) error { return w.burn() })
	get := func(_ context.Context, f chat.File) (io.ReadCloser, error) {
		for link, known := range w.files {
			if known.Key() == f.Key() {
				return io.NopCloser(bytes.NewReader(w.entries[link].Data)), nil
			}
		}
		return nil, errors.New("no such file")
	}
	process := w.disk.Process("/srv/data")
	must(w.t, errors.Join(process.MkdirAll("/srv/data"), process.Sync("/srv")))
	w.shipper = Open(Config{Disk: process, DataDir: "/srv/data", Server: testServer, Tap: logtap.New(),
		Log:     slog.New(slog.DiscardHandler),
		Sources: func(string) (backupfiles.Sources, func()) { return backupfiles.Sources{{Get: get}}, func() {} }})
	w.shipper.maxObjectsPerSubfolder = 3
	w.shipper.SetDestination(w.dest, nil)
	w.shipper.sealer.nextBatch = func() *logtap.Batch {
		if len(w.queue) == 0 {
			return nil
		}
		b := w.queue[0]
		w.queue = w.queue[1:]
		return b
	}
	w.queue = nil
	end := w.shipper.lastSpooledEntry()
	if i := int(end.Index); i >= w.compacted && i < len(w.log) && linkOf(w.log[i]) == end {
		w.capture(logtap.SeriesStart, i)
	} else {
		w.capture(logtap.SeriesStart, len(w.log)-2)
	}
}

// capture queues the entries after an index, as the tap does.
func (w *world) capture(kind logtap.Kind, after int) {
	b := &logtap.Batch{Kind: kind, After: raft.Mark{Index: raft.Index(after), Chain: w.log[after].Chain},
		Entries: slices.Clone(w.log[after+1:]), Level: chat.NewestLevel, Recipients: w.to.String(), Since: w.now}
	for _, e := range b.Entries {
		if f, has := w.files[linkOf(e)]; has {
			b.Files = append(b.Files, logtap.File{Index: uint64(e.Index), Key: f.Key(), Size: f.Size})
		}
	}
	w.queue = append(w.queue, b)
}

func (w *world) commit(n int, hasFile bool) {
	for i := range n {
		w.now = w.now.Add(time.Second)
		last := w.log[len(w.log)-1]
		e := logtap.Entry{Date: w.now.UnixMilli(),
			Index: last.Index + 1, Term: 1, Kind: raft.Command, Data: fmt.Append(nil, len(w.entries))}
		e.Chain = raft.ChainNext(last.Chain, &e.Entry)
		w.log = append(w.log, e)
		w.entries[linkOf(e)] = e
		w.parents[linkOf(e)] = linkOf(last)
		if hasFile && i == 0 {
			w.files[linkOf(e)] = chat.File{ID: chat.FileID(e.Index), Sum: sha256.Sum256(e.Data), Size: int64(len(e.Data))}
		}
	}
}

func (w *world) ship() {
	w.now = w.now.Add(sealAfter)
	w.allowFault(w.shipper.sealer.step(w.now, false))
	w.allowFault(w.shipper.uploadSegments(context.Background()))
}

func (w *world) copyFiles() { w.allowFault(w.shipper.copyAttachments(context.Background())) }

// allowFault accepts only the errors that the test has caused.
func (w *world) allowFault(err error) {
	if !w.isBlown && !errors.Is(err, errOutage) && !errors.Is(err, errUnreadable) {
		must(w.t, err)
	}
}

// prune does what the scheduler does. It returns false if it can't know which backups are pinned.
func (w *world) prune() (plan PrunePlan, ok bool) {
	head, isSettled := w.shipper.Head()
	if !isSettled {
		return plan, false
	}
	survey, err := SummarizeFolder(context.Background(), w.dest, testServer, head)
	must(w.t, err)
	var bases []BaseBackup
	for _, b := range w.backups {
		bases = append(bases, BaseBackup{b.Name, b.Index, b.IsAbandoned})
	}
	// A backup that is kept for an abandoned branch doesn't keep the live one.
	needed := w.restorable(func(b Backup) bool { return !b.IsAbandoned })
	files := w.filesFor(needed)
	plan = PlanPruning(survey, head, bases)
	err = plan.Apply(context.Background(), w.dest, survey)
	left := w.restorable(func(Backup) bool { return true })
	for link := range needed {
		if !left[link] {
			w.t.Fatalf("pruning has lost index %d", link.Index)
		}
	}
	for link := range files {
		if !w.hasCopy(link) {
			w.t.Fatalf("pruning has lost the attachment of index %d", link.Index)
		}
	}
	return plan, err == nil
}

// backUp takes a full backup, and expires all but two.
func (w *world) backUp() {
	w.now = w.now.Add(time.Second)
	w.lastBackup = w.end()
	w.backups = append(w.backups,
		Backup{Name: fmt.Sprint(w.now.Unix()), Server: testServer, RestorePoint: RestorePoint{w.end(), w.now.UnixMilli()}})
	plan, ok := w.prune()
	if !ok {
		return
	}
	keep := 2
	for i, b := range slices.Backward(slices.Clone(w.backups)) {
		switch {
		case b.IsAbandoned:
		case b.Index > w.end().Index || (keep == 0 && slices.Contains(plan.Pinned, b.Name)):
			w.backups[i].IsAbandoned = true
		case keep == 0:
			w.backups = slices.Delete(w.backups, i, i+1)
		default:
			keep--
		}
	}
}

func (w *world) segmentNames() (names []segmentName) {
	for _, p := range w.dest.names(".segment") {
		n, _ := parseSegmentName(path.Base(p))
		names = append(names, n)
	}
	slices.SortFunc(names, func(a, b segmentName) int { return int(a.From.Index) - int(b.From.Index) })
	return names
}

// restorable is the oracle. It returns the points that are a full backup, or that connected segments reach from one.
func (w *world) restorable(counts func(Backup) bool) map[Link]bool {
	reached := map[Link]bool{}
	for _, b := range w.backups {
		if !counts(b) {
			continue
		}
		reached[b.Link] = true
		isEnd := map[Link]bool{b.Link: true}
		for _, n := range w.segmentNames() {
			var links []Link
			at := n.To
			for ; at != n.From && at != b.Link; at = w.parents[at] {
				links = append(links, at)
			}
			if isEnd[at] {
				isEnd[n.To] = true
				for _, link := range links {
					reached[link] = true
				}
			}
		}
	}
	return reached
}

// filesFor returns the entries among points whose attachments have a copy and are not in a full backup.
func (w *world) filesFor(points map[Link]bool) map[Link]bool {
	files := map[Link]bool{}
	for link := range points {
		isBackup := slices.ContainsFunc(w.backups, func(b Backup) bool { return b.Link == link })
		if _, has := w.files[link]; has && !isBackup && w.hasCopy(link) {
			files[link] = true
		}
	}
	return files
}

func (w *world) hasCopy(link Link) bool {
	return slices.ContainsFunc(w.dest.names(fmt.Sprintf("-%d.attachment", link.Index)), func(name string) bool {
		r, err := w.keys.Decrypt(bytes.NewReader(w.dest.objects[name]))
		must(w.t, err)
		data, err := io.ReadAll(r)
		return err == nil && bytes.Equal(data, w.entries[link].Data)
	})
}

func (w *world) archive() *Archive {
	a, err := OpenArchive(context.Background(), w.dest, w.keys, []ServerID{testServer}, w.backups)
	must(w.t, err)
	return a
}

// checkRoutes demands that each route yields exactly the committed entries between its full backup and its point.
func (w *world) checkRoutes(a *Archive, routes []RestorePath) {
	for _, r := range routes[:min(len(routes), 2)] {
		at := r.Base.Link
		must(w.t, a.fetchSegments(r, func(s *segment) error {
			for _, e := range s.Entries {
				if link := linkOf(e); link.Index > at.Index && link.Index <= r.To.Index {
					if w.parents[link] != at || !bytes.Equal(e.Data, w.entries[link].Data) {
						return fmt.Errorf("entry %d is of another history than entry %d", link.Index, at.Index)
					}
					at = link
				}
			}
			return nil
		}))
		if at != r.To.Link {
			w.t.Fatalf("the route to index %d ends at index %d, or on another branch", r.To.Index, at.Index)
		}
	}
}

// checkIndex demands that an index selects a point if exactly one is restorable, and needs a choice if several are.
func (w *world) checkIndex(index uint64) {
	var want []Link
	for link := range w.restorable(func(Backup) bool { return true }) {
		if link.Index == index {
			want = append(want, link)
		}
	}
	a := w.archive()
	routes, err := a.Choose(Target{Index: index})
	switch {
	case len(want) == 0 && errors.Is(err, ErrOutOfRange), len(want) > 1 && errors.As(err, new(*AmbiguousTargetError)):
	case len(want) == 1 && err == nil && routes[0].To.Link == want[0]:
		w.checkRoutes(a, routes)
	default:
		w.t.Fatalf("index %d has %d restorable points, but the result is %v, %v", index, len(want), routes, err)
	}
}

// checkTime demands that a time selects no later entry, and omits no earlier one of its branch.
func (w *world) checkTime(at time.Time) {
	a := w.archive()
	routes, err := a.Choose(Target{Time: at})
	if errors.Is(err, ErrOutOfRange) || errors.As(err, new(*AmbiguousTargetError)) {
		return
	}
	must(w.t, err)
	w.checkRoutes(a, routes)
	to := routes[0].To.Link
	next := routes[0].Chain.End.Link
	for next != to && w.parents[next] != to {
		next = w.parents[next]
	}
	if w.entries[to].Date > at.UnixMilli() || (next != to && w.entries[next].Date <= at.UnixMilli()) {
		w.t.Fatalf("%v selects index %d", at, to.Index)
	}
}

// settle lets the server catch up without faults. Its latest state must then be restorable, with its attachments.
func (w *world) settle() {
	w.ship()
	w.copyFiles()
	plan, ok := w.prune()
	if !ok {
		w.t.Fatalf("the spool is not empty: %+v", w.shipper.currentState())
	}
	if w.lastBackup.Index < plan.Start || !slices.ContainsFunc(w.backups, func(b Backup) bool {
		return b.Link == w.lastBackup && !b.IsAbandoned
	}) {
		w.backUp()
	}
	points := w.restorable(func(b Backup) bool { return b.Link == w.lastBackup })
	if !points[w.end()] {
		w.t.Fatalf("index %d is not restorable from the latest backup, at %d", w.end().Index, w.lastBackup.Index)
	}
	for _, e := range w.log[w.lastBackup.Index+1:] {
		if _, has := w.files[linkOf(e)]; has && !w.hasCopy(linkOf(e)) {
			w.t.Fatalf("the attachment of index %d has no copy", e.Index)
		}
	}
}

// rollBack reverts the data directory. The end of the abandoned branch must stay restorable when its backups expire.
func (w *world) rollBack(thenExpire bool) {
	if thenExpire {
		w.settle()
	}
	abandoned := w.end()
	w.disk.Kill()
	w.server = w.snapshot.clone()
	// A branch without segments is only a full backup, to which the rules for scheduled backups apply.
	hasSegment := slices.ContainsFunc(w.segmentNames(), func(n segmentName) bool { return n.To == abandoned })
	isFork := hasSegment && abandoned != w.end()
	w.commit(1, false) // a leader's first entry
	w.start()
	if !thenExpire || !isFork || abandoned.Index < w.end().Index {
		return
	}
	for range 3 {
		w.settle()
		w.backUp()
	}
	w.settle()
	if !w.restorable(func(Backup) bool { return true })[abandoned] {
		w.t.Fatalf("the abandoned index %d is no longer restorable", abandoned.Index)
	}
	if _, err := w.archive().Choose(Target{}); !errors.As(err, new(*AmbiguousTargetError)) {
		w.t.Fatalf("the latest point needs no choice after a rollback: %v", err)
	}
}

func (s server) clone() server {
	s.disk = s.disk.Copy()
	s.log = slices.Clone(s.log)
	return s
}

// mayCrash runs an action, and in some cases cuts the power during it.
func (w *world) mayCrash(action func()) func(*rapid.T) {
	return func(t *rapid.T) {
		w.fuse = rapid.IntRange(-20, 20).Draw(t, "fuse")
		action()
		if w.isBlown {
			w.disk.CutPower(rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "loss"), 0)))
			w.start()
		}
		w.fuse = -1
	}
}

func (w *world) actions(rollsBack bool) map[string]func(*rapid.T) {
	return map[string]func(*rapid.T){
		"commit and ship": func(t *rapid.T) {
			after := len(w.log) - 1
			w.commit(rapid.IntRange(1, 3).Draw(t, "entries"), rapid.Bool().Draw(t, "file"))
			w.capture(logtap.SeriesContinuation, after)
			w.mayCrash(w.ship)(t)
		},
		"commit in an outage": func(t *rapid.T) {
			after := len(w.log) - 1
			w.commit(2, rapid.Bool().Draw(t, "file"))
			w.capture(logtap.SeriesContinuation, after)
			w.shipper.SetDestination(nil, errOutage)
			w.mayCrash(w.ship)(t)
			w.shipper.SetDestination(w.dest, nil)
		},
		"copy attachments":  w.mayCrash(w.copyFiles),
		"spool attachments": w.mayCrash(func() { w.shipper.spoolAttachments(context.Background(), w.now) }),
		"back up":           w.mayCrash(w.backUp),
		"prune":             w.mayCrash(func() { w.prune() }),
		"gap": func(*rapid.T) {
			w.commit(3, false)
			w.compacted = len(w.log) - 2
			w.capture(logtap.SeriesStart, w.compacted)
		},
		"snapshot or roll back": func(t *rapid.T) {
			if w.snapshot != nil && rollsBack {
				w.rollBack(rapid.Bool().Draw(t, "then expire"))
				w.snapshot = nil
			} else {
				w.snapshot = new(w.server.clone())
			}
		},
		"restore an index": func(t *rapid.T) { w.checkIndex(rapid.Uint64Range(1, w.end().Index+1).Draw(t, "index")) },
		"restore a time": func(t *rapid.T) {
			w.checkTime(w.now.Add(-time.Duration(rapid.IntRange(0, 200).Draw(t, "age")) * time.Second / 2))
		},
	}
}

// Whatever crashes, gaps and rollbacks happen, a restore yields a prefix of one history, pruning loses no restorable
// point, and the server catches up. Without rollbacks, nothing remains from before the oldest full backup.
func TestShippingAndPruningProperties(t *testing.T) {
	to, keys := testKeys(t)
	rapid.Check(t, func(t *rapid.T) {
		w := &world{t: t, to: to, keys: keys, dest: newMemoryStore(), now: time.Unix(1_800_000_000, 0),
			disk: platter.New(), log: []logtap.Entry{{}},
			entries: map[Link]logtap.Entry{}, parents: map[Link]Link{}, files: map[Link]chat.File{}}
		defer func() { w.disk.Kill() }()
		w.dest.before = w.burn
		w.dest.after = w.burn
		w.commit(2, false)
		w.start()
		rollsBack := rapid.Bool().Draw(t, "rolls back")
		t.Repeat(w.actions(rollsBack))
		w.settle()
		if rollsBack {
			return
		}
		routes, err := w.archive().Choose(Target{})
		if err != nil || routes[0].To.Link != w.end() {
			t.Fatalf("the latest point is %v, %v, want index %d", routes, err, w.end().Index)
		}
		w.prune()
		w.prune() // the attachments of a subfolder are deleted after its last segment
		for _, name := range w.dest.names("") {
			index := parseNumber(path.Base(name)[:12])
			if n, is := parseSegmentName(path.Base(name)); is {
				index = n.To.Index
			}
			if index <= w.backups[0].Index || strings.HasSuffix(name, ".abandoned") {
				t.Fatalf("%s remains, although the oldest backup has index %d", name, w.backups[0].Index)
			}
		}
	})
}
