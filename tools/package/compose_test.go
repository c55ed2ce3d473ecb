//go:build nightly

package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

var (
	imageFile    = flag.String("image", "", "run the image in this `FILE`; needs bwrap, and .ci/isolate")
	composedFile = flag.String("composed", "",
		"as this `FILE` says, which docker compose config --format json has written")
)

var services = []string{"first", "second", "third"}

// compose.yaml makes one cluster of three, although containers are killed again and again while they make their
// servers. The operator gets an invite and the status. A stop of all and a lost volume make nothing twice.
func TestCompose(t *testing.T) {
	if *imageFile == "" || *composedFile == "" {
		t.Fatal("this test needs -image and -composed: run .ci/nightly packages")
	}
	if network, _ := os.Readlink("/proc/self/ns/net"); network == "" || network != os.Getenv("PARLEY_ISOLATED") {
		t.Fatal("the servers have fixed ports: run the test with -exec .ci/isolate")
	}
	composed, err := os.ReadFile(*composedFile)
	must(t, err)
	e := newEngine(t, *imageFile, composed)
	e.killWhileMaking("first", ".init", "node.json", "key.pem", "../token/token")
	e.start("first")
	e.killWhileMaking("second", "joining.pem", ".init", "node.json")
	e.start("second")
	e.start("third")
	cluster := e.whole("first")
	e.until("a backup in each volume", 100*time.Millisecond, func() bool {
		made, _ := filepath.Glob(filepath.Join(e.volume("*"), "backups", "*.backup"))
		return len(made) == 3
	})

	invite, err := e.exec("first", "parleyd", "invite", "--admin")
	must(t, err)
	code := strings.TrimSpace(invite[strings.LastIndex(invite, ".")+1:])
	signup := `{"signup": {"name": "ada", "invite": "` + code + `"}, "password": "%s"}`
	signIn(t, 2058, fmt.Sprintf(signup, "short"), "E_SHORT_PASSWORD")
	signIn(t, 2058, fmt.Sprintf(signup, "long enough"), `"device"`)
	if _, err := e.exec("first", "sh", "-c", "true"); err == nil {
		t.Error("the image has a shell")
	}

	for _, name := range services {
		if exit := e.stop(name, syscall.SIGTERM); exit != 0 || e.healthy(name) {
			t.Errorf("%s has stopped with exit code %d, or is still healthy", name, exit)
		}
		if log := e.logs(name); strings.Contains(log, "parleyd://") || strings.Contains(log, "parley://") {
			t.Errorf("the log of %s has a secret", name)
		}
	}
	for _, name := range services {
		e.start(name)
	}
	if again := e.whole("third"); again != cluster {
		t.Errorf("the cluster was %s, and is %s after a restart", cluster, again)
	}

	e.stop("first", syscall.SIGKILL)
	e.until("two servers to be healthy without the third", 100*time.Millisecond, func() bool {
		return e.healthy("second") && e.healthy("third")
	})
	signIn(t, 3058, `{"login": {"name": "ada"}, "password": "long enough"}`, `"device"`)
	must(t, os.RemoveAll(e.volume("first")))
	e.start("first")
	if exit := e.stop("first", 0); exit != 78 || !strings.Contains(e.logs("first"), "--instead-of n1") {
		t.Fatalf("without its data the first server ends with %d", exit)
	}
	_, err = e.exec("second", "parleyd", "invite", "server", "--instead-of", "n1", "--token-file", "/run/parley/token")
	must(t, err)
	first := e.services["first"]
	// in the place of init --team --serve, as the manual says
	first.Command = append([]string{"join"}, first.Command[3:]...)
	e.services["first"] = first
	e.start("first")
	if replaced := e.whole("second"); replaced != strings.Replace(cluster, " n1", "", 1)+" n4" {
		t.Errorf("the cluster was %s, and is %s after a replacement", cluster, replaced)
	}
}

// killWhileMaking starts a service once for each file, and kills it as soon as that file is in its
// volume, or the server runs.
func (e *engine) killWhileMaking(name string, files ...string) {
	for _, file := range files {
		e.start(name)
		e.until(file+" of "+name, 100*time.Microsecond, func() bool {
			_, missing := os.Stat(filepath.Join(e.volume(name), file))
			_, neverRan := os.Stat(filepath.Join(e.volume(name), "lives"))
			return missing == nil || neverRan == nil
		})
		e.stop(name, syscall.SIGKILL)
	}
}

// whole waits until all are healthy, and the status in one container finds three voters and no problem. It gives the
// cluster's id and members.
func (e *engine) whole(name string) (cluster string) {
	e.t.Helper()
	for _, name := range services {
		e.until(name+" to be healthy", 100*time.Millisecond, func() bool { return e.healthy(name) })
	}
	e.until("three voters and no problem", 200*time.Millisecond, func() bool {
		var status struct {
			ID      string `json:"cluster_id"`
			Members []struct{ ID, Role string }
		}
		text, err := e.exec(name, "parleyd", "status", "--json")
		if err != nil {
			e.t.Log(err)
			return false
		}
		must(e.t, json.Unmarshal([]byte(text), &status))
		cluster = status.ID
		for _, m := range status.Members {
			cluster += " " + m.ID
			if m.Role != "voter" {
				return false
			}
		}
		return len(status.Members) == 3
	})
	return cluster
}

// signIn sends a form as the page does, and wants a text in the answer.
func signIn(t *testing.T, port int, form, want string) {
	t.Helper()
	page := fmt.Sprint("http://localhost:", port)
	request, err := http.NewRequestWithContext(t.Context(), "POST", page+"/api/session", strings.NewReader(form))
	must(t, err)
	request.Header = http.Header{"Origin": {page}, "Content-Type": {"application/json"}}
	answer, err := http.DefaultClient.Do(request)
	must(t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	must(t, err)
	if !strings.Contains(string(text), want) || (answer.StatusCode == http.StatusOK) != (want == `"device"`) {
		t.Fatalf("%s is answered with %s: %s", form, answer.Status, text)
	}
}
