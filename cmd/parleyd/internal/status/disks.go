package status

import (
	"fmt"
	"io"
	"time"
)

// A stalled disk counts as a problem, because its server can't serve requests. A slow disk doesn't, but administrators
// are still warned about it.

func (m *MemberView) isStalled() bool { return m.StalledMs > 0 }

func (m *MemberView) stallText() string {
	stalled := (time.Duration(m.StalledMs) * time.Millisecond).Round(time.Second)
	return fmt.Sprintf("%s is stalled because its disk has not responded for %v. Check the disk (see dmesg); the server resumes automatically",
		m.ID, stalled)
}

func (m *MemberView) slowDiskText() string {
	return fmt.Sprintf("The disk of %s is slow (up to %.1f s per sync), which may delay messages. Check the disk and other programs that use it.",
		m.ID, float64(m.FsyncUs)/1e6)
}

func (v *View) printSlowDisks(w io.Writer) {
	for _, m := range v.Members {
		m.printSlowDisk(w)
	}
}

func (m *MemberView) printSlowDisk(w io.Writer) {
	if m.SlowDisk && !m.isStalled() {
		fmt.Fprintln(w, m.slowDiskText())
	}
}
