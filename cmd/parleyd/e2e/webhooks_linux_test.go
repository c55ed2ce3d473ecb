package e2e

// Real senders post to webhooks of real servers. .ci/with gets the programs. Each listens on loopback alone, and
// reports to nobody.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
)

// hookedCluster is three servers with a webhook for ada's room #ops.
type hookedCluster struct {
	*servers
	ada   member
	token string
}

func startHooked(t *testing.T, program string) *hookedCluster {
	tier.Tool(t, program)
	t.Parallel()
	c := &hookedCluster{servers: cluster(t, 3)}
	for _, address := range c.Addresses {
		realnettest.Until(t, "the newest level", func() bool {
			status, _ := trust.ClusterKeys{}.AskStatus(t.Context(), address)
			return status.GetLevel() == uint32(chat.NewestLevel)
		})
	}
	c.ada = signUp(t, "ada", c.Addresses)
	c.ada.changes(chat.CreateRoom, "#ops")
	token, hash := trust.NewToken()
	c.ada.does(chat.CreateHook{Room: chat.Where{Name: "#ops"}, Name: "alerts", Hash: hash})
	c.token = token
	t.Cleanup(func() {
		for i, r := range c.Servers {
			if strings.Contains(r.Log.String(), token) {
				t.Errorf("the log of %s has the token", name(i))
			}
		}
	})
	return c
}

// page is the address at which a server takes webhooks.
func (c *hookedCluster) page(i int) (url string) {
	realnettest.Until(c.t, "a page", func() bool {
		url = status.FirstWebURL(c.t.Context(), trust.ClusterKeys{}, c.Addresses[i:i+1], "http://127.0.0.1:",
			realnettest.Patience)
		return url != ""
	})
	return url
}

func (c *hookedCluster) hook(i int) string { return c.page(i) + "/hooks/" + c.token }

// arrives waits for a text in the room, and says how often it is there.
func (c *hookedCluster) arrives(text string) (times int) {
	c.t.Helper()
	realnettest.Until(c.t, fmt.Sprintf("%q in #ops", text), func() bool {
		times = strings.Count(c.ada.reads("#ops"), text)
		return times > 0
	})
	return times
}

// startSender runs a program until the test ends. Its environment names no proxy.
func startSender(t *testing.T, cmd *exec.Cmd) {
	cmd.Env = []string{"HOME=" + cmd.Dir, "PATH=" + os.Getenv("PATH")}
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, &syscall.SysProcAttr{})
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	proctest.Start(t, cmd)
}

// callSender gives the answer of a sender's API, and whether it is a success.
func callSender(method, url, body string) (string, bool) {
	r, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return err.Error(), false
	}
	r.Header.Set("Content-Type", "application/json")
	answer, err := (&http.Client{Timeout: realnettest.Patience}).Do(r)
	if err != nil {
		return err.Error(), false
	}
	defer answer.Body.Close()
	said, err := io.ReadAll(answer.Body)
	return string(said), err == nil && answer.StatusCode < 300
}

type alertmanager struct {
	t   *testing.T
	url string
}

// startAlertmanager runs the manual's configuration with short times.
func startAlertmanager(t *testing.T, hook string) alertmanager {
	text, err := os.ReadFile("../../../docs/monitoring/alertmanager.yml")
	wantNil(t, err)
	const example = "https://chat.example.com/hooks/TOKEN"
	if strings.Count(string(text), "://") != 1 || !strings.Contains(string(text), example) {
		t.Fatal("alertmanager.yml must have one URL, which this test replaces:", example)
	}
	config := regexp.MustCompile(`(group_\w+): \d\w+`).ReplaceAllString(strings.Replace(string(text), example, hook, 1),
		"$1: 200ms")
	dir := t.TempDir()
	address := realnettest.FreeAddresses(t, 1)[0]
	wantNil(t, os.WriteFile(filepath.Join(dir, "alertmanager.yml"), []byte(config), 0o600))
	cmd := exec.Command("alertmanager", "--config.file=alertmanager.yml", "--storage.path=data",
		"--cluster.listen-address=",
		"--web.listen-address="+address, "--web.external-url=http://"+address)
	cmd.Dir = dir
	startSender(t, cmd)
	return alertmanager{t, "http://" + address}
}

