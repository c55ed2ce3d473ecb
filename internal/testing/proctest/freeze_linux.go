package proctest

import (
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"parley/internal/testing/tier"
)

// LoopDisk is a new ext4 file system that a test can freeze.
type LoopDisk struct {
	t   *testing.T
	dir string
}

// NewLoopDisk mounts a sparse 2 GiB image until the test ends.
func NewLoopDisk(t *testing.T) LoopDisk {
	t.Helper()
	tier.Tool(t, "fsfreeze")
	image := filepath.Join(t.TempDir(), "image")
	dir := t.TempDir()
	const script = `truncate -s 2G "$0" && mkfs.ext4 -q "$0" && mount -o loop,noinit_itable "$0" "$1"`
	if out, err := exec.Command("sh", "-c", script, image, dir).CombinedOutput(); err != nil {
		tier.Lacks(t, "root, mkfs.ext4 and a loop device: %v %s", err, out)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	return LoopDisk{t, dir}
}

// Dir returns the mount point.
func (d LoopDisk) Dir() string { return d.dir }

// Freeze blocks all writes until thaw is called. A separate process thaws the file system if this process exits, or
// after 45 s in case this process hangs. The test then fails.
func (d LoopDisk) Freeze() (thaw func()) {
	d.t.Helper()
	const script = `trap 'fsfreeze -u "$0"' EXIT; fsfreeze -f "$0" && echo && read -t 45`
	cmd := exec.Command("bash", "-c", script, d.dir)
	in, err := cmd.StdinPipe()
	d.must(err)
	out, err := cmd.StdoutPipe()
	d.must(err)
	d.must(cmd.Start())
	thaw = sync.OnceFunc(func() {
		_, _ = in.Write([]byte("\n")) // Wait reports an early exit
		if err := cmd.Wait(); err != nil {
			d.t.Errorf("the test was blocked until the file system thawed automatically: %v", err)
		}
	})
	d.t.Cleanup(thaw)
	_, err = out.Read(make([]byte, 1))
	d.must(err)
	return thaw
}

func (d LoopDisk) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatalf("freeze %s: %v", d.dir, err)
	}
}
