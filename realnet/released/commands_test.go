package released

import (
	"bufio"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"parley/core/chat"
	"parley/internal/proctest"
	"parley/internal/tier"
)

// answer is what a script sees of one command.
type answer struct {
	command string
	code    int
	objects []map[string]any
}

// varying are the fields that two runs need not agree on: texts for people, times, positions, and what is
// drawn at random.
var varying = strings.Fields(`msg hint at chain device pos applied term server version uid meaning allowed indexed invite
	address key cluster_id digest index durable commit behind sessions feeds leader_for_ms uptime_ms fsync_p99_us free_bytes feature_level
	own_address url clock_ahead_ms heard_ms`)

// varyingInTeams adds those of teamsScript.
var varyingInTeams = slices.Concat(varying, strings.Fields(`id online last_reply_at token path file link position
	paused_until expires_in_ms idle_ms since_ms`))

// Scripts get the same answers from today's commands and today's servers, in every pairing with the released ones: the
// same exit codes, and JSON objects with at least the same fields.
func TestReleasedScripts(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.FirstLevel, func(t *testing.T, r release) {
		r.promised(t, programsWork)
		t.Run("direct", func(t *testing.T) { compareScript(t, r, directScript, varying) })
		settings := []string{"--login-policy", "multi", "--send-rate", "0"}
		if r.Level >= chat.Rooms {
			t.Run("rooms", func(t *testing.T) { compareScript(t, r, roomsScript, varying, settings...) })
		}
		if r.Level >= chat.Teams {
			t.Run("teams", func(t *testing.T) { compareScript(t, r, teamsScript, varyingInTeams, settings...) })
		}
		if r.Level >= chat.Upkeep {
			t.Run("upkeep", func(t *testing.T) { compareScript(t, r, upkeepScript, varyingInTeams, settings...) })
		}
		if r.Level >= chat.Continuity {
			t.Run("continuity", func(t *testing.T) {
				tier.NightlyCase(t, "continuity")
				compareScript(t, r, continuityScript, varyingInTeams, settings...)
			})
		}
		if r.Level >= chat.Everyday {
			t.Run("everyday", func(t *testing.T) {
				tier.NightlyCase(t, "everyday")
				compareScript(t, r, everydayScript, slices.Concat(varyingInTeams, []string{"due"}), settings...)
			})
		}
	})
}

func compareScript(t *testing.T, r release, run func(*script) []answer, varying []string, settings ...string) {
	t.Parallel()
	old := r.commands(t)
	want := run(newScript(t, old, old, settings...))
	for name, pair := range map[string][2]binaries{
		"released parley, today's servers": {old, today},
		"today's parley, released servers": {today, old},
		"today's parley, today's servers":  {today, today},
	} {
		t.Run(name, func(t *testing.T) {
			answers := run(newScript(t, pair[0], pair[1], settings...))
			for i, got := range answers[:min(len(answers), len(want))] {
				// Only who proves a directory is told the number of accounts, and the commands of 0.1 and 0.2 cannot.
				lacksProof := got.command == "parleyd status" ||
					(got.command == "parleyd members --json" && pair[0] != today)
				if r.Level < chat.Teams && pair[1] == today && lacksProof {
					got.compare(t, want[i], append(slices.Clone(varying), "accounts"))
					continue
				}
				got.compare(t, want[i], varying)
			}
		})
	}
}

func (got answer) compare(t *testing.T, want answer, varying []string) {
	t.Helper()
	if got.code != want.code || len(got.objects) != len(want.objects) {
		t.Errorf("%s: code %d and %v\nwant %d and %v", got.command, got.code, got.objects, want.code, want.objects)
		return
	}
	for i := range want.objects {
		for _, d := range differences("", got.objects[i], want.objects[i], varying...) {
			t.Errorf("%s: object %d: %s", got.command, i+1, d)
		}
	}
}

