package realnet

import (
	"runtime"
	"sync"
	"time"

	"parley/core/replica"
	"parley/core/store"
)

// storeKeeper is the one goroutine that writes to the store.
type storeKeeper struct {
	server *Server
	saves  chan store.Save // cap 1, and never more than one is out
	done   sync.WaitGroup
}

func newStoreKeeper(s *Server) *storeKeeper {
	k := &storeKeeper{server: s, saves: make(chan store.Save, 1)}
	k.done.Go(k.run)
	return k
}

func (k *storeKeeper) run() {
	for save := range k.saves {
		// What was sent in the same step is to leave first: a save keeps a processor for long. gRPC's writers wait for their
		// turn twice, since they yield once to find more to write.
		runtime.Gosched()
		runtime.Gosched()
		begin := time.Now()
		k.server.files.Throttle.Saving(k.server.now())
		saved, err := k.server.store.Save(save)
		k.server.files.Throttle.Saved(k.server.now())
		in, stop := replica.SaveAnswer(&save, saved, err)
		if stop != nil {
			k.server.stop(stop)
			return // nothing is saved after a failure
		}
		k.server.lives.saved(&save)
		k.server.index.Saved(&save)
		if save.Release {
			k.server.log.Info("deleted the copy from before the repair, because a majority of the servers has all data")
		}
		took := time.Since(begin)
		if save.Install == nil {
			k.server.pauses.Note("a disk write", took)
		}
		if save.Install != nil || !k.server.space.ample() {
			k.server.lookAtDisk(false) // before the machine takes more
		}
		k.server.post(happening{input: in, took: took})
	}
}

// close waits for the save that is out.
func (k *storeKeeper) close() {
	close(k.saves)
	k.done.Wait()
}

// storeWorkers are goroutines that have the store do other things than save, beside the keeper. Their queue
// has no bound of its own: the machine lets reads have their turns, and asks for little at a time.
type storeWorkers struct {
	server *Server
	done   sync.WaitGroup

	mu     sync.Mutex // of the queue: a channel would have a bound, and the loop must not wait
	more   *sync.Cond
	queue  []storeJob
	closed bool
}

// storeJob gives what its answer comes to; no input: nobody asked.
type storeJob func() (replica.Input, *replica.Stop)

const readWorkers = 2

func newStoreWorkers(s *Server, n int) *storeWorkers {
	w := &storeWorkers{server: s}
	w.more = sync.NewCond(&w.mu)
	for range n {
		w.done.Go(w.run)
	}
	return w
}

func (w *storeWorkers) put(job storeJob) {
	w.mu.Lock()
	w.queue = append(w.queue, job)
	w.mu.Unlock()
	w.more.Signal()
}

func (w *storeWorkers) next() (storeJob, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.queue) == 0 && !w.closed {
		w.more.Wait()
	}
	if w.closed {
		return nil, false
	}
	job := w.queue[0]
	w.queue[0] = nil
	w.queue = w.queue[1:]
	return job, true
}

func (w *storeWorkers) run() {
	for {
		job, ok := w.next()
		if !ok {
			return
		}
		in, stop := job()
		if stop != nil {
			w.server.stop(stop)
			return
		}
		if in != nil {
			w.server.post(happening{input: in})
		}
	}
}

// leave drops what is queued: nobody waits for it any more.
func (w *storeWorkers) leave() {
	w.mu.Lock()
	w.closed = true
	w.mu.Unlock()
	w.more.Broadcast()
}

// close also waits for what is being done.
func (w *storeWorkers) close() {
	w.leave()
	w.done.Wait()
}

func (s *Server) fetch(f *replica.Fetch) (replica.Input, *replica.Stop) {
	defer s.guests.freshness.Reading(s.now())()
	rows, err := s.store.Rows(f.Ranges)
	return replica.FetchAnswer(f, rows, err)
}
