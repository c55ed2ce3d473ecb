package released

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"parley/internal/testing/mailtest"
	"parley/internal/testing/oidctest"
	"parley/internal/testing/proctest"
	"parley/realnet/realnettest"
)

var printsStory = flag.Bool("story", false, "log what each step of the story prints")

// tellStory runs all chapters with a version of parley and a version of parleyd, and returns the steps' outputs.
func tellStory(t *testing.T, name string, released, client, server binaries) (outputs []output) {
	var runs []*storyRun
	t.Run(name, func(t *testing.T) {
		for _, c := range story {
			run := &storyRun{chapter: c, client: client, version: server,
				installable: map[string]binaries{"release": released, "tested": server},
				isBaseline:  client == released && server == released}
			runs = append(runs, run)
			t.Run(c.name, run.all)
		}
	})
	for _, run := range runs {
		if !run.finished {
			t.Fatalf("nothing is compared, because the subtest %s/%s has not run to its end", name, run.chapter.name)
		}
		outputs = append(outputs, run.outputs...)
	}
	return outputs
}

// storyRun is one chapter on a new cluster.
type storyRun struct {
	chapter     chapter
	client      binaries // has parley
	version     binaries // has the parleyd that is installed now
	installable map[string]binaries
	isBaseline  bool // only the release's programs run, so each step must end as written

	t         *testing.T
	dir       string
	variables map[string]string
	servers   *servers
	provider  *oidctest.Provider
	relay     *mailtest.Relay
	frames    <-chan string   // of the socket
	header    http.Header     // for the next request
	last      proctest.Result // of the last command or request

	outputs  []output // of the compared steps
	finished bool
}

func (s *storyRun) all(t *testing.T) {
	t.Parallel()
	s.prepare(t)
	for _, step := range s.chapter.steps() {
		switch {
		case step.isAction():
			s.act(strings.TrimPrefix(string(step), "! "))
		case step.isRequest():
			s.record(step, s.request(step))
		default:
			s.record(step, s.run(step))
		}
	}
	s.finished = true
}

func (s *storyRun) prepare(t *testing.T) {
	s.t = t
	s.dir = t.TempDir()
	s.header = http.Header{}
	midnight := time.Now().Add(48 * time.Hour).Truncate(24 * time.Hour)
	s.variables = map[string]string{"anybody": "", "DIR": s.dir, "TOMORROW": fmt.Sprint(midnight.Unix())}
	check(t, os.CopyFS(s.dir, storyFiles()))

	addresses := realnettest.FreeAddresses(t, 5)
	s.variables["PAGE"] = addresses[4]
	var dirs []string
	for i, address := range addresses[:4] {
		s.variables[fmt.Sprint("N", i+1)] = address
		dirs = append(dirs, filepath.Join(s.dir, fmt.Sprint("n", i+1)))
	}
	s.variables["SERVERS"] = addresses[0]
	s.servers = newServers(t, dirs, addresses[:4])
}

var storyVariable = regexp.MustCompile(`\$[A-Za-z]\w*`)

func (s *storyRun) expand(text string) string {
	return storyVariable.ReplaceAllStringFunc(text, func(name string) string {
		value, isSet := s.variables[name[1:]]
		if !isSet {
			s.t.Fatalf("%s is not set in %s", name, text)
		}
		return value
	})
}

// record also checks the release's outcome, because two versions would agree on a mistyped step.
func (s *storyRun) record(step reading, result proctest.Result) {
	s.last = result
	isAsWritten := step.endsAsWritten(result)
	if *printsStory || !isAsWritten {
		s.t.Logf("%s: code %d\n%s%s", step, result.Code, result.Stdout, result.Stderr)
	}
	if s.isBaseline && !isAsWritten {
		s.t.Errorf("the release doesn't end this step as written: %s", step)
	}
	s.outputs = append(s.outputs,
		output{Name: step.name() + " in " + s.chapter.name, Code: result.Code, Text: result.Stdout})
}