// script runs the commands of one version on a new cluster of one server, and keeps the answers.
type script struct {
	t             *testing.T
	commands      binaries
	server        binaries
	cluster       *servers
	dir, password string
	uids, rooms   map[float64]float64 // by id: the order in which they appeared
	answers       []answer
}

func newScript(t *testing.T, commands, server binaries, settings ...string) *script {
	s := found(t, server, 1, "init", settings...).serve(server)
	return &script{t: t, commands: commands, server: server, cluster: s, dir: t.TempDir(), password: passwordFile(t),
		uids: map[float64]float64{}, rooms: map[float64]float64{}}
}

// passwordFile has a password, and a new one for parley passwd.
func passwordFile(t *testing.T) string {
	return newFile(t, "password", "correct horse\nbattery staple\n")
}

func newFile(t *testing.T, name, content string) (path string) {
	path = filepath.Join(t.TempDir(), name)
	check(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func (s *script) who(name string) person {
	return person{t: s.t, version: s.commands, home: filepath.Join(s.dir, name), servers: s.cluster.Addresses}
}

// do runs lines such as "ada send bob one": a person and the arguments of parley, or parleyd and its arguments.
func (s *script) do(lines ...string) {
	for _, line := range lines {
		name, args, _ := strings.Cut(line, " ")
		cmd := s.who(name).command(append(strings.Fields(args), "--json")...)
		cmd.Env = append(cmd.Env, "PARLEY_PASSWORD_FILE="+s.password)
		if name == "parleyd" {
			version := s.commands
			// it opens the data, whose level a release does not know
			if strings.HasPrefix(args, "export ") && s.server == today {
				version = today
			}
			cmd = version.command(s.t, "parleyd", append(strings.Fields(args), "--data", s.cluster.Dirs[0])...)
		}
		r := proctest.Run(s.t, cmd)
		if name == "parleyd" && !strings.Contains(args, "--json") {
			r.Stdout = "" // text for people
		}
		s.keep(line, r)
	}
}

// keep makes an answer comparable. A uid and the id of a room are positions in the log.
func (s *script) keep(command string, r proctest.Result) {
	objects := objectsOf(s.t, r.Stdout)
	for _, object := range objects {
		if uid, ok := object["uid"].(float64); ok {
			s.uids[uid] = cmp.Or(s.uids[uid], float64(len(s.uids)+1))
			object["order of the uid"] = s.uids[uid]
		}
		if id, ok := object["id"].(string); ok && object["invite"] != nil { // drawn at random
			object["id"] = len(id)
		}
		if object["state"] == "online" { // when its lease ends depends on timing
			object["state"] = "offline"
		}
		if list, ok := object["settings"].([]any); ok { // new settings come last, as new fields do
			byPlace := map[string]any{}
			for i, setting := range list {
				byPlace[fmt.Sprint(i)] = setting
			}
			object["settings"] = byPlace
		}
		if id, ok := object["id"].(float64); ok {
			s.rooms[id] = cmp.Or(s.rooms[id], float64(len(s.rooms)+1))
			object["id"] = s.rooms[id]
			if name, _, archived := strings.Cut(fmt.Sprint(object["conv"]), fmt.Sprint(":", id)); archived {
				object["conv"] = name + ":ID"
			}
		}
		// 0.1 also counts what one wrote oneself, and what was read a moment ago. 0 is left out.
		if queued, _ := object["queued"].(float64); queued <= 3 { // the messages of directScript
			delete(object, "queued")
		}
	}
	s.answers = append(s.answers, answer{command, r.Code, objects})
}

// withoutUsageErrors returns the answers, and demands that each command was understood.
func (s *script) withoutUsageErrors() []answer {
	for _, a := range s.answers {
		if a.code == 64 { // both versions would agree on that, and nothing would be compared
			s.t.Errorf("%s is a usage error: %v", a.command, a.objects)
		}
	}
	return s.answers
}

// directScript has people do all that parley offers in every release.
func directScript(s *script) []answer {
	s.do("ada signup ada --label desk", "bob signup bob --label desk",
		"cleo signup ada", "cleo whoami", "cleo login nobody",
		"ada send bob one", "ada send bob two --reply 1", "ada send nobody one", "ada send", "ada no-such-command",
		"bob list", "bob list a", "bob read", "bob read", "bob send ada three", "bob history ada",
		"bob history ada --limit 1",
		"bob outbox", "bob outbox retry", "bob outbox void", "bob whoami", "bob status", "bob version")
	s.answers = append(s.answers, watch(s.t, s.who("ada"), 3))
	s.do("ada whoami", "ada passwd", "bob logout", "bob whoami", "bob login bob --label desk", "bob history ada",
		"bob delete-account --yes", "ada send bob four", "ada list")
	s.cluster.Stop(0, syscall.SIGTERM)
	s.do("ada send bob five --timeout 1s")
	if last := len(s.answers) - 1; s.commands != today && s.answers[last].code == 75 {
		s.t.Log("the last two commands are not compared: the released client's time ended while it dialled")
		return s.answers[:last]
	}
	s.do("ada outbox")
	return s.answers
}

// roomsScript has people, an administrator and an operator do all that came with 0.2.
func roomsScript(s *script) []answer {
	s.do("ada signup ada --label desk", "bob signup bob --label desk", "cleo signup cleo --label desk",
		"parleyd user role ada admin", "parleyd user list --json", "parleyd set max-body 40", "parleyd set max-body 0",
		"parleyd set --json",
		"parleyd members --json", "parleyd upgrade", "parleyd invite",
		"ada room create ops deploys and alarms", "bob room create ops", "ada room create secret --private",
		"bob room join ops",
		"bob room join secret", "ada room invite secret bob", "ada room topic ops alarms", "bob room topic ops mine",
		"bob room topic ops",
		"ada room role ops bob owner", "bob room members ops", "cleo room list", "bob room list --mine",
		"ada send #ops frist @bob", "ada edit #ops last first @bob", "bob edit #ops 3 mine",
		"bob send --room ops --reply 3 a reply",
		"ada send #secret a mistake", "ada unsend #secret last", "cleo send #secret hello",
		"ada send #ops "+strings.Repeat("x", 41),
		"ada send bob once --id key", "ada send bob once --id key", "ada send bob other --id key",
		"bob unread", "bob mark read #ops", "bob mark unread #ops 3",
		"bob unread", "bob read", "bob mark all-read", "bob unread",
		"bob history #ops", "bob history #ops --before 4 --limit 1", "bob history #secret", "cleo history #secret")
	s.keep("bob search first", proctest.Result{Stdout: s.who("bob").search("first")})
	s.do("bob search first --in #secret", "cleo block bob", "cleo block", "cleo send bob hello",
		"cleo unblock bob", "cleo unblock bob",
		"ada room remove secret bob", "bob room leave ops", "ada room archive ops", "ada room list --mine", "ada audit",
		"bob invite", "ada invite --uses 2", "bob user suspend cleo", "ada user suspend cleo",
		"cleo list", "cleo login cleo",
		"ada user resume cleo", "ada user passwd cleo --password-file "+s.password, "ada user role bob admin",
		"ada2 login ada --label phone", "ada2 room list",
		"parleyd user delete cleo --yes", "ada list", "parleyd set registration invite", "dan signup dan")
	s.keep("parleyd status",
		proctest.Run(s.t, s.commands.command(s.t, "parleyd", "status", "--json", "--server", s.cluster.Addresses[0])))
	return s.answers
}

// watch runs parley watch until it has printed n objects, and interrupts it.
func watch(t *testing.T, p person, n int) answer {
	t.Helper()
	cmd := p.command("watch")
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	for lines := bufio.NewScanner(out); n > 0 && lines.Scan(); n-- {
		fmt.Fprintln(&text, lines.Text())
	}
	_ = cmd.Process.Signal(os.Interrupt) // if it has ended, the exit code shows it
	_ = cmd.Wait()
	return answer{"ada watch", cmd.ProcessState.ExitCode(), objectsOf(t, text.String())}
}
