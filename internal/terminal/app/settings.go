package app

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"parley/internal/sys/bounded"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/internal/terminal/textinput"
	"parley/realnet/client"
)

// Settings are the global flags. A flag beats the environment, the environment the config file (one
// flag = value per line), the file the default. Servers that nobody names are those of the last login.
type Settings struct {
	Servers     []string
	ServersFrom string   // who named the servers: --server, PARLEY_SERVER, the config file, or FromLastLogin; empty: nobody
	Fallbacks   []string // the other members of the profile's cluster, if Servers names only some of them
	Profile     string
	Timeout     time.Duration
	Stale       bool
	JSON        bool
	Plain       bool
	Quiet       bool
	color       string
	Notify      string
	Record      string
	Insecure    bool
	flags       *pflag.FlagSet // that set these
}

// Flags defines the global flags.
func (s *Settings) Flags(f *pflag.FlagSet) {
	s.flags = f
	f.StringSliceVar(&s.Servers, "server", client.DefaultServers, "servers to connect to, as a comma-separated list of `HOST:PORT`")
	f.StringVar(&s.Profile, "profile", "default", "profile `NAME`; each profile has its own session")
	f.DurationVar(&s.Timeout, "timeout", usualTimeout, "how long to wait for a response")
	f.BoolVar(&s.Stale, "stale", false, "read from any server, even if its data is out of date")
	f.BoolVar(&s.JSON, "json", false, "print one JSON object per line")
	f.BoolVar(&s.Plain, "plain", false, "print prompts even when piped, and do not redraw the screen")
	f.BoolVarP(&s.Quiet, "quiet", "q", false, "print only the requested output")
	f.StringVar(&s.color, "color", "auto", "`WHEN` to colour names: auto, always or never")
	f.StringVar(&s.Notify, "notify", "",
		"`HOW` line mode and tui announce new messages: off, bell or desktop (default: your last choice; initially bell in tui)")
	f.StringVar(&s.Record, "record", "", "record all requests and responses in a new `FILE`, for parley check")
	f.BoolVar(&s.Insecure, "insecure", false,
		"trust a new server's key without asking, and connect unencrypted to a server that has no key")
}

// environment names the variables that stand for flags.
var environment = map[string]string{
	"server": "PARLEY_SERVER", "profile": "PARLEY_PROFILE", "color": "PARLEY_COLOR",
	"password-file": "PARLEY_PASSWORD_FILE",
}

// fill sets what the command line left open, from the environment and the config file.
func (s *Settings) fill(f *pflag.FlagSet, getenv func(string) string, configPath string) error {
	lines, err := readConfig(configPath)
	if err != nil {
		return err
	}
	known := func(name string) bool { return f.Lookup(name) != nil || name == "password-file" }
	for _, l := range lines {
		if !known(l.flag) || l.flag == "help" {
			return problem.BadConfig(problem.DidYouMean("", problem.SimilarFlags(l.flag, f), "parley help --all lists the global flags"), "%s: unknown flag %q", configPath, l.flag)
		}
	}
	var failed error
	origins := map[string]string{} // of the values that are not from the command line
	f.VisitAll(func(flag *pflag.Flag) {
		if flag.Changed && flag.Name == "server" {
			s.ServersFrom = "--server"
		}
		if flag.Changed || failed != nil {
			return
		}
		value, from := getenv(environment[flag.Name]), environment[flag.Name]
		if i := slices.IndexFunc(lines, func(l configLine) bool { return l.flag == flag.Name }); value == "" && i >= 0 {
			value, from = lines[i].value, configPath
		}
		if value == "" || from == "" {
			return
		}
		if err := flag.Value.Set(value); err != nil {
			failed = problem.BadConfig("", "%s: %s: %v", from, flag.Name, err)
		}
		if origins[flag.Name] = from; flag.Name == "server" {
			s.ServersFrom = from
		}
	})
	if failed != nil {
		return failed
	}
	return s.check(origins)
}