func (r reading) endsAsWritten(result proctest.Result) bool {
	_, _, _, outcome := r.split()
	switch {
	case r.callsMethod() && outcome == "":
		return strings.Contains(result.Stdout, `"ok":true`)
	case r.callsMethod():
		return strings.Contains(result.Stdout, `"error":"`+outcome+`"`)
	case r.isRequest() && outcome == "":
		return result.Code == http.StatusOK
	}
	return r.expects(result.Code)
}

// run runs a command, with --json if it has that flag.
func (s *storyRun) run(r reading) proctest.Result {
	if result := s.runWith(r, true); !lacksJSON(result) {
		return result
	}
	return s.runWith(r, false)
}

func (s *storyRun) runWith(r reading, asJSON bool) (result proctest.Result) {
	switch r.command() {
	case "parley factor add":
		return s.answerWithCode(s.command(r, asJSON))
	case "parley login":
		return s.loginUntilSettled(r, asJSON)
	case "parley search":
		s.awaitIndex(r)
	case "parleyd lead": // on a busy machine, another server may win the election
		awaitResult(s.t, string(r), &result, func() bool {
			result = proctest.Run(s.t, s.command(r, asJSON))
			return r.expects(result.Code) || lacksJSON(result)
		})
		return result
	}
	return proctest.Run(s.t, s.command(r, asJSON))
}

// unknownOutcome is the exit code of a command that may or may not have taken effect.
const unknownOutcome = 75

// loginUntilSettled repeats a login that was to be refused, and has no outcome. If the hash of a password takes long,
// as on a busy machine, the client asks again, and then cannot know what became of its first attempt.
func (s *storyRun) loginUntilSettled(r reading, asJSON bool) (result proctest.Result) {
	who, _, _, _ := r.split()
	awaitResult(s.t, string(r), &result, func() bool {
		result = proctest.Run(s.t, s.command(r, asJSON))
		if r.expects(0) || result.Code != unknownOutcome {
			return true
		}
		check(s.t, os.RemoveAll(s.homeOf(who))) // or the login would wait in its outbox
		return false
	})
	return result
}

// environment has no variable of the caller, which could lead to another directory, a proxy or a bucket.
func (s *storyRun) environment() []string {
	return []string{"TZ=UTC", "HOME=" + s.dir, "TMPDIR=" + s.dir}
}

func (s *storyRun) command(r reading, asJSON bool) *exec.Cmd {
	who, command, arguments, _ := r.split()
	arguments, input, _ := strings.Cut(" "+s.expand(arguments), " < ")
	args := strings.Fields(command)
	if asJSON {
		args = append(args, "--json")
	}
	program := "parleyd"
	version := s.version
	if who != program {
		program = "parley"
		version = s.client
		args = append(args, "--timeout", realnettest.Patience.String())
	}
	cmd := version.command(s.t, program, append(args, wordsOfStep(arguments)...)...)
	cmd.Dir = s.dir
	cmd.Env = append(s.environment(), "PARLEY_PASSWORD_FILE=pw", "PARLEY_HOME="+s.homeOf(who),
		"GOMAXPROCS=1", "GOGC=off") // which makes such a short process cheaper
	if !strings.Contains(arguments, "parley://") { // an invite or a link names the servers
		cmd.Env = append(cmd.Env, "PARLEY_SERVER="+s.variables["SERVERS"])
	}
	if input != "" {
		cmd.Stdin = strings.NewReader(textOf(s.t, s.dir, input))
	}
	return cmd
}

func (s *storyRun) homeOf(who string) string { return filepath.Join(s.dir, "home-"+who) }

// awaitIndex waits until the search index has all that was written.
func (s *storyRun) awaitIndex(search reading) {
	realnettest.Until(s.t, "the search index", func() bool {
		objects := objectsOf(s.t, proctest.Output(s.t, s.command(search, true)))
		summary := objects[len(objects)-1]
		return summary["indexed"].(float64) >= summary["pos"].(float64)
	})
}

// quietFlags keep a server from the ports and the disk space that it takes by default. Without a page, it does nothing
// about a domain: it asks neither DNS nor a CA.
const quietFlags = "--ballast 0 --web off --metrics off"
