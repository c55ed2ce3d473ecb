//go:build nightly && linux

package machinetest

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/internal/testing/tier"
	"parley/realnet/trust"
)

const powerCuts = 10

// Three servers lose their power at once, ten times, while people send and upload. All that was
// acknowledged is there afterwards.
func TestPowerCuts(t *testing.T) {
	tier.Nightly(t, "power")
	check(t, cutPowerOf(t, buildServer(t), powerCuts))
}

// The same test fails with a server that does not sync.
func TestPowerCutsFindMissingSync(t *testing.T) {
	tier.Nightly(t, "power")
	for _, bug := range []struct{ name, failure string }{
		{"unsynced-store",
			`acknowledged message|E_OTHER_HISTORY|was rolled back|restored to an earlier state|this disk had already|from an older copy`},
		{"unsynced-file", `has lost the bytes of its file|an attachment is corrupt`},
	} {
		t.Run(bug.name, func(t *testing.T) {
			err := cutPowerOf(t, buildServer(t, "-overlay", plant(t, bug.name)), 1)
			if err == nil {
				t.Fatal("the planted bug goes unnoticed")
			}
			t.Log("found:", find(t, ".*("+bug.failure+").*", err.Error()))
		})
	}
}

// cutPowerOf returns what a cluster of this program has done wrong after power cuts. Trouble before the
// first cut ends the test.
func cutPowerOf(t *testing.T, parleyd string, cuts int) error {
	m := boot(t, hardware{memoryMiB: 1024, cpus: 1, dataDisks: 3, bare: true, ownClock: true})
	c := startCrowd(t, foundOnThreeDisks(m, parleyd))
	m.run("sync") // the set-up is not under test
	for range 2 { // the first round's files may be older than that sync
		check(t, c.progress())
	}
	t.Log("people chat")
	for cut := 1; cut <= cuts; cut++ {
		m.cutPower()
		m.powerOn()
		m.run(mountThree + serve(1) + serve(2) + serve(3))
		err := awaitReady(m, 1, 2, 3)
		if err == nil {
			err = c.progress()
		}
		if err != nil {
			return fmt.Errorf("after cut %d: %w", cut, err)
		}
		t.Logf("cut %d: all three servers are back", cut)
	}
	if err := c.finish(); err != nil {
		return err
	}
	_, err := m.try("for n in 1 2 3; do parleyd verify --data /data$n/parley; done")
	return cmp.Or(err, loggedErrors(m))
}

// Each server has a file system of its own. In a shared one, its syncs would also commit the names of the
// others' files.
const mountThree = `n=0; for disk in /dev/vd[abc]; do mount -t ext4 --mkdir $disk /data$((++n)); done`

// serve returns a command that starts a server. Nothing restarts it, because that would hide a server that fails once.
func serve(n int) string {
	return fmt.Sprintf("\n(chrt --batch 0 parleyd serve --data /data%d/parley --web off --share 100 --metrics :%[1]d057 || "+
		`echo "level=ERROR exit code $?: $(tail -n 2 /run/n%[1]d.log | tr '\n' ' ')") &>/run/n%[1]d.log &`, n)
}

func foundOnThreeDisks(m *machine, parleyd string) trust.Invitation {
	m.put(parleyd, "/usr/bin/parleyd")
	m.run(mountThree)
	printed := m.run("parleyd init --auth open --login-policy multi --send-rate 0 --data /data1/parley " +
		"--advertise " + guestIP + ":1056" + serve(1))
	check(m.t, awaitReady(m, 1))
	for n := 2; n <= 3; n++ {
		m.run(fmt.Sprintf("echo '%s' | parleyd join --no-serve --data /data%d/parley --advertise %s:%[2]d056",
			find(m.t, tokenPattern, printed), n, guestIP) + serve(n))
		check(m.t, awaitReady(m, n))
	}
	m.await("parleyd members --data /data1/parley", "needs 2 of its 3 voters")
	in, err := trust.ParseInvitation(find(m.t, `parley://\S+`, m.run("parleyd invite --uses 3 --data /data1/parley")))
	check(m.t, err)
	m.t.Log("the cluster has three voters")
	return in
}

// awaitReady waits until the servers are ready. It fails if one logs an error or ends instead.
func awaitReady(m *machine, servers ...int) (failure error) {
	polls := 0
	for _, n := range servers {
		await(m.t, fmt.Sprint("server ", n), func() error {
			polls++
			if polls%10 == 0 { // reading the logs is costly
				failure = loggedErrors(m)
			}
			if failure != nil {
				return nil
			}
			_, err := get(&http.Client{Timeout: time.Minute}, fmt.Sprintf("http://%s:%d057/readyz", guestIP, n))
			return err
		})
	}
	return loggedErrors(m)
}

// loggedErrors also shows damage that a server has repaired with the others' help.
func loggedErrors(m *machine) error {
	lines := m.run("grep -E 'level=ERROR|is corrupt' /run/n?.log || true")
	if lines != "" {
		return errors.New(lines)
	}
	return nil
}

// buildServer builds parleyd with the flags of the packages.
func buildServer(t *testing.T, flags ...string) string {
	parleyd := filepath.Join(t.TempDir(), "parleyd")
	args := []string{"CGO_ENABLED=0", "GOARCH=amd64", "go", "build", "-C", repository,
		"-buildvcs=false", "-trimpath", "-tags=grpcnotrace", "-ldflags=-s -w", "-o", parleyd}
	host(t, "env", append(append(args, flags...), "./cmd/parleyd")...)
	return parleyd
}

// plant applies a patch of testdata to a copy of its file, and returns an overlay for go build.
func plant(t *testing.T, bug string) string {
	patch, err := filepath.Abs(filepath.Join("testdata", bug+".patch"))
	check(t, err)
	return strings.TrimSpace(host(t, "go", "run", "-C", repository, "./cmd/parleysim", "overlay", patch, t.TempDir()))
}