// tell does what Prometheus does when an alert fires or ends.
func (a alertmanager) tell(alert, summary string, ends time.Duration) {
	body := fmt.Sprintf(`[{"labels": {"alertname": %q}, "annotations": {"summary": %q}, "startsAt": %q, "endsAt": %q}]`,
		alert, summary, time.Now().Add(-time.Hour).Format(time.RFC3339), time.Now().Add(ends).Format(time.RFC3339))
	realnettest.Until(a.t, "Alertmanager to take an alert", func() bool {
		_, ok := callSender("POST", a.url+"/api/v2/alerts", body)
		return ok
	})
}

// requests counts those that Alertmanager has made to the webhook and seen the end of: "total" or "failed_total".
func (a alertmanager) requests(kind string) int {
	metrics, _ := callSender("GET", a.url+"/metrics", "")
	found := regexp.MustCompile(`(?m)^alertmanager_notification_requests_` + kind + `\{integration="slack"\} (\d+)`).
		FindStringSubmatch(metrics)
	if found == nil {
		a.t.Fatalf("no count of requests in %.500s", metrics)
	}
	n, _ := strconv.Atoi(found[1])
	return n
}

// Alerts arrive while the leader is killed, and after a time without a majority. Alertmanager gives no id, so an alert
// may arrive once more for each of its requests that has failed, and never otherwise.
func TestWebhookOfAlertmanager(t *testing.T) {
	tier.Nightly(t, "webhooks")
	c := startHooked(t, "alertmanager")
	leader := c.leader()
	asked := (leader + 1) % 3
	third := (leader + 2) % 3
	a := startAlertmanager(t, c.hook(asked))
	texts := []string{
		"🔴 *[ParleyDiskFillsUp is firing](" + a.url + "/#/alerts?receiver=parley)*\nn2 has < 1 GiB free.|",
	}
	a.tell("ParleyDiskFillsUp", "n2 has < 1 GiB free.", time.Hour)
	c.arrives(texts[0])

	c.Kill(leader)
	a.tell("ParleyServerDown", "The leader does not serve.", time.Hour)
	a.tell("ParleyDiskFillsUp", "n2 has < 1 GiB free.", -time.Minute)
	texts = append(texts, "The leader does not serve.", "🟢 *[ParleyDiskFillsUp is resolved]")
	c.arrives(texts[1])
	c.arrives(texts[2])
	failed := a.requests("failed_total")
	t.Logf("%d requests have failed while the leader changed", failed)

	c.Kill(third)
	a.tell("ParleyNoLeader", "There is no leader.", time.Hour)
	realnettest.Until(t, "a refusal", func() bool { return a.requests("failed_total") > failed })
	c.start(leader)
	texts = append(texts, "There is no leader.")
	realnettest.Until(t, "Alertmanager to see four successes", func() bool {
		return a.requests("total")-a.requests("failed_total") >= len(texts)
	})

	doubled := 0
	for _, text := range texts {
		doubled += c.arrives(text) - 1
	}
	if failed = a.requests("failed_total"); doubled > failed {
		t.Errorf("%d alerts are doubled, but only %d requests have failed: %s", doubled, failed, c.ada.reads("#ops"))
	}
	t.Logf("%d alerts have arrived, %d of them twice; %d requests were repeated", len(texts), doubled, failed)
}

// apprise posts with its scheme for Mattermost, and learns that a wrong token has failed. Its slack://
// would go to Slack.
func TestWebhookOfApprise(t *testing.T) {
	tier.Nightly(t, "webhooks")
	c := startHooked(t, "apprise")
	notify := func(token string) (string, error) {
		url := strings.Replace(c.page(1), "http://", "mmost://", 1) + "/" + token
		cmd := exec.CommandContext(patient(t), "apprise", "-v", "--title", "Backup", "--body",
			"Grüße: 3 < 4 & **done**", url)
		cmd.Env = []string{"HOME=" + t.TempDir(), "PATH=" + os.Getenv("PATH"), "LC_ALL=C.UTF-8"}
		said, err := cmd.CombinedOutput()
		return string(said), err
	}
	if said, err := notify(c.token); err != nil {
		t.Fatal(err, said)
	}
	c.ada.finds("#ops", "|Backup\nGrüße: 3 < 4 & **done**|", true)
	if said, err := notify(c.token + "a"); err == nil || !strings.Contains(said, "404") {
		t.Errorf("with a wrong token: %v, %s", err, said)
	}
}

