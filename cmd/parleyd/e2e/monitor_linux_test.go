package e2e

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/monitor"
	"parley/realnet/realnettest"
	"parley/realnet/wire"
)

func wantNil(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Backups come by themselves, and only this server's oldest go. A failure shows in status.
func TestBackupSchedule(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 1)
	dir := filepath.Join(t.TempDir(), "backups")
	wantNil(t, os.WriteFile(dir, nil, 0o600))
	s.Launch(0, parleyd("serve", "--data", s.Dirs[0], "--backups", dir, "--backup-every", "1s", "--backup-keep", "2"))
	s.AwaitText(0, "the backup has failed")
	s.leader()
	says(t, cli.ExitNo, "not a directory", "status", "--data", s.Dirs[0])
	wantNil(t, os.Remove(dir))
	s.AwaitText(0, "backup created")
	other := filepath.Join(dir, "parley-00000000-n1-20200101T000000Z.backup")
	wantNil(t, os.WriteFile(other, nil, 0o600))
	var made [][]string
	realnettest.Until(t, "three backups", func() bool {
		made = regexp.MustCompile(`verified" file=(\S+)`).FindAllStringSubmatch(s.Servers[0].Log.String(), -1)
		return len(made) >= 3
	})
	says(t, cli.ExitOK, "The latest backup of n1 is", "status", "--data", s.Dirs[0])
	s.Signal(0, syscall.SIGTERM)
	s.Wait(0)
	left, _ := filepath.Glob(filepath.Join(dir, "parley-*"))
	if len(left) < 3 || left[0] != other || left[1] == made[0][1] {
		t.Fatalf("made %q, left are %q", made, left)
	}
	says(t, cli.ExitOK, "", "backup", "verify", left[2])
}

// startPrometheus runs the files of docs/monitoring with short times. It gives a way to wait until a query has results.
func startPrometheus(t *testing.T, targets []string) (await func(query string)) {
	dir := t.TempDir()
	address := realnettest.FreeAddresses(t, 1)[0]
	for _, name := range []string{"prometheus.yml", "alerts.yml"} {
		text, err := os.ReadFile("../../../docs/monitoring/" + name)
		wantNil(t, err)
		quick := regexp.MustCompile(`(for|_interval): \w+`).ReplaceAllString(string(text), "$1: 500ms")
		wantNil(t, os.WriteFile(filepath.Join(dir, name),
			[]byte(strings.Replace(quick, "127.0.0.1:2057", strings.Join(targets, `","`), 1)), 0o600))
	}
	cmd := exec.Command(tier.Tool(t, "prometheus"), "--web.listen-address", address, "--log.level", "error",
		"--config.file", "prometheus.yml", "--storage.tsdb.path", "data")
	cmd.Dir = dir
	proctest.Start(t, cmd)
	return func(query string) {
		t.Helper()
		realnettest.Until(t, query, func() bool {
			r, err := http.Get("http://" + address + "/api/v1/query?query=" + url.QueryEscape(query))
			if err != nil {
				return false
			}
			defer r.Body.Close()
			var answer struct{ Data struct{ Result []any } }
			return json.NewDecoder(r.Body).Decode(&answer) == nil && len(answer.Data.Result) > 0
		})
	}
}

