package e2e

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"parley/core/chat"
	"parley/internal/testing/formbot"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// Each script runs the real main against its own server. The server requires passwords if the script's name contains
// "password". In addition to testscript's commands, a script can use these:
//
//	as NAME CODE ARGS…  run parley ARGS with NAME's own directories, and require the exit code CODE
//	server stop|start   stop or restart the server
//	admin NAME          make NAME an administrator
//	setting NAME VALUE  change a setting as an operator
//	buttons BOT TOKEN ROOM SEQ TEXT
//	                    as a bot, post a message with buttons, or edit message SEQ if that is not 0
//	formbot start       start the app in package formbot
//	formbot TEXT        require the next click or submission that it receives
//	keep REGEX          set $KEPT to the first match in the last standard output
//	write PATH TEXT     write one line to a private file
//
// $NOWHERE is an address on which nothing listens.
func TestScripts(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	testscript.Run(t, testscript.Params{
		Dir:   "testdata/script",
		Setup: setUpScript,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"as":      scriptCommand(2, runAs),
			"server":  scriptCommand(1, controlServer),
			"admin":   scriptCommand(1, makeAdmin),
			"setting": scriptCommand(2, setAsOperator),
			"buttons": scriptCommand(5, postButtons),
			"formbot": scriptCommand(1, controlFormBot),
			"keep":    scriptCommand(1, keepMatch),
			"write":   scriptCommand(2, writeLine),
		},
	})
}

// scriptServers is the key of a script's *servers value.
type scriptServers struct{}

// scriptBot is the key of a script's *formBot value.
type scriptBot struct{}

type formBot struct {
	t testing.TB
	*formbot.Bot
}

func setUpScript(env *testscript.Env) error {
	t := env.T().(testing.TB)
	name := path.Base(t.Name())
	if err := makeFilesPrivate(env.WorkDir); err != nil {
		return err
	}
	s, err := startServers(t, env.WorkDir, 1, !strings.Contains(name, "password"), nil)
	if err != nil {
		return err
	}
	env.Defer(s.stop)
	env.Values[scriptServers{}] = s
	env.Values[scriptBot{}] = &formBot{t: t}
	env.Vars = append(env.Vars, parleyEnv(env.WorkDir, s.addresses())...)
	env.Setenv("NOWHERE", realnettest.FreeAddresses(t, 1)[0])
	return nil
}

// makeFilesPrivate restricts the files that testscript has extracted to their owner, because some contain passwords.
func makeFilesPrivate(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if !entry.IsDir() {
			err = errors.Join(err, os.Chmod(filepath.Join(dir, entry.Name()), 0o600))
		}
	}
	return err
}

// scriptCommand returns a command that takes at least minArgs arguments and can't be negated.
func scriptCommand(
	minArgs int, run func(*testscript.TestScript, []string),
) func(*testscript.TestScript, bool, []string) {
	return func(ts *testscript.TestScript, negated bool, args []string) {
		if negated || len(args) < minArgs {
			ts.Fatalf("this command needs at least %d arguments and doesn't support !", minArgs)
		}
		run(ts, args)
	}
}

func runAs(ts *testscript.TestScript, args []string) {
	self, err := os.Executable()
	ts.Check(err)
	ts.Setenv("PARLEY_HOME", ts.MkAbs(args[0]))
	err = ts.Exec(self, args[2:]...)
	code := 0
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		code = exit.ExitCode()
	} else {
		ts.Check(err)
	}
	if strconv.Itoa(code) != args[1] {
		ts.Fatalf("exit code %d, want %s", code, args[1])
	}
}

func controlServer(ts *testscript.TestScript, args []string) {
	s := ts.Value(scriptServers{}).(*servers)
	s.stop()
	if args[0] == "start" {
		ts.Check(s.start())
	}
}

func makeAdmin(ts *testscript.TestScript, args []string) {
	s := ts.Value(scriptServers{}).(*servers)
	_, err := operator.Operate(context.Background(), s.nodes[0].home, chat.SetRole{Name: args[0], Admin: true})
	ts.Check(err)
}

func setAsOperator(ts *testscript.TestScript, args []string) {
	s := ts.Value(scriptServers{}).(*servers)
	_, err := operator.Operate(context.Background(), s.nodes[0].home, chat.Set{Name: args[0], Value: args[1]})
	ts.Check(err)
}

func postButtons(ts *testscript.TestScript, args []string) {
	ctx := context.Background()
	cfg := client.Config{Servers: []string{ts.Value(scriptServers{}).(*servers).nodes[0].listen}}
	rand.Read(cfg.Device[:])
	rand.Read(cfg.Secret[:])
	bot, err := client.New(cfg)
	ts.Check(err)
	defer bot.Close()
	_, err = bot.Do(ctx, chat.Login{Name: args[0], Takeover: true}, args[1])
	ts.Check(err)
	blocks := chat.Blocks{Buttons: []chat.Button{
		{Label: "Approve", Style: chat.PrimaryButton},
		{Label: "Roll back", Style: chat.DangerButton, Confirm: chat.Confirmation{Title: "Really?", Text: "This cannot be undone."}},
		{Label: "Logs", URL: "https://example.com/logs"},
		{Label: "Region", Style: chat.UnavailableControl},
	}}.Encode()
	var cmd chat.Command = chat.Send{To: args[2], Body: args[4], Blocks: blocks}
	if seq, _ := strconv.ParseUint(args[3], 10, 64); seq != 0 {
		cmd = chat.Edit{In: chat.Where{Name: args[2]}, Seq: seq, Body: args[4], Blocks: blocks}
	}
	if reply, err := bot.Do(ctx, cmd); err != nil || reply.Code != "" {
		ts.Fatalf("post buttons: %s %v", reply.Code, err)
	}
}

func controlFormBot(ts *testscript.TestScript, args []string) {
	bot := ts.Value(scriptBot{}).(*formBot)
	if args[0] != "start" {
		bot.Receives(args[0])
		return
	}
	var err error
	bot.Bot, err = ts.Value(scriptServers{}).(*servers).startFormBot(bot.t)
	ts.Check(err)
}

func keepMatch(ts *testscript.TestScript, args []string) {
	re, err := regexp.Compile(`(?m)` + args[0])
	ts.Check(err)
	ts.Setenv("KEPT", re.FindString(ts.ReadFile("stdout")))
}

func writeLine(ts *testscript.TestScript, args []string) {
	file := ts.MkAbs(args[0])
	ts.Check(os.MkdirAll(filepath.Dir(file), 0o700))
	ts.Check(os.WriteFile(file, []byte(strings.Join(args[1:], " ")+"\n"), 0o600))
}
