package realnet_test

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// Three servers of 0.2 were killed with a text that was edited away, and one that was taken back. The upgrade
// removes both from their files, except for the copy of the old data, which the status reports.
func TestUpgradeErasesReplacedTexts(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	if out, err := exec.Command(
		"tar", "-xzof", "../internal/testing/released/testdata/1dd9770/data.tar.gz", "-C", dir,
	).CombinedOutput(); err != nil {
		t.Fatalf("tar: %v\n%s", err, out)
	}
	dirs := []string{filepath.Join(dir, "n1"), filepath.Join(dir, "n2"), filepath.Join(dir, "n4")}
	holders := func(text string) (paths []string) {
		for _, dir := range dirs {
			for path, data := range readTree(dir) {
				if bytes.Contains(data, []byte(text)) && !strings.HasPrefix(path, "before-upgrade-") {
					paths = append(paths, filepath.Base(dir)+"/"+path)
				}
			}
		}
		slices.Sort(paths)
		return paths
	}
	replaced := []string{"and a tpyo", "taken back"}
	for _, text := range replaced {
		t.Logf("before, %q is in %v", text, holders(text))
		if len(holders(text)) < len(dirs) {
			t.Fatal("not each server has it")
		}
	}

	bob := serveReleased(t, dirs, filepath.Join(dir, "home-bob", "default"))
	readAll := func() (all []chat.Message) {
		for _, q := range []replica.History{{With: "#ops"}, {With: "#secret"}, {With: "ada"}, {Conversation: 25}} {
			q.Limit = 100
			r, err := bob.Ask(patient(t), q, false)
			if err != nil || r.Thread == nil {
				t.Fatalf("%+v: %s, %v", q, r.Code, err)
			}
			all = append(all, r.Thread.Messages...)
		}
		return all
	}
	before := readAll()
	realnettest.Until(t, "the purges", func() bool {
		return !slices.ContainsFunc(bob.statuses(t), func(st *wire.StatusReply) bool {
			return st.GetLevel() < uint32(chat.FloorLevel) || !isPurged(st, 0) ||
				len(st.GetErasure().GetOldDirectories()) != 1
		})
	})
	for _, text := range append(replaced, "tpyo") {
		t.Logf("after, %q is in %v", text, holders(text))
		if len(holders(text)) > 0 {
			t.Error("it is still there")
		}
	}
	after := readAll()
	if len(before) < 20 || fmt.Sprint(before) != fmt.Sprint(after) {
		t.Errorf("before the purges bob read\n%v\nand now\n%v", before, after)
	}
	realnettest.Until(t, "the edited message in a search", func() bool {
		r, _ := bob.Ask(patient(t), replica.Search{Words: "typo"}, false)
		return r.Found != nil && len(r.Found.Hits) == 1
	})
}

// releasedPerson is a device of the released cluster.
type releasedPerson struct {
	*client.Client
	keys      trust.ClusterKeys
	addresses []string
}

func (p releasedPerson) statuses(t *testing.T) (list []*wire.StatusReply) {
	for _, address := range p.addresses {
		st, _ := p.keys.AskStatus(patient(t), address) // no answer is an answer here
		list = append(list, st)
	}
	return list
}

// serveReleased runs the stored servers of 0.2 until the test ends, and connects with a stored profile.
func serveReleased(t *testing.T, dirs []string, profile string) (p releasedPerson) {
	realnettest.Until(t, "the ports of the stored servers", func() bool { // package released takes the same lock
		lock, err := net.Listen("tcp", "127.0.0.1:26110")
		if err == nil {
			t.Cleanup(func() { lock.Close() })
		}
		return err == nil
	})
	ctx, stop := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	t.Cleanup(func() { stop(); serving.Wait() })
	for _, dir := range dirs {
		server, err := realnet.OpenServer(realnet.ServerConfig{Dir: dir, Logger: slog.New(slog.DiscardHandler),
			Tuning: soonPurged})
		if err != nil {
			t.Fatal(err)
		}
		p.addresses = append(p.addresses, server.Addr())
		serving.Go(func() {
			if err := server.Serve(ctx); err != nil {
				t.Error(err)
			}
		})
	}
	var device struct{ Device, Secret string }
	var keys struct{ Clusters []trust.ClusterKeys }
	files := readTree(profile)
	home, err := serverdir.LoadHome(dirs[0])
	if err := errors.Join(
		err, json.Unmarshal(files["device"], &device), json.Unmarshal(files["keys"], &keys),
	); err != nil {
		t.Fatal(err)
	}
	p.keys = keys.Clusters[0]
	p.keys.StatusKey = wire.StatusKey(home.Secret)
	cfg := client.Config{Servers: p.addresses, Keys: trust.NewKeyring(keys.Clusters[0], nil),
		Timeout: realnettest.Patience}
	_, _ = hex.Decode(cfg.Device[:], []byte(device.Device)) // else it has no session
	_, _ = hex.Decode(cfg.Secret[:], []byte(device.Secret))
	if p.Client, err = client.New(cfg); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	return p
}
