package verbs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"parley/internal/sys/bounded"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/editor"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
	"parley/internal/terminal/shell"
	"parley/internal/terminal/textinput"
	"parley/internal/text/textfile"
	"parley/realnet/client"
)

// passwords is where a command gets its passwords from: typed without echo, the lines of a file, or
// those of standard input. There is no flag with the password itself; ps would show it.
type passwords struct {
	app   *app.App
	stdin bool
	file  string
	text  *textinput.Reader // of the file, once it is open
	lines []string          // the same
	set   *pflag.FlagSet
}

func (p *passwords) flags(f *pflag.FlagSet) {
	p.set = f
	f.BoolVar(&p.stdin, "password-stdin", false, "read the password from one line of standard input")
	f.StringVar(&p.file, "password-file", "", "read the password from the first line of `FILE`")
}

// flag is how the command was told where its passwords are, for a hint that names another command.
func (p *passwords) flag() string {
	switch {
	case p.stdin:
		return " --password-stdin"
	case p.file != "":
		return " --password-file " + shell.Path(p.file)
	}
	return ""
}

// next gives a password. twice: a new one is typed twice, so that it is the one meant.
func (p *passwords) next(ctx context.Context, prompt string, twice bool) (string, error) {
	switch {
	case p.stdin:
		password, err := p.read(p.app.Input(), "standard input", problem.Usage("--password-stdin was passed, but standard input is empty"))
		p.noteFlaw(password, twice, "the line from standard input")
		return password, err
	case p.file != "":
		password, err := p.fromFile()
		p.noteFlaw(password, twice, fmt.Sprintf("line %d of %s", max(slices.Index(p.lines, password), 0)+1, p.file))
		return password, err
	}
	if !p.app.StdinIsTerminal() {
		return "", &problem.Error{Exit: exit.Usage, Text: "cannot ask for a password without a terminal",
			Hint: "pass --password-stdin or --password-file FILE"}
	}
	in := p.app.Stdin.(*os.File)
	first, err := p.typed(ctx, in, prompt)
	if err != nil || !twice {
		return first, err
	}
	if p.app.StderrIsTerminal() { // the prompt itself stays the same, because scripts may wait for it
		prompt = "Once more to confirm. " + prompt
	}
	second, err := p.typed(ctx, in, prompt)
	if err == nil && first != second {
		err = &problem.Error{Exit: exit.Usage, Text: "the passwords do not match",
			Hint: "run the command again and type the same password twice"}
	}
	return first, err
}

func (p *passwords) typed(ctx context.Context, in *os.File, prompt string) (string, error) {
	password, err := editor.ReadPassword(ctx, in, p.app.Stderr, prompt, p.app.Getenv)
	if errors.Is(err, editor.ErrInterrupt) {
		err = &problem.Error{Exit: exit.Interrupted, Quiet: true}
	}
	return password, err
}

func (p *passwords) fromFile() (string, error) {
	if p.text == nil {
		data, err := bounded.ReadFile(p.file, bounded.Config)
		if err != nil {
			return "", problem.BadConfig("", "cannot read the password: %v", err)
		}
		text, _ := textfile.Decode(data) // read reports NUL bytes
		p.lines = strings.Split(text, "\n")
		if slices.Contains(data, '\n') { // then a further CR is part of a password, as on standard input
			text = string(data)
		}
		p.text = textinput.NewReader(strings.NewReader(text))
	}
	return p.read(p.text, p.file, problem.BadConfig("write one password per line", "%s does not contain enough passwords", p.file))
}

// read gives the next line that is not empty. Spaces belong to a password, but are seldom meant at its end.
func (p *passwords) read(in *textinput.Reader, name string, none *problem.Error) (string, error) {
	line, err := in.Password()
	if err != nil {
		return "", none
	}
	if bad := textinput.Check("the password from "+name, line); bad != nil {
		return "", bad
	}
	if strings.TrimSpace(line) != line {
		p.app.Note("the password from %s begins or ends with a space, which counts as part of it", safe.Text(name))
	}
	return line, nil
}

// noteFlaw keeps the likely cause for the refusal of a password, because --quiet and JSON do not have the note of read.
func (p *passwords) noteFlaw(password string, isNew bool, where string) {
	if !isNew && strings.TrimSpace(password) != password {
		p.app.PasswordFlaw = where + " begins or ends with a space or a tab, which counts as part of the password: remove it"
	}
}

// ifNeeded is next, where the cluster has passwords at all.
func (p *passwords) ifNeeded(ctx context.Context, s *cluster.Session, prompt string, twice bool) (string, error) {
	policy, err := s.Policy(ctx)
	if err != nil || policy.OpenAuth {
		return "", err
	}
	if twice {
		return p.new(ctx, prompt, policy)
	}
	return p.next(ctx, prompt, false)
}

// advised is how many characters a password should have. Fewer are taken, unless the cluster says otherwise.
const advised = 8

// new gives a new password, if it is as long as the cluster wants it.
func (p *passwords) new(ctx context.Context, prompt string, policy client.ServerPolicy) (string, error) {
	least := max(policy.MinPassword, 1)
	if !p.stdin && p.file == "" && p.app.StdinIsTerminal() {
		p.app.Note("Choose a password of at least %d characters.", max(least, advised))
	}
	password, err := p.next(ctx, prompt, true)
	if err == nil && utf8.RuneCountInString(password) < least {
		err = &problem.Error{Exit: exit.Refused, Class: "not applied", Code: "E_SHORT_PASSWORD",
			Text: fmt.Sprintf("the password must have at least %s", characters(least)), Hint: "choose a longer one"}
	}
	return password, err
}

// forOther gives a new password for somebody else. A file that the environment or the config file names has one's own.
func (p *passwords) forOther(ctx context.Context, name string, policy client.ServerPolicy) (string, error) {
	if !p.set.Changed("password-file") {
		p = &passwords{app: p.app, stdin: p.stdin}
	}
	return p.new(ctx, "New password for "+safe.Text(name)+": ", policy)
}

func characters(n int) string {
	if n == 1 {
		return "one character"
	}
	return fmt.Sprintf("%d characters", n)
}