// check blames a bad value on its origin: a variable or the config file, and else the flag.
func (s *Settings) check(origins map[string]string) error {
	bad := func(name, want, format string, args ...any) error {
		switch from, text := origins[name], fmt.Sprintf(format, args...); from {
		case "":
			return problem.BadConfig(want, "--%s%s", name, text)
		case environment[name]:
			return problem.BadConfig("correct or unset "+from+": "+want, "%s%s", from, text)
		default:
			return problem.BadConfig("correct or remove that line: "+want, "%s: %s%s", from, name, text)
		}
	}
	if !slices.Contains([]string{"auto", "always", "never"}, s.color) {
		return bad("color", "auto, always or never", " %s is not a valid choice", s.color)
	}
	if s.Notify != "" && NotifyChoices[s.Notify] == "" {
		return bad("notify", "off, bell or desktop", " %s is not a valid choice", s.Notify)
	}
	if !profile.ValidName(s.Profile) {
		return bad("profile", "use letters, digits, '.', '_' and '-', starting with a letter or digit", " %q is not a valid profile name", s.Profile)
	}
	if s.Timeout <= 0 {
		return bad("timeout", "for example 10s", " %v: must be greater than 0", s.Timeout)
	}
	var err error
	if s.Servers, err = client.ServerAddresses(s.Servers); err != nil {
		return bad("server", "HOST:PORT[,HOST:PORT…]", ": %v", err)
	}
	return nil
}

// configLine is one line of the config file.
type configLine struct{ flag, value string }

func readConfig(path string) ([]configLine, error) {
	data, err := bounded.ReadFile(path, textinput.MaxBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, problem.BadConfig("", "cannot read the config file: %v", err)
	}
	all, err := textinput.NewReader(bytes.NewReader(data)).All()
	if err != nil {
		return nil, problem.BadConfig("", "cannot read the config file: %v", err)
	}
	if bad := textinput.Check(path, all); bad != nil {
		return nil, problem.BadConfig(bad.Hint, "%s", bad.Text)
	}
	var lines []configLine
	for i, text := range strings.Split(strings.ReplaceAll(all, "\r", "\n"), "\n") { // some old programs end lines with CR alone
		n := i + 1
		text = strings.TrimSpace(text)
		if text == "" || text[0] == '#' {
			continue
		}
		flag, value, ok := strings.Cut(text, "=")
		if !ok {
			return nil, problem.BadConfig("write one flag = value per line", "%s, line %d: no '='", path, n)
		}
		flag = strings.ToLower(strings.TrimSpace(flag))
		if i := strings.IndexByte(value, '#'); i > 0 && flag != "password-file" && flag != "record" { // only paths can have a #
			value = value[:i]
		}
		lines = append(lines, configLine{flag, unquoted(strings.TrimSpace(value))})
	}
	return lines, nil
}

// unquoted takes off the quotes that many write around values; none of ours can have any.
func unquoted(value string) string {
	if n := len(value); n > 1 && value[0] == value[n-1] && (value[0] == '"' || value[0] == '\'') {
		return value[1 : n-1]
	}
	return value
}

// usualTimeout is how long an answer may take if nobody says otherwise.
const usualTimeout = 10 * time.Second

// Scaled is how long to wait before something is done without an answer: d, or longer in the measure in which
// --timeout says that answers take longer here.
func (s *Settings) Scaled(d time.Duration) time.Duration {
	return d * max(1, s.Timeout/usualTimeout)
}

// NotifyChoices are the choices, and what is said of each.
var NotifyChoices = map[string]string{
	"off":     "Alerts for new messages are off.",
	"bell":    "New messages will ring the terminal bell.",
	"desktop": "New messages will show a desktop notification, if this terminal supports them.",
}

// Configure completes the parsed flags from the environment, the config file and what the profile remembers.
func (a *App) Configure(flags *pflag.FlagSet) (err error) {
	if a.Dirs, err = profile.FindDirs(a.Getenv); err != nil {
		return err
	}
	if err := a.Settings.fill(flags, a.Getenv, a.Dirs.ConfigFile()); err != nil {
		return err
	}
	if err := a.recallServers(); err != nil {
		return err
	}
	return a.recallKeys()
}
