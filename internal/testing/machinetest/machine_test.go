//go:build nightly && linux

package machinetest

import (
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// The machine takes the first address of .ci/isolate. The others stay with the host, which is its gateway
// and leads nowhere.
const (
	guestIP = "10.0.0.1"
	hostIP  = "10.0.0.9"
)

var hold = flag.Bool("hold", false, "keep the machine of a failed test running, until you end its qemu")

type hardware struct {
	memoryMiB, cpus int
	dataDisks       int  // empty ext4 file systems on /dev/vda, /dev/vdb and so on
	bare            bool // only sshd runs, without systemd, so the boot is short

	// ownClock makes the machine's time follow its instructions while it is busy. So emulation causes no timeouts among
	// its servers, and their heartbeats leave time for work. The clock falls behind that of the host.
	ownClock bool
}

// cheapToEmulate turns off hardening and fine timers. Each switch between processes empties qemu's caches. With fixed
// addresses, qemu translates a library once for all processes.
const cheapToEmulate = "mitigations=off norandmaps init_on_alloc=0 randomize_kstack_offset=0 lsm=capability audit=0 " +
	"cryptomgr.notests transparent_hugepage=never highres=off preempt=none nowatchdog no_timer_check tsc=reliable"

func (h hardware) kernelFlags() string {
	flags := "root=/dev/nvme0n1 rootwait rw init=/usr/sbin/start console=ttyS0 quiet panic=-1 " + cheapToEmulate
	if h.bare {
		flags += " bare=yes"
	}
	return flags
}

// machine is Debian under qemu, on a copy of the disk of .ci/debian-disk. Only one runs at a time.
type machine struct {
	t     *testing.T
	args  []string // of qemu
	qemu  *proctest.Process
	users map[string]*ssh.Client // who has signed in since the boot
}

// boot starts a new machine, which runs until the test ends.
func boot(t *testing.T, h hardware) *machine {
	plugIn(t)
	m := &machine{t: t, args: []string{
		"-nodefaults", "-display", "none", "-serial", "stdio", "-no-reboot",
		"-accel", "tcg", "-cpu", "Nehalem,+rdrand", // newer vector instructions are slow to emulate
		"-m", fmt.Sprint(h.memoryMiB), "-smp", fmt.Sprint(h.cpus),
		"-kernel", provided(t, "PARLEY_DISK", "kernel"),
		"-append", h.kernelFlags(),
		"-netdev", "tap,id=lan,ifname=machine,script=no,downscript=no", "-device", "virtio-net-pci,netdev=lan,romfile=",
	}}
	if h.ownClock {
		m.args = append(m.args, "-icount", "shift=1")
	}
	dir := t.TempDir()
	system := filepath.Join(dir, "system")
	host(t, tier.Tool(t, "qemu-img"), "create", "-f", "qcow2", "-F", "raw", "-b",
		provided(t, "PARLEY_DISK", "disk"), system)
	m.attach(system, "qcow2", "nvme") // the only one of its kind, so its name is certain
	for i := range h.dataDisks {
		disk := filepath.Join(dir, fmt.Sprint("data", i+1))
		host(t, "mke2fs", "-t", "ext4", "-E", "lazy_itable_init=0", disk, "4G")
		m.attach(disk, "raw", "virtio-blk-pci")
	}
	m.powerOn()
	return m
}

// plugIn gives the machine its link and its address.
func plugIn(t *testing.T) {
	network, err := os.Readlink("/proc/self/ns/net")
	if err != nil || network != os.Getenv("PARLEY_ISOLATED") {
		tier.Lacks(t, "a network of its own: run it through .ci/isolate")
	}
	host(t, "ip", "address", "delete", guestIP+"/24", "dev", "lan")
	host(t, "ip", "tuntap", "add", "machine", "mode", "tap")
	t.Cleanup(func() {
		host(t, "ip", "link", "delete", "machine")
		host(t, "ip", "address", "add", guestIP+"/24", "dev", "lan")
	})
	host(t, "ip", "link", "set", "machine", "up")
	host(t, "ip", "route", "add", guestIP, "dev", "machine", "src", hostIP)
}

// attach adds a disk. The host need not sync its file, because the host's cache outlives qemu.
func (m *machine) attach(file, format, device string) {
	id := filepath.Base(file)
	m.args = append(m.args, "-drive", fmt.Sprintf("if=none,id=%s,file=%s,format=%s,cache=unsafe", id, file, format),
		"-device", fmt.Sprintf("%s,drive=%s,serial=%[2]s", device, id))
}

func (m *machine) powerOn() {
	m.t.Helper()
	m.users = map[string]*ssh.Client{}
	m.qemu = proctest.StartAfter(m.t, m.qemu, exec.Command(tier.Tool(m.t, "qemu-system-x86_64"), m.args...))
	m.t.Cleanup(m.explainFailure) // before that of the process
	await(m.t, "the machine to boot", func() error {
		if !m.qemu.Running() {
			m.t.Fatal("qemu has ended")
		}
		_, err := m.signIn("root")
		return err
	})
	m.t.Log("the machine has booted")
}

func (m *machine) explainFailure() {
	if !m.t.Failed() || !m.qemu.Running() {
		return
	}
	journal, _ := m.try("journalctl --boot --lines=60 --no-hostname; tail -n 20 /run/*.log")
	m.t.Logf("the end of the machine's journal:\n%s", journal)
	if *hold {
		m.t.Log("the machine is held")
	}
	for *hold && m.qemu.Running() {
		<-time.After(time.Second)
	}
}

// cutPower ends the machine at once. What its kernel has not written to a disk is lost, and no connection is closed.
func (m *machine) cutPower() {
	m.qemu.Kill()
	m.signOut()
}

// reboot shuts the machine down in order, and starts it again.
func (m *machine) reboot() {
	m.t.Helper()
	_, _ = m.try("systemctl reboot") // the connection may end before the answer
	m.signOut()
	m.qemu.Wait()
	m.powerOn()
}

func (m *machine) signIn(user string) (_ *ssh.Client, err error) {
	if m.users[user] != nil {
		return m.users[user], nil
	}
	// Nobody else is in this network. Of the ciphers, this one is the fastest under emulation.
	config := &ssh.ClientConfig{User: user, HostKeyCallback: ssh.InsecureIgnoreHostKey(), Timeout: time.Second}
	config.Ciphers = []string{ssh.CipherChaCha20Poly1305}
	c, err := ssh.Dial("tcp", net.JoinHostPort(guestIP, "22"), config)
	if err == nil {
		m.users[user] = c
	}
	return c, err
}

func (m *machine) signOut() {
	for _, c := range m.users {
		_ = c.Close() // the other side may be gone
	}
	clear(m.users)
}

// tryAs runs a script in the user's home until a command fails. It returns standard output and standard error together.
func (m *machine) tryAs(user, script string, input io.Reader) (string, error) {
	c, err := m.signIn(user)
	if err != nil {
		return "", err
	}
	watchdog := time.AfterFunc(patience, func() { _ = c.Close() })
	defer watchdog.Stop()
	session, err := c.NewSession()
	if err != nil {
		return "", err
	}
	defer session.Close()
	session.Stdin = input
	out, err := session.CombinedOutput("set -e\n" + script)
	if err != nil {
		err = fmt.Errorf("%s$ %s\n%s%w", user, script, out, err)
	}
	return string(out), err
}

func (m *machine) try(script string) (string, error) { return m.tryAs("root", script, nil) }

// run runs a script as root. It must succeed.
func (m *machine) run(script string) string {
	m.t.Helper()
	out, err := m.try(script)
	check(m.t, err)
	return out
}

// enter runs a command as ada, who reads the manual and may use sudo. It must succeed, and print all texts.
func (m *machine) enter(command string, texts ...string) string {
	m.t.Helper()
	began := time.Now()
	out, err := m.tryAs("ada", command, nil)
	check(m.t, err)
	m.t.Logf("$ %s (%v)", command, time.Since(began).Round(time.Second))
	check(m.t, contains(out, texts...))
	return out
}

// await repeats a script as root, until it succeeds and prints all texts.
func (m *machine) await(script string, texts ...string) string {
	m.t.Helper()
	return m.awaitAs("root", script, texts...)
}

func (m *machine) awaitAs(user, script string, texts ...string) (out string) {
	m.t.Helper()
	var took time.Duration
	await(m.t, script, func() (err error) {
		<-time.After(min(2*took, 20*time.Second)) // asking must leave the machine time to work
		began := time.Now()
		out, err = m.tryAs(user, script, nil)
		took = time.Since(began)
		if err != nil {
			return err
		}
		return contains(out, texts...)
	})
	return out
}

func contains(out string, texts ...string) error {
	for _, text := range texts {
		if !strings.Contains(out, text) {
			return fmt.Errorf("there is no %q in:\n%s", text, out)
		}
	}
	return nil
}

// put copies a file of the host into the machine, with its mode.
func (m *machine) put(file, path string) {
	m.t.Helper()
	f, err := os.Open(file)
	check(m.t, err)
	defer f.Close()
	info, err := f.Stat()
	check(m.t, err)
	_, err = m.tryAs("root", fmt.Sprintf("install -D -m %o /dev/stdin %q", info.Mode().Perm(), path), f)
	check(m.t, err)
}

// download puts a file into ada's home.
func (m *machine) download(file string) { m.put(file, "/home/ada/"+filepath.Base(file)) }
