package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"parley/realnet"
)

// passwords is where a command gets its passwords from: typed without echo, the lines of a file, or
// those of standard input. There is no flag with the password itself; ps would show it.
type passwords struct {
	app   *app
	stdin bool
	file  string
	text  *textReader // of the file, once it is open
	set   *pflag.FlagSet
}

func (p *passwords) flags(f *pflag.FlagSet) {
	p.set = f
	f.BoolVar(&p.stdin, "password-stdin", false, "read the password from standard input, one line")
	f.StringVar(&p.file, "password-file", "", "read the password from the first line of `FILE`")
}

// flag is how the command was told where its passwords are, for a hint that names another command.
func (p *passwords) flag() string {
	switch {
	case p.stdin:
		return " --password-stdin"
	case p.file != "":
		return fmt.Sprintf(" --password-file %q", p.file)
	}
	return ""
}

// next gives a password. twice: a new one is typed twice, so that it is the one meant.
func (p *passwords) next(ctx context.Context, prompt string, twice bool) (string, error) {
	switch {
	case p.stdin:
		return p.read(p.app.text(), "standard input", usage("--password-stdin: no line on standard input"))
	case p.file != "":
		return p.fromFile()
	}
	if !p.app.typedAt() {
		return "", &problem{exit: exitUsage, text: "a password is needed, and there is no terminal to ask for it",
			hint: "--password-stdin or --password-file FILE"}
	}
	in := p.app.stdin.(*os.File)
	first, err := p.typed(ctx, in, prompt)
	if err != nil || !twice {
		return first, err
	}
	second, err := p.typed(ctx, in, prompt)
	if err == nil && first != second {
		err = usage("the two passwords differ")
	}
	return first, err
}

func (p *passwords) typed(ctx context.Context, in *os.File, prompt string) (string, error) {
	password, err := askUnseen(ctx, in, p.app.stderr, prompt, p.app.getenv)
	if errors.Is(err, errInterrupt) {
		err = &problem{exit: exitInterrupted, quiet: true}
	}
	return password, err
}

func (p *passwords) fromFile() (string, error) {
	if p.text == nil {
		data, err := os.ReadFile(p.file)
		if err != nil {
			return "", badConfig("", "read the password: %v", err)
		}
		p.text = newTextReader(bytes.NewReader(data))
	}
	return p.read(p.text, p.file, badConfig("one password per line", "%s holds no further password", p.file))
}

// read gives the next line that is not empty. Spaces belong to a password, but are seldom meant at its end.
func (p *passwords) read(in *textReader, name string, none *problem) (string, error) {
	for {
		line, err := in.line()
		switch {
		case err != nil:
			return "", none
		case line == "":
			continue
		case strings.TrimSpace(line) != line:
			p.app.note("the password from %s begins or ends with a space, which is taken as part of it", safe(name))
		}
		if bad := checkText("the password from "+name, line); bad != nil {
			return "", bad
		}
		return line, nil
	}
}

// ifNeeded is next, where the cluster has passwords at all.
func (p *passwords) ifNeeded(ctx context.Context, s *seat, prompt string, twice bool) (string, error) {
	policy, err := s.policy(ctx)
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
func (p *passwords) new(ctx context.Context, prompt string, policy realnet.ServerPolicy) (string, error) {
	least := max(policy.MinPassword, 1)
	if !p.stdin && p.file == "" && p.app.typedAt() {
		p.app.note("a password should have %d characters or more", max(least, advised))
	}
	password, err := p.next(ctx, prompt, true)
	if err == nil && utf8.RuneCountInString(password) < least {
		err = &problem{exit: exitRefused, class: "not applied", code: "E_SHORT_PASSWORD",
			text: fmt.Sprintf("a password here has at least %s", characters(least)), hint: "choose a longer one"}
	}
	return password, err
}

// forOther gives a new password for somebody else. A file that the environment or the config file names has one's own.
func (p *passwords) forOther(ctx context.Context, name string, policy realnet.ServerPolicy) (string, error) {
	if !p.set.Changed("password-file") {
		p = &passwords{app: p.app, stdin: p.stdin}
	}
	return p.new(ctx, "New password for "+safe(name)+": ", policy)
}

func characters(n int) string {
	if n == 1 {
		return "one character"
	}
	return fmt.Sprintf("%d characters", n)
}
