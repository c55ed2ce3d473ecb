package load

import "time"

// timeSlice is how long Go lets a goroutine run while others are waiting.
const timeSlice = 10 * time.Millisecond

// scheduler shares a server's processors among its goroutines much as Go does, in FIFO order and without priorities. A
// goroutine that wakes another and then blocks passes the rest of its time slice to that goroutine.
type scheduler struct {
	after    func(time.Duration, func())
	idle     int // number of idle processors
	runnable []*goroutine
	busy     time.Duration // total busy time of all processors
}

// goroutine runs its jobs in order.
type goroutine struct {
	jobs   []cpuJob
	active bool // it is running or runnable
}

// cpuJob occupies a processor for the time left, and then calls done.
type cpuJob struct {
	left time.Duration
	done func()
}

func (s *scheduler) add(g *goroutine, cost time.Duration, done func()) {
	g.jobs = append(g.jobs, cpuJob{cost, done})
	switch {
	case g.active:
	case s.idle > 0:
		s.idle--
		s.run(g, timeSlice)
	default:
		s.runnable = append(s.runnable, g)
	}
	g.active = true
}

// run runs the first job of g on a processor, for at most the given time slice.
func (s *scheduler) run(g *goroutine, slice time.Duration) {
	took := min(g.jobs[0].left, slice)
	s.after(took, func() {
		waiting := len(s.runnable)
		s.busy += took
		g.jobs[0].left -= took
		if first := g.jobs[0]; first.left == 0 {
			g.jobs = g.jobs[1:]
			first.done()
		}
		s.runNext(g, slice-took, len(s.runnable) > waiting)
	})
}

// runNext chooses the next goroutine for the processor on which g has been running.
func (s *scheduler) runNext(g *goroutine, slice time.Duration, wokeAnother bool) {
	g.active = len(g.jobs) > 0
	if g.active && slice > 0 {
		s.run(g, slice)
		return
	}
	if g.active {
		s.runnable = append(s.runnable, g)
	}
	switch last := len(s.runnable) - 1; {
	case last < 0:
		s.idle++
	case wokeAnother && slice > 0:
		s.run(s.runnable[last], slice)
		s.runnable = s.runnable[:last]
	default:
		s.run(s.runnable[0], timeSlice)
		s.runnable = s.runnable[1:]
	}
}
