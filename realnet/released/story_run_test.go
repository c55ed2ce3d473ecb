package released

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/internal/mailtest"
	"parley/internal/oidctest"
	"parley/internal/proctest"
	"parley/realnet/realnettest"
)

var printsStory = flag.Bool("story", false, "log what each step of the story prints")

// A transcript has the results of one version's compared steps: by the name of the run, and then by the step's number.
type transcript map[string]map[int]proctest.Result

// runsOf returns the runs for the comparison with a release. A write cannot be repeated, so each chapter has two: in a
// pipe, and with --json.
func runsOf(release string) (runs []*storyRun) {
	for _, c := range story {
		if steps := c.stepsOf(release); len(steps) > 0 {
			runs = append(runs, &storyRun{chapter: c.name, steps: steps},
				&storyRun{chapter: c.name, steps: steps, asJSON: true})
		}
	}
	return runs
}

// tellStory runs the steps of a release with the programs of a version.
func tellStory(t *testing.T, name, release string, version binaries) transcript {
	runs := runsOf(release)
	released := version
	if release != nextRelease {
		released = named(release).commands(t)
	}
	t.Run(name, func(t *testing.T) {
		for _, run := range runs {
			run.version = version
			run.installable = map[string]binaries{"release": released, "tested": version}
			t.Run(run.name(), run.all)
		}
	})
	told := transcript{}
	for _, run := range runs {
		if !run.finished {
			t.Fatalf("nothing is compared, because the subtest %s/%s has not run to its end", name, run.name())
		}
		told[run.name()] = run.results
	}
	return told
}

// outputs returns the masked outputs of the steps of a release.
func (told transcript) outputs(release string) (list []output) {
	for _, run := range runsOf(release) {
		for _, step := range run.steps {
			if result, compared := told[run.name()][step.number]; compared {
				list = append(list,
					output{reading: step.line, chapter: run.chapter, step: step.number, asJSON: run.asJSON,
						code: result.Code, text: result.Stdout, stderr: result.Stderr})
			}
		}
	}
	return masked(list, storyMasks)
}

// storyRun is one chapter with the client and the servers of one version.
type storyRun struct {
	version     binaries // that is installed now
	installable map[string]binaries

	chapter string
	steps   []storyStep
	asJSON  bool

	t         *testing.T
	dir       string
	variables map[string]string
	addresses []string // pairs of an address and the name of its variable
	servers   *servers
	provider  *oidctest.Provider
	relay     *mailtest.Relay
	frames    <-chan string   // of the socket
	header    http.Header     // for the next request
	last      proctest.Result // of the last command or request

	results  map[int]proctest.Result // of the compared steps
	finished bool
}

func (s *storyRun) name() string {
	if s.asJSON {
		return s.chapter + "-json"
	}
	return s.chapter
}

func (s *storyRun) all(t *testing.T) {
	t.Parallel()
	s.prepare(t)
	for _, step := range s.steps {
		switch {
		case step.onlyToday && s.version != today:
		case step.isAction():
			s.act(strings.TrimPrefix(string(step.line), "! "))
		case step.line.isRequest():
			s.last = s.request(step.line)
			s.record(step, s.asJSON) // it is the same in both runs
		default:
			s.record(step, s.run(step.line))
		}
	}
	s.finished = true
}

func (s *storyRun) prepare(t *testing.T) {
	s.t = t
	s.dir = t.TempDir()
	s.header = http.Header{}
	s.results = map[int]proctest.Result{}
	midnight := time.Now().Add(48 * time.Hour).Truncate(24 * time.Hour)
	s.variables = map[string]string{"anybody": "", "TOMORROW": fmt.Sprint(midnight.Unix())}
	check(t, os.CopyFS(s.dir, storyFiles()))

	addresses := realnettest.FreeAddresses(t, 5)
	s.setAddress("PAGE", addresses[4])
	var dirs []string
	for i, address := range addresses[:4] {
		s.setAddress(fmt.Sprint("N", i+1), address)
		dirs = append(dirs, filepath.Join(s.dir, fmt.Sprint("n", i+1)))
	}
	s.variables["SERVERS"] = addresses[0]
	s.servers = newServers(t, dirs, addresses[:4])
}

func (s *storyRun) setAddress(variable, address string) {
	s.variables[variable] = address
	s.addresses = append(s.addresses, address, variable)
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

// record also checks the outcome, because two versions would agree on a mistyped step.
func (s *storyRun) record(step storyStep, compare bool) {
	if !step.line.endsAsWritten(s.last) {
		s.t.Errorf("step %d, %s: code %d\n%s%s", step.number, step.line, s.last.Code, s.last.Stdout, s.last.Stderr)
	}
	if !compare || !step.isCompared() {
		return
	}
	if *printsStory {
		s.t.Logf("step %d, %s\n%s%s", step.number, step.line, s.last.Stdout, rewrite(s.last.Stderr, `^.`, "stderr: $0"))
	}
	result := s.last
	result.Stdout = strings.NewReplacer(append([]string{s.dir, "DIR"}, s.addresses...)...).Replace(result.Stdout)
	s.results[step.number] = result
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

// commandsWithoutJSON saves a second attempt at each of their steps. Its keys are a version and a command.
var commandsWithoutJSON sync.Map

// run gives a command. It reports false if it had to do so without --json, because the other run compares that.
func (s *storyRun) run(r reading) bool {
	key := [2]string{string(s.version), r.command()}
	if _, lacks := commandsWithoutJSON.Load(key); s.asJSON && !lacks {
		s.last = s.runWith(r, true)
		if !lacksJSON(s.last) {
			return true
		}
		commandsWithoutJSON.Store(key, true)
	}
	s.last = s.runWith(r, false)
	return !s.asJSON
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

// loginUntilSettled repeats a login that was to be refused, and has no outcome. If the hash of a password takes long,
// as on a busy machine, the client asks again, and then cannot know what became of its first attempt.
func (s *storyRun) loginUntilSettled(r reading, asJSON bool) (result proctest.Result) {
	const unknownOutcome = 75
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
	if who != program {
		program = "parley"
		args = append(args, "--timeout", realnettest.Patience.String())
	}
	cmd := s.version.command(s.t, program, append(args, wordsOfStep(arguments)...)...)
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

var serveFlagsOfVersions sync.Map

// quietFlags keep a server from the ports and the disk space that it takes by default, as far as its version has them.
// Without a page, it does nothing about a domain: it asks neither DNS nor a CA.
func (b binaries) quietFlags(t *testing.T) []string {
	if flags, known := serveFlagsOfVersions.Load(b); known {
		return slices.Clone(flags.([]string))
	}
	flags := []string{"--ballast", "0"}
	serve := parseHelp(b.operate(t, "serve", "--help"))
	for _, name := range []string{"--web", "--metrics"} {
		if _, has := serve.flags[name]; has {
			flags = append(flags, name, "off")
		}
	}
	serveFlagsOfVersions.Store(b, flags)
	return slices.Clone(flags)
}
