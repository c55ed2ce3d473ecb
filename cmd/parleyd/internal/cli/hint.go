package cli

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

// A command in a hint must work as it is printed: it names the server's directory, and suits a server that runs as a
// service or in a pod.

const (
	serviceUser = "parley"
	// AsService goes before a command that the service's user must run.
	AsService    = "sudo -u " + serviceUser + " "
	sudoRemedy   = "run the command with sudo -u " + serviceUser
	serviceFlags = "The service takes its flags from PARLEYD_FLAGS in /etc/default/parleyd, after sudo systemctl restart parleyd"
)

// ServerDir is a server's directory, as hints name it.
type ServerDir struct {
	path    string
	Service bool // systemd runs the server, as serviceUser
	pod     Pod  // zero: this is no pod
}

// DirOf returns the ServerDir at path, and finds out whether it is the service's.
func DirOf(path string) ServerDir {
	if pod, in := ThisPod(); in {
		return ServerDir{path: Either(path == "DIR", pod.data, path), pod: pod}
	}
	for _, units := range []string{"/usr/lib", "/usr/local/lib", "/etc"} {
		if _, err := os.Stat(units + "/systemd/system/parleyd.service"); err == nil &&
			filepath.Clean(path) == ServiceData {
			return ServerDir{path: path, Service: true}
		}
	}
	return ServerDir{path: path}
}

func (d ServerDir) inPod() bool { return d.pod.name != "" }

// Command completes a command for this directory.
func (d ServerDir) Command(line string) string {
	if d.inPod() {
		line = d.pod.expand("{exec} ") + line
	}
	return Either(d.Service, AsService, "") + line + " --data " + shell.Path(d.path)
}

// StartCommand is what starts the server.
func (d ServerDir) StartCommand() string {
	if d.inPod() {
		return d.pod.ReleaseCommand() + "  (only if the pod is held: otherwise its server starts by itself)"
	}
	if d.Service {
		return "sudo systemctl enable --now parleyd"
	}
	return "parleyd serve --data " + shell.Path(d.path)
}

// frozenRemedy is for a server whose process is there and answers nothing.
func (d ServerDir) frozenRemedy() string {
	if d.inPod() {
		return d.pod.expand("check the pod's volume and node. Then  {kubectl} delete pod {pod}  restarts it, and keeps the volume. " +
			"Other pods take this command too")
	}
	restart := Either(d.Service, "sudo systemctl restart parleyd",
		"end it with kill -9 PID, and start it again: "+d.StartCommand())
	return "if its process was stopped, kill -CONT PID lets it go on. If not, check the disk (see dmesg); then " +
		restart +
		". Other servers of the cluster take this command too"
}

// dataCommand matches a command that works on an existing directory with its flags and placeholders, and then the words
// that show it to be meant for another server.
var dataCommand = regexp.MustCompile(`(?:` + AsService +
	`)?(parleyd (?:status|members(?: remove)?|set|upgrade|retention(?: general)?|domain(?: set| off| renew)?|user [a-z][a-z-]*|sso (?:set|test|off)|bot (?:list|token [\w.-]+)|room list|files(?: lost| import| bucket)?|invite(?: server| list| revoke)?|` +
	`verify|condemn|confirm-restore|backup create (?:\\'|'[^']*'|,\S|[^\s,])+)(?: (?:--[a-z-]+|[A-Z_]+\b|n\d+\b))*)( on | there\b)?`)

// otherTarget matches the flags with which a command needs no directory from us.
var otherTarget = regexp.MustCompile(` --(data|server|help)\b`)

// Complete gives this directory to each command in a text that has --data DIR, or no --data.
func (d ServerDir) Complete(text string) string {
	if d.inPod() {
		text = d.pod.rewrite(text)
	}
	text = dataCommand.ReplaceAllStringFunc(text, func(match string) string {
		parts := dataCommand.FindStringSubmatch(match)
		line := strings.Replace(parts[1], " --data DIR", "", 1)
		if parts[2] != "" || otherTarget.MatchString(line) {
			return match
		}
		return d.Command(line)
	})
	if d.Service && strings.Contains(text, "once with") {
		text += ". " + serviceFlags
	}
	return text
}

// CompleteHints completes the commands that an error of cmd names, if cmd has worked on a server's directory.
func CompleteHints(cmd *cobra.Command, err error) error {
	data := cmd.Flag("data")
	if err == nil || data == nil || data.Value.String() == "" {
		return err
	}
	if _, none := realnet.LoadHome(data.Value.String()); none != nil {
		return err
	}
	dir := DirOf(data.Value.String())
	if refused, ok := errors.AsType[*realnet.ChangeRefused](err); ok {
		return errors.New(dir.Complete(refused.Why))
	}
	if exit, ok := errors.AsType[*Error](err); ok {
		return &Error{exit.Code, err, dir.Complete(exit.Hint)}
	}
	return err
}

// MovedRemedy says what to do if servers have new addresses.
const MovedRemedy = "If addresses have changed, start each server once with --advertise HOST:PORT, and with --peer HOST:PORT of another"