// In a real Prometheus each query of the dashboard has data, a sound cluster has no alert, and alerts fire when they
// are caused. TestAlertRules in realnet/monitor has every alert, with its real times.
func TestAlerts(t *testing.T) {
	tier.Nightly(t, "alerts")
	small := t.TempDir()
	backups := filepath.Join(t.TempDir(), "backups")
	mounted := syscall.Mount("tmpfs", small, "tmpfs", 0, "size=256m")
	t.Cleanup(func() { _ = syscall.Unmount(small, syscall.MNT_DETACH) })
	s := found(t, 3)
	metrics := realnettest.FreeAddresses(t, 3)
	start := func(i int, flags ...string) {
		s.Launch(i, parleyd(append([]string{"serve", "--data", s.Dirs[i], "--metrics", metrics[i]}, flags...)...))
	}
	start(0, "--backups", backups, "--backup-every", "2s")
	start(1)
	start(2)
	// A real server with a domain would ask a resolver, so a fourth target has only a status.
	var certificate atomic.Pointer[wire.CertificateStatus]
	certify := func(daysLeft int, failure string) {
		end := time.Now().AddDate(0, 0, daysLeft)
		certificate.Store(&wire.CertificateStatus{Name: "chat.test", NotBeforeMs: end.AddDate(0, 0, -90).UnixMilli(),
			NotAfterMs: end.UnixMilli(), Error: failure})
	}
	certify(20, "")
	var stalledMs atomic.Int64
	var files atomic.Pointer[wire.FileStatus] // a real server would have to lack files for a minute
	var pushFailsMs atomic.Int64              // and to fail for ten
	var purgeWaitsMs atomic.Int64             // or to hold erased data for ten
	fourth := httptest.NewServer(monitor.Handler(func(context.Context) (*wire.StatusReply, error) {
		return &wire.StatusReply{
			Leader: 1, Role: wire.Role_ROLE_LEADER, Free: 1 << 40, Files: files.Load(),
			Certificates: []*wire.CertificateStatus{certificate.Load()},
			Domain: &wire.DomainStatus{
				OldNames: []*wire.OldName{{Name: "old.test", Urgent: certificate.Load().GetError() != ""}},
			},
			WebPush: &wire.WebPushStatus{
				Services: []*wire.PushServiceStatus{{Name: "push.test", FailingForMs: pushFailsMs.Load()}},
			},
			Erasure: &wire.ErasureStatus{WaitingMs: purgeWaitsMs.Load()}, StalledMs: stalledMs.Load(),
		}, nil
	}, false))
	defer fourth.Close()
	await := startPrometheus(t, append(metrics, fourth.Listener.Addr().String()))
	fires := func(alert string) {
		t.Helper()
		await(`ALERTS{alertstate="firing",alertname="Parley` + alert + `"}`)
		t.Log(alert, "fires")
	}

	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	text, err := os.ReadFile("../../../docs/monitoring/dashboard.json")
	wantNil(t, err)
	wantNil(t, json.Unmarshal(text, &dashboard))
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			await(target.Expr)
		}
	}
	t.Log(len(dashboard.Panels), "panels have data")
	await(`sum(parley_ready) == 4 and absent(ALERTS)`)

	await(`count(parley_save_duration_seconds_bucket{le=~"1|1.0"} > 0) == 3`)

	stalledMs.Store(25_000)
	fires("DiskStalled")
	certify(13, "the CA rejected the request")
	files.Store(&wire.FileStatus{Scanned: true, LackingForMs: 61_000, Lost: &wire.FileCount{Files: 1}, NoRoom: true,
		BucketError: "access is denied",
		DiskLow:     true, DiskAway: true, Quota: 10, All: &wire.FileCount{Bytes: 9}})
	pushFailsMs.Store(601_000)
	purgeWaitsMs.Store(601_000)
	fires("CertificateNotRenewed")
	fires("CertificateEnds")
	for _, alert := range []string{"FilesLacking", "FilesLost", "NoRoomForFiles", "BucketFails",
		"PushServiceFails", "ErasureOverdue",
		"FilesDiskFillsUp", "FilesDiskFails", "FileQuotaFillsUp", "OldNameInUse"} {
		fires(alert)
	}

	realnettest.Until(t, "a file in the way", func() bool {
		return os.RemoveAll(backups) == nil && os.WriteFile(backups, nil, 0o600) == nil
	})
	fires("BackupMissing")
	s.Signal(2, syscall.SIGTERM)
	s.Wait(2)
	fires("ServerDown")
	s.on(2, "condemn")
	s.Kill(1)
	fires("NoLeader")
	s.Kill(0)
	copyTree(t, s.Dirs[2], filepath.Join(small, "n3"))
	s.Dirs[2] = filepath.Join(small, "n3")
	start(2)
	fires("DataDamaged")
	if mounted != nil {
		tier.Lacks(t, "root, to mount a small disk for DiskFillsUp: %v", mounted)
	}
	fires("DiskFillsUp")
}
