package e2e

import (
	"archive/zip"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"parley/cmd/parleyd/internal/cli"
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
