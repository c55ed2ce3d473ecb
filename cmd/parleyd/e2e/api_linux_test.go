package e2e

// Slack's own libraries use the Web API of real servers. Their default address is Slack's, so they run only under
// .ci/isolate --loopback.

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
)

// apiCluster has one address for its three servers, as a shared name is.
type apiCluster struct {
	*hookedCluster
	url     string
	pages   [3]atomic.Value
	current atomic.Int64 // the server that gets new connections, until it refuses one
}

// requireOnlyLoopback makes sure that nothing can leave the test's network.
func requireOnlyLoopback(t *testing.T, job string) {
	if own, err := os.Readlink("/proc/self/ns/net"); err != nil || own != os.Getenv("PARLEY_ISOLATED") {
		tier.Lacks(t, "a network of its own: run .ci/nightly %s", job)
	}
	interfaces, err := net.Interfaces()
	if err != nil || slices.ContainsFunc(interfaces, func(i net.Interface) bool {
		return i.Flags&(net.FlagUp|net.FlagLoopback) == net.FlagUp
	}) {
		tier.Lacks(t, "a network with only loopback: run .ci/nightly %s", job)
	}
}

func startAPI(t *testing.T, program string) *apiCluster {
	requireOnlyLoopback(t, "api")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	wantNil(t, err)
	t.Cleanup(func() { _ = l.Close() })
	c := &apiCluster{hookedCluster: startHooked(t, program), url: "http://" + l.Addr().String()}
	for i := range c.pages {
		c.pages[i].Store(c.page(i))
	}
	c.current.Store(int64(c.leader()))
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go c.pass(conn)
		}
	}()
	return c
}

func (c *apiCluster) pass(client net.Conn) {
	defer client.Close()
	for range len(c.pages) {
		i := c.current.Load()
		if server, err := net.Dial("tcp", strings.TrimPrefix(c.pages[i].Load().(string), "http://")); err == nil {
			go func() { _, _ = io.Copy(server, client); _ = server.Close() }()
			_, _ = io.Copy(client, server)
			return
		}
		c.current.CompareAndSwap(i, (i+1)%3)
	}
}

// asBot returns a command that has the token of a new member of #ops, and the cluster's address.
func (c *apiCluster) asBot(bot, program string, args ...string) *exec.Cmd {
	token, hash := trust.NewToken()
	_, err := operator.Operate(patient(c.t), c.Dirs[c.leader()], chat.CreateBot{Name: bot, Hash: hash})
	if err == nil { // the tests don't wait for the program to connect
		_, err = operator.Operate(patient(c.t), c.Dirs[c.leader()], chat.SetBotOption{Name: bot, Option: chat.BotBacklog})
	}
	if err != nil {
		c.t.Fatal(err)
	}
	c.ada.does(chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{Name: "#ops"}, User: bot})
	cmd := exec.Command(program, args...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "TOKEN=" + token, "PAGE=" + c.url}
	return cmd
}

func apiExample(t *testing.T, language string) string {
	page, err := os.ReadFile("../../../docs/programming/api.md")
	wantNil(t, err)
	return string(regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindSubmatch(page)[1])
}

// The manual's script works just after the leader is killed.
func TestAPIWithCurl(t *testing.T) {
	tier.Nightly(t, "api")
	tier.Tool(t, "jq")
	c := startAPI(t, "curl")
	script := c.asBot("echo", "sh", "-ec", apiExample(t, "sh"))
	c.Kill(c.leader())
	t.Log(proctest.Output(t, script))
	c.ada.finds("#ops", "alerts|The backup is done.|Size: 12 GB.|", true)
}

// slack-go calls every method, and answers mentions before and after the leader is killed.
func TestAPIWithSlackGo(t *testing.T) {
	tier.Nightly(t, "api")
	c := startAPI(t, "slack-go")
	bot := c.asBot("echo", "slack-go")
	for _, cmd := range []chat.ChangeUserGroup{
		{Op: chat.CreateUserGroup, Name: "oncall"},
		{Op: chat.SetUserGroupManagers, Name: "oncall", People: "echo"},
	} {
		_, err := operator.Operate(patient(t), c.Dirs[c.leader()], cmd)
		wantNil(t, err)
	}
	proctest.Start(t, bot)
	c.arrives("alerts||[file: a.txt]|")
	c.ada.Say(t, "#ops", "@echo one")
	c.arrives("pong @echo one")
	c.Kill(c.leader())
	c.ada.Say(t, "#ops", "@echo two")
	c.arrives("pong @echo two")
}

// Python's slack_sdk calls the methods. The manual's bot answers mentions before and after the leader is killed.
func TestAPIWithPython(t *testing.T) {
	tier.Nightly(t, "api")
	c := startAPI(t, "slack-sdk")
	t.Log(proctest.Output(t, c.asBot("echo", "slack-sdk", "../../../tools/slack-sdk/calls.py")))
	c.arrives(chat.WithFiles("the graph", "a.txt"))
	proctest.Start(t, c.asBot("py", "slack-sdk", "-c", apiExample(t, "python")))
	c.ada.Say(t, "#ops", "@py one")
	c.arrives("You said: @py one")
	c.Kill(c.leader())
	c.ada.Say(t, "#ops", "@py two")
	c.arrives("You said: @py two")
	if n := c.arrives("You said:"); n != 2 {
		t.Errorf("two mentions have %d answers", n)
	}
}

