package raft

import "time"

// How long silence means that somebody is gone, or a disk hangs: the election timeout, where nothing is slow. A
// machine that has little CPU, or a busy disk, is late again and again, and so are its peers. To change leaders
// helps nobody there: each change costs more than was waited for. So whoever was slow lately, and came all the
// same, is waited for three times as long.

// pace is how long something took lately that should take no time: the longest in this window and in the one before.
type pace struct {
	longest, before time.Duration
	since           time.Duration // this window began
}

const (
	paceWindow   = 20 // election timeouts
	mostPatience = 8  // election timeouts
)

// note takes a wait that is over.
func (m *Machine) note(p *pace, took time.Duration) {
	if m.now-p.since >= paceWindow*m.cfg.Base {
		*p = pace{before: m.lately(p), since: m.now}
	}
	p.longest = max(p.longest, took)
}

// noteSilence is note for who was not heard, and is again. Who was silent for longer than anybody is waited for was
// away, not slow: to wait longer would not have helped, and would now cost a second if the leader died.
func (m *Machine) noteSilence(took time.Duration) {
	if took < mostPatience*m.cfg.Base {
		m.note(&m.silence, took)
	}
}

// lately is the longest wait of those that still count.
func (m *Machine) lately(p *pace) time.Duration {
	switch age := m.now - p.since; {
	case age >= 2*paceWindow*m.cfg.Base:
		return 0
	case age >= paceWindow*m.cfg.Base:
		return p.longest
	}
	return max(p.longest, p.before)
}

// timing notes how long a leader's entries take to be committed, one Save at a time.
type timing struct {
	entry Index // the last one in that Save; 0: none is being timed
	since time.Duration
}

// timeCommit begins with the Save that has just left.
func (m *Machine) timeCommit() {
	if t := &m.leading.timing; m.role == Leader && t.entry == 0 && m.disk.written > m.hard.Commit {
		*t = timing{m.disk.written, m.now}
	}
}

func (m *Machine) commitTimed() {
	if t := &m.leading.timing; t.entry != 0 && m.hard.Commit >= t.entry {
		m.note(&m.commits, m.now-t.since)
		*t = timing{}
	}
}

// diskPatience is how long to wait for the disk. A leader compares it with what a quorum takes for the same
// entries: if all are slow it waits, if the others are quick one of them leads better.
func (m *Machine) diskPatience() time.Duration {
	if m.role == Leader && m.lately(&m.commits) > 0 {
		return m.patience(&m.commits)
	}
	return m.patience(&m.disk.pace)
}

// hungAt is when the Save that is out counts as hung.
func (m *Machine) hungAt() time.Duration {
	if m.role == Leader {
		return max(m.disk.since+max(m.diskPatience(), m.cfg.SlowSave), m.firstOutpacedAt())
	}
	return m.disk.since + m.diskPatience()
}

// quorumPatience is how long a leader goes on without hearing a quorum.
func (m *Machine) quorumPatience() time.Duration {
	if m.noSpare {
		return max(mostPatience*m.cfg.Base, m.grownQuorumWait())
	}
	return max(m.patience(&m.silence), m.grownQuorumWait(), m.slowDiskQuorumWait())
}

// patience is how long to wait now.
func (m *Machine) patience(p *pace) time.Duration {
	return min(max(m.cfg.Base, 3*m.lately(p)), mostPatience*m.cfg.Base)
}