const giteaConfig = `WORK_PATH = %[1]s
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = %[2]s
ROOT_URL = http://127.0.0.1:%[2]s/
OFFLINE_MODE = true
DISABLE_SSH = true
[database]
DB_TYPE = sqlite3
[security]
INSTALL_LOCK = true
[picture]
DISABLE_GRAVATAR = true
ENABLE_FEDERATED_AVATAR = false
[cron]
ENABLED = false
[cron.update_checker]
ENABLED = false
[actions]
ENABLED = false
[webhook]
ALLOWED_HOST_LIST = loopback
DELIVER_TIMEOUT = 60
`

// startGitea gives the URL of its API, with the password of the user ada in it.
func startGitea(t *testing.T) string {
	dir, err := os.MkdirTemp("", "gitea") // another user cannot enter t.TempDir
	wantNil(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	address := realnettest.FreeAddresses(t, 1)[0]
	config := filepath.Join(dir, "app.ini")
	_, port, _ := net.SplitHostPort(address)
	wantNil(t, os.WriteFile(config, fmt.Appendf(nil, giteaConfig, dir, port), 0o600))
	var user *syscall.Credential
	if os.Getuid() == 0 { // Gitea wants to run without root's rights
		const nobody = 65534
		user = &syscall.Credential{Uid: nobody, Gid: nobody}
		wantNil(t, os.Chown(dir, nobody, nobody))
		wantNil(t, os.Chown(config, nobody, nobody))
	}
	gitea := func(args string) *exec.Cmd {
		cmd := exec.Command("gitea", append(strings.Fields(args), "--config", config, "--work-path", dir)...)
		cmd.Dir = dir
		cmd.Env = []string{"HOME=" + dir, "PATH=" + os.Getenv("PATH")}
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: user}
		return cmd
	}
	for _, args := range []string{
		"migrate", "admin user create --username ada --password of-this-test --email ada@example.test --must-change-password=false",
	} {
		proctest.Output(t, gitea(args))
	}
	startSender(t, gitea("web"))
	api := "http://ada:of-this-test@" + address + "/api/v1"
	realnettest.Until(t, "Gitea to listen", func() bool {
		_, ok := callSender("GET", api+"/version", "")
		return ok
	})
	return api
}

// Gitea tells of an issue and of a push. Each of its requests is passed to all three servers, and is stored once.
func TestWebhookOfGitea(t *testing.T) {
	tier.Nightly(t, "webhooks")
	c := startHooked(t, "gitea")
	hooks := []string{c.hook(0), c.hook(1), c.hook(2)}
	passed := make(chan string, 100)
	tripler := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a part of it would be refused
		var answers []string
		for _, hook := range hooks {
			again, _ := http.NewRequest(r.Method, hook, bytes.NewReader(body)) // the URL is sound
			again.Header = r.Header.Clone()
			if answer, err := http.DefaultClient.Do(again); err == nil {
				answers = append(answers, answer.Status)
				_ = answer.Body.Close()
			}
		}
		passed <- strings.Join(answers, ", ")
	}))
	defer tripler.Close()

	api := startGitea(t)
	post := func(path string, body map[string]any) {
		text, _ := json.Marshal(body)
		if said, ok := callSender("POST", api+path, string(text)); !ok {
			t.Fatalf("%s: %s", path, said)
		}
	}
	post("/user/repos", map[string]any{"name": "shop"})
	post("/repos/ada/shop/hooks", map[string]any{"type": "slack", "active": true, "events": []string{"issues", "push"},
		"config": map[string]string{"url": tripler.URL, "content_type": "json", "channel": "#elsewhere"}})
	post("/repos/ada/shop/issues", map[string]any{"title": "Prices < 0 & more", "body": "See the basket."})
	post("/repos/ada/shop/contents/README", map[string]any{"content": "aGk=", "message": "Say hello"})
	texts := []string{"Issue opened: [#1 Prices < 0 & more](http://127.0.0.1:", "See the basket.", "Say hello"}
	for range 2 {
		realnettest.Until(t, "a request of Gitea", func() bool { return len(passed) > 0 })
		if answers := <-passed; answers != "200 OK, 200 OK, 200 OK" {
			t.Errorf("the servers have answered %s", answers)
		}
	}
	t.Log(c.ada.reads("#ops"))
	for _, text := range texts {
		if times := c.arrives(text); times != 1 {
			t.Errorf("%q has arrived %d times", text, times)
		}
	}
}
