package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/shell"
	"parley/realnet"
)

// A command in a hint must work as it is printed: it names the server's directory, and suits a server that runs as a service.

const (
	serviceUser  = "parley"
	asService    = "sudo -u " + serviceUser + " "
	sudoRemedy   = "run the command with sudo -u " + serviceUser
	serviceFlags = "The service takes its flags from PARLEYD_FLAGS in /etc/default/parleyd, after sudo systemctl restart parleyd"
)

// serverDir is a server's directory, as hints name it.
type serverDir struct {
	path    string
	service bool // systemd runs the server, as serviceUser
}

func dirOf(path string) serverDir {
	for _, units := range []string{"/usr/lib", "/usr/local/lib", "/etc"} {
		if _, err := os.Stat(units + "/systemd/system/parleyd.service"); err == nil && filepath.Clean(path) == serviceData {
			return serverDir{path, true}
		}
	}
	return serverDir{path: path}
}

// command completes a command for this directory.
func (d serverDir) command(line string) string {
	return either(d.service, asService, "") + line + " --data " + shell.Path(d.path)
}

// start is what starts the server.
func (d serverDir) start() string {
	if d.service {
		return "sudo systemctl enable --now parleyd"
	}
	return "parleyd serve --data " + shell.Path(d.path)
}

// frozenRemedy is for a server whose process is there and answers nothing.
func (d serverDir) frozenRemedy() string {
	restart := either(d.service, "sudo systemctl restart parleyd", "end it with kill -9 PID, and start it again: "+d.start())
	return "if its process was stopped, kill -CONT PID lets it go on. If not, check the disk (see dmesg); then " + restart +
		". Other servers of the cluster take this command too"
}

// dataCommand matches a command that works on an existing directory with its flags and placeholders, and then the words that
// show it to be meant for another server.
var dataCommand = regexp.MustCompile(`(?:` + asService + `)?(parleyd (?:status|members(?: remove)?|set|upgrade|retention(?: general)?|domain(?: set| off| renew)?|user [a-z]+|room list|files(?: lost| import| bucket)?|invite(?: server| list| revoke)?|` +
	`verify|condemn|confirm-restore|backup create (?:\\'|'[^']*'|,\S|[^\s,])+)(?: (?:--[a-z-]+|[A-Z_]+\b|n\d+\b))*)( on | there\b)?`)

// otherTarget matches the flags with which a command needs no directory from us.
var otherTarget = regexp.MustCompile(` --(data|server|help)\b`)

// complete gives this directory to each command in a text that has --data DIR, or no --data.
func (d serverDir) complete(text string) string {
	text = dataCommand.ReplaceAllStringFunc(text, func(match string) string {
		parts := dataCommand.FindStringSubmatch(match)
		line := strings.Replace(parts[1], " --data DIR", "", 1)
		if parts[2] != "" || otherTarget.MatchString(line) {
			return match
		}
		return d.command(line)
	})
	if d.service && strings.Contains(text, "once with") {
		text += ". " + serviceFlags
	}
	return text
}

// completeHints completes the commands that an error of cmd names, if cmd has worked on a server's directory.
func completeHints(cmd *cobra.Command, err error) error {
	data := cmd.Flag("data")
	if err == nil || data == nil || data.Value.String() == "" {
		return err
	}
	if _, none := realnet.LoadHome(data.Value.String()); none != nil {
		return err
	}
	dir := dirOf(data.Value.String())
	if refused, ok := errors.AsType[*realnet.ChangeRefused](err); ok {
		return errors.New(dir.complete(refused.Why))
	}
	if exit, ok := errors.AsType[*exitError](err); ok {
		return &exitError{exit.code, err, dir.complete(exit.hint)}
	}
	return err
}
