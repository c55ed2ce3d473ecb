package e2e

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/backup/objstore/bucket/buckettest"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// A real service takes an encrypted backup with a file of several parts. Once it keeps versions, commands
// and status say so.
func TestEncryptedBackupInVersionedBucket(t *testing.T) {
	tier.Nightly(t, "buckets")
	tier.Tool(t, "weed")
	a := newAlbum(t, 1)
	s3 := newSeaweed(t)
	recipient, key := newBackupKey(t)
	s3.shell("s3.bucket.versioning -name chat -enable")
	buckettest.WriteCredentials(t, a.s.Dirs[0], buckettest.BucketSecret)
	a.send(9 << 20)
	a.s.on(0, "set", "backup-recipient", recipient)
	a.restartWith("--backups", s3.url+"/backups")
	a.until(0, "so it still contains pruned backups", "status")
	says(t, cli.ExitOK, "so it still contains erased files", "files", "bucket", s3.url+"/files", "--data", a.s.Dirs[0])
	a.until(0, "so it still contains erased files", "status")
	a.restoreFromBucket(s3.url+"/backups", key)
}

// commandCost is what some runs of a command have taken.
type commandCost struct {
	wall, cpu time.Duration
	peakKiB   int
}

// measure runs parleyd. The peak of its memory comes from /proc, because rusage counts the parent's too.
func (c *commandCost) measure(b *testing.B, args ...string) {
	cmd := parleyd(args...)
	said := new(proctest.Log)
	ended := make(chan error)
	cmd.Stderr = said
	begun := time.Now()
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	statusFile := fmt.Sprintf("/proc/%d/status", cmd.Process.Pid)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case err := <-ended:
			if err != nil {
				b.Fatalf("%s: %v: %s", args, err, said)
			}
			c.wall = c.wall + time.Since(begun)
			c.cpu = c.cpu + cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
			return
		case <-time.After(20 * time.Millisecond):
			text, _ := os.ReadFile(statusFile)
			_, line, _ := strings.Cut(string(text), "VmHWM:")
			var peak int
			_, _ = fmt.Sscan(line, &peak)
			c.peakKiB = max(c.peakKiB, peak)
		}
	}
}

// filledServer runs a server with messages of 100 bytes, and files of 1 MiB.
func filledServer(b *testing.B, messages, files int) *servers {
	const people = 20
	s := cluster(b, 1)
	s.on(0, "upgrade")
	var writing sync.WaitGroup
	for i := range people {
		name := fmt.Sprint("person", i)
		p := realnettest.NewPerson(name, "", s.Addresses)
		defer p.Close()
		p.Signup(b)
		for n := range files / people {
			content := make([]byte, 1<<20)
			_, _ = rand.Read(content)
			if _, err := p.Upload(b.Context(), s.Addresses[0], uint64(n+1), "photo", content); err != nil {
				b.Fatal(err)
			}
		}
		writing.Go(func() {
			for range messages / people {
				if r, err := p.Command(
					b.Context(), chat.Send{To: name, Body: strings.Repeat("word ", 20)},
				); err != nil || r.Code != "" {
					b.Error(r.Code, err)
					return
				}
			}
		})
	}
	writing.Wait()
	return s
}

// BenchmarkEncryptedBackup runs each command in turn without and with encryption. "first" is a scheduled backup that
// copies all files, and "next" one that finds them there.
func BenchmarkEncryptedBackup(b *testing.B) {
	recipient, key := newBackupKey(b)
	for _, size := range [][2]int{{20_000, 100}, {20_000, 500}, {100_000, 100}} {
		b.Run(fmt.Sprintf("messages=%d,MiB=%d", size[0], size[1]), func(b *testing.B) {
			s := filledServer(b, size[0], size[1])
			var costs [2][4]commandCost
			for b.Loop() {
				for i, setting := range []string{"off", recipient} {
					s.on(0, "set", "backup-recipient", setting)
					dir := b.TempDir()
					create := []string{"backup", "create", "--data", s.Dirs[0]}
					if i == 1 {
						create = append(create, "--recipient", recipient)
					}
					costs[i][0].measure(b, append(create, filepath.Join(dir, "whole"))...)
					costs[i][1].measure(b, append(create, "--scheduled", filepath.Join(dir, "1.backup"))...)
					costs[i][2].measure(b, append(create, "--scheduled", filepath.Join(dir, "2.backup"))...)
					costs[i][3].measure(b, "backup", "restore", filepath.Join(dir, "2.backup"), "--identity", key,
						"--name", "n1", "--data", filepath.Join(dir, "n1"))
					_ = os.RemoveAll(dir) // or else at the end
				}
			}
			for i, name := range []string{"create", "first", "next", "restore"} {
				compare := func(plain, encrypted time.Duration) string {
					return fmt.Sprintf("%.2f s, encrypted %+.0f%%",
						plain.Seconds()/float64(b.N), 100*(encrypted.Seconds()/plain.Seconds()-1))
				}
				p := costs[0][i]
				e := costs[1][i]
				b.Logf("%-7s time %s; CPU %s; memory %d MiB, encrypted %d MiB",
					name, compare(p.wall, e.wall), compare(p.cpu, e.cpu), p.peakKiB>>10, e.peakKiB>>10)
			}
		})
	}
}