// Bolt's message listener hears a person, and its client uploads a file.
func TestAPIUploadWithBolt(t *testing.T) {
	tier.Nightly(t, "api")
	c := startAPI(t, "bolt-js")
	proctest.Start(t, c.asBot("echo", "bolt-js", "-e", apiExample(t, "js")+`app.message('graph', ({ message, client }) =>
		client.filesUploadV2({ channel_id: message.channel, initial_comment: 'the graph', filename: 'a.txt', content: 'bytes' }));`))
	c.ada.Say(t, "#ops", "a graph, please")
	c.arrives(chat.WithFiles("the graph", "a.txt"))
}

// The manual's bot answers each of 200 mentions once, while its server and the leader are killed in turn. Without its
// key it misses none, and a repeat window makes up for the key.
func TestAPIWithBolt(t *testing.T) {
	tier.Nightly(t, "api")
	const (
		rounds = 8
		each   = 25
	)
	c := startAPI(t, "bolt-js")
	source := apiExample(t, "js")
	proctest.Start(t, c.asBot("keyed", "bolt-js", "-e", source))
	for _, bot := range []string{"keyless", "windowed"} {
		proctest.Start(t,
			c.asBot(bot, "bolt-js", "-e", regexp.MustCompile(`client_msg_id.*`).ReplaceAllString(source, "")))
	}
	_, err := operator.Operate(patient(t), c.Dirs[c.leader()],
		chat.SetBotOption{Name: "windowed", Option: chat.BotRepeatWindow, Value: 120})
	wantNil(t, err)
	answered := map[string]map[uint64]bool{"keyed": {}, "keyless": {}, "windowed": {}}
	repeated := map[string]int{}
	read := uint64(0)
	fewest := func() int { return min(len(answered["keyed"]), len(answered["keyless"]), len(answered["windowed"])) }
	await := func(mentions int) {
		for end := time.Now().Add(2 * time.Minute); fewest() < mentions &&
			time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
			r, err := c.ada.Query(patient(t), replica.History{With: "#ops", After: read, Limit: 500})
			wantNil(t, err)
			for i, m := range r.Thread.Messages {
				read = m.Seq
				if answered[r.Thread.Author(i)][m.ReplyTo] {
					repeated[r.Thread.Author(i)]++
				} else if m.Program {
					answered[r.Thread.Author(i)][m.ReplyTo] = true
				}
			}
		}
	}
	for round := range rounds {
		var victim int
		for i := 1; i <= each; i++ {
			c.ada.Say(t, "#ops", fmt.Sprint("@keyed @keyless @windowed ", round*each+i))
			switch i {
			case 1: // all are connected again, so the next kill meets them at work
				await(round*each + 1)
				victim = []int{c.leader(), int(c.current.Load())}[round%2]
			case 15:
				c.Kill(victim)
				c.pages[victim].Store("") // another test's server may get its port
			}
		}
		c.start(victim)
		c.pages[victim].Store(c.page(victim))
	}
	await(rounds * each)
	for bot, got := range answered {
		t.Logf("%s: %d mentions, %d kills, %d answers missing, %d repeated",
			bot, rounds*each, rounds, rounds*each-len(got), repeated[bot])
		if len(got) != rounds*each || (bot != "keyless" && repeated[bot] > 0) {
			t.Fail()
		}
	}
}

// A bot that acknowledges as Bolt for Python does obeys each command once, in five minutes of a noisy room. Halfway,
// the leader is killed, which has its socket. Another server then shows what was given up.
func TestAPIInANoisyRoom(t *testing.T) {
	tier.Nightly(t, "api")
	const (
		commands = 60
		chatter  = 15 // messages after each command
	)
	c := startAPI(t, "slack-sdk")
	bot := proctest.Start(t, c.asBot("deployer", "slack-sdk", "../../../tools/slack-sdk/deploy_bot.py"))
	printed := func(text string) int { return strings.Count(bot.Log.String(), text) }
	obeyed := func(command int) int { return printed(fmt.Sprintf("obeyed %d.", command)) }
	pace := time.NewTicker(5 * time.Minute / (commands * chatter))
	defer pace.Stop()
	for command := 1; command <= commands; command++ {
		c.ada.Say(t, "#ops", fmt.Sprint("@deployer deploy ", command))
		for i := range chatter {
			<-pace.C
			c.ada.Say(t, "#ops", fmt.Sprint("build ", i, " has passed"))
			if command == commands/2 && i == chatter/2 {
				leader := c.moveLeaderToBot()
				c.Kill(leader)
				c.pages[leader].Store("") // another test's server may get its port
			}
		}
	}
	realnettest.Until(t, "the last command", func() bool { return obeyed(commands) > 0 })
	var counts []int
	for command := 1; command <= commands; command++ {
		counts = append(counts, obeyed(command))
	}
	t.Logf("how often the bot obeyed each of %d commands: %v", commands, counts)
	var givenUp chat.GivenUp
	for a, err := range operator.ReadAccounts(patient(t), c.Dirs[c.leader()], "deployer") {
		wantNil(t, err)
		givenUp = a.GivenUp
		break
	}
	repeats := printed(" timeout")
	t.Logf("it left %d envelopes unanswered, of which %d were repeats; given up: %+v",
		printed("ignored"), repeats, givenUp)
	if slices.Min(counts) != 1 || slices.Max(counts) != 1 || repeats == 0 || givenUp.Channel != "#ops" {
		t.Error("want each command once, and envelopes that were repeated and given up")
	}
}
