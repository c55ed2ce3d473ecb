package released

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/proctest"
	"parley/internal/tier"
	"parley/realnet/realnettest"
)

// program is one in testdata/COMMIT/programs. Beside these each release has one called server, which runs meanwhile.
//
// In args, $NEW is an empty directory, $DATA has what the release stored, and $SERVER and $ADDRESS are the server's
// directory and address.
type program struct{ name, args, want string }

var programsOf01 = []program{
	{"client", "$NEW $ADDRESS", "1 message 1\n2 message 2\n3 message 3\n3 in the history\n"},
	{"history", "$DATA/history.jsonl", "Pass 0\nIllegal 10\n"},
	{"world", "", "nothing was found\n"},
	{"machine", "", "chat.Signup \"\"\nchat.Send \"\"\nchat.Send \"E_NO_SUCH_USER\"\n1 account\n"},
	{"backup", "$DATA/backup.parley $NEW/n1", "account 5\nmessage 49\nreleased 1 again 2\n"},
}

// Those of later releases print more, which is in the file output.txt beside each.
var programsOf02 = []program{
	{name: "rooms", args: "$SERVER"},
	{name: "failures", args: "$SERVER $NEW"},
	{name: "commands"},
}

var programsOf03 = []program{{name: "team", args: "$SERVER $NEW/echo"}}

var programsOf04 = []program{{name: "team", args: "$SERVER $NEW/echo"}}

var programsOf05 = []program{
	{name: "team", args: "$SERVER $NEW/echo"},
	{name: "archive", args: "$DATA"},
}

var programsOf06 = []program{
	{name: "team", args: "$SERVER $NEW/echo"},
	{name: "archive", args: "$DATA"},
}

var programsOf07 = []program{
	{name: "team", args: "$SERVER $NEW/echo"},
	{name: "archive", args: "$DATA"},
}

// Programs that were written against the packages of a release compile, and do today what they did then.
func TestReleasedPrograms(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.FirstLevel, func(t *testing.T, r release) {
		r.NightlyUnlessNewest(t)
		r.promised(t, programsWork)
		t.Run("built today", func(t *testing.T) { r.runPrograms(t, r.builtToday, r.builtToday) })
		t.Run("built from the release", func(t *testing.T) { r.runPrograms(t, r.builtThen, r.builtThen) })
		t.Run("built from the release, with today's server", func(t *testing.T) {
			r.runPrograms(t, r.builtThen, r.builtToday)
		})
		t.Run("built today, with the release's server", func(t *testing.T) {
			r.runPrograms(t, r.builtToday, r.builtThen)
		})
	})
}

// builtThen returns the path of a program that was built against the release's packages.
func (r release) builtThen(t *testing.T, name string) string {
	return filepath.Join(r.Programs(t, os.DirFS(filepath.Join("testdata", r.Commit, "programs"))), name)
}

// builtToday returns the path of the same program, built against today's packages.
func (r release) builtToday(t *testing.T, name string) string {
	dir := filepath.Join(string(today), r.Commit)
	check(t, os.MkdirAll(dir, 0o700))
	return proctest.Build(t, dir, "realnet/released/testdata/"+r.Commit+"/programs/"+name)
}

// runPrograms takes the server from serverBuilt, and the others from built.
func (r release) runPrograms(t *testing.T, built, serverBuilt func(*testing.T, string) string) {
	values := map[string]string{"DATA": r.unpack(t), "SERVER": filepath.Join(t.TempDir(), "n1"),
		"ADDRESS": realnettest.FreeAddresses(t, 1)[0]}
	server := exec.Command(serverBuilt(t, "server"), values["SERVER"], values["ADDRESS"])
	in, err := server.StdinPipe()
	check(t, err)
	running := proctest.Start(t, server)
	defer func() {
		in.Close()
		if code := running.Wait(); code != 0 {
			t.Errorf("server: exit code %d", code)
		}
	}()
	for _, p := range r.programs {
		values["NEW"] = t.TempDir()
		args := strings.Fields(p.args)
		for i := range args {
			args[i] = os.Expand(args[i], func(name string) string { return values[name] })
		}
		if p.want == "" {
			p.want = textOf(t, "testdata", r.Commit, "programs", p.name, "output.txt")
		}
		if got := proctest.Run(t, exec.Command(built(t, p.name), args...)); got.Code != 0 || got.Stdout != p.want {
			t.Errorf("%s: exit code %d\n%s%swant\n%s", p.name, got.Code, got.Stdout, got.Stderr, p.want)
		}
	}
}
