package e2e

import (
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/slacktest"
	"parley/realnet/realnettest"
)

// BenchmarkImportLargeTeam imports an export with as many channels as users into a single server.
func BenchmarkImportLargeTeam(b *testing.B) {
	for _, size := range []int{1000, 10_000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			export := writeLargeTeam(b, size)
			for b.Loop() {
				b.StopTimer()
				dir := cluster(b, 1).Dirs[0]
				realnettest.Until(b, "the limit is raised", func() bool {
					code, _, _ := outcome(b, "set", "max-members", fmt.Sprint(size), "--data", dir)
					return code == cli.ExitOK
				})
				b.StartTimer()
				if code, _, stderr := outcome(b, "import", "slack", export, "--yes", "--data", dir); code != cli.ExitOK {
					b.Fatalf("exit %d: %s", code, stderr)
				}
			}
		})
	}
}

var importPosts = flag.Int("import-posts", 50_000, "the number of messages for BenchmarkImportProducts")

// BenchmarkImportProducts imports a Slack export and a Mattermost export with the same number of messages, each into a
// new server. It also reports the importer's CPU time and, on Linux, its peak memory.
func BenchmarkImportProducts(b *testing.B) {
	for _, product := range []struct {
		name  string
		write func(string, int) (slacktest.Counts, error)
		flags []string
	}{{"slack", slacktest.WriteFile, []string{"--skip-files"}}, {"mattermost", slacktest.WriteMattermost, nil}} {
		b.Run(product.name, func(b *testing.B) {
			export := filepath.Join(b.TempDir(), "export.zip")
			counts, err := product.write(export, *importPosts)
			if err != nil {
				b.Fatal(err)
			}
			for b.Loop() {
				b.StopTimer()
				servers := cluster(b, 1)
				servers.leader()
				cmd := parleyd(append([]string{"import", product.name, export, "--json", "--data", servers.Dirs[0]},
					product.flags...)...)
				b.StartTimer()
				if got := measureImport(b, cmd); got != counts.Messages {
					b.Fatalf("%d of %d messages were imported", got, counts.Messages)
				}
			}
		})
	}
}

// measureImport runs an import, reports its use of resources, and returns the number of imported messages.
func measureImport(b *testing.B, cmd *exec.Cmd) int {
	b.Helper()
	var stdout, stderr bytes.Buffer
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	// Sample the peak, because the value in the exit status would include this process's memory.
	peakMB := 0.0
	for samples := time.Tick(20 * time.Millisecond); len(exited) == 0; <-samples {
		peakMB = max(peakMB, gauge.PeakMB(cmd.Process.Pid))
	}
	var report struct{ Imported int }
	if err := cmp.Or(<-exited, json.Unmarshal(stdout.Bytes(), &report)); err != nil {
		b.Fatalf("%v: %s", err, &stderr)
	}
	b.ReportMetric((cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(), "cpu-s")
	b.ReportMetric(peakMB, "peak-MB")
	return report.Imported
}

// writeLargeTeam writes an export with size users and channels, and returns its path. Everyone is in #general, the other
// channels have five members, and each channel has one message.
func writeLargeTeam(b *testing.B, size int) string {
	b.Helper()
	type object = map[string]any
	path := filepath.Join(b.TempDir(), "export.zip")
	file, err := os.Create(path)
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()
	archive := zip.NewWriter(file)
	add := func(name string, records []object) {
		w, err := archive.Create(name)
		if err == nil {
			err = json.NewEncoder(w).Encode(records)
		}
		if err != nil {
			b.Fatal(err)
		}
	}
	var ids []string
	var users, channels []object
	for i := range size {
		ids = append(ids, fmt.Sprint("U", i))
		users = append(users, object{"id": ids[i], "team_id": "T1", "name": fmt.Sprint("user", i)})
	}
	for i := range size {
		name := fmt.Sprint("room", i)
		members := ids[min(i, size-5):][:5]
		if i == 0 {
			name = "general"
			members = ids
		}
		channels = append(channels, object{"id": fmt.Sprint("C", i), "name": name, "is_general": i == 0, "members": members})
		add(name+"/2020-09-13.json", []object{{"user": ids[i], "ts": fmt.Sprint(1600000000+i, ".000100"), "text": "hello"}})
	}
	add("users.json", users)
	add("channels.json", channels)
	if err := archive.Close(); err != nil {
		b.Fatal(err)
	}
	return path
}
