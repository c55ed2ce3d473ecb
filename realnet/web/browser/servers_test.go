//go:build slow || nightly

package browser

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// program builds a command, once.
func program(t testing.TB, name string) string { return proctest.Build(t, scratch, "cmd/"+name) }

func run(t testing.TB, name string, args ...string) string {
	t.Helper()
	return proctest.CombinedOutput(t, exec.Command(name, args...))
}

func startProcess(t testing.TB, args ...string) *proctest.Process {
	return startCommand(t, exec.Command(program(t, "parleyd"), args...))
}

// startCommand interrupts the process when the test ends, so that parleyd dev waits for its servers to exit.
func startCommand(t testing.TB, cmd *exec.Cmd) *proctest.Process {
	p := proctest.Start(t, cmd)
	t.Cleanup(func() { p.Interrupt() })
	return p
}

// cluster is parleyd dev.
type cluster struct {
	*proctest.Process
	t         testing.TB
	url, data string
	addresses []string
}

func startCluster(t testing.TB, size int, flags ...string) *cluster {
	needBrowser(t)
	c := &cluster{t: t, data: t.TempDir(), addresses: realnettest.FreeAddresses(t, size)}
	args := []string{"dev", "--data", c.data, "--peers", proctest.Peers(c.addresses), "--send-rate", "0"}
	c.Process = startProcess(t, append(args, flags...)...)
	c.url = c.AwaitMatch(`or open +(\S+) `)
	for node := range size {
		c.pageOf(node + 1)
	}
	return c
}

func (c *cluster) dir(node int) string { return filepath.Join(c.data, fmt.Sprint("n", node)) }

// servesPage matches the log message with the web app's address, also in the last release's wording.
const servesPage = `(?:serving the web app|in a browser)`

// pageOf is the page of one server. c.url leads to the first that answers.
func (c *cluster) pageOf(node int) string {
	return c.AwaitMatch(fmt.Sprintf(servesPage+`" node=n%d url=(\S+) `, node))
}

func (c *cluster) pid(node int) int {
	pid, _ := strconv.Atoi(c.AwaitMatch(fmt.Sprintf(`server started" node=n%d .* pid=(\d+) `, node)))
	return pid
}

// kill is kill -9, for a server that dev has started.
func (c *cluster) kill(node int) {
	p, err := os.FindProcess(c.pid(node))
	check(c.t, err)
	check(c.t, p.Kill())
	c.AwaitMatch(fmt.Sprintf(`n%d  has (exited|ended)`, node))
}

func (c *cluster) restart(node int, flags ...string) *proctest.Process {
	p := startProcess(c.t, append([]string{"serve", "--data", c.dir(node), "--ballast", "0"}, flags...)...)
	p.AwaitMatch(servesPage)
	return p
}

// serveAlone replaces dev, which ends with its last server, by n1 alone. It returns what starts n1 again
// at the same URL.
func (c *cluster) serveAlone() (again func()) {
	c.Interrupt()
	address := realnettest.FreeAddresses(c.t, 1)[0]
	c.url = "http://" + address
	again = func() { c.Process = c.restart(1, "--web", address) }
	again()
	return again
}

// serveUnseen starts n1 where no open page finds it. Without the flag it would serve the page at the
// address that it remembers.
func (c *cluster) serveUnseen() *proctest.Process {
	return c.restart(1, "--web", realnettest.FreeAddresses(c.t, 1)[0])
}

func (c *cluster) leader() (node int) {
	realnettest.Until(c.t, "a leader", func() bool {
		status, _ := realnet.AskStatus(c.t.Context(), c.addresses[0])
		node = int(status.GetLeader())
		return node != 0
	})
	return node
}

func (c *cluster) makeAdmin(name string) {
	_, err := operator.Operate(c.t.Context(), c.dir(1), chat.SetRole{Name: name, Admin: true})
	check(c.t, err)
}

const password = "correct {horse}"

// person uses Parley without a browser.
type person struct {
	*client.Client
	t testing.TB
}

func (c *cluster) person(first chat.Command) person { return c.signIn(first, password) }

func (c *cluster) signIn(first chat.Command, password string) person {
	cfg := client.Config{Servers: c.addresses, Timeout: realnettest.Patience}
	rand.Read(cfg.Device[:])
	rand.Read(cfg.Secret[:])
	client, err := client.New(cfg)
	check(c.t, err)
	c.t.Cleanup(func() { _ = client.Close() })
	p := person{client, c.t}
	p.do(first, password)
	return p
}

func (p person) do(cmd chat.Command, passwords ...string) chat.Result {
	p.t.Helper()
	r, err := p.Do(p.t.Context(), cmd, passwords...)
	if err != nil || r.Code != "" {
		p.t.Fatalf("%+v: %s %v", cmd, r.Code, err)
	}
	return r.Result
}

func (p person) say(to, text string) chat.Result { return p.do(chat.Send{To: to, Body: text}) }

// fill says "message 1" to "message n".
func (p person) fill(to string, n int) chat.Result {
	for i := 1; i < n; i++ {
		if done := p.Submit(chat.Send{To: to, Body: fmt.Sprint("message ", i)}); i%1000 == 0 {
			<-done
		}
	}
	return p.say(to, fmt.Sprint("message ", n))
}
